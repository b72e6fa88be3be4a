-- Views that PostgreSQL joins quickly. Never edit this file; add a step.
-- A statement ends with a semicolon before an empty line.

-- Replacing a view resets its options, such as `security_invoker`, so the last statement restores them.
SELECT set_config('reservations.view_options', coalesce(string_agg(
    format('ALTER VIEW %s SET (%s);', c.oid::regclass, array_to_string(c.reloptions, ', ')), ' '), ''), true)
FROM pg_class c
WHERE c.oid = ANY ('{reservation_order, reservation_contents, reservation_stock}'::regclass[]) AND c.reloptions IS NOT NULL;

-- The planner assumes ten steps of ten rows for each chain, and a disk read for each lookup with `=`. A few hundred orders
-- would then cost enough to start the JIT compiler, which takes far longer than the query. So each step takes one row, and
-- finds the next as the first row of a range, which counts as cheap. The walk forwards depends only on `p.next`, so that the
-- planner can cache it for all orders without edits. A function could hide the cost too, but its callers would need more
-- rights than SELECT on the view.
CREATE OR REPLACE VIEW reservation_order AS
SELECT g.id AS reservation_id, (
    WITH RECURSIVE chain AS (
        SELECT g.id, g.previous, 0 AS distance
        UNION ALL
        SELECT n.id, n.previous, c.distance + 1 FROM (SELECT * FROM chain LIMIT 1) c,
            LATERAL (SELECT x.id, x.previous FROM reservation_link x WHERE x.id >= c.previous ORDER BY x.id LIMIT 1) n
        WHERE n.id = c.previous)
    SELECT c.id FROM chain c ORDER BY c.distance DESC LIMIT 1
) AS order_id, s.id AS current_id, s.state
FROM reservation_link g, LATERAL (SELECT g.next OFFSET 0) p, LATERAL (
    WITH RECURSIVE chain AS (
        SELECT NULL::uuid AS id, p.next, 0 AS distance
        UNION ALL
        SELECT n.id, n.next, c.distance + 1 FROM (SELECT * FROM chain LIMIT 1) c,
            LATERAL (SELECT x.id, x.next FROM reservation_link x WHERE x.id >= c.next ORDER BY x.id LIMIT 1) n
        WHERE n.id = c.next)
    SELECT c.id FROM chain c ORDER BY c.distance DESC LIMIT 1
) l, LATERAL (SELECT x.id, x.state FROM reservation_status x WHERE x.id >= coalesce(l.id, g.id) ORDER BY x.id LIMIT 1) s;

-- `bucket_id` joins a line with its stock by an index. The seat and the night cannot, because they may be NULL.
CREATE OR REPLACE VIEW reservation_contents AS
SELECT l.reservation_id, b.item, b.kind, nullif(b.label, '') AS seat, to_date(nullif(b.night, ''), 'YYYY-MM-DD') AS night, l.quantity,
    l.bucket_id
FROM reservation_line l JOIN bucket b ON b.id = l.bucket_id;

CREATE OR REPLACE VIEW reservation_stock AS
SELECT b.item, b.kind, nullif(b.label, '') AS seat, to_date(nullif(b.night, ''), 'YYYY-MM-DD') AS night,
    b.capacity, b.held, b.sold, b.capacity - b.held - b.sold AS available,
    coalesce(i.closed, false) AS is_closed, i.opens_at, i.closes_at, b.id AS bucket_id
FROM bucket b LEFT JOIN reservation_item i ON i.item = b.item;

DO $$
BEGIN
    EXECUTE current_setting('reservations.view_options');
END
$$;
