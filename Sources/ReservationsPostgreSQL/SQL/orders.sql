-- Reads orders, and has a helper for reading the feed from the ledger.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Returns a row for each order that has one of these ids, with the ids that it has in `asked`. It walks each chain only
-- once, unlike the view `reservation_order`, because a page of the feed may name the same long chain many times.
-- `ReservationLink` explains the lookups of `late_id`.
CREATE OR REPLACE FUNCTION find_orders(p_ids uuid[])
    RETURNS TABLE (asked text, order_id uuid, placed_at bigint, paid_at bigint, current_id uuid, purchase_id uuid, predecessors int)
    LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN QUERY
    WITH RECURSIVE earlier AS (
        SELECT NULL::uuid AS id, u AS previous FROM unnest(p_ids) u
        UNION
        SELECT r.id, coalesce(r.replaces, CASE WHEN r.state IN ('confirmed', 'returned') THEN (
            SELECT h.id FROM reservation h WHERE h.id = late_id(r.id)) END)
        FROM earlier e, LATERAL (SELECT * FROM reservation x WHERE x.id = e.previous OFFSET 0) r
    ), chain AS (
        SELECT e.id AS first, 0 AS place, NULL::uuid AS id, false AS is_sale, e.id AS next FROM earlier e WHERE e.previous IS NULL
        UNION ALL
        SELECT c.first, c.place + 1, r.id, r.state IN ('confirmed', 'returned'),
            coalesce(r.replaced_by, CASE r.state WHEN 'expired' THEN late_id(r.id) END)
        FROM chain c, LATERAL (SELECT * FROM reservation x WHERE x.id = c.next OFFSET 0) r
    ), ends AS (
        SELECT c.first, max(c.place) - 1 AS earlier, string_agg(c.id::text, ' ') FILTER (WHERE c.id IN (SELECT unnest(p_ids))) AS ids,
            (array_agg(c.id ORDER BY c.place DESC))[1] AS last, (array_agg(c.id ORDER BY c.place) FILTER (WHERE c.is_sale))[1] AS purchase
        FROM chain c GROUP BY c.first
    )
    SELECT n.ids, n.first, (SELECT micros(r.created_at) FROM reservation r WHERE r.id = n.first),
        (SELECT micros(min(l.at)) FROM ledger l WHERE l.reservation_id = n.purchase AND l.kind = 'confirm'), n.last, n.purchase,
        n.earlier
    FROM ends n;
END
$$;

-- Processes of 2.0.0 call this.
CREATE OR REPLACE FUNCTION trace_orders(p_ids uuid[])
    RETURNS TABLE (asked text, order_id uuid, placed_at bigint, paid_at bigint, current_id uuid, purchase_id uuid)
    LANGUAGE sql STABLE AS $$
    SELECT o.asked, o.order_id, o.placed_at, o.paid_at, o.current_id, o.purchase_id FROM find_orders(p_ids) o
$$;

-- See `OrderStore.results`.
CREATE OR REPLACE FUNCTION read_results(p_callers text[], p_keys text[])
    RETURNS TABLE (caller text, key text, operation text, fingerprint text, answer text)
    LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN QUERY
    SELECT r.caller, r.key, r.operation, r.fingerprint, (snapshots(ARRAY[r.reservation_id]))[1]
    FROM unnest(p_callers, p_keys) AS t(caller, key),
        LATERAL (SELECT * FROM request x WHERE x.caller = t.caller AND x.key = t.key OFFSET 0) r
    WHERE r.reservation_id IS NOT NULL;
    IF FOUND THEN
        PERFORM await_standbys();
    END IF;
END
$$;

-- The transactions that may have taken a ledger sequence number. An INSERT locks the table first, and keeps that lock
-- until its rows are visible.
CREATE OR REPLACE FUNCTION ledger_writers() RETURNS text[] LANGUAGE sql AS $$
    SELECT ARRAY(
        SELECT l.virtualtransaction FROM pg_locks l
        WHERE l.relation = 'ledger'::regclass AND l.mode = 'RowExclusiveLock' AND l.granted
            AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database()))
$$;
