-- References, links between reservations, and the terms of items. Never edit this file; add a step.
-- A statement ends with a semicolon before an empty line.

ALTER TABLE reservation ADD COLUMN reference text COLLATE "C", ADD COLUMN replaces uuid, ADD COLUMN replaced_by uuid;

-- A confirmation's key ends with the caller's.
UPDATE reservation r SET reference = split_part(q.key, chr(31), -1) FROM request q
WHERE q.reservation_id = r.id AND q.operation = 'confirm';

-- Partial, so that a new hold writes to neither.
CREATE INDEX reservation_by_reference ON reservation (reference, id) WHERE reference IS NOT NULL;

CREATE INDEX reservation_resolved_of ON reservation (holder, id) WHERE state <> 'held';

CREATE TABLE reservation_item (
    item text COLLATE "C" PRIMARY KEY CHECK (item <> ''),
    buyer_limit bigint CHECK (buyer_limit > 0),
    -- When it got its present limit: what buyers had before may exceed it.
    limited_at timestamptz NOT NULL DEFAULT 'epoch',
    closed boolean NOT NULL DEFAULT false,
    is_restricted boolean GENERATED ALWAYS AS (closed OR buyer_limit IS NOT NULL) STORED,
    -- A JSON object of texts.
    attributes text NOT NULL DEFAULT '{}'
);

-- Every claim reads the new table, so those who sell now get the rights on it that they have on buckets.
DO $$
DECLARE
    a record;
BEGIN
    FOR a IN
        SELECT x.* FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) x WHERE c.oid = 'bucket'::regclass
    LOOP
        EXECUTE format('GRANT %s ON reservation_item TO %s', a.privilege_type,
            CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END);
    END LOOP;
END
$$;
