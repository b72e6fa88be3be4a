-- Ends and extends reservations, and changes the capacity of buckets.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Returns the buckets of these reservations in id order and, for each, the number of units in lines that have not ended.
CREATE OR REPLACE FUNCTION units_of(p_reservations uuid[], OUT buckets bigint[], OUT quantities bigint[]) LANGUAGE plpgsql AS $$
BEGIN
    SELECT array_agg(s.bucket_id ORDER BY s.bucket_id), array_agg(s.quantity ORDER BY s.bucket_id)
    INTO buckets, quantities
    FROM (
        SELECT l.bucket_id, coalesce(sum(l.quantity) FILTER (WHERE l.state <> 'ended'), 0)::bigint AS quantity
        FROM reservation_line l WHERE l.reservation_id = ANY (p_reservations) GROUP BY l.bucket_id
    ) s;
END
$$;

-- Locks the buckets of these reservations in id order, as all functions do. The caller has locked the reservations.
-- Returns the results of `units_of`.
CREATE OR REPLACE FUNCTION lock_buckets(p_reservations uuid[], OUT buckets bigint[], OUT quantities bigint[]) LANGUAGE plpgsql AS $$
DECLARE
    units CONSTANT record := units_of(p_reservations);
BEGIN
    buckets := units.buckets;
    quantities := units.quantities;
    IF cardinality(buckets) > 1 AND NOT skips_locked_rows() THEN
        PERFORM await_buckets(buckets);
    END IF;
    PERFORM FROM bucket b WHERE b.id = ANY (buckets) ORDER BY b.id FOR NO KEY UPDATE;
END
$$;

-- Updates the counters, lines and ledger for reservations that the caller has set to their new state. The caller has
-- locked them and their buckets. p_actors has one actor for each reservation.
CREATE OR REPLACE FUNCTION settle(
    p_reservations uuid[], p_buckets bigint[], p_quantities bigint[], p_kind text, p_actors text[]
) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    units CONSTANT record := sum_by_bucket(p_buckets, p_quantities);
BEGIN
    PERFORM settle_lines(p_reservations, p_kind, p_actors);
    PERFORM settle_counters(units.ids, units.sums, p_kind);
END
$$;

-- The part of `settle` that needs no bucket's lock.
CREATE OR REPLACE FUNCTION settle_lines(p_reservations uuid[], p_kind text, p_actors text[]) RETURNS void LANGUAGE plpgsql
    SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, sold_delta, actor)
    SELECT l.bucket_id, l.reservation_id, CASE p_kind WHEN 'return' THEN 3 ELSE 2 END, p_kind,
        CASE p_kind WHEN 'return' THEN 0 ELSE -l.quantity END,
        CASE p_kind WHEN 'confirm' THEN l.quantity WHEN 'return' THEN -l.quantity ELSE 0 END,
        p_actors[n]
    FROM generate_subscripts(p_reservations, 1) n,
        LATERAL (SELECT * FROM reservation_line x WHERE x.reservation_id = p_reservations[n] OFFSET 0) l
    WHERE l.state <> 'ended';
    UPDATE reservation_line SET state = CASE p_kind WHEN 'confirm' THEN 'sold' ELSE 'ended' END
    WHERE reservation_id = ANY (p_reservations) AND state <> 'ended';
END
$$;

-- The rest of `settle`. The buckets are distinct and in ascending order.
CREATE OR REPLACE FUNCTION settle_counters(p_buckets bigint[], p_sums bigint[], p_kind text) RETURNS void LANGUAGE plpgsql
    SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    moved bigint;
BEGIN
    UPDATE bucket b
    SET held = b.held - CASE p_kind WHEN 'return' THEN 0 ELSE p_sums[width_bucket(b.id, p_buckets)] END,
        sold = b.sold + CASE p_kind WHEN 'confirm' THEN 1 WHEN 'return' THEN -1 ELSE 0 END * p_sums[width_bucket(b.id, p_buckets)],
        version = b.version + 1
    WHERE b.id = ANY (p_buckets);
    GET DIAGNOSTICS moved = ROW_COUNT;
    -- A bucket was deleted, although triggers forbid that. Its units may still be given back, but not sold.
    IF p_kind = 'confirm' AND moved IS DISTINCT FROM cardinality(p_buckets) THEN
        RAISE EXCEPTION 'what was held is not there any more' USING ERRCODE = 'foreign_key_violation';
    END IF;
END
$$;

-- Runs as its own transaction. p_kind is 'confirm', 'cancel' or 'return'.
CREATE OR REPLACE FUNCTION resolve(
    p_id uuid, p_holder text, p_kind text, p_replacement uuid, p_actor text,
    p_caller text, p_key text, p_operation text, p_fingerprint text,
    OUT outcome text, OUT answer text
) LANGUAGE plpgsql AS $$
DECLARE
    found_id uuid := p_id;
    row_found reservation;
    locked record;
    moment timestamptz;
    was text;
    -- The key as the caller gave it.
    payment CONSTANT text := CASE p_kind WHEN 'confirm' THEN split_part(p_key, chr(31), -1) END;
    target text := CASE p_kind WHEN 'confirm' THEN 'confirmed' WHEN 'cancel' THEN 'cancelled' ELSE 'returned' END;
BEGIN
    IF p_key IS NOT NULL THEN
        SELECT c.outcome, c.answer INTO outcome, answer
        FROM begin_change(p_id, p_caller, p_key, p_operation, p_fingerprint) c;
        IF outcome IS NOT NULL THEN
            RETURN;
        END IF;
    END IF;
    -- Lock the holder. Otherwise a claim could count the hold as expired before this commits, and exceed the buyer's
    -- limit.
    IF p_kind = 'confirm' THEN
        PERFORM pg_advisory_xact_lock(holder_lock(r.holder)) FROM reservation r
        WHERE r.id = p_id AND any_restricted(ARRAY(SELECT l.bucket_id FROM reservation_line l WHERE l.reservation_id = p_id));
    END IF;
    SELECT * INTO row_found FROM reservation r
    WHERE r.id = p_id AND (p_holder IS NULL OR r.holder = p_holder) FOR NO KEY UPDATE;
    IF p_kind <> 'return' AND row_found.state = 'held' OR p_kind = 'return' AND row_found.state = 'confirmed'
        OR p_replacement IS NOT NULL AND row_found.state = 'expired'
    THEN
        locked := lock_buckets(ARRAY[p_id]);
    END IF;
    -- Decide from the locked row, and read the database's clock only after all locks are taken: a hold may have expired
    -- while its confirmation waited.
    moment := clock_timestamp();
    was := CASE
        WHEN row_found.id IS NULL THEN 'none'
        WHEN row_found.state = 'held' AND row_found.expires_at <= moment THEN 'expired'
        ELSE row_found.state
    END;
    IF was = 'none' THEN
        outcome := 'notFound';
    ELSIF was = target AND row_found.replaced_by IS NULL THEN
        outcome := 'repeated';
    ELSIF p_kind = 'return' AND was = 'confirmed' OR p_kind <> 'return' AND was = 'held' THEN
        UPDATE reservation SET state = target, resolved_at = moment, reference = coalesce(reference, payment) WHERE id = p_id;
        PERFORM settle(ARRAY[p_id], locked.buckets, locked.quantities, p_kind, ARRAY[p_actor]);
        outcome := 'done';
    ELSIF p_kind = 'confirm' AND was = 'expired' AND p_replacement IS NOT NULL AND NOT is_refused_payment(p_id, payment) THEN
        SELECT r.outcome, r.answer INTO outcome, answer
        FROM replace_expired(row_found, locked.buckets, locked.quantities, p_replacement, p_actor, moment) r;
        found_id := p_replacement;
        UPDATE reservation SET reference = payment WHERE id = found_id AND outcome = 'done';
    ELSE
        outcome := 'conflict';
    END IF;
    -- A repeated confirmation would have been found by its key, so this one is a second payment.
    IF p_kind = 'confirm' AND p_key IS NOT NULL AND outcome = 'repeated' THEN
        outcome := 'conflict';
    END IF;
    -- If the key has been pruned, the reservation's reference still identifies a repeated confirmation.
    IF outcome = 'conflict' THEN
        SELECT CASE r.reference WHEN payment THEN 'repeated' ELSE 'conflict' END INTO outcome FROM reservation r WHERE r.id = found_id;
    END IF;
    IF p_key IS NOT NULL AND outcome <> 'done' THEN
        DELETE FROM request WHERE caller = p_caller AND key = p_key;
    ELSIF p_key IS NOT NULL AND found_id <> p_id THEN
        UPDATE request SET reservation_id = found_id WHERE caller = p_caller AND key = p_key;
    END IF;
    IF outcome NOT IN ('notFound', 'short') THEN
        answer := reservation_json(found_id);
    END IF;
END
$$;

-- Sells the lines of an expired hold as a new reservation. Records the old hold's expiry, unless that is done already,
-- and then a new hold and its confirmation. The caller has locked the old reservation and its buckets.
CREATE OR REPLACE FUNCTION replace_expired(
    p_old reservation, p_buckets bigint[], p_quantities bigint[], p_new uuid, p_actor text, p_moment timestamptz,
    OUT outcome text, OUT answer text
) LANGUAGE plpgsql AS $$
DECLARE
    known_state text;
BEGIN
    SELECT r.state INTO known_state FROM reservation r WHERE r.id = p_new AND r.holder = p_old.holder;
    IF FOUND THEN
        outcome := CASE known_state WHEN 'confirmed' THEN 'repeated' ELSE 'conflict' END;
        RETURN;
    END IF;
    IF p_old.state = 'held' THEN
        UPDATE reservation SET state = 'expired', resolved_at = expires_at WHERE id = p_old.id;
        PERFORM settle(ARRAY[p_old.id], p_buckets, p_quantities, 'expire', ARRAY['sweeper']);
    END IF;
    SELECT coalesce(shortages(
        p_old.holder, array_agg(b.kind ORDER BY b.id), array_agg(b.item ORDER BY b.id), array_agg(b.label ORDER BY b.id),
        array_agg(b.night ORDER BY b.id), array_agg(l.quantity ORDER BY b.id), p_moment
    ), restriction(p_old.holder, array_agg(b.id), array_agg(l.quantity), p_moment))
    INTO answer
    FROM reservation_line l, LATERAL (SELECT * FROM bucket x WHERE x.id = l.bucket_id OFFSET 0) b
    WHERE l.reservation_id = p_old.id;
    IF answer IS NOT NULL THEN
        outcome := 'short';
        RETURN;
    END IF;
    INSERT INTO reservation (id, holder, state, created_at, expires_at, hard_deadline, resolved_at, replaces)
    VALUES (p_new, p_old.holder, 'confirmed', p_moment, p_moment, p_moment, p_moment, p_old.id);
    UPDATE reservation SET replaced_by = p_new WHERE id = p_old.id;
    INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, state)
    SELECT p_new, l.bucket_id, l.quantity, l.exclusive, 'sold' FROM reservation_line l WHERE l.reservation_id = p_old.id;
    INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, sold_delta, actor)
    SELECT l.bucket_id, p_new, k.phase, k.kind, k.held * l.quantity, k.sold * l.quantity, p_actor
    FROM reservation_line l, (VALUES (1, 'hold', 1, 0), (2, 'confirm', -1, 1)) AS k(phase, kind, held, sold)
    WHERE l.reservation_id = p_new
    ORDER BY k.phase, l.bucket_id;
    UPDATE bucket b
    SET sold = b.sold + (
            SELECT l.quantity FROM reservation_line l WHERE l.reservation_id = p_new AND l.bucket_id = b.id),
        version = b.version + 2
    WHERE b.id = ANY (p_buckets);
    outcome := 'done';
END
$$;

-- Runs as its own transaction.
CREATE OR REPLACE FUNCTION extend(
    p_id uuid, p_holder text, p_ttl bigint, p_caller text, p_key text, p_operation text, p_fingerprint text,
    OUT outcome text, OUT answer text
) LANGUAGE plpgsql AS $$
DECLARE
    row_found reservation;
    moment timestamptz;
BEGIN
    IF p_key IS NOT NULL THEN
        SELECT c.outcome, c.answer INTO outcome, answer
        FROM begin_change(p_id, p_caller, p_key, p_operation, p_fingerprint) c;
        IF outcome IS NOT NULL THEN
            RETURN;
        END IF;
    END IF;
    -- Take the lock under which claims count holds. Otherwise a claim could count the hold as expired before its
    -- extension commits.
    PERFORM pg_advisory_xact_lock(holder_lock(r.holder))
    FROM reservation r WHERE r.id = p_id AND (p_holder IS NULL OR r.holder = p_holder);
    SELECT * INTO row_found FROM reservation r
    WHERE r.id = p_id AND (p_holder IS NULL OR r.holder = p_holder) FOR NO KEY UPDATE;
    moment := clock_timestamp();
    IF row_found.id IS NULL THEN
        outcome := 'notFound';
    ELSIF row_found.state <> 'held' OR row_found.expires_at <= moment THEN
        outcome := 'conflict';
    ELSIF row_found.expires_at >= row_found.hard_deadline THEN
        outcome := 'extensionLimit';
    ELSE
        UPDATE reservation
        SET expires_at = greatest(expires_at, least(moment + p_ttl * interval '1 microsecond', hard_deadline))
        WHERE id = p_id;
        outcome := 'done';
    END IF;
    IF p_key IS NOT NULL AND outcome <> 'done' THEN
        DELETE FROM request WHERE caller = p_caller AND key = p_key;
    END IF;
    IF outcome <> 'notFound' THEN
        answer := reservation_json(p_id);
    END IF;
END
$$;

-- Locks the oldest overdue holds, except those on the given buckets. Sorting is off, because with statistics from a
-- time without holds, the planner would scan all holds through another index.
CREATE OR REPLACE FUNCTION lock_due_holds(p_blocked bigint[], p_limit bigint)
    RETURNS TABLE (id uuid, expires_at timestamptz) LANGUAGE plpgsql SET enable_sort = off AS $$
BEGIN
    RETURN QUERY SELECT r.id, r.expires_at FROM reservation r
    WHERE r.state = 'held' AND r.expires_at <= now()
        AND (SELECT NOT array_agg(l.bucket_id) && p_blocked FROM reservation_line l WHERE l.reservation_id = r.id)
    ORDER BY r.expires_at LIMIT p_limit
    FOR NO KEY UPDATE SKIP LOCKED;
END
$$;

-- Runs as its own transaction. Expires the overdue holds on these buckets, oldest first, or on all buckets if the
-- arrays are NULL. Skips holds that another transaction is ending. Also skips holds with a bucket that stays locked,
-- unless that is one of the given buckets.
CREATE OR REPLACE FUNCTION expire(
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_limit bigint
) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
    buckets bigint[];
    candidates uuid[];
    due uuid[];
    wanted bigint[];
    missed bigint[];
    blocked bigint[] := '{}';
    locked record;
BEGIN
    IF p_kinds IS NOT NULL THEN
        SELECT array_agg(b.id) INTO buckets
        FROM unnest(p_kinds, p_items, p_labels, p_nights) AS l(kind, item, label, night),
            LATERAL (
                SELECT * FROM bucket x
                WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
            ) b;
        IF buckets IS NULL THEN
            RETURN;
        END IF;
        -- Wait before locking any holds, because buyers of the other items in those holds may need to end them.
        PERFORM await_buckets(buckets);
    END IF;
    IF buckets IS NULL THEN
        LOOP
            SELECT array_agg(s.id ORDER BY s.expires_at, s.id) INTO due FROM lock_due_holds(blocked, p_limit) s;
            EXIT WHEN due IS NULL;
            wanted := ARRAY(SELECT l.bucket_id FROM reservation_line l WHERE l.reservation_id = ANY (due));
            -- A popular bucket is nearly always locked, but only for a moment.
            IF blocked = '{}' THEN
                EXIT WHEN lock_buckets_briefly(wanted);
            END IF;
            missed := try_lock_buckets(wanted);
            EXIT WHEN missed = '{}';
            blocked := blocked || missed;
        END LOOP;
    ELSE
        -- Start from the lines of these buckets, because other buckets may have many overdue holds after a rush. Read
        -- more than the limit, because another transaction may be ending the first ones.
        candidates := ARRAY(
            SELECT l.reservation_id FROM reservation_line l
            WHERE l.bucket_id = ANY (buckets) AND l.state = 'held' AND l.expires_at <= now()
            ORDER BY l.expires_at LIMIT least(p_limit, 1000000) * 10);
        -- Also filter by state. Otherwise holds that the sweeper has ended meanwhile would use up the limit, and a
        -- short batch tells callers that nothing is left. `state = 'held'` means the same as `resolved_at IS NULL`, but
        -- would make the planner scan the index of all overdue holds.
        SELECT array_agg(s.id ORDER BY s.expires_at, s.id) INTO due
        FROM (
            SELECT r.id, r.expires_at
            FROM (SELECT DISTINCT u.id FROM unnest(candidates) AS u(id)) c JOIN reservation r ON r.id = c.id
            WHERE r.resolved_at IS NULL AND r.expires_at <= now()
            ORDER BY r.expires_at LIMIT p_limit
            FOR NO KEY UPDATE OF r SKIP LOCKED
        ) s;
        wanted := ARRAY(SELECT l.bucket_id FROM reservation_line l WHERE l.reservation_id = ANY (due));
        IF NOT wanted <@ buckets THEN
            IF NOT lock_buckets_briefly(wanted) THEN
                blocked := locked_buckets(ARRAY(SELECT w FROM unnest(wanted) w WHERE w <> ALL (buckets)));
                SELECT array_agg(d.id ORDER BY d.position) INTO due FROM unnest(due) WITH ORDINALITY AS d(id, position)
                WHERE NOT blocked && ARRAY(SELECT l.bucket_id FROM reservation_line l WHERE l.reservation_id = d.id);
            END IF;
        END IF;
    END IF;
    IF due IS NULL THEN
        RETURN;
    END IF;
    locked := lock_buckets(due);
    UPDATE reservation SET state = 'expired', resolved_at = expires_at WHERE id = ANY (due);
    PERFORM settle(due, locked.buckets, locked.quantities, 'expire', array_fill('sweeper'::text, ARRAY[cardinality(due)]));
    RETURN QUERY SELECT reservation_json(d.id) FROM unnest(due) WITH ORDINALITY AS d(id, position) ORDER BY d.position;
END
$$;

-- Runs as its own transaction.
CREATE OR REPLACE FUNCTION restock(
    p_kind text, p_item text, p_label text, p_night text, p_delta bigint, p_maximum bigint, p_actor text,
    p_caller text, p_key text, p_operation text, p_fingerprint text,
    OUT outcome text, OUT committed bigint, OUT capacity bigint, OUT held bigint, OUT sold bigint, OUT version bigint,
    OUT fence bigint
) LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
    target bigint;
    now_there bucket;
BEGIN
    IF p_key IS NOT NULL THEN
        SELECT k.outcome, k.bucket_answer INTO outcome, target
        FROM known_request(p_caller, p_key, p_operation, p_fingerprint) k;
        IF outcome = 'replayed' AND target IS NULL THEN
            outcome := 'reused';
        END IF;
        IF outcome = 'replayed' THEN
            SELECT b.capacity, b.held, b.sold, b.version, b.fence INTO capacity, held, sold, version, fence
            FROM bucket b WHERE b.id = target;
        END IF;
        IF outcome IS NOT NULL THEN
            PERFORM await_standbys();
            RETURN;
        END IF;
    END IF;
    IF p_delta > p_maximum THEN
        outcome := 'aboveMaximum';
        RETURN;
    END IF;
    IF p_delta >= 0 THEN
        INSERT INTO bucket (kind, item, label, night, capacity) VALUES (p_kind, p_item, p_label, p_night, 0)
        ON CONFLICT (item, label, night) DO NOTHING;
    END IF;
    SELECT b.id INTO target FROM bucket b
    WHERE b.item = p_item AND b.label = p_label AND b.night = p_night AND b.kind = p_kind;
    IF NOT FOUND THEN
        -- Nothing can be taken from a missing bucket.
        outcome := 'belowCommitments';
        committed := 0;
        RETURN;
    END IF;
    IF p_key IS NOT NULL THEN
        SELECT r.outcome INTO outcome
        FROM begin_request(p_caller, p_key, p_operation, p_fingerprint, NULL, target) r;
        IF outcome = 'replayed' THEN
            SELECT b.capacity, b.held, b.sold, b.version, b.fence INTO capacity, held, sold, version, fence
            FROM bucket b WHERE b.id = target;
        END IF;
        IF outcome <> 'new' THEN
            RETURN;
        END IF;
    END IF;
    SELECT * INTO now_there FROM bucket b WHERE b.id = target FOR NO KEY UPDATE;
    outcome := CASE
        WHEN now_there.capacity + p_delta < now_there.held + now_there.sold THEN 'belowCommitments'
        WHEN now_there.capacity + p_delta > p_maximum THEN 'aboveMaximum'
        ELSE 'done'
    END;
    IF outcome <> 'done' THEN
        committed := now_there.held + now_there.sold;
        DELETE FROM request WHERE caller = p_caller AND key = p_key;
        RETURN;
    END IF;
    UPDATE bucket b SET capacity = b.capacity + p_delta, version = b.version + 1 WHERE b.id = now_there.id
    RETURNING b.capacity, b.held, b.sold, b.version, b.fence INTO capacity, held, sold, version, fence;
    INSERT INTO ledger (bucket_id, phase, kind, capacity_delta, actor)
    VALUES (now_there.id, 0, 'stock', p_delta, p_actor);
END
$$;
