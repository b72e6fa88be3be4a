-- What the other functions answer.
-- A statement ends with a semicolon before an empty line; a function's body has no empty lines.
-- Functions that every sale calls are in PL/pgSQL, which keeps its plans. In LANGUAGE sql they are planned in each transaction.

-- Microseconds since 1970, which a client turns into a date without rounding. STABLE as what it calls: else it is not inlined.
CREATE OR REPLACE FUNCTION micros(t timestamptz) RETURNS bigint LANGUAGE sql STABLE AS $$
    SELECT (extract(epoch FROM t) * 1000000)::bigint
$$;

-- Names the advisory lock under which a holder's holds and units are counted. Holders whose hashes are equal only wait for each other.
CREATE OR REPLACE FUNCTION holder_lock(p_holder text) RETURNS bigint LANGUAGE sql STABLE AS $$
    SELECT hashtextextended(current_schema() || ':' || p_holder, 5091)
$$;

-- A reservation as it stands now: an expired hold is over, even if nothing has recorded that yet. Uses
-- clock_timestamp() and not now(): the transaction may have begun long ago, and waited for a lock.
CREATE OR REPLACE FUNCTION reservation_json(p_id uuid) RETURNS text LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN (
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
        WHERE r.id = p_id);
END
$$;

-- The live holds of a holder.
-- After a vacuum with nothing held, the planner takes `reservation_due` for empty, and would read all of it for each holder.
-- An order that only `reservation_holds_of` has, with sorting switched off, leaves it no choice.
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

-- Who has live holds on a bucket at a moment. If there are few, reads them all. If there are many, reads only the
-- holder's, the overdue ones and the next to end: every buyer who finds a hot item sold out asks this. Never reads holds on
-- other buckets, of which there may be very many.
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
        -- After a rush there may be many overdue ones. 1,000 are enough to see that there are some; the rest counts as others'.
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

-- The buckets of a cart that have less than it asks for, as JSON; NULL when there is none.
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

-- What is known of a key: 'replayed' with what was answered, 'reused' or 'inProgress'; NULL when it is new, or had no effect in
-- a line.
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

-- Makes the commit of this transaction wait for the synchronous standbys, even if it has written nothing. A repeated answer may
-- come from an earlier transaction that did not wait for them to the end.
CREATE OR REPLACE FUNCTION await_standbys() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF current_setting('synchronous_standby_names') <> '' THEN
        PERFORM pg_logical_emit_message(true, 'reservations', ''::text);
    END IF;
END
$$;

-- Writes down a request before its effect, in the same transaction: 'new', or what is known of the key. Waits, as long as
-- lock_timeout says, for another transaction that has written it down and not ended.
CREATE OR REPLACE FUNCTION begin_request(
    p_caller text, p_key text, p_operation text, p_fingerprint text, p_reservation uuid, p_bucket bigint,
    OUT outcome text, OUT reservation_answer uuid, OUT bucket_answer bigint
) LANGUAGE plpgsql AS $$
BEGIN
    -- Most repetitions come when all is done: they need no write.
    SELECT k.outcome, k.reservation_answer, k.bucket_answer INTO outcome, reservation_answer, bucket_answer
    FROM known_request(p_caller, p_key, p_operation, p_fingerprint) k;
    IF outcome IS NOT NULL THEN
        PERFORM await_standbys();
        RETURN;
    END IF;
    BEGIN
        INSERT INTO request AS r (caller, key, operation, fingerprint, state, reservation_id, bucket_id)
        VALUES (p_caller, p_key, p_operation, p_fingerprint, 'done', p_reservation, p_bucket)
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

-- For what ends or extends a reservation: an outcome and an answer when there is nothing to be done, NULL when there is.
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
