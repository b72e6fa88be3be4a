-- Exchanges, windows of sale, and the locations of seats. Never edit this file; add a step.
-- A statement ends with a semicolon before an empty line.

ALTER TABLE reservation ADD COLUMN is_exchange boolean NOT NULL DEFAULT false;

-- `scheduled_at` is when it got its present window: earlier sales may lie outside of it.
ALTER TABLE reservation_item
    ADD COLUMN opens_at timestamptz, ADD COLUMN closes_at timestamptz, ADD COLUMN scheduled_at timestamptz NOT NULL DEFAULT 'epoch';

CREATE TABLE reservation_seat (
    item text COLLATE "C",
    label text COLLATE "C",
    section text COLLATE "C" NOT NULL,
    row_name text COLLATE "C" NOT NULL,
    number text COLLATE "C" NOT NULL,
    place int NOT NULL CHECK (place BETWEEN 0 AND 100000),
    row_order int NOT NULL CHECK (row_order BETWEEN 0 AND 1000000),
    rank int CHECK (rank BETWEEN 0 AND 1000000000),
    PRIMARY KEY (item, label)
);

-- Tells processes that keep a layout in memory when to read it again.
CREATE TABLE reservation_layout (
    item text COLLATE "C" PRIMARY KEY,
    version bigint NOT NULL
);

-- Those who sell now get the rights on the new tables that they have on buckets.
DO $$
DECLARE
    a record;
BEGIN
    FOR a IN
        SELECT x.* FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) x WHERE c.oid = 'bucket'::regclass
    LOOP
        EXECUTE format('GRANT %s ON reservation_seat, reservation_layout TO %s', a.privilege_type,
            CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END);
    END LOOP;
END
$$;
