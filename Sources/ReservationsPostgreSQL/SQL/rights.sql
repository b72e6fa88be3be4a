-- Gives the objects that an upgrade has added the same owner and privileges as the existing ones. Without this, a
-- database that withholds EXECUTE from PUBLIC would stop selling, and after an upgrade by an administrator the owner
-- could not run the next one.
-- The setting `reservations.existing` lists the functions and tables from before the migration.

DO $$
DECLARE
    existing CONSTANT oid[] := current_setting('reservations.existing')::oid[];
    here CONSTANT oid := (SELECT n.oid FROM pg_namespace n WHERE n.nspname = current_schema());
    me CONSTANT oid := (SELECT r.oid FROM pg_roles r WHERE r.rolname = current_user);
    owner CONSTANT regrole := (SELECT c.relowner FROM pg_class c WHERE c.oid = 'bucket'::regclass);
    -- These functions run with their owner's privileges, so callers need an explicit grant.
    definers CONSTANT regprocedure[] := ARRAY[
        'confirm_reservations(uuid[], text, text, boolean)', 'cancel_reservations(uuid[], text)', 'return_reservations(uuid[], text)'];
    -- The roles that may sell or read. The other functions run with their caller's privileges, so granting EXECUTE on
    -- them gives no extra access.
    callers CONSTANT text[] := ARRAY(
        SELECT DISTINCT CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END
        FROM pg_proc p, aclexplode(coalesce(p.proacl, acldefault('f', p.proowner))) a
        WHERE p.pronamespace = here AND p.proname IN ('claim', 'resolve', 'reservation_json') AND p.oid = ANY (existing));
    added text;
    definer regprocedure;
BEGIN
    FOREACH definer IN ARRAY definers LOOP
        IF definer <> ALL (existing) THEN
            -- Default privileges may also have granted EXECUTE to other roles.
            EXECUTE format('REVOKE EXECUTE ON FUNCTION %s FROM %s', definer, array_to_string(ARRAY['PUBLIC'] || ARRAY(
                SELECT a.grantee::regrole::text FROM pg_proc p, aclexplode(p.proacl) a
                WHERE p.oid = definer AND a.grantee NOT IN (0, p.proowner)), ', '));
        END IF;
        -- If this is refused, the migration fails: callers must never act as the administrator who migrated.
        IF (SELECT p.proowner FROM pg_proc p WHERE p.oid = definer) <> owner THEN
            EXECUTE format('ALTER FUNCTION %s OWNER TO %s', definer, owner);
        END IF;
    END LOOP;
    FOR added IN
        SELECT 'FUNCTION ' || p.oid::regprocedure FROM pg_proc p
        WHERE p.pronamespace = here AND p.proowner = me AND p.oid <> ALL (existing) AND NOT p.prosecdef
        UNION ALL
        SELECT 'TABLE ' || c.oid::regclass FROM pg_class c
        WHERE c.relnamespace = here AND c.relkind IN ('r', 'v') AND c.relowner = me AND c.oid <> ALL (existing)
    LOOP
        IF owner <> me THEN
            BEGIN
                EXECUTE format('ALTER %s OWNER TO %s', added, owner);
            EXCEPTION WHEN insufficient_privilege THEN
                -- The owner may not create objects in this schema, so it never runs upgrades and need not own the new
                -- ones.
                NULL;
            END;
        END IF;
        IF added LIKE 'FUNCTION %' AND callers <> '{}' THEN
            EXECUTE format('REVOKE EXECUTE ON %s FROM PUBLIC', added);
            EXECUTE format('GRANT EXECUTE ON %s TO %s', added, array_to_string(callers, ', '));
        END IF;
    END LOOP;
END
$$;
