-- Refused payments, and the bookmarks of the feed's consumers. Never edit this file; add a step.
-- A statement ends with a semicolon before an empty line.

-- `purchase` is the smaller of the hold's id and the id of its late sale.
CREATE TABLE reservation_refused_payment (
    purchase uuid NOT NULL,
    payment text COLLATE "C" NOT NULL,
    at timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (purchase, payment)
);

CREATE TABLE reservation_feed_consumer (
    name text COLLATE "C" PRIMARY KEY,
    bookmark text COLLATE "C" NOT NULL,
    token bigint NOT NULL
);

-- Those who sell get the rights on the new tables that they have on buckets. If row-level security guards the buckets,
-- it guards these tables too, and shows all their rows to the roles that a policy admits there.
DO $$
DECLARE
    added text;
    a record;
BEGIN
    FOREACH added IN ARRAY ARRAY['reservation_refused_payment', 'reservation_feed_consumer'] LOOP
        FOR a IN
            SELECT x.* FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) x WHERE c.oid = 'bucket'::regclass
        LOOP
            EXECUTE format('GRANT %s ON %I TO %s', a.privilege_type, added,
                CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END);
        END LOOP;
        CONTINUE WHEN NOT (SELECT c.relrowsecurity FROM pg_class c WHERE c.oid = 'bucket'::regclass);
        EXECUTE format('ALTER TABLE %I ENABLE ROW LEVEL SECURITY', added);
        FOR a IN
            SELECT p.cmd, string_agg(DISTINCT quote_ident(r), ', ') AS roles FROM pg_policies p, unnest(p.roles) r
            WHERE p.schemaname = current_schema() AND p.tablename = 'bucket' AND p.permissive = 'PERMISSIVE' GROUP BY p.cmd
        LOOP
            EXECUTE format('CREATE POLICY %I ON %I FOR %s TO %s %s (true)', lower(a.cmd) || '_like_bucket', added, a.cmd, a.roles,
                CASE a.cmd WHEN 'INSERT' THEN 'WITH CHECK' ELSE 'USING' END);
        END LOOP;
    END LOOP;
END
$$;
