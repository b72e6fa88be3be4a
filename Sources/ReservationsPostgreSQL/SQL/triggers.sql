-- The trigger functions. They are created before the tables.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Refuses every change, except in `erase_holder`: when the table's owner runs that, only the holder or actor may
-- change.
CREATE OR REPLACE FUNCTION refuse_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'UPDATE' AND TG_TABLE_NAME IN ('reservation', 'ledger') AND current_setting('reservations.erasing', true) = 'on' THEN
        IF to_jsonb(NEW) - 'holder' - 'actor' = to_jsonb(OLD) - 'holder' - 'actor'
            AND pg_has_role((SELECT c.relowner FROM pg_catalog.pg_class c WHERE c.oid = TG_RELID), 'USAGE')
        THEN
            RETURN NEW;
        END IF;
    END IF;
    RAISE EXCEPTION '% on % is not allowed: %', TG_OP, TG_TABLE_NAME, TG_ARGV[0]
        USING ERRCODE = 'restrict_violation', CONSTRAINT = TG_NAME;
END
$$;

-- Checks that a new line's bucket exists, and that the line is exclusive exactly if the bucket is a seat. Table names
-- are qualified, because another writer may have a different search_path or a table of the same name. The library's
-- functions set the line's expiry. For other writers it is copied from the reservation.
DO $do$ BEGIN EXECUTE format($$
CREATE OR REPLACE FUNCTION check_new_line() RETURNS trigger LANGUAGE plpgsql AS $body$
BEGIN
    IF NEW.exclusive IS DISTINCT FROM (SELECT b.kind = 'seat' FROM %1$I.bucket b WHERE b.id = NEW.bucket_id) THEN
        RAISE EXCEPTION 'a line is of a bucket that is there, and exclusive if that is a seat'
            USING ERRCODE = 'restrict_violation', CONSTRAINT = TG_NAME;
    END IF;
    IF NEW.expires_at IS NULL THEN
        NEW.expires_at := (SELECT r.expires_at FROM %1$I.reservation r WHERE r.id = NEW.reservation_id);
    END IF;
    RETURN NEW;
END
$body$
$$, current_schema()); END $do$;

-- When a hold is extended, copies its new expiry to its lines.
DO $do$ BEGIN EXECUTE format($$
CREATE OR REPLACE FUNCTION copy_end() RETURNS trigger LANGUAGE plpgsql AS $body$
BEGIN
    UPDATE %I.reservation_line SET expires_at = NEW.expires_at WHERE reservation_id = NEW.id;
    RETURN NULL;
END
$body$
$$, current_schema()); END $do$;

-- A line may be sold or ended only after its reservation is. Only the audit checks the state of a new line, because a
-- lookup on insert would slow down a popular item too much.
DO $do$ BEGIN EXECUTE format($$
CREATE OR REPLACE FUNCTION check_line_state() RETURNS trigger LANGUAGE plpgsql AS $body$
BEGIN
    IF NEW.state IS DISTINCT FROM (
        SELECT CASE r.state WHEN 'held' THEN 'held' WHEN 'confirmed' THEN 'sold' ELSE 'ended' END
        FROM %I.reservation r WHERE r.id = NEW.reservation_id
    ) THEN
        RAISE EXCEPTION 'a line is as far as its reservation'
            USING ERRCODE = 'restrict_violation', CONSTRAINT = TG_NAME;
    END IF;
    RETURN NEW;
END
$body$
$$, current_schema()); END $do$;
