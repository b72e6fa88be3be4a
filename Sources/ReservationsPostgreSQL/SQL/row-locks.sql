-- Locks buckets in such a way that a bucket that another transaction keeps locked does not delay buyers of other items.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Makes the next batch in this transaction leave out the members whose buckets or holders are locked. Keys cannot be
-- skipped, so the batch waits briefly for them. This is a setting and not a parameter, because released programs depend
-- on the functions' signatures.
CREATE OR REPLACE FUNCTION skip_locked_rows() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    value text;
BEGIN
    value := set_config('reservations.skips_locked', 'on', true);
    value := set_config('lock_timeout', '20ms', true);
END
$$;

CREATE OR REPLACE FUNCTION skips_locked_rows() RETURNS boolean LANGUAGE sql STABLE AS $$
    SELECT coalesce(current_setting('reservations.skips_locked', true) = 'on', false)
$$;

CREATE OR REPLACE FUNCTION turn_lock() RETURNS bigint LANGUAGE sql STABLE AS $$
    SELECT hashtextextended(current_schema(), 5095)
$$;

-- The transaction that has the turn, or ''.
CREATE OR REPLACE FUNCTION turn_holder() RETURNS text LANGUAGE sql AS $$
    SELECT coalesce(min(l.virtualtransaction), '') FROM pg_locks l
    WHERE l.locktype = 'advisory' AND l.granted AND (l.classid::bigint << 32 | l.objid::bigint) = (SELECT turn_lock())
        AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database())
$$;

-- Takes the turn, an advisory lock that lets one batch at a time lock buckets. Call this before locking any. The turn
-- is only an optimization, so after a timeout the batch continues without it. The client passes the transaction that
-- blocked it to `request_late_turn`, so that it waits only once for a transaction whose connection has gone silent.
-- The SET clause restores the lock timeout at the end.
CREATE OR REPLACE FUNCTION take_turn() RETURNS void LANGUAGE plpgsql SET lock_timeout = '20ms' AS $$
DECLARE
    slow CONSTANT text := current_setting('reservations.slow_transaction');
BEGIN
    IF slow <> '' AND slow = turn_holder() THEN
        RETURN;
    END IF;
    PERFORM set_config('lock_timeout', current_setting('reservations.turn_wait'), true),
        set_config('reservations.slow_transaction', '', true);
    PERFORM pg_advisory_xact_lock(turn_lock());
EXCEPTION WHEN lock_not_available THEN
    PERFORM set_config('reservations.slow_transaction', turn_holder(), true);
END
$$;

-- Locks the buckets that no other transaction has locked, and returns the rest. The order matters, because even
-- SKIP LOCKED waits if a row's writer commits at that instant and another transaction locks the new version first.
CREATE OR REPLACE FUNCTION lock_free_buckets(p_ids bigint[]) RETURNS bigint[] LANGUAGE plpgsql
    SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    locked CONSTANT bigint[] := ARRAY(
        SELECT b.id FROM bucket b WHERE b.id = ANY (p_ids) ORDER BY b.id FOR NO KEY UPDATE SKIP LOCKED);
BEGIN
    RETURN ARRAY(SELECT b.id FROM bucket b WHERE b.id = ANY (p_ids) EXCEPT SELECT unnest(locked) ORDER BY 1);
END
$$;

-- Locks all these buckets if they are free. Otherwise it locks none, and returns those that another transaction has
-- locked. So the caller can try other buckets without breaking the lock order.
CREATE OR REPLACE FUNCTION try_lock_buckets(p_ids bigint[]) RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
    missed bigint[];
BEGIN
    missed := lock_free_buckets(p_ids);
    IF missed <> '{}' THEN
        RAISE SQLSTATE 'RS004';
    END IF;
    RETURN missed;
EXCEPTION WHEN SQLSTATE 'RS004' THEN
    RETURN missed;
END
$$;

-- Locks all these buckets if that takes only a moment. Otherwise it locks none and returns false.
CREATE OR REPLACE FUNCTION lock_buckets_briefly(p_ids bigint[]) RETURNS boolean LANGUAGE plpgsql SET lock_timeout = '50ms' AS $$
BEGIN
    PERFORM FROM bucket b WHERE b.id = ANY (p_ids) ORDER BY b.id FOR NO KEY UPDATE;
    RETURN true;
EXCEPTION WHEN lock_not_available THEN
    RETURN false;
END
$$;

-- Returns those of the buckets that another transaction has locked. The exception releases the locks taken to find out.
CREATE OR REPLACE FUNCTION locked_buckets(p_ids bigint[]) RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
    missed bigint[];
BEGIN
    missed := lock_free_buckets(p_ids);
    RAISE SQLSTATE 'RS004';
EXCEPTION WHEN SQLSTATE 'RS004' THEN
    RETURN missed;
END
$$;

-- Waits for each of these buckets that is locked now, without holding any of the others.
CREATE OR REPLACE FUNCTION await_each_bucket(p_ids bigint[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    wanted bigint;
BEGIN
    FOREACH wanted IN ARRAY locked_buckets(p_ids) LOOP
        BEGIN
            PERFORM FROM bucket b WHERE b.id = wanted FOR NO KEY UPDATE;
            RAISE SQLSTATE 'RS004';
        EXCEPTION WHEN SQLSTATE 'RS004' THEN
            NULL;
        END;
    END LOOP;
END
$$;

-- Call this before you lock buckets of several items, so that the buyers of one need not wait for a bucket of another.
CREATE OR REPLACE FUNCTION await_buckets(p_ids bigint[]) RETURNS void LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    IF (SELECT min(b.item) <> max(b.item) FROM (SELECT x.item FROM bucket x WHERE x.id = ANY (p_ids) OFFSET 0) b) THEN
        PERFORM await_each_bucket(p_ids);
    END IF;
END
$$;
