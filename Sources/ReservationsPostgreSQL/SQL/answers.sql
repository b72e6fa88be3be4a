-- Helpers that build the results of the other functions.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.
-- Functions that every sale calls are in PL/pgSQL, which caches its plans. LANGUAGE sql functions are planned again in
-- each transaction.

-- Microseconds since 1970, which a client converts to a date without rounding. The function is STABLE like the one that
-- it calls, because it would not be inlined otherwise.
CREATE OR REPLACE FUNCTION micros(t timestamptz) RETURNS bigint LANGUAGE sql STABLE AS $$
    SELECT (extract(epoch FROM t) * 1000000)::bigint
$$;

-- The id of the advisory lock under which a holder's holds and units are counted. A hash collision only makes two
-- holders wait for each other.
CREATE OR REPLACE FUNCTION holder_lock(p_holder text) RETURNS bigint LANGUAGE sql STABLE AS $$
    SELECT hashtextextended(current_schema() || ':' || p_holder, 5091)
$$;

-- These reservations in the snapshot of the calling statement, with NULL for an unknown id. An overdue hold is reported as
-- expired, even if its row does not say so yet. Uses clock_timestamp() instead of now(), because the transaction may have
-- waited a long time for a lock.
CREATE OR REPLACE FUNCTION snapshots(p_ids uuid[]) RETURNS text[] LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN ARRAY(SELECT (
        SELECT json_build_object(
            'id', r.id, 'holder', r.holder, 'state', CASE WHEN o.is_over THEN 'expired' ELSE r.state END,
            'expiresAt', micros(r.expires_at), 'hardDeadline', micros(r.hard_deadline), 'createdAt', micros(r.created_at),
            'resolvedAt', micros(CASE WHEN o.is_over THEN r.expires_at ELSE r.resolved_at END),
            'reference', r.reference, 'replaces', r.replaces, 'replacedBy', r.replaced_by, 'isExchange', r.is_exchange,
            'lines', (
                SELECT json_agg(json_build_object(
                    'kind', b.kind, 'item', b.item, 'label', b.label, 'night', b.night, 'quantity', l.quantity))
                FROM reservation_line l, LATERAL (SELECT * FROM bucket x WHERE x.id = l.bucket_id OFFSET 0) b
                WHERE l.reservation_id = r.id
            )
        )::text
        FROM reservation r,
            LATERAL (SELECT r.state = 'held' AND r.expires_at <= clock_timestamp() AS is_over OFFSET 0) o
        WHERE r.id = t.id
    ) FROM (SELECT unnest(p_ids) AS id) t);
END
$$;

-- The current state of a reservation, even if it was committed after the calling statement began.
CREATE OR REPLACE FUNCTION reservation_json(p_id uuid) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    RETURN (snapshots(ARRAY[p_id]))[1];
END
$$;

-- `RequestKey.isPermanent`.
CREATE OR REPLACE FUNCTION is_permanent(p_operation text) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
    SELECT p_operation IN ('return', 'partial-return', 'exchange')
$$;

-- The live holds of a holder.
-- After a vacuum at a time without holds, the planner assumes that `reservation_due` is empty, and would scan all of it
-- for each holder. To force the index `reservation_holds_of`, the query asks for an order that only that index
-- provides, and sorting is switched off.
CREATE OR REPLACE FUNCTION live_holds(p_holder text, p_moment timestamptz) RETURNS uuid[]
    LANGUAGE plpgsql STABLE SET enable_sort = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN ARRAY(
        SELECT h.id FROM (
            SELECT r.id, r.expires_at FROM reservation r
            WHERE r.holder BETWEEN p_holder AND p_holder AND r.state = 'held' ORDER BY r.holder OFFSET 0
        ) h WHERE h.expires_at > p_moment);
END
$$;

-- Counts the units of a bucket that are in live holds of this holder and of others, and finds when the next hold of
-- another holder expires. Every buyer who finds a popular item sold out runs this. So if there are many holds, it reads
-- only the holder's own, the overdue ones and the next to expire. It never scans the holds on other buckets, which may
-- be very numerous.
CREATE OR REPLACE FUNCTION holds_on(
    p_bucket bigint, p_held bigint, p_holder text, p_moment timestamptz,
    OUT own bigint, OUT others bigint, OUT next_release timestamptz
) LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF p_held = 0 THEN
        own := 0;
        others := 0;
    ELSIF p_held <= 256 THEN
        SELECT coalesce(sum(l.quantity) FILTER (WHERE r.holder = p_holder), 0),
            coalesce(sum(l.quantity) FILTER (WHERE r.holder <> p_holder), 0),
            min(r.expires_at) FILTER (WHERE r.holder <> p_holder)
        INTO own, others, next_release
        FROM reservation_line l,
            LATERAL (SELECT * FROM reservation x WHERE x.id = l.reservation_id OFFSET 0) r
        WHERE l.bucket_id = p_bucket AND l.state = 'held' AND r.state = 'held' AND r.expires_at > p_moment;
    ELSE
        SELECT coalesce(sum(l.quantity), 0) INTO own
        FROM unnest(live_holds(p_holder, p_moment)) AS r(id),
            LATERAL (SELECT * FROM reservation_line x WHERE x.reservation_id = r.id AND x.bucket_id = p_bucket OFFSET 0) l;
        -- Many holds may be overdue after a rush. 1,000 are enough to detect that, and the rest count as held by
        -- others.
        SELECT greatest(p_held - own - coalesce(sum(s.quantity), 0), 0) INTO others
        FROM (
            SELECT l.quantity FROM reservation_line l
            WHERE l.bucket_id = p_bucket AND l.state = 'held' AND l.expires_at <= p_moment LIMIT 1000
        ) s;
        IF others > 0 THEN
            SELECT l.expires_at INTO next_release
            FROM reservation_line l, LATERAL (SELECT * FROM reservation x WHERE x.id = l.reservation_id OFFSET 0) r
            WHERE l.bucket_id = p_bucket AND l.state = 'held' AND l.expires_at > p_moment AND r.holder <> p_holder
            ORDER BY l.expires_at LIMIT 1;
        END IF;
    END IF;
END
$$;

-- The buckets that have fewer free units than the cart requests, as JSON, or NULL if there are none.
CREATE OR REPLACE FUNCTION shortages(
    p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[],
    p_moment timestamptz
) RETURNS text LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN (
        SELECT json_agg(json_build_object(
            'bucket', json_build_object('kind', l.kind, 'item', l.item, 'label', l.label, 'night', l.night),
            'requested', l.quantity,
            'counts', CASE WHEN b.id IS NOT NULL THEN json_build_array(b.capacity, b.held, b.sold, b.version, b.fence) END,
            'own', coalesce(h.own, 0), 'others', coalesce(h.others, 0), 'next', micros(h.next_release), 'asOf', micros(p_moment)
        ) ORDER BY l.position)::text
        FROM unnest(p_kinds, p_items, p_labels, p_nights, p_quantities) WITH ORDINALITY
            AS l(kind, item, label, night, quantity, position)
        LEFT JOIN LATERAL (
            SELECT * FROM bucket x
            WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
        ) b ON true
        LEFT JOIN LATERAL holds_on(b.id, b.held, p_holder, p_moment) h ON b.id IS NOT NULL
        WHERE b.id IS NULL OR b.capacity - b.held - b.sold < l.quantity);
END
$$;

-- Looks up an idempotency key. The outcome is 'replayed' (with the stored result), 'reused' or 'inProgress'. It is NULL
-- if the key is new, or if its request went through a waiting line and had no effect.
CREATE OR REPLACE FUNCTION known_request(
    p_caller text, p_key text, p_operation text, p_fingerprint text,
    OUT outcome text, OUT reservation_answer uuid, OUT bucket_answer bigint
) LANGUAGE sql STABLE AS $$
    SELECT
        CASE
            WHEN r.operation <> p_operation OR r.fingerprint <> p_fingerprint THEN 'reused'
            WHEN r.state = 'queued' THEN 'inProgress'
            WHEN num_nonnulls(r.reservation_id, r.bucket_id) > 0 THEN 'replayed'
        END,
        r.reservation_id, r.bucket_id
    FROM request r WHERE r.caller = p_caller AND r.key = p_key
$$;

-- Makes this transaction's commit wait for the synchronous standbys, even if it has written nothing. A replayed result
-- may come from an earlier transaction whose wait for the standbys was cut short.
CREATE OR REPLACE FUNCTION await_standbys() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF current_setting('synchronous_standby_names') <> '' THEN
        PERFORM pg_logical_emit_message(true, 'reservations', ''::text);
    END IF;
END
$$;

-- Records a request's key before its effect, in the same transaction. Returns 'new', or the outcome of `known_request`.
-- Waits up to lock_timeout for another open transaction that has recorded the same key.
CREATE OR REPLACE FUNCTION begin_request(
    p_caller text, p_key text, p_operation text, p_fingerprint text, p_reservation uuid, p_bucket bigint,
    OUT outcome text, OUT reservation_answer uuid, OUT bucket_answer bigint
) LANGUAGE plpgsql AS $$
BEGIN
    -- Most retries arrive after the first call has finished, and need no write.
    SELECT k.outcome, k.reservation_answer, k.bucket_answer INTO outcome, reservation_answer, bucket_answer
    FROM known_request(p_caller, p_key, p_operation, p_fingerprint) k;
    IF outcome IS NOT NULL THEN
        PERFORM await_standbys();
        RETURN;
    END IF;
    BEGIN
        INSERT INTO request AS r (caller, key, operation, fingerprint, state, reservation_id, bucket_id, since)
        VALUES (
            p_caller, p_key, p_operation, p_fingerprint, 'done', p_reservation, p_bucket,
            CASE WHEN is_permanent(p_operation) THEN 'infinity' ELSE now() END)
        ON CONFLICT (caller, key) DO UPDATE
        SET state = 'done', reservation_id = excluded.reservation_id, bucket_id = excluded.bucket_id, claim = NULL,
            answer = NULL, since = excluded.since
        WHERE r.state <> 'queued' AND r.reservation_id IS NULL AND r.bucket_id IS NULL
            AND r.operation = excluded.operation AND r.fingerprint = excluded.fingerprint;
        IF FOUND THEN
            outcome := 'new';
            RETURN;
        END IF;
    EXCEPTION WHEN lock_not_available THEN
        outcome := 'inProgress';
        RETURN;
    END;
    SELECT coalesce(k.outcome, 'inProgress'), k.reservation_answer, k.bucket_answer
    INTO outcome, reservation_answer, bucket_answer
    FROM known_request(p_caller, p_key, p_operation, p_fingerprint) k;
    outcome := coalesce(outcome, 'inProgress');
    PERFORM await_standbys();
END
$$;

-- Begins a request that ends or extends a reservation. Returns an outcome and an answer if the key is already known,
-- and NULL if the caller should go ahead.
CREATE OR REPLACE FUNCTION begin_change(
    p_id uuid, p_caller text, p_key text, p_operation text, p_fingerprint text, OUT outcome text, OUT answer text
) LANGUAGE plpgsql AS $$
DECLARE
    known record;
BEGIN
    known := begin_request(p_caller, p_key, p_operation, p_fingerprint, p_id, NULL);
    IF known.outcome <> 'new' THEN
        outcome := CASE known.outcome WHEN 'replayed' THEN 'repeated' ELSE known.outcome END;
        answer := reservation_json(known.reservation_answer);
    END IF;
END
$$;
