-- The views that applications may read, and the version of the items' terms. Never edit this file; add a step.
-- A statement ends with a semicolon before an empty line.

-- The views are a step, because replacing one waits for its readers. Later steps may append columns, and do nothing else to them.

-- The counters, as `availability` reports them: an overdue hold counts as held until it is swept.
CREATE VIEW reservation_stock AS
SELECT b.item, b.kind, nullif(b.label, '') AS seat, to_date(nullif(b.night, ''), 'YYYY-MM-DD') AS night,
    b.capacity, b.held, b.sold, b.capacity - b.held - b.sold AS available,
    coalesce(i.closed, false) AS is_closed, i.opens_at, i.closes_at
FROM bucket b LEFT JOIN reservation_item i ON i.item = b.item;

-- As `status` reports it: an overdue hold is expired, even if it has not been swept.
CREATE VIEW reservation_status AS
SELECT r.id, r.holder, CASE WHEN o.is_over THEN 'expired' ELSE r.state END AS state, r.reference, r.created_at, r.expires_at,
    CASE WHEN o.is_over THEN r.expires_at ELSE r.resolved_at END AS resolved_at, r.replaces, r.replaced_by
FROM reservation r, LATERAL (SELECT r.state = 'held' AND r.expires_at <= statement_timestamp() AS is_over) o;

CREATE VIEW reservation_contents AS
SELECT l.reservation_id, b.item, b.kind, nullif(b.label, '') AS seat, to_date(nullif(b.night, ''), 'YYYY-MM-DD') AS night, l.quantity
FROM reservation_line l JOIN bucket b ON b.id = l.bucket_id;

-- Tells processes that keep the terms in memory when to read them again. Each kind of change has a row, so that closing an item
-- does not wait for an import.
CREATE TABLE reservation_terms_version (
    kind text COLLATE "C" PRIMARY KEY,
    version bigint NOT NULL
);

-- Those who sell now get the rights on the new table that they have on buckets.
DO $$
DECLARE
    a record;
BEGIN
    FOR a IN
        SELECT x.* FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) x WHERE c.oid = 'bucket'::regclass
    LOOP
        EXECUTE format('GRANT %s ON reservation_terms_version TO %s', a.privilege_type,
            CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END);
    END LOOP;
END
$$;
