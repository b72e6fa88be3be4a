-- The functions that applications call in their own transactions: see docs/reservations/own-database.md. Only the last three are public.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- `ReservationID.replacement`: the id under which an expired hold is sold late.
CREATE OR REPLACE FUNCTION late_id(p_id uuid) RETURNS uuid LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    mask CONSTANT bytea := decode('0000000000000fff3fffffffffffffff', 'hex');
    bytes bytea := uuid_send(p_id);
BEGIN
    FOR n IN 6..15 LOOP
        bytes := set_byte(bytes, n, get_byte(bytes, n) # get_byte(mask, n));
    END LOOP;
    RETURN encode(bytes, 'hex')::uuid;
END
$$;

-- `Fingerprint.of("confirm", [purchase])`: 128-bit FNV-1a, in four 32-bit words. The prime is 2^88 + 315.
CREATE OR REPLACE FUNCTION confirm_fingerprint(p_purchase uuid) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    bytes CONSTANT bytea := convert_to('7:confirm36:' || p_purchase, 'UTF8');
    low CONSTANT bigint := 4294967295;
    a bigint := x'6c62272e'::bigint;
    b bigint := x'07bb0142'::bigint;
    c bigint := x'62b82175'::bigint;
    d bigint := x'6295c58d'::bigint;
BEGIN
    FOR n IN 0..length(bytes) - 1 LOOP
        d := d # get_byte(bytes, n);
        a := a * 315 + (c << 24);
        b := b * 315 + (d << 24);
        d := d * 315;
        c := c * 315 + (d >> 32);
        b := b + (c >> 32);
        a := (a + (b >> 32)) & low;
        b := b & low;
        c := c & low;
        d := d & low;
    END LOOP;
    RETURN lpad(to_hex(a), 8, '0') || lpad(to_hex(b), 8, '0') || lpad(to_hex(c), 8, '0') || lpad(to_hex(d), 8, '0');
END
$$;

-- `Shortage.mayBeCovered` for all these shortages: whether sweeping expired holds might free enough units.
CREATE OR REPLACE FUNCTION awaits_sweep(p_shortages jsonb) RETURNS boolean LANGUAGE sql IMMUTABLE STRICT AS $$
    SELECT bool_and((n.held > n.live AND n.unsold - n.live >= least(n.requested, 1000)) IS TRUE)
    FROM jsonb_array_elements(p_shortages) s, LATERAL (
        SELECT (s->'counts'->>0)::bigint - (s->'counts'->>2)::bigint AS unsold, (s->'counts'->>1)::bigint AS held,
            (s->>'own')::bigint + (s->>'others')::bigint AS live, (s->>'requested')::bigint AS requested) n
$$;

-- Takes all locks in the store's order (requests, the holder, reservations, buckets), calls `resolve` for each id, and
-- raises an exception if one is refused.
CREATE OR REPLACE FUNCTION resolve_or_raise(p_kind text, p_ids uuid[], p_holder text, p_key text, p_rehold boolean)
    RETURNS TABLE (id uuid, state text, is_repetition boolean) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    ids CONSTANT uuid[] := ARRAY(SELECT u FROM unnest(p_ids) u);
    late_ids CONSTANT uuid[] := ARRAY(SELECT CASE WHEN u IS NOT NULL THEN late_id(u) END FROM unnest(ids) u);
    purchases CONSTANT uuid[] := ARRAY(SELECT least(u, l) FROM unnest(ids, late_ids) AS t(u, l));
    each_id CONSTANT int[] := ARRAY[cardinality(ids)];
    keys text[];
    fingerprints text[];
    written int[];
    targets uuid[];
    result record;
    answer jsonb;
    is_premature boolean;
    refusal text;
BEGIN
    IF cardinality(ids) NOT BETWEEN 1 AND 50 OR (SELECT count(DISTINCT p) FROM unnest(purchases) p) < cardinality(ids) THEN
        RAISE EXCEPTION 'pass from 1 to 50 ids of different reservations' USING ERRCODE = 'invalid_parameter_value';
    END IF;
    -- Reject NULL, because `resolve` treats a missing holder as an operator, and accepts a second payment without a
    -- key.
    IF EXISTS (
        SELECT FROM unnest(ARRAY[p_holder, CASE p_kind WHEN 'confirm' THEN p_key ELSE '-' END]) t
        WHERE t IS NULL OR octet_length(t) NOT BETWEEN 1 AND 1024 OR t COLLATE "C" ~ E'[\\x01-\\x1F\\x7F]')
    THEN
        RAISE EXCEPTION 'a holder or a key has from 1 to 1,024 bytes, and no control character' USING ERRCODE = 'invalid_parameter_value';
    END IF;
    -- An older snapshot would hide the buyer's later purchases, so the buyer's limit could be exceeded.
    IF p_rehold AND current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        RAISE EXCEPTION 'rehold needs the isolation level READ COMMITTED' USING ERRCODE = 'feature_not_supported';
    END IF;
    IF p_kind = 'confirm' THEN
        SELECT array_agg(concat_ws(chr(31), 'confirm', p, p_key)), array_agg(confirm_fingerprint(p)) INTO keys, fingerprints
        FROM unnest(purchases) p;
        written := (lock_requests(
            ARRAY(SELECT generate_subscripts(ids, 1)), ids, array_fill(p_holder, each_id), keys, array_fill(p_kind, each_id), fingerprints
        )).written;
        IF written IS NULL THEN
            RAISE EXCEPTION 'another call with this key is still running' USING ERRCODE = 'lock_not_available';
        END IF;
        -- `resolve` inserts the keys again. A deleted key still blocks other transactions until this one ends.
        FOR n IN 1..cardinality(written) LOOP
            DELETE FROM request q WHERE q.caller = p_holder AND q.key = keys[written[n]];
        END LOOP;
        PERFORM pg_advisory_xact_lock(holder_lock(p_holder))
        WHERE any_restricted(ARRAY(SELECT l.bucket_id FROM reservation_line l WHERE l.reservation_id = ANY (ids)));
    END IF;
    PERFORM FROM (SELECT u FROM unnest(ids || late_ids) u ORDER BY u) t,
        LATERAL (SELECT FROM reservation x WHERE x.id = t.u AND x.holder = p_holder OFFSET 0 FOR NO KEY UPDATE) r;
    -- If a hold was sold late, its id refers to that sale, as in `Resolver`.
    targets := ARRAY(
        SELECT CASE WHEN (SELECT r.state FROM reservation r WHERE r.id = t.u) = 'expired'
            AND (SELECT r.holder FROM reservation r WHERE r.id = t.l) = p_holder THEN t.l ELSE t.u END
        FROM unnest(ids, late_ids) AS t(u, l));
    PERFORM lock_buckets(ARRAY(
        SELECT r.id FROM unnest(targets) u, LATERAL (SELECT * FROM reservation x WHERE x.id = u OFFSET 0) r
        WHERE r.holder = p_holder
            AND (r.state = CASE p_kind WHEN 'return' THEN 'confirmed' ELSE 'held' END OR p_rehold AND r.state = 'expired')));
    FOR n IN 1..cardinality(ids) LOOP
        result := resolve(
            targets[n], p_holder, p_kind, CASE WHEN p_rehold THEN late_id(targets[n]) END, p_holder,
            p_holder, keys[n], p_kind, fingerprints[n]);
        answer := result.answer;
        -- Expired holds are not swept here, because that would lock their other items until the caller commits.
        is_premature := awaits_sweep(CASE result.outcome WHEN 'short' THEN answer END);
        refusal := CASE
            WHEN result.outcome IN ('done', 'repeated') THEN NULL
            WHEN result.outcome = 'notFound' THEN 'RS101 does not exist, or belongs to another holder'
            WHEN is_premature THEN '55P03 needs the units of an expired hold that is not swept yet: try again'
            WHEN result.outcome = 'short' THEN 'RS108 has expired, and its units cannot be sold again'
            WHEN result.outcome <> 'conflict' THEN 'XX000 has the unexpected outcome ' || result.outcome
            WHEN answer->>'state' = 'expired' THEN 'RS102 was not confirmed in time'
            WHEN answer->>'replacedBy' IS NOT NULL THEN 'RS106 was replaced by reservation ' || (answer->>'replacedBy')
                || ': the view reservation_order has the current_id of the whole order'
            WHEN answer->>'state' = 'confirmed' THEN 'RS103 is already confirmed'
            WHEN answer->>'state' = 'cancelled' THEN 'RS104 was already cancelled'
            WHEN answer->>'state' = 'returned' THEN 'RS105 was already returned'
            ELSE 'RS107 is not confirmed yet'
        END;
        IF refusal IS NOT NULL THEN
            RAISE EXCEPTION 'reservation % %', ids[n], substr(refusal, 7) USING ERRCODE = left(refusal, 5), DETAIL = ids[n];
        END IF;
        RETURN QUERY SELECT (answer->>'id')::uuid, answer->>'state', result.outcome = 'repeated';
    END LOOP;
END
$$;

-- The three public functions. Each returns one row per id, in the order of the ids, or raises an exception. Their
-- names, parameters and SQLSTATEs are stable API. They run with their owner's privileges, so `rights.sql` decides who
-- owns them and who may call them.
CREATE OR REPLACE FUNCTION confirm_reservations(ids uuid[], holder text, key text, rehold boolean DEFAULT false)
    RETURNS TABLE (id uuid, state text, is_repetition boolean) LANGUAGE sql SECURITY DEFINER AS $$
    SELECT * FROM resolve_or_raise('confirm', $1, $2, $3, $4)
$$;

CREATE OR REPLACE FUNCTION cancel_reservations(ids uuid[], holder text)
    RETURNS TABLE (id uuid, state text, is_repetition boolean) LANGUAGE sql SECURITY DEFINER AS $$
    SELECT * FROM resolve_or_raise('cancel', $1, $2, NULL, false)
$$;

CREATE OR REPLACE FUNCTION return_reservations(ids uuid[], holder text)
    RETURNS TABLE (id uuid, state text, is_repetition boolean) LANGUAGE sql SECURITY DEFINER AS $$
    SELECT * FROM resolve_or_raise('return', $1, $2, NULL, false)
$$;

-- These settings last only for the call. The store's schema must come first, because `holder_lock` hashes
-- `current_schema()`. `pg_temp` must be listed last, or a caller's temporary table `request` would shadow the store's.
DO $$
DECLARE
    name text;
BEGIN
    FOREACH name IN ARRAY ARRAY[
        'confirm_reservations(uuid[], text, text, boolean)', 'cancel_reservations(uuid[], text)', 'return_reservations(uuid[], text)'
    ] LOOP
        EXECUTE format(
            'ALTER FUNCTION %s SET search_path = %I, pg_temp SET enable_seqscan = off SET jit = off SET lock_timeout = ''2s''',
            name, current_schema());
    END LOOP;
END
$$;
