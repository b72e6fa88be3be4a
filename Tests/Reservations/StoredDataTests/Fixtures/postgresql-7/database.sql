--
-- PostgreSQL database dump
--



SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: reservations; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA reservations;


--
-- Name: any_restricted(bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.any_restricted(p_buckets bigint[]) RETURNS boolean
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    RETURN EXISTS (
        SELECT FROM bucket b
        WHERE b.id = ANY (p_buckets) AND (SELECT i.is_restricted FROM reservation_item i WHERE i.item = b.item));
END
$$;


--
-- Name: audit(interval, bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.audit(p_grace interval, p_limit bigint) RETURNS TABLE(rule text, detail text)
    LANGUAGE sql STABLE
    SET enable_seqscan TO 'on'
    AS $$
    WITH by_line AS (
        SELECT l.bucket_id, coalesce(sum(l.quantity) FILTER (WHERE l.state = 'held'), 0) AS held,
            coalesce(sum(l.quantity) FILTER (WHERE l.state = 'sold'), 0) AS sold
        FROM reservation_line l WHERE l.state <> 'ended' GROUP BY l.bucket_id
    ), by_ledger AS (
        SELECT e.bucket_id, sum(e.capacity_delta) AS capacity, sum(e.held_delta) AS held, sum(e.sold_delta) AS sold
        FROM ledger e GROUP BY e.bucket_id
    ), compared AS (
        SELECT b AS bucket, b.id, b.capacity, b.held, b.sold,
            coalesce(l.held, 0) AS line_held, coalesce(l.sold, 0) AS line_sold,
            coalesce(e.capacity, 0) AS entered, coalesce(e.held, 0) AS entered_held, coalesce(e.sold, 0) AS entered_sold
        FROM bucket b LEFT JOIN by_line l ON l.bucket_id = b.id LEFT JOIN by_ledger e ON e.bucket_id = b.id
    )
    SELECT 'heldByLines', format('%s: held %s, lines say %s.', bucket_text(bucket), held, line_held)
    FROM compared WHERE held <> line_held
    UNION ALL
    SELECT 'soldByLines', format('%s: sold %s, lines say %s.', bucket_text(bucket), sold, line_sold)
    FROM compared WHERE sold <> line_sold
    UNION ALL
    SELECT 'ledger', format('%s: capacity %s, held %s, sold %s; the ledger says %s, %s, %s.',
        bucket_text(bucket), capacity, held, sold, entered, entered_held, entered_sold)
    FROM compared WHERE (capacity, held, sold) <> (entered, entered_held, entered_sold)
    UNION ALL
    SELECT 'oversell', format('%s: held %s and sold %s of %s.', bucket_text(bucket), held, sold, capacity)
    FROM compared WHERE held + sold > capacity OR held < 0 OR sold < 0
    UNION ALL
    SELECT 'lines', format('Reservation %s is %s and has a line that is %s.', r.id, r.state, l.state)
    FROM reservation r JOIN reservation_line l ON l.reservation_id = r.id
    WHERE l.state <> CASE r.state WHEN 'held' THEN 'held' WHEN 'confirmed' THEN 'sold' ELSE 'ended' END
    UNION ALL
    SELECT 'lines', format('Reservation %s ends at %s, and has a line that ends at %s.', r.id, r.expires_at, l.expires_at)
    FROM reservation r JOIN reservation_line l ON l.reservation_id = r.id
    WHERE r.state = 'held' AND l.expires_at IS DISTINCT FROM r.expires_at
    UNION ALL
    SELECT 'lines', format('Reservation %s has no lines.', r.id)
    FROM reservation r WHERE NOT EXISTS (SELECT FROM reservation_line l WHERE l.reservation_id = r.id)
    UNION ALL
    SELECT 'lines', format('Reservation %s is gone and has a line that is %s.', l.reservation_id, l.state)
    FROM reservation_line l WHERE NOT EXISTS (SELECT FROM reservation r WHERE r.id = l.reservation_id)
    UNION ALL
    SELECT 'lines', format('Reservation %s has a line of a bucket that is not there.', l.reservation_id)
    FROM reservation_line l WHERE NOT EXISTS (SELECT FROM bucket b WHERE b.id = l.bucket_id)
    UNION ALL
    SELECT 'ledger', format('Entry %s is of a bucket that is not there.', e.sequence)
    FROM ledger e WHERE NOT EXISTS (SELECT FROM bucket b WHERE b.id = e.bucket_id)
    UNION ALL
    SELECT 'overdue', format('Reservation %s should have expired at %s.', r.id, r.expires_at)
    FROM reservation r WHERE r.state = 'held' AND r.expires_at < now() - p_grace
    UNION ALL
    SELECT 'request', 'A request is done and what it answers is not there.'
    FROM request q
    WHERE q.state = 'done' AND q.answer IS NULL
        AND NOT EXISTS (SELECT FROM reservation r WHERE r.id = q.reservation_id)
        AND NOT EXISTS (SELECT FROM bucket b WHERE b.id = q.bucket_id)
    LIMIT p_limit
$$;


--
-- Name: await_standbys(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.await_standbys() RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF current_setting('synchronous_standby_names') <> '' THEN
        PERFORM pg_logical_emit_message(true, 'reservations', ''::text);
    END IF;
END
$$;


--
-- Name: batch_holders(text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.batch_holders(p_callers text[]) RETURNS boolean[]
    LANGUAGE sql STABLE
    AS $$
    SELECT array_agg(
        EXISTS (SELECT FROM reservation r WHERE r.holder = t.caller AND r.state = 'held') ORDER BY t.place)
    FROM unnest(p_callers) WITH ORDINALITY AS t(caller, place)
$$;


--
-- Name: batch_lines(json[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.batch_lines(p_claims json[], OUT turns integer[], OUT places integer[], OUT ids bigint[], OUT quantities bigint[], OUT seats boolean[]) RETURNS record
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
    SELECT array_agg(t.turn::int ORDER BY t.turn, l.place), array_agg(l.place::int ORDER BY t.turn, l.place),
        array_agg(b.id ORDER BY t.turn, l.place), array_agg(l.quantity ORDER BY t.turn, l.place),
        array_agg(l.kind = 'seat' ORDER BY t.turn, l.place)
    INTO turns, places, ids, quantities, seats
    FROM unnest(p_claims) WITH ORDINALITY AS t(claim, turn)
    CROSS JOIN LATERAL ROWS FROM (json_to_recordset(t.claim->'lines')
        AS (kind text, item text, label text, night text, quantity bigint)) WITH ORDINALITY
        AS l(kind, item, label, night, quantity, place)
    LEFT JOIN LATERAL (
        SELECT x.id FROM bucket x
        WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
    ) b ON true;
END
$$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: bucket; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.bucket (
    id bigint NOT NULL,
    item text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL COLLATE pg_catalog."C",
    label text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    night text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    capacity bigint NOT NULL,
    held bigint DEFAULT 0 NOT NULL,
    sold bigint DEFAULT 0 NOT NULL,
    version bigint DEFAULT 0 NOT NULL,
    fence bigint DEFAULT 0 NOT NULL,
    CONSTRAINT bucket_capacity_check CHECK (((capacity >= 0) AND (capacity <= 1000000000))),
    CONSTRAINT bucket_held_check CHECK ((held >= 0)),
    CONSTRAINT bucket_item_check CHECK ((item <> ''::text)),
    CONSTRAINT bucket_kind_check CHECK ((kind = ANY (ARRAY['counted'::text, 'seat'::text, 'night'::text]))),
    CONSTRAINT bucket_sold_check CHECK ((sold >= 0)),
    CONSTRAINT night_is_dated CHECK (((kind = 'night'::text) = (night <> ''::text))),
    CONSTRAINT no_oversell CHECK (((held + sold) <= capacity)),
    CONSTRAINT seat_is_labelled CHECK (((kind = 'seat'::text) = (label <> ''::text))),
    CONSTRAINT seat_is_one CHECK (((kind <> 'seat'::text) OR (capacity <= 1)))
)
WITH (fillfactor='50');


--
-- Name: batch_states(text[], json[], text[], bigint[], bigint[], reservations.bucket[], bigint[], integer[], integer[], integer[], bigint[], timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.batch_states(p_callers text[], p_claims json[], p_treatments text[], p_limits bigint[], p_holds bigint[], p_buckets reservations.bucket[], p_held bigint[], p_turns integer[], p_places integer[], p_indexes integer[], p_quantities bigint[], p_moment timestamp with time zone, OUT states text[], OUT answers text[], OUT missing integer[]) RETURNS record
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
    -- One element for each bucket.
    held bigint[] := p_held;
    taken bigint[] := array_fill(0::bigint, ARRAY[coalesce(cardinality(p_buckets), 0)]);
    -- What is held there, as told to buyers who hold nothing, and when the first of it ends; NULL until needed.
    others bigint[] := array_fill(NULL::bigint, ARRAY[coalesce(cardinality(p_buckets), 0)]);
    releases timestamptz[] := array_fill(NULL::timestamptz, ARRAY[coalesce(cardinality(p_buckets), 0)]);
    -- When the first of what this batch has given ends.
    ends timestamptz[] := array_fill(NULL::timestamptz, ARRAY[coalesce(cardinality(p_buckets), 0)]);
    -- Whether each turn's caller holds anything; NULL until somebody asks.
    are_holders boolean[];
    -- For each turn, the first turn of the same caller. At that index, `wins` counts the claims that this batch has granted.
    firsts CONSTANT int[] := (
        SELECT array_agg(t.first::int ORDER BY t.turn)
        FROM (
            SELECT u.turn, min(u.turn) OVER (PARTITION BY u.caller) AS first
            FROM unnest(p_callers) WITH ORDINALITY AS u(caller, turn)
        ) t);
    wins int[] := array_fill(0, ARRAY[cardinality(p_callers)]);
    -- What this batch has given to the turn's caller, one element for each bucket; NULL for nothing, and until needed.
    given bigint[];
    -- The turn's lines, taken out of its claim once, when needed: a cart may have many.
    wanted json[];
    next_line int := 1;
    first_line int;
    place int;
    holds record;
    shortage json;
    shortages json[];
    own bigint;
    is_restricted CONSTANT boolean := any_restricted(ARRAY(SELECT b.id FROM unnest(p_buckets) b));
    refusal text;
BEGIN
    states := array_fill(NULL::text, ARRAY[cardinality(p_callers)]);
    answers := states;
    missing := '{}';
    FOR turn IN 1..cardinality(p_callers) LOOP
        IF p_treatments[turn] <> 'decide' THEN
            states[turn] := CASE p_treatments[turn] WHEN 'skip' THEN 'skipped' ELSE 'failed' END;
            CONTINUE;
        END IF;
        first_line := next_line;
        WHILE p_turns[next_line] = turn LOOP
            next_line := next_line + 1;
        END LOOP;
        IF p_limits[turn] IS NOT NULL THEN
            own := p_holds[turn] + wins[firsts[turn]];
            IF own >= p_limits[turn] THEN
                states[turn] := 'refused';
                answers[turn] := json_build_object('outcome', 'holdLimit', 'answer', own::text)::text;
                CONTINUE;
            END IF;
        END IF;
        shortages := NULL;
        given := NULL;
        wanted := NULL;
        FOR line IN first_line..next_line - 1 LOOP
            place := p_indexes[line];
            CONTINUE WHEN place IS NOT NULL AND (p_buckets[place]).capacity - (p_buckets[place]).sold - held[place]
                >= p_quantities[line];
            IF wanted IS NULL THEN
                wanted := ARRAY(SELECT json_array_elements(p_claims[turn]->'lines'));
            END IF;
            IF place IS NULL THEN
                shortage := turn_shortage(wanted[p_places[line]], NULL, 0, 0, 0, NULL, p_moment);
            ELSE
                are_holders := coalesce(are_holders, batch_holders(p_callers));
                IF given IS NULL AND taken[place] > 0 AND wins[firsts[turn]] > 0 THEN
                    given := array_fill(0::bigint, ARRAY[cardinality(p_buckets)]);
                    FOR earlier IN 1..first_line - 1 LOOP
                        IF firsts[p_turns[earlier]] = firsts[turn] AND states[p_turns[earlier]] = 'held' THEN
                            given[p_indexes[earlier]] := given[p_indexes[earlier]] + p_quantities[earlier];
                        END IF;
                    END LOOP;
                END IF;
                own := coalesce(given[place], 0);
                IF are_holders[turn] THEN
                    holds := holds_on(
                        (p_buckets[place]).id, (p_buckets[place]).held, p_callers[turn], p_moment);
                    shortage := turn_shortage(
                        wanted[p_places[line]], p_buckets[place], held[place], holds.own + own,
                        holds.others + taken[place] - own,
                        least(holds.next_release, CASE WHEN taken[place] > own THEN ends[place] END), p_moment);
                ELSE
                    IF others[place] IS NULL THEN
                        -- The holder '' has no holds: the answer for all buyers without any.
                        holds := holds_on((p_buckets[place]).id, (p_buckets[place]).held, '', p_moment);
                        others[place] := holds.others;
                        releases[place] := holds.next_release;
                    END IF;
                    shortage := turn_shortage(
                        wanted[p_places[line]], p_buckets[place], held[place], own, others[place] + taken[place] - own,
                        least(releases[place], CASE WHEN taken[place] > own THEN ends[place] END), p_moment);
                END IF;
                missing := missing || place;
            END IF;
            shortages := shortages || shortage;
        END LOOP;
        refusal := array_to_json(shortages)::text;
        IF refusal IS NULL AND is_restricted THEN
            -- With the lines that earlier turns of this caller have won.
            SELECT restriction(
                p_callers[turn], array_agg((p_buckets[p_indexes[n]]).id), array_agg(p_quantities[n]), p_moment,
                array_agg(n < first_line))
            INTO refusal
            FROM generate_series(CASE WHEN wins[firsts[turn]] > 0 THEN 1 ELSE first_line END, next_line - 1) n
            WHERE n >= first_line OR firsts[p_turns[n]] = firsts[turn] AND states[p_turns[n]] = 'held';
        END IF;
        IF refusal IS NOT NULL THEN
            states[turn] := 'refused';
            answers[turn] := json_build_object('outcome', 'short', 'answer', refusal)::text;
            CONTINUE;
        END IF;
        states[turn] := 'held';
        wins[firsts[turn]] := wins[firsts[turn]] + 1;
        FOR line IN first_line..next_line - 1 LOOP
            place := p_indexes[line];
            held[place] := held[place] + p_quantities[line];
            taken[place] := taken[place] + p_quantities[line];
            ends[place] := least(ends[place], p_moment + interval '1 microsecond' * least(
                (p_claims[turn]->>'ttl')::bigint, (p_claims[turn]->>'total')::bigint));
        END LOOP;
    END LOOP;
END
$$;


--
-- Name: begin_change(uuid, text, text, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.begin_change(p_id uuid, p_caller text, p_key text, p_operation text, p_fingerprint text, OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: begin_request(text, text, text, text, uuid, bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.begin_request(p_caller text, p_key text, p_operation text, p_fingerprint text, p_reservation uuid, p_bucket bigint, OUT outcome text, OUT reservation_answer uuid, OUT bucket_answer bigint) RETURNS record
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: bucket_text(reservations.bucket); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.bucket_text(b reservations.bucket) RETURNS text
    LANGUAGE sql IMMUTABLE
    AS $$
    SELECT CASE b.kind
        WHEN 'seat' THEN b.item || ' seat ' || b.label
        WHEN 'night' THEN b.item || ' night ' || b.night
        ELSE b.item
    END
$$;


--
-- Name: check_line_state(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.check_line_state() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF NEW.state IS DISTINCT FROM (
        SELECT CASE r.state WHEN 'held' THEN 'held' WHEN 'confirmed' THEN 'sold' ELSE 'ended' END
        FROM reservations.reservation r WHERE r.id = NEW.reservation_id
    ) THEN
        RAISE EXCEPTION 'a line is as far as its reservation'
            USING ERRCODE = 'restrict_violation', CONSTRAINT = TG_NAME;
    END IF;
    RETURN NEW;
END
$$;


--
-- Name: check_new_line(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.check_new_line() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF NEW.exclusive IS DISTINCT FROM (SELECT b.kind = 'seat' FROM reservations.bucket b WHERE b.id = NEW.bucket_id) THEN
        RAISE EXCEPTION 'a line is of a bucket that is there, and exclusive if that is a seat'
            USING ERRCODE = 'restrict_violation', CONSTRAINT = TG_NAME;
    END IF;
    IF NEW.expires_at IS NULL THEN
        NEW.expires_at := (SELECT r.expires_at FROM reservations.reservation r WHERE r.id = NEW.reservation_id);
    END IF;
    RETURN NEW;
END
$$;


--
-- Name: claim(uuid, text, text[], text[], text[], text[], bigint[], bigint, bigint, bigint, boolean, text, bigint, bigint[], text, text, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.claim(p_id uuid, p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_ttl bigint, p_total bigint, p_limit bigint, p_locks_first boolean, p_lock_timeout text, p_token bigint, p_versions bigint[], p_caller text, p_key text, p_operation text, p_fingerprint text, OUT outcome text, OUT answer text, OUT created bigint, OUT expires bigint, OUT deadline bigint) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    seen record;
    refusal record;
    result record;
    ticket request;
    begun timestamptz;
    late interval;
BEGIN
    IF p_lock_timeout IS NOT NULL THEN
        PERFORM set_config('lock_timeout', p_lock_timeout, true);
    END IF;
    -- Check without locks first: the ids, and whether a write can succeed. Most claims for a sold-out item end here,
    -- and there may be thousands: they must write nothing.
    IF cardinality(p_kinds) = 1 THEN
        SELECT ARRAY[b.id] AS ids, p_quantities AS quantities, p_versions AS versions, ARRAY[b.kind = 'seat'] AS seats,
            b.capacity - b.held - b.sold >= p_quantities[1] AND (p_token IS NULL OR b.fence <= p_token)
                AND (p_versions IS NULL OR b.version IS NOT DISTINCT FROM p_versions[1]) AS is_possible,
            EXISTS (SELECT FROM reservation_item i WHERE i.item = b.item AND i.is_restricted) AS is_restricted
        INTO seen
        FROM bucket b
        WHERE b.item = p_items[1] AND b.label = p_labels[1] AND b.night = p_nights[1] AND b.kind = p_kinds[1];
    ELSE
        SELECT array_agg(b.id ORDER BY b.id) AS ids, array_agg(l.quantity ORDER BY b.id) AS quantities,
            array_agg(l.version ORDER BY b.id) AS versions, array_agg(b.kind = 'seat' ORDER BY b.id) AS seats,
            bool_and(b.id IS NOT NULL AND b.capacity - b.held - b.sold >= l.quantity
                AND (p_token IS NULL OR b.fence <= p_token)
                AND (p_versions IS NULL OR b.version IS NOT DISTINCT FROM l.version)) AS is_possible,
            EXISTS (SELECT FROM reservation_item i WHERE i.item = ANY (p_items) AND i.is_restricted) AS is_restricted
        INTO seen
        FROM unnest(p_kinds, p_items, p_labels, p_nights, p_quantities, coalesce(p_versions, array[]::bigint[]))
            AS l(kind, item, label, night, quantity, version)
        LEFT JOIN LATERAL (
            SELECT * FROM bucket x
            WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
        ) b ON true;
    END IF;
    IF seen.is_possible IS NOT TRUE THEN
        refusal := claim_refusal(
            p_id, p_holder, p_kinds, p_items, p_labels, p_nights, p_quantities, p_limit, p_token, p_versions);
        -- Only now: if a repetition of this request took the last unit, that is the answer, and not a shortage.
        result := known_claim(p_id, p_holder, p_caller, p_key, p_operation, p_fingerprint);
        -- 'again' when it has become possible between the two looks.
        outcome := coalesce(result.outcome, refusal.outcome, 'again');
        answer := CASE WHEN result.outcome IS NULL THEN refusal.answer ELSE result.answer END;
        RETURN;
    END IF;
    IF p_key IS NOT NULL THEN
        SELECT * INTO ticket FROM request r WHERE r.caller = p_caller AND r.key = p_key;
        result := begin_request(p_caller, p_key, p_operation, p_fingerprint, p_id, NULL);
        IF result.outcome <> 'new' THEN
            outcome := result.outcome;
            answer := reservation_json(result.reservation_answer);
            RETURN;
        END IF;
    END IF;
    IF seen.is_restricted THEN
        PERFORM pg_advisory_xact_lock(holder_lock(p_holder));
    END IF;
    result := hold(p_id, p_holder, least(p_ttl, p_total), p_total, p_limit);
    outcome := result.outcome;
    answer := result.answer;
    begun := result.begun;
    IF seen.is_restricted AND outcome IS NULL THEN
        answer := restriction(p_holder, seen.ids, seen.quantities, begun);
        IF answer IS NOT NULL THEN
            DELETE FROM reservation WHERE id = p_id;
            outcome := 'short';
        END IF;
    END IF;
    -- Seats are locked first: claims wait for the bucket's row, and not for the unique index of its line.
    IF outcome IS NULL AND NOT take(
        seen.ids, seen.quantities, seen.versions, seen.seats, p_id, p_holder,
        begun + least(p_ttl, p_total) * interval '1 microsecond',
        p_locks_first OR p_token IS NOT NULL OR cardinality(p_kinds) > 1 OR seen.seats[1], p_token, p_versions IS NOT NULL
    ) THEN
        DELETE FROM reservation WHERE id = p_id;
        refusal := claim_refusal(
            p_id, p_holder, p_kinds, p_items, p_labels, p_nights, p_quantities, p_limit, p_token, p_versions);
        outcome := coalesce(refusal.outcome, 'again');
        answer := refusal.answer;
    END IF;
    IF outcome IS NOT NULL THEN
        -- What had no effect is not remembered: its key may be used again. What was in a line before keeps that answer.
        IF ticket.state <> 'queued' THEN
            UPDATE request r
            SET state = ticket.state, reservation_id = ticket.reservation_id, claim = ticket.claim, answer = ticket.answer,
                since = ticket.since
            WHERE r.caller = p_caller AND r.key = p_key;
        ELSIF p_key IS NOT NULL THEN
            DELETE FROM request WHERE caller = p_caller AND key = p_key;
        END IF;
        RETURN;
    END IF;
    -- A hold begins when its rows are locked, so that waiting for them does not shorten it. A wait of less than 1 % of
    -- the hold, and 50 ms, is ignored: a second write would keep others waiting.
    late := clock_timestamp() - begun;
    IF late > least(p_ttl / 100, p_total / 100, 50000) * interval '1 microsecond' THEN
        begun := begun + late;
        UPDATE reservation
        SET created_at = begun, expires_at = expires_at + late, hard_deadline = hard_deadline + late WHERE id = p_id;
    END IF;
    outcome := 'held';
    created := micros(begun);
    expires := created + least(p_ttl, p_total);
    deadline := created + p_total;
END
$$;


--
-- Name: claim_refusal(uuid, text, text[], text[], text[], text[], bigint[], bigint, bigint, bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.claim_refusal(p_id uuid, p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_limit bigint, p_token bigint, p_versions bigint[], OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    moment CONSTANT timestamptz := clock_timestamp();
BEGIN
    IF p_limit IS NOT NULL THEN
        SELECT count(*)::text INTO answer FROM reservation
        WHERE holder = p_holder AND state = 'held' AND expires_at > moment AND id <> p_id;
        IF answer::bigint >= p_limit THEN
            outcome := 'holdLimit';
            RETURN;
        END IF;
        answer := NULL;
    END IF;
    IF p_token IS NOT NULL THEN
        SELECT json_build_object(
            'bucket', json_build_object('kind', l.kind, 'item', l.item, 'label', l.label, 'night', l.night),
            'seen', b.fence)::text
        INTO answer
        FROM unnest(p_kinds, p_items, p_labels, p_nights) WITH ORDINALITY AS l(kind, item, label, night, position),
            LATERAL (
                SELECT * FROM bucket x
                WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
            ) b
        WHERE b.fence > p_token
        ORDER BY l.position LIMIT 1;
        IF FOUND THEN
            outcome := 'staleFence';
            RETURN;
        END IF;
    END IF;
    IF p_versions IS NOT NULL THEN
        PERFORM FROM unnest(p_kinds, p_items, p_labels, p_nights, p_versions) AS l(kind, item, label, night, version)
            LEFT JOIN LATERAL (
                SELECT * FROM bucket x
                WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
            ) b ON true
        WHERE b.version IS DISTINCT FROM l.version;
        IF FOUND THEN
            outcome := 'versionConflict';
            RETURN;
        END IF;
    END IF;
    answer := shortages(p_holder, p_kinds, p_items, p_labels, p_nights, p_quantities, moment);
    IF answer IS NOT NULL THEN
        outcome := 'short';
    END IF;
END
$$;


--
-- Name: copy_end(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.copy_end() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    UPDATE reservations.reservation_line SET expires_at = NEW.expires_at WHERE reservation_id = NEW.id;
    RETURN NULL;
END
$$;


--
-- Name: decide(integer, bigint, text, text, text[], text[], bigint[], text[], boolean); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.decide(p_partition integer, p_token bigint, p_from text, p_through text, p_callers text[], p_keys text[], p_numbers bigint[], p_treatments text[], p_final boolean) RETURNS TABLE(place bigint, word text, served_through bigint, answer text, reservation uuid, created bigint, expires bigint, deadline bigint)
    LANGUAGE plpgsql
    AS $$
#variable_conflict use_column
DECLARE
    -- One element for each request that waits, in the order of turns.
    v_places bigint[];
    callers text[];
    keys text[];
    numbers bigint[];
    claims json[];
    treatments text[];
    reservations uuid[];
    ttls bigint[];
    totals bigint[];
    limits bigint[];
    -- How many live holds its caller has, for those who are limited.
    holds bigint[];
    states text[];
    answers text[];
    -- What is wanted, one element for each line, in the order of turns.
    lines record;
    -- Which of the buckets below it is of; NULL where there is none.
    indexes int[];
    -- One element for each bucket, by their ids.
    buckets bucket[];
    held bigint[];
    missing int[];
    moment timestamptz;
    fits boolean;
    v_restricted boolean;
    result record;
    v_served bigint;
    v_overdue text;
BEGIN
    PERFORM FROM queue_partition q WHERE q.partition = p_partition AND q.token = p_token AND q.position = p_from FOR UPDATE;
    IF NOT FOUND THEN
        word := 'superseded';
        RETURN NEXT;
        RETURN;
    END IF;
    -- Lock them by name, one by one and in one order. Never read all that wait in the line: they may be very many.
    WITH turns AS MATERIALIZED (
        SELECT t.caller, t.key, t.number, min(t.place) AS place
        FROM unnest(p_callers, p_keys, p_numbers) WITH ORDINALITY AS t(caller, key, number, place)
        GROUP BY t.caller, t.key, t.number ORDER BY t.caller COLLATE "C", t.key COLLATE "C"
    ), locked AS MATERIALIZED (
        SELECT t.place, r.caller, r.key, r.number, p_treatments[t.place] AS treatment,
            CASE p_treatments[t.place] WHEN 'decide' THEN r.claim::json END AS claim
        FROM turns t, LATERAL (
            SELECT * FROM request x WHERE x.caller = t.caller AND x.key = t.key OFFSET 0 FOR UPDATE
        ) r
        -- A request that left and entered again has another number than its old entry.
        WHERE r.state = 'queued' AND r.partition = p_partition AND r.number = coalesce(t.number, r.number)
    ), ordered AS (
        SELECT * FROM locked l ORDER BY l.place
    )
    SELECT array_agg(o.place), array_agg(o.caller), array_agg(o.key), array_agg(o.number), array_agg(o.treatment),
        array_agg(o.claim), array_agg((o.claim->>'id')::uuid), array_agg((o.claim->>'ttl')::bigint),
        array_agg((o.claim->>'total')::bigint), array_agg((o.claim->>'limit')::bigint)
    INTO v_places, callers, keys, numbers, treatments, claims, reservations, ttls, totals, limits
    FROM ordered o;
    IF v_places IS NULL THEN
        v_places := '{}';
        callers := '{}';
    END IF;
    lines := batch_lines(claims);
    v_restricted := any_restricted(lines.ids);
    -- Claims of a holder one after the other, as in `hold`.
    PERFORM pg_advisory_xact_lock(h.hash)
    FROM (
        SELECT DISTINCT holder_lock(t.caller) AS hash
        FROM unnest(callers, limits) AS t(caller, most) WHERE t.most IS NOT NULL OR v_restricted
        ORDER BY 1 OFFSET 0
    ) h;
    PERFORM FROM bucket b WHERE b.id = ANY (lines.ids) ORDER BY b.id FOR NO KEY UPDATE;
    -- Statements of their own, to see what earlier holders of the locks have committed.
    SELECT array_agg(b ORDER BY b.id), array_agg(b.held ORDER BY b.id) INTO buckets, held
    FROM bucket b WHERE b.id = ANY (lines.ids);
    moment := clock_timestamp();
    SELECT array_agg(
        CASE WHEN t.most IS NOT NULL THEN (
            SELECT count(*) FROM reservation r WHERE r.holder = t.caller AND r.state = 'held' AND r.expires_at > moment
        ) END ORDER BY t.turn)
    INTO holds FROM unnest(callers, limits) WITH ORDINALITY AS t(caller, most, turn);
    -- The usual case: there is enough for every turn.
    SELECT coalesce(bool_and(t.before + t.nth <= t.most), true) INTO fits
    FROM (
        SELECT u.before, u.most, row_number() OVER (PARTITION BY u.caller ORDER BY u.turn) AS nth
        FROM unnest(callers, limits, holds, treatments) WITH ORDINALITY AS u(caller, most, before, treatment, turn)
        WHERE u.treatment = 'decide'
    ) t WHERE t.most IS NOT NULL;
    fits := fits AND coalesce((
        SELECT bool_and(w.id IS NOT NULL AND b.capacity - b.sold - b.held >= w.quantity)
        FROM (
            SELECT t.id, sum(t.quantity) AS quantity FROM unnest(lines.ids, lines.quantities) AS t(id, quantity) GROUP BY t.id
        ) w LEFT JOIN bucket b ON b.id = w.id
    ), true);
    IF fits AND NOT v_restricted THEN
        SELECT array_agg(CASE t.treatment WHEN 'decide' THEN 'held' WHEN 'skip' THEN 'skipped' ELSE 'failed' END
            ORDER BY t.turn)
        INTO states FROM unnest(treatments) WITH ORDINALITY AS t(treatment, turn);
    ELSE
        SELECT array_agg(b.place::int ORDER BY t.nth) INTO indexes
        FROM unnest(lines.ids) WITH ORDINALITY AS t(id, nth)
        LEFT JOIN unnest((SELECT array_agg(x.id ORDER BY x.id) FROM bucket x WHERE x.id = ANY (lines.ids)))
            WITH ORDINALITY AS b(id, place) ON b.id = t.id;
        result := batch_states(
            callers, claims, treatments, limits, holds, buckets, held, lines.turns, lines.places, indexes,
            lines.quantities, moment);
        states := result.states;
        answers := result.answers;
        missing := result.missing;
    END IF;
    IF cardinality(missing) > 0 AND NOT p_final THEN
        SELECT json_agg(json_build_object('kind', b.kind, 'item', b.item, 'label', b.label, 'night', b.night))::text
        INTO v_overdue
        FROM bucket b
        WHERE b.id IN (SELECT (buckets[m]).id FROM unnest(missing) AS t(m)) AND EXISTS (
            SELECT FROM reservation_line l WHERE l.bucket_id = b.id AND l.state = 'held' AND l.expires_at <= moment);
        IF v_overdue IS NOT NULL THEN
            word := 'overdue';
            answer := v_overdue;
            RETURN NEXT;
            RETURN;
        END IF;
    END IF;
    PERFORM write_batch(
        states, reservations, callers, ttls, totals, lines.turns, lines.ids, lines.quantities, lines.seats, moment);
    UPDATE request r
    SET state = CASE t.state WHEN 'held' THEN 'done' ELSE t.state END, since = moment,
        reservation_id = CASE t.state WHEN 'held' THEN t.reservation END, answer = t.answer,
        claim = CASE t.state WHEN 'refused' THEN r.claim END
    FROM unnest(callers, keys, states, reservations, answers) AS t(caller, key, state, reservation, answer)
    WHERE r.caller = t.caller AND r.key = t.key;
    UPDATE queue_partition q
    SET position = p_through, served = greatest(q.served, (SELECT max(n) FROM unnest(numbers) AS t(n)))
    WHERE q.partition = p_partition
    RETURNING q.served INTO v_served;
    word := 'decided';
    served_through := v_served;
    RETURN NEXT;
    RETURN QUERY
    SELECT t.place - 1, t.state, NULL::bigint, t.answer,
        h.id, h.created, h.created + least(t.ttl, t.total), h.created + t.total
    FROM unnest(v_places, states, answers, reservations, ttls, totals)
        WITH ORDINALITY AS t(place, state, answer, reservation, ttl, total, turn)
    LEFT JOIN LATERAL (SELECT t.reservation AS id, micros(moment) AS created WHERE t.state = 'held') h ON true
    ORDER BY t.turn;
END
$$;


--
-- Name: enqueue(integer, text[], text[], text[], text[], text[], bigint[], bigint, bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.enqueue(p_partition integer, p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[], p_claims text[], p_askers bigint[], p_waiting bigint, p_per_caller bigint) RETURNS TABLE(place bigint, outcome text, line_number bigint, stored text, reservation text)
    LANGUAGE plpgsql
    AS $$
#variable_conflict use_column
DECLARE
    v_served bigint;
    v_first bigint;
    v_gone bigint;
    v_seeming bigint;
    v_counted timestamptz;
BEGIN
    -- The lock gives numbers in the order of commits: the next transaction waits here.
    SELECT q.accepted, q.gone, q.counted_at INTO v_first, v_gone, v_counted
    FROM queue_intake q WHERE q.partition = p_partition FOR NO KEY UPDATE;
    IF v_first IS NULL THEN
        RAISE EXCEPTION 'there is no partition %: prepare the partitions first', p_partition USING ERRCODE = 'RS002';
    END IF;
    v_served := line_served(p_partition);
    -- Requests that left the middle of the line must not keep others out: when it seems full, those that wait are
    -- counted. Lines of up to 1,000 are counted each time; longer ones at most at 100,000 requests a second, since
    -- others wait here. Between two counts, requests that leave the middle still count.
    v_seeming := v_first - greatest(v_served, v_gone);
    IF v_seeming + cardinality(p_callers) > p_waiting
        AND v_seeming - 1000 <= 100000 * abs(extract(epoch FROM clock_timestamp() - v_counted))
    THEN
        SELECT v_first - count(*) INTO v_gone FROM request r
        WHERE r.state = 'queued' AND r.partition = p_partition AND r.number > v_served;
        IF v_seeming > 1000 THEN
            UPDATE queue_intake q SET gone = v_gone, counted_at = clock_timestamp() WHERE q.partition = p_partition;
        END IF;
    END IF;
    v_served := greatest(v_served, v_gone);
    RETURN QUERY
    WITH asked AS (
        SELECT t.* FROM unnest(p_callers, p_keys, p_operations, p_fingerprints, p_claims, p_askers) WITH ORDINALITY
            AS t(caller, key, operation, fingerprint, claim, asker, place)
    ), known AS MATERIALIZED (
        SELECT a.place, r.*, r.operation = a.operation AND r.fingerprint = a.fingerprint AS is_same
        FROM asked a,
            LATERAL (SELECT * FROM request x WHERE x.caller = a.caller AND x.key = a.key OFFSET 0) r
    ), fresh AS (
        SELECT a.* FROM asked a LEFT JOIN known k ON k.place = a.place
        WHERE k.place IS NULL OR k.is_same AND k.state <> 'queued' AND k.reservation_id IS NULL AND k.bucket_id IS NULL
    ), own AS (
        SELECT c.caller, (SELECT count(*) FROM request r WHERE r.caller = c.caller AND r.state = 'queued') AS waiting
        FROM (SELECT DISTINCT f.caller FROM fresh f) c
    ), judged AS (
        SELECT f.*, o.waiting AS before,
            o.waiting + row_number() OVER (PARTITION BY f.caller ORDER BY f.place) - 1 AS own_waiting
        FROM fresh f JOIN own o ON o.caller = f.caller
    ), counted AS MATERIALIZED (
        SELECT j.*, v_first + row_number() OVER (ORDER BY j.place) AS number
        FROM judged j WHERE j.own_waiting < p_per_caller
    ), written AS (
        INSERT INTO request AS r (caller, key, operation, fingerprint, state, partition, number, claim, asker, queued_at)
        SELECT j.caller, j.key, j.operation, j.fingerprint, 'queued', p_partition, j.number, j.claim, j.asker,
            clock_timestamp()
        FROM counted j
        WHERE j.number <= v_served + p_waiting
        -- As everywhere else, whatever the database's collation.
        ORDER BY j.caller COLLATE "C", j.key COLLATE "C"
        ON CONFLICT (caller, key) DO UPDATE
        SET state = 'queued', partition = excluded.partition, number = excluded.number, claim = excluded.claim,
            queued_at = excluded.queued_at, asker = excluded.asker, answer = NULL
        WHERE r.state <> 'queued' AND r.reservation_id IS NULL AND r.bucket_id IS NULL
            AND r.operation = excluded.operation AND r.fingerprint = excluded.fingerprint
        RETURNING r.caller, r.key, r.number
    ), moved AS (
        -- By what was written: a refused request gets no number.
        UPDATE queue_intake q SET accepted = (SELECT max(w.number) FROM written w)
        WHERE q.partition = p_partition AND EXISTS (SELECT FROM written)
    )
    SELECT a.place,
        CASE
            WHEN w.number IS NOT NULL THEN 'waiting'
            WHEN j.place IS NOT NULL AND v_first - v_served >= p_waiting THEN 'full'
            WHEN j.place IS NOT NULL AND j.own_waiting >= p_per_caller THEN 'callerLimit'
            WHEN c.number > v_served + p_waiting THEN 'full'
            -- Written by another transaction between the check and the insertion.
            WHEN j.place IS NOT NULL THEN 'inProgress'
            WHEN NOT k.is_same THEN 'reused'
            WHEN k.state = 'queued' AND k.asker <> 0 AND k.asker <> a.asker THEN 'elsewhere'
            WHEN k.state = 'queued' THEN 'waiting'
            ELSE 'decided'
        END,
        CASE
            WHEN w.number IS NOT NULL THEN w.number
            -- The line's real length: other requests of this call may have been refused, too.
            WHEN j.place IS NOT NULL AND v_first - v_served >= p_waiting THEN v_first - v_served
            WHEN j.own_waiting >= p_per_caller THEN greatest(j.before, least(j.own_waiting, p_per_caller))
            WHEN j.place IS NOT NULL THEN p_waiting
            WHEN k.state = 'queued' THEN k.number
        END,
        k.answer,
        CASE WHEN k.state = 'done' AND k.reservation_id IS NOT NULL THEN reservation_json(k.reservation_id) END
    FROM asked a
    LEFT JOIN known k ON k.place = a.place
    LEFT JOIN judged j ON j.place = a.place
    LEFT JOIN counted c ON c.place = a.place
    LEFT JOIN written w ON w.caller = a.caller AND w.key = a.key
    ORDER BY a.place;
END
$$;


--
-- Name: expire(text[], text[], text[], text[], bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.expire(p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_limit bigint) RETURNS SETOF text
    LANGUAGE plpgsql
    AS $$
DECLARE
    buckets bigint[];
    candidates uuid[];
    due uuid[];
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
    END IF;
    IF buckets IS NULL THEN
        SELECT array_agg(s.id ORDER BY s.expires_at, s.id) INTO due
        FROM (
            -- Every reservation has lines. That they are asked for makes the planner read holds in order of their end, with
            -- or without statistics, and not all of them by another index.
            SELECT r.id, r.expires_at FROM reservation r
            WHERE r.state = 'held' AND r.expires_at <= now()
                AND EXISTS (SELECT FROM reservation_line l WHERE l.reservation_id = r.id OFFSET 0)
            ORDER BY r.expires_at LIMIT p_limit
            FOR NO KEY UPDATE SKIP LOCKED
        ) s;
    ELSE
        -- From the lines of these buckets: after a rush, there may be many holds of others that are over. Some more than are
        -- wanted, for somebody else may be ending the first ones.
        candidates := ARRAY(
            SELECT l.reservation_id FROM reservation_line l
            WHERE l.bucket_id = ANY (buckets) AND l.state = 'held' AND l.expires_at <= now()
            ORDER BY l.expires_at LIMIT least(p_limit, 1000000) * 10);
        -- Asked for by their state, too: those that the sweeper has ended meanwhile would take the places of others, and a
        -- batch that is not full tells callers that nothing is left. Not by `state = 'held'`, which means the same, but makes
        -- the planner read the index of all holds that are over.
        SELECT array_agg(s.id ORDER BY s.expires_at, s.id) INTO due
        FROM (
            SELECT r.id, r.expires_at
            FROM (SELECT DISTINCT u.id FROM unnest(candidates) AS u(id)) c JOIN reservation r ON r.id = c.id
            WHERE r.resolved_at IS NULL AND r.expires_at <= now()
            ORDER BY r.expires_at LIMIT p_limit
            FOR NO KEY UPDATE OF r SKIP LOCKED
        ) s;
    END IF;
    IF due IS NULL THEN
        RETURN;
    END IF;
    locked := lock_buckets(due);
    UPDATE reservation SET state = 'expired', resolved_at = expires_at WHERE id = ANY (due);
    PERFORM settle(due, locked.buckets, locked.quantities, 'expire', 'sweeper');
    RETURN QUERY SELECT reservation_json(d.id) FROM unnest(due) WITH ORDINALITY AS d(id, position) ORDER BY d.position;
END
$$;


--
-- Name: extend(uuid, text, bigint, text, text, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.extend(p_id uuid, p_holder text, p_ttl bigint, p_caller text, p_key text, p_operation text, p_fingerprint text, OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    AS $$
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
    -- Take the lock under which claims count holds: they would count a hold as expired before its extension is
    -- committed.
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


--
-- Name: function_revision(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.function_revision() RETURNS integer
    LANGUAGE sql
    AS $$SELECT 3$$;


--
-- Name: hold(uuid, text, bigint, bigint, bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.hold(p_id uuid, p_holder text, p_ttl bigint, p_total bigint, p_limit bigint, OUT outcome text, OUT answer text, OUT begun timestamp with time zone) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    current bigint;
    known record;
BEGIN
    -- The claims of one holder run one after the other, from the count to the commit: otherwise two of them could both
    -- see room for one. The count is a statement of its own, so that its snapshot is taken after the lock.
    IF p_limit IS NOT NULL THEN
        PERFORM pg_advisory_xact_lock(holder_lock(p_holder));
        begun := clock_timestamp();
        SELECT count(*) INTO current FROM reservation
        WHERE holder = p_holder AND state = 'held' AND expires_at > begun;
        IF current >= p_limit THEN
            -- An existing reservation needs no room.
            known := known_claim(p_id, p_holder, NULL, NULL, NULL, NULL);
            outcome := coalesce(known.outcome, 'holdLimit');
            answer := coalesce(known.answer, current::text);
            RETURN;
        END IF;
    END IF;
    begun := coalesce(begun, clock_timestamp());
    INSERT INTO reservation (id, holder, state, created_at, expires_at, hard_deadline)
    VALUES (
        p_id, p_holder, 'held', begun, begun + p_ttl * interval '1 microsecond', begun + p_total * interval '1 microsecond')
    ON CONFLICT (id) DO NOTHING;
    IF NOT FOUND THEN
        known := known_claim(p_id, p_holder, NULL, NULL, NULL, NULL);
        outcome := known.outcome;
        answer := known.answer;
    END IF;
END
$$;


--
-- Name: holder_lock(text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.holder_lock(p_holder text) RETURNS bigint
    LANGUAGE sql STABLE
    AS $$
    SELECT hashtextextended(current_schema() || ':' || p_holder, 5091)
$$;


--
-- Name: holds_on(bigint, bigint, text, timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.holds_on(p_bucket bigint, p_held bigint, p_holder text, p_moment timestamp with time zone, OUT own bigint, OUT others bigint, OUT next_release timestamp with time zone) RETURNS record
    LANGUAGE plpgsql STABLE
    AS $$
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
        FROM reservation r,
            LATERAL (SELECT * FROM reservation_line x WHERE x.reservation_id = r.id AND x.bucket_id = p_bucket OFFSET 0) l
        WHERE r.holder = p_holder AND r.state = 'held' AND r.expires_at > p_moment;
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


--
-- Name: keep_for_all(text[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.keep_for_all(p_callers text[], p_keys text[]) RETURNS bigint
    LANGUAGE sql
    AS $$
    WITH asked AS MATERIALIZED (
        SELECT t.* FROM unnest(p_callers, p_keys) AS t(caller, key) ORDER BY t.caller COLLATE "C", t.key COLLATE "C"
    ), locked AS MATERIALIZED (
        SELECT r.caller, r.key
        FROM asked a, LATERAL (
            SELECT * FROM request x WHERE x.caller = a.caller AND x.key = a.key OFFSET 0 FOR NO KEY UPDATE
        ) r
        WHERE r.state = 'queued'
    ), changed AS (
        UPDATE request r SET asker = 0 FROM locked l WHERE r.caller = l.caller AND r.key = l.key RETURNING 1
    )
    SELECT count(*) FROM changed
$$;


--
-- Name: known_claim(uuid, text, text, text, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.known_claim(p_id uuid, p_holder text, p_caller text, p_key text, p_operation text, p_fingerprint text, OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    known_id uuid;
    known_holder text;
BEGIN
    IF p_key IS NOT NULL THEN
        SELECT k.outcome, k.reservation_answer INTO outcome, known_id
        FROM known_request(p_caller, p_key, p_operation, p_fingerprint) k;
        IF outcome IS NOT NULL THEN
            answer := reservation_json(known_id);
            PERFORM await_standbys();
            RETURN;
        END IF;
    END IF;
    SELECT r.id, r.holder INTO known_id, known_holder FROM reservation r WHERE r.id = p_id;
    IF FOUND THEN
        IF known_holder <> p_holder THEN
            RAISE EXCEPTION 'there is a reservation with this id already'
                USING ERRCODE = 'unique_violation', CONSTRAINT = 'reservation_pkey';
        END IF;
        outcome := 'replayed';
        answer := reservation_json(known_id);
        PERFORM await_standbys();
    END IF;
END
$$;


--
-- Name: known_request(text, text, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.known_request(p_caller text, p_key text, p_operation text, p_fingerprint text, OUT outcome text, OUT reservation_answer uuid, OUT bucket_answer bigint) RETURNS record
    LANGUAGE sql STABLE
    AS $$
    SELECT
        CASE
            WHEN r.operation <> p_operation OR r.fingerprint <> p_fingerprint THEN 'reused'
            WHEN r.state = 'queued' THEN 'inProgress'
            WHEN num_nonnulls(r.reservation_id, r.bucket_id) > 0 THEN 'replayed'
        END,
        r.reservation_id, r.bucket_id
    FROM request r WHERE r.caller = p_caller AND r.key = p_key
$$;


--
-- Name: ledger_horizon(bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.ledger_horizon(p_after bigint) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
DECLARE
    newest CONSTANT bigint := (SELECT coalesce(max(e.sequence), 0) FROM ledger e);
    gapless bigint;
    writers text[];
BEGIN
    IF pg_is_in_recovery() THEN
        RAISE EXCEPTION 'a standby cannot see who is writing: read the feed from the primary' USING ERRCODE = 'feature_not_supported';
    END IF;
    SELECT p_after + count(*) INTO gapless FROM (
        SELECT e.sequence - row_number() OVER (ORDER BY e.sequence) AS start
        FROM ledger e WHERE e.sequence > p_after ORDER BY e.sequence LIMIT 5000
    ) s WHERE s.start = p_after;
    IF gapless >= newest OR gapless - p_after = 5000 THEN
        RETURN least(gapless, newest);
    END IF;
    writers := ledger_writers();
    FOR look IN 0..(extract(epoch FROM current_setting('lock_timeout')::interval) * 100)::int LOOP
        IF NOT writers && ledger_writers() THEN
            RETURN newest;
        END IF;
        PERFORM pg_sleep(0.01);
    END LOOP;
    RETURN gapless;
END
$$;


--
-- Name: ledger_writers(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.ledger_writers() RETURNS text[]
    LANGUAGE sql
    AS $$
    SELECT ARRAY(
        SELECT l.virtualtransaction FROM pg_locks l
        WHERE l.relation = 'ledger'::regclass AND l.mode = 'RowExclusiveLock' AND l.granted
            AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database()))
$$;


--
-- Name: line_lags(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.line_lags() RETURNS TABLE(waiting bigint, oldest bigint)
    LANGUAGE sql STABLE
    AS $$
    SELECT greatest(i.accepted - line_served(q.partition), CASE WHEN o.queued_at IS NOT NULL THEN 1 ELSE 0 END),
        greatest(0, micros(clock_timestamp()) - micros(o.queued_at))
    FROM queue_partition q JOIN queue_intake i ON i.partition = q.partition
    LEFT JOIN LATERAL (
        SELECT r.queued_at FROM request r WHERE r.state = 'queued' AND r.partition = q.partition ORDER BY r.number LIMIT 1
    ) o ON true
    ORDER BY q.partition
$$;


--
-- Name: line_served(integer); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.line_served(p_partition integer) RETURNS bigint
    LANGUAGE sql STABLE
    AS $$
    SELECT greatest(q.served, coalesce(
        -- Begin behind the served number: before it, the index is full of requests that were just decided.
        (SELECT r.number - 1 FROM request r
            WHERE r.state = 'queued' AND r.partition = p_partition AND r.number > q.served
            ORDER BY r.number LIMIT 1),
        i.accepted))
    FROM queue_partition q JOIN queue_intake i ON i.partition = q.partition WHERE q.partition = p_partition
$$;


--
-- Name: lock_buckets(uuid[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_buckets(p_reservations uuid[], OUT buckets bigint[], OUT quantities bigint[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
BEGIN
    SELECT array_agg(s.bucket_id ORDER BY s.bucket_id), array_agg(s.quantity ORDER BY s.bucket_id)
    INTO buckets, quantities
    FROM (
        SELECT l.bucket_id, coalesce(sum(l.quantity) FILTER (WHERE l.state <> 'ended'), 0)::bigint AS quantity
        FROM reservation_line l WHERE l.reservation_id = ANY (p_reservations) GROUP BY l.bucket_id
    ) s;
    PERFORM FROM bucket b WHERE b.id = ANY (buckets) ORDER BY b.id FOR NO KEY UPDATE;
END
$$;


--
-- Name: micros(timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.micros(t timestamp with time zone) RETURNS bigint
    LANGUAGE sql STABLE
    AS $$
    SELECT (extract(epoch FROM t) * 1000000)::bigint
$$;


--
-- Name: prepare_partitions(integer); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.prepare_partitions(p_count integer) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM queue_partition) THEN
        PERFORM pg_advisory_xact_lock(hashtextextended(current_schema() || ':partitions', 5092));
        IF NOT EXISTS (SELECT FROM queue_partition) THEN
            INSERT INTO queue_partition (partition) SELECT generate_series(0, p_count - 1);
            INSERT INTO queue_intake (partition) SELECT generate_series(0, p_count - 1);
        END IF;
    END IF;
    RETURN ARRAY(SELECT line_served(q.partition) FROM queue_partition q ORDER BY q.partition);
END
$$;


--
-- Name: queued_requests(text[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.queued_requests(p_callers text[], p_keys text[]) RETURNS TABLE(place bigint, state text, partition integer, number bigint, stored text, reservation text)
    LANGUAGE sql
    AS $$
    SELECT t.place, r.state, r.partition, r.number, r.answer,
        CASE WHEN r.reservation_id IS NOT NULL THEN reservation_json(r.reservation_id) END
    FROM unnest(p_callers, p_keys) WITH ORDINALITY AS t(caller, key, place),
        LATERAL (SELECT * FROM request x WHERE x.caller = t.caller AND x.key = t.key OFFSET 0) r
    WHERE r.number IS NOT NULL
    ORDER BY t.place
$$;


--
-- Name: refuse_change(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.refuse_change() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    RAISE EXCEPTION '% on % is not allowed: %', TG_OP, TG_TABLE_NAME, TG_ARGV[0]
        USING ERRCODE = 'restrict_violation', CONSTRAINT = TG_NAME;
END
$$;


--
-- Name: reservation; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.reservation (
    id uuid NOT NULL,
    holder text NOT NULL COLLATE pg_catalog."C",
    state text NOT NULL COLLATE pg_catalog."C",
    expires_at timestamp with time zone NOT NULL,
    hard_deadline timestamp with time zone NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    resolved_at timestamp with time zone,
    reference text COLLATE pg_catalog."C",
    replaces uuid,
    replaced_by uuid,
    CONSTRAINT ends_by_its_deadline CHECK ((expires_at <= hard_deadline)),
    CONSTRAINT reservation_state_check CHECK ((state = ANY (ARRAY['held'::text, 'confirmed'::text, 'cancelled'::text, 'expired'::text, 'returned'::text]))),
    CONSTRAINT resolved_or_held CHECK (((state = 'held'::text) = (resolved_at IS NULL))),
    CONSTRAINT times_can_be_told CHECK (((LEAST(expires_at, hard_deadline, created_at, resolved_at) >= '0001-01-01 00:00:00+00'::timestamp with time zone) AND (GREATEST(expires_at, hard_deadline, created_at, resolved_at) < '10000-01-01 00:00:00+00'::timestamp with time zone)))
)
WITH (fillfactor='80');


--
-- Name: replace_expired(reservations.reservation, bigint[], bigint[], uuid, text, timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.replace_expired(p_old reservations.reservation, p_buckets bigint[], p_quantities bigint[], p_new uuid, p_actor text, p_moment timestamp with time zone, OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    AS $$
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
        PERFORM settle(ARRAY[p_old.id], p_buckets, p_quantities, 'expire', 'sweeper');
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


--
-- Name: replace_reservation(uuid, text, boolean, uuid, text, text[], text[], text[], text[], bigint[], text, text, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.replace_reservation(p_id uuid, p_holder text, p_is_return boolean, p_new uuid, p_actor text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_caller text, p_key text, p_operation text, p_fingerprint text, OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    prior reservation;
    had record;
    wanted record;
    moment timestamptz;
    deadline timestamptz;
BEGIN
    SELECT c.outcome, c.answer INTO outcome, answer FROM begin_change(p_new, p_caller, p_key, p_operation, p_fingerprint) c;
    IF outcome IS NOT NULL THEN
        RETURN;
    END IF;
    PERFORM pg_advisory_xact_lock(holder_lock(p_holder));
    SELECT * INTO prior FROM reservation r WHERE r.id = p_id AND r.holder = p_holder FOR NO KEY UPDATE;
    SELECT array_agg(l.bucket_id) AS ids, array_agg(l.quantity) AS quantities INTO had
    FROM reservation_line l WHERE l.reservation_id = prior.id;
    SELECT array_agg(b.id ORDER BY l.place) AS ids, array_agg(l.kind = 'seat' ORDER BY l.place) AS seats,
        array_agg(l.quantity - coalesce(had.quantities[array_position(had.ids, b.id)], 0) ORDER BY l.place) AS more
    INTO wanted
    FROM unnest(p_kinds, p_items, p_labels, p_nights, p_quantities) WITH ORDINALITY AS l(kind, item, label, night, quantity, place)
    LEFT JOIN LATERAL (
        SELECT x.id FROM bucket x WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
    ) b ON true;
    PERFORM FROM bucket b WHERE b.id = ANY (had.ids || wanted.ids) AND prior.state IN ('held', 'confirmed')
    ORDER BY b.id FOR NO KEY UPDATE;
    moment := clock_timestamp();
    IF prior.id IS NULL THEN
        outcome := 'notFound';
    ELSIF p_is_return AND (prior.state <> 'confirmed' OR 0 < ANY (wanted.more))
        OR NOT p_is_return AND (prior.state <> 'held' OR prior.expires_at <= moment)
    THEN
        outcome := 'conflict';
        answer := reservation_json(p_id);
    ELSE
        SELECT coalesce(
            shortages(p_holder, p_kinds, p_items, p_labels, p_nights, wanted.more, moment),
            restriction(p_holder, wanted.ids || array_agg(h.id), wanted.more || array_agg(-h.quantity), moment))
        INTO answer FROM unnest(had.ids, had.quantities) AS h(id, quantity) WHERE h.id <> ALL (wanted.ids);
        outcome := CASE WHEN answer IS NULL THEN 'done' ELSE 'short' END;
    END IF;
    IF outcome <> 'done' THEN
        DELETE FROM request WHERE caller = p_caller AND key = p_key;
        RETURN;
    END IF;
    IF array_position(wanted.ids, NULL) IS NOT NULL THEN
        RAISE EXCEPTION 'a bucket was made just now, and is not locked' USING ERRCODE = 'serialization_failure';
    END IF;
    UPDATE reservation
    SET state = CASE WHEN p_is_return THEN 'returned' ELSE 'cancelled' END, resolved_at = moment, replaced_by = p_new WHERE id = p_id;
    PERFORM settle(ARRAY[p_id], had.ids, had.quantities, CASE WHEN p_is_return THEN 'return' ELSE 'cancel' END, p_actor);
    -- By this the feed knows that the rest of a return was never held.
    deadline := least(prior.hard_deadline, CASE WHEN p_is_return THEN moment END);
    INSERT INTO reservation (id, holder, state, created_at, expires_at, hard_deadline, reference, replaces)
    VALUES (p_new, p_holder, 'held', moment, least(prior.expires_at, deadline), deadline, prior.reference, p_id);
    PERFORM take(wanted.ids, p_quantities, NULL, wanted.seats, p_new, p_actor, least(prior.expires_at, deadline), false, NULL, false);
    IF p_is_return THEN
        UPDATE reservation SET state = 'confirmed', resolved_at = moment WHERE id = p_new;
        PERFORM settle(ARRAY[p_new], wanted.ids, p_quantities, 'confirm', p_actor);
    END IF;
    answer := reservation_json(p_new);
END
$$;


--
-- Name: reservation_json(uuid); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.reservation_json(p_id uuid) RETURNS text
    LANGUAGE sql
    AS $$
    SELECT json_build_object(
        'id', r.id, 'holder', r.holder, 'state', CASE WHEN o.is_over THEN 'expired' ELSE r.state END,
        'expiresAt', micros(r.expires_at), 'hardDeadline', micros(r.hard_deadline), 'createdAt', micros(r.created_at),
        'resolvedAt', micros(CASE WHEN o.is_over THEN r.expires_at ELSE r.resolved_at END),
        'reference', r.reference, 'replaces', r.replaces, 'replacedBy', r.replaced_by,
        'lines', (
            SELECT json_agg(json_build_object(
                'kind', b.kind, 'item', b.item, 'label', b.label, 'night', b.night, 'quantity', l.quantity))
            FROM reservation_line l, LATERAL (SELECT * FROM bucket x WHERE x.id = l.bucket_id OFFSET 0) b
            WHERE l.reservation_id = r.id
        )
    )::text
    FROM reservation r,
        LATERAL (SELECT r.state = 'held' AND r.expires_at <= clock_timestamp() AS is_over OFFSET 0) o
    WHERE r.id = p_id
$$;


--
-- Name: resolve(uuid, text, text, uuid, text, text, text, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.resolve(p_id uuid, p_holder text, p_kind text, p_replacement uuid, p_actor text, p_caller text, p_key text, p_operation text, p_fingerprint text, OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    AS $$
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
    -- Else a claim could count the hold as expired, and so pass the buyer's limit, before this is committed.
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
    -- Decided by the row as it is under the lock, and by the database's clock when all locks are there: a hold that ran out
    -- while its confirmation waited is over.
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
        PERFORM settle(ARRAY[p_id], locked.buckets, locked.quantities, p_kind, p_actor);
        outcome := 'done';
    ELSIF p_kind = 'confirm' AND was = 'expired' AND p_replacement IS NOT NULL THEN
        SELECT r.outcome, r.answer INTO outcome, answer
        FROM replace_expired(row_found, locked.buckets, locked.quantities, p_replacement, p_actor, moment) r;
        found_id := p_replacement;
        UPDATE reservation SET reference = payment WHERE id = found_id AND outcome = 'done';
    ELSE
        outcome := 'conflict';
    END IF;
    -- A confirmation that is sent twice is found by its key, so this one is another payment.
    IF p_kind = 'confirm' AND p_key IS NOT NULL AND outcome = 'repeated' THEN
        outcome := 'conflict';
    END IF;
    -- Unless its key was forgotten.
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


--
-- Name: restock(text, text, text, text, bigint, bigint, text, text, text, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.restock(p_kind text, p_item text, p_label text, p_night text, p_delta bigint, p_maximum bigint, p_actor text, p_caller text, p_key text, p_operation text, p_fingerprint text, OUT outcome text, OUT committed bigint, OUT capacity bigint, OUT held bigint, OUT sold bigint, OUT version bigint, OUT fence bigint) RETURNS record
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: restriction(text, bigint[], bigint[], timestamp with time zone, boolean[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.restriction(p_holder text, p_buckets bigint[], p_quantities bigint[], p_moment timestamp with time zone, p_granted boolean[] DEFAULT NULL::boolean[]) RETURNS text
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    line record;
    has bigint;
BEGIN
    FOR line IN
        SELECT DISTINCT ON (w.item) w.* FROM (
            SELECT b.kind, b.item, b.label, b.night, t.quantity, t.is_granted, i.closed, i.buyer_limit,
                sum(t.quantity) FILTER (WHERE t.is_granted IS NOT TRUE) OVER (PARTITION BY b.item) AS more,
                sum(t.quantity) FILTER (WHERE t.is_granted) OVER (PARTITION BY b.item) AS granted
            FROM unnest(p_buckets, p_quantities, p_granted) AS t(id, quantity, is_granted),
                LATERAL (SELECT * FROM bucket x WHERE x.id = t.id OFFSET 0) b,
                LATERAL (SELECT * FROM reservation_item x WHERE x.item = b.item AND x.is_restricted OFFSET 0) i
        ) w WHERE w.quantity > 0 AND w.is_granted IS NOT TRUE ORDER BY w.item, w.label, w.night
    LOOP
        SELECT coalesce(sum(l.quantity), 0) + coalesce(line.granted, 0) INTO has
        FROM (
            (SELECT x.id, x.state, x.expires_at FROM reservation x WHERE x.holder = p_holder AND x.state = 'held' OFFSET 0)
            UNION ALL SELECT x.id, x.state, x.expires_at FROM reservation x WHERE x.holder = p_holder AND x.state = 'confirmed'
        ) r, LATERAL (SELECT * FROM reservation_line x WHERE x.reservation_id = r.id OFFSET 0) l
        WHERE (r.state = 'confirmed' OR r.expires_at > p_moment)
            AND (SELECT x.item FROM bucket x WHERE x.id = l.bucket_id) = line.item;
        CONTINUE WHEN NOT line.closed AND (line.more <= 0 OR has + line.more <= line.buyer_limit);
        RETURN json_build_array(json_build_object(
            'bucket', json_build_object('kind', line.kind, 'item', line.item, 'label', line.label, 'night', line.night),
            'requested', line.quantity, 'own', 0, 'others', 0, 'asOf', micros(p_moment),
            -- What the holder could still get: programs that know no terms say that.
            'counts', json_build_array(
                CASE WHEN line.closed THEN 0 ELSE greatest(line.buyer_limit - has - line.more + line.quantity, 0) END, 0, 0, 0, 0),
            'restriction', CASE WHEN line.closed THEN json_build_object('closed', json_build_object())
                ELSE json_build_object('buyerLimit', json_build_object('limit', line.buyer_limit, 'current', has)) END))::text;
    END LOOP;
    RETURN NULL;
END
$$;


--
-- Name: set_closed(text, boolean, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.set_closed(p_item text, p_closed boolean, p_actor text) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
    first_bucket bigint;
BEGIN
    SELECT b.id INTO first_bucket FROM bucket b WHERE b.item = p_item ORDER BY b.item, b.label, b.night LIMIT 1 FOR NO KEY UPDATE;
    IF FOUND AND p_closed <> EXISTS (SELECT FROM reservation_item i WHERE i.item = p_item AND i.closed) THEN
        INSERT INTO reservation_item (item, closed) VALUES (p_item, p_closed) ON CONFLICT (item) DO UPDATE SET closed = p_closed;
        INSERT INTO ledger (bucket_id, phase, kind, actor) VALUES (first_bucket, 0, 'stock', p_actor);
        UPDATE bucket SET version = version + 1 WHERE id = first_bucket;
    END IF;
    RETURN first_bucket IS NOT NULL;
END
$$;


--
-- Name: set_stock(text[], text[], text[], text[], bigint[], text[], bigint[], text[], text, boolean); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.set_stock(p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_capacities bigint[], p_terms text[], p_limits bigint[], p_attributes text[], p_actor text, p_dry_run boolean) RETURNS TABLE(place bigint, was bigint, committed bigint)
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
#variable_conflict use_column
DECLARE
    -- One element for each level: its bucket, NULL where there is none.
    ids bigint[];
    -- The buckets that are there, and change.
    changing bigint[];
    made bigint;
BEGIN
    -- One at a time: two that make the same buckets or terms in different orders would wait for each other.
    IF NOT p_dry_run THEN
        PERFORM pg_advisory_xact_lock(hashtextextended(current_schema() || ':stock', 5093));
    END IF;
    SELECT array_agg(b.id ORDER BY l.place), array_agg(b.id) FILTER (WHERE b.capacity <> l.capacity) INTO ids, changing
    FROM unnest(p_items, p_labels, p_nights, p_capacities) WITH ORDINALITY AS l(item, label, night, capacity, place)
    LEFT JOIN LATERAL (
        SELECT * FROM bucket x WHERE x.item = l.item AND x.label = l.label AND x.night = l.night OFFSET 0
    ) b ON true;
    PERFORM FROM bucket b WHERE b.id = ANY (changing) AND NOT p_dry_run ORDER BY b.id FOR NO KEY UPDATE;
    RETURN QUERY
    SELECT l.place, b.capacity, b.held + b.sold
    FROM unnest(ids) WITH ORDINALITY AS l(id, place) LEFT JOIN LATERAL (SELECT * FROM bucket x WHERE x.id = l.id OFFSET 0) b ON true
    WHERE l.id IS NULL OR l.id = ANY (changing) ORDER BY l.place;
    IF p_dry_run OR EXISTS (
        SELECT FROM unnest(ids, p_capacities) AS l(id, capacity)
        WHERE l.id = ANY (changing) AND l.capacity < (SELECT x.held + x.sold FROM bucket x WHERE x.id = l.id)
    ) THEN
        RETURN;
    END IF;
    WITH entered AS (
        INSERT INTO ledger (bucket_id, phase, kind, capacity_delta, actor)
        SELECT l.id, 0, 'stock', l.capacity - (SELECT x.capacity FROM bucket x WHERE x.id = l.id), p_actor
        FROM unnest(ids, p_capacities) AS l(id, capacity) WHERE l.id = ANY (changing)
        RETURNING bucket_id, capacity_delta
    )
    UPDATE bucket b SET capacity = b.capacity + e.capacity_delta, version = b.version + 1 FROM entered e WHERE b.id = e.bucket_id;
    WITH inserted AS (
        INSERT INTO bucket (kind, item, label, night, capacity, version)
        SELECT l.kind, l.item, l.label, l.night, l.capacity, 1
        FROM unnest(ids, p_kinds, p_items, p_labels, p_nights, p_capacities) AS l(id, kind, item, label, night, capacity)
        WHERE l.id IS NULL
        ON CONFLICT (item, label, night) DO NOTHING RETURNING id, capacity
    )
    INSERT INTO ledger (bucket_id, phase, kind, capacity_delta, actor) SELECT n.id, 0, 'stock', n.capacity, p_actor FROM inserted n;
    GET DIAGNOSTICS made = ROW_COUNT;
    IF made < cardinality(array_positions(ids, NULL)) THEN
        RAISE EXCEPTION 'somebody else has made one of these buckets just now' USING ERRCODE = 'serialization_failure';
    END IF;
    INSERT INTO reservation_item AS i (item, buyer_limit, attributes, limited_at)
    SELECT t.*, clock_timestamp() FROM unnest(p_terms, p_limits, p_attributes) t
    ON CONFLICT (item) DO UPDATE SET buyer_limit = excluded.buyer_limit, attributes = excluded.attributes,
        limited_at = CASE WHEN i.buyer_limit IS DISTINCT FROM excluded.buyer_limit THEN excluded.limited_at ELSE i.limited_at END;
END
$$;


--
-- Name: settle(uuid[], bigint[], bigint[], text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.settle(p_reservations uuid[], p_buckets bigint[], p_quantities bigint[], p_kind text, p_actor text) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    moved bigint;
BEGIN
    INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, sold_delta, actor)
    SELECT l.bucket_id, l.reservation_id, CASE p_kind WHEN 'return' THEN 3 ELSE 2 END, p_kind,
        CASE p_kind WHEN 'return' THEN 0 ELSE -l.quantity END,
        CASE p_kind WHEN 'confirm' THEN l.quantity WHEN 'return' THEN -l.quantity ELSE 0 END,
        p_actor
    FROM reservation_line l WHERE l.reservation_id = ANY (p_reservations) AND l.state <> 'ended';
    UPDATE reservation_line SET state = CASE p_kind WHEN 'confirm' THEN 'sold' ELSE 'ended' END
    WHERE reservation_id = ANY (p_reservations) AND state <> 'ended';
    -- Joined, not looked up in the arrays for each bucket: hundreds of large carts may end together.
    UPDATE bucket b
    SET held = b.held - CASE p_kind WHEN 'return' THEN 0 ELSE u.quantity END,
        sold = b.sold + CASE p_kind WHEN 'confirm' THEN u.quantity WHEN 'return' THEN -u.quantity ELSE 0 END,
        version = b.version + 1
    FROM unnest(p_buckets, p_quantities) AS u(id, quantity)
    WHERE b.id = u.id;
    GET DIAGNOSTICS moved = ROW_COUNT;
    -- A bucket is gone, although triggers forbid that. Units may still be given back, but not sold.
    IF p_kind = 'confirm' AND moved IS DISTINCT FROM cardinality(p_buckets) THEN
        RAISE EXCEPTION 'what was held is not there any more' USING ERRCODE = 'foreign_key_violation';
    END IF;
END
$$;


--
-- Name: shortages(text, text[], text[], text[], text[], bigint[], timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.shortages(p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_moment timestamp with time zone) RETURNS text
    LANGUAGE sql
    AS $$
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
    WHERE b.id IS NULL OR b.capacity - b.held - b.sold < l.quantity
$$;


--
-- Name: take(bigint[], bigint[], bigint[], boolean[], uuid, text, timestamp with time zone, boolean, bigint, boolean); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.take(p_buckets bigint[], p_quantities bigint[], p_versions bigint[], p_seats boolean[], p_id uuid, p_holder text, p_expires timestamp with time zone, p_locks_first boolean, p_token bigint, p_compares boolean) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
    moved bigint;
BEGIN
    IF p_locks_first THEN
        PERFORM FROM bucket b WHERE b.id = ANY (p_buckets) ORDER BY b.id FOR NO KEY UPDATE;
        -- A statement of its own, to see what earlier holders of the locks have committed.
        SELECT count(*) INTO moved FROM bucket b
        WHERE b.id = ANY (p_buckets)
            AND b.held + b.sold + p_quantities[array_position(p_buckets, b.id)] <= b.capacity
            AND (p_token IS NULL OR b.fence <= p_token)
            AND (NOT p_compares OR b.version = p_versions[array_position(p_buckets, b.id)]);
        IF moved < cardinality(p_buckets) THEN
            RETURN false;
        END IF;
    END IF;
    INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, expires_at)
    SELECT p_id, unnest(p_buckets), unnest(p_quantities), unnest(p_seats), p_expires;
    INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, fence, actor)
    SELECT unnest(p_buckets), p_id, 1, 'hold', unnest(p_quantities), coalesce(p_token, 0), p_holder;
    -- Without a token, do not even name the fence: its trigger would run, which costs 5 % of a claim.
    IF p_token IS NULL THEN
        UPDATE bucket b
        SET held = b.held + p_quantities[array_position(p_buckets, b.id)], version = b.version + 1
        WHERE b.id = ANY (p_buckets)
            AND b.held + b.sold + p_quantities[array_position(p_buckets, b.id)] <= b.capacity
            AND (NOT p_compares OR b.version = p_versions[array_position(p_buckets, b.id)]);
    ELSE
        -- The rows are locked, and were checked above.
        UPDATE bucket b
        SET held = b.held + p_quantities[array_position(p_buckets, b.id)], version = b.version + 1, fence = p_token
        WHERE b.id = ANY (p_buckets);
    END IF;
    GET DIAGNOSTICS moved = ROW_COUNT;
    IF moved < cardinality(p_buckets) THEN
        -- The buckets have changed since the check. All of this is rolled back; the client asks again and locks first.
        RAISE EXCEPTION 'the buckets have changed' USING ERRCODE = 'RS001';
    END IF;
    RETURN true;
END
$$;


--
-- Name: take_partition(integer, bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.take_partition(p_partition integer, p_token bigint, OUT outcome text, OUT v_token bigint, OUT v_position text, OUT v_served bigint) RETURNS record
    LANGUAGE plpgsql
    AS $$
BEGIN
    UPDATE queue_partition q SET token = p_token WHERE q.partition = p_partition AND q.token <= p_token
    RETURNING 'taken', q.token, q.position, q.served INTO outcome, v_token, v_position, v_served;
    IF outcome IS NULL THEN
        SELECT 'staleFence', q.token INTO outcome, v_token FROM queue_partition q WHERE q.partition = p_partition;
    END IF;
END
$$;


--
-- Name: turn_shortage(json, reservations.bucket, bigint, bigint, bigint, timestamp with time zone, timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.turn_shortage(p_line json, p_bucket reservations.bucket, p_held bigint, p_own bigint, p_others bigint, p_next timestamp with time zone, p_moment timestamp with time zone) RETURNS json
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
    RETURN json_build_object(
        'bucket', json_build_object(
            'kind', p_line->>'kind', 'item', p_line->>'item', 'label', p_line->>'label', 'night', p_line->>'night'),
        'requested', (p_line->>'quantity')::bigint,
        'counts', CASE WHEN p_bucket.id IS NOT NULL THEN json_build_array(
            p_bucket.capacity, p_held, p_bucket.sold, p_bucket.version, p_bucket.fence) END,
        'own', p_own, 'others', p_others, 'next', micros(p_next), 'asOf', micros(p_moment));
END
$$;


--
-- Name: withdraw(text, text, bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.withdraw(p_caller text, p_key text, p_asker bigint) RETURNS void
    LANGUAGE sql
    AS $$
    UPDATE request SET state = 'withdrawn', claim = NULL, since = now()
    WHERE caller = p_caller AND key = p_key AND state = 'queued' AND (p_asker IS NULL OR asker = p_asker)
$$;


--
-- Name: write_batch(text[], uuid[], text[], bigint[], bigint[], integer[], bigint[], bigint[], boolean[], timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.write_batch(p_states text[], p_reservations uuid[], p_callers text[], p_ttls bigint[], p_totals bigint[], p_turns integer[], p_buckets bigint[], p_quantities bigint[], p_seats boolean[], p_moment timestamp with time zone) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO reservation (id, holder, state, expires_at, hard_deadline, created_at)
    SELECT t.id, t.caller, 'held', p_moment + least(t.ttl, t.total) * interval '1 microsecond',
        p_moment + t.total * interval '1 microsecond', p_moment
    FROM unnest(p_states, p_reservations, p_callers, p_ttls, p_totals) AS t(state, id, caller, ttl, total)
    WHERE t.state = 'held';
    INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, expires_at)
    SELECT p_reservations[t.turn], t.bucket, t.quantity, t.seat,
        p_moment + least(p_ttls[t.turn], p_totals[t.turn]) * interval '1 microsecond'
    FROM unnest(p_turns, p_buckets, p_quantities, p_seats) AS t(turn, bucket, quantity, seat)
    WHERE p_states[t.turn] = 'held';
    INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, fence, actor)
    SELECT t.bucket, p_reservations[t.turn], 1, 'hold', t.quantity, 0, p_callers[t.turn]
    FROM unnest(p_turns, p_buckets, p_quantities) AS t(turn, bucket, quantity)
    WHERE p_states[t.turn] = 'held';
    UPDATE bucket b SET held = b.held + g.quantity, version = b.version + 1
    FROM (
        SELECT t.bucket, sum(t.quantity)::bigint AS quantity
        FROM unnest(p_turns, p_buckets, p_quantities) AS t(turn, bucket, quantity)
        WHERE p_states[t.turn] = 'held' GROUP BY t.bucket
    ) g
    WHERE b.id = g.bucket;
END
$$;


--
-- Name: bucket_id_seq; Type: SEQUENCE; Schema: reservations; Owner: -
--

ALTER TABLE reservations.bucket ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME reservations.bucket_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: ledger; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.ledger (
    sequence bigint NOT NULL,
    bucket_id bigint NOT NULL,
    reservation_id uuid,
    phase smallint NOT NULL,
    kind text NOT NULL COLLATE pg_catalog."C",
    capacity_delta bigint DEFAULT 0 NOT NULL,
    held_delta bigint DEFAULT 0 NOT NULL,
    sold_delta bigint DEFAULT 0 NOT NULL,
    fence bigint DEFAULT 0 NOT NULL,
    actor text NOT NULL COLLATE pg_catalog."C",
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    CONSTRAINT ledger_kind_check CHECK ((kind = ANY (ARRAY['stock'::text, 'hold'::text, 'confirm'::text, 'cancel'::text, 'expire'::text, 'return'::text]))),
    CONSTRAINT phase_of_kind CHECK ((phase =
CASE kind
    WHEN 'stock'::text THEN 0
    WHEN 'hold'::text THEN 1
    WHEN 'return'::text THEN 3
    ELSE 2
END)),
    CONSTRAINT stock_has_no_reservation CHECK (((phase = 0) = (reservation_id IS NULL))),
    CONSTRAINT time_can_be_told CHECK (((at >= '0001-01-01 00:00:00+00'::timestamp with time zone) AND (at <= '9999-12-31 00:00:00+00'::timestamp with time zone)))
);


--
-- Name: ledger_sequence_seq; Type: SEQUENCE; Schema: reservations; Owner: -
--

ALTER TABLE reservations.ledger ALTER COLUMN sequence ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME reservations.ledger_sequence_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: queue_intake; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.queue_intake (
    partition integer NOT NULL,
    accepted bigint DEFAULT 0 NOT NULL,
    gone bigint DEFAULT 0 NOT NULL,
    counted_at timestamp with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL,
    CONSTRAINT queue_intake_accepted_check CHECK ((accepted >= 0)),
    CONSTRAINT queue_intake_partition_check CHECK ((partition >= 0))
)
WITH (fillfactor='10');


--
-- Name: queue_partition; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.queue_partition (
    partition integer NOT NULL,
    token bigint DEFAULT 0 NOT NULL,
    "position" text DEFAULT '0-0'::text NOT NULL COLLATE pg_catalog."C",
    served bigint DEFAULT 0 NOT NULL,
    CONSTRAINT queue_partition_partition_check CHECK ((partition >= 0)),
    CONSTRAINT queue_partition_served_check CHECK ((served >= 0))
)
WITH (fillfactor='10');


--
-- Name: request; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.request (
    caller text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    operation text NOT NULL COLLATE pg_catalog."C",
    fingerprint text NOT NULL COLLATE pg_catalog."C",
    state text NOT NULL COLLATE pg_catalog."C",
    reservation_id uuid,
    bucket_id bigint,
    partition integer,
    number bigint,
    claim text,
    queued_at timestamp with time zone,
    answer text,
    asker bigint,
    since timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT done_with_an_answer CHECK (((state <> 'done'::text) OR (num_nonnulls(reservation_id, bucket_id, answer) = 1))),
    CONSTRAINT queued_in_a_line CHECK (((state <> 'queued'::text) OR (num_nonnulls(partition, number, claim, queued_at) = 4))),
    CONSTRAINT request_state_check CHECK ((state = ANY (ARRAY['queued'::text, 'done'::text, 'refused'::text, 'withdrawn'::text, 'skipped'::text, 'failed'::text])))
)
WITH (fillfactor='80');


--
-- Name: reservation_item; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.reservation_item (
    item text NOT NULL COLLATE pg_catalog."C",
    buyer_limit bigint,
    limited_at timestamp with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL,
    closed boolean DEFAULT false NOT NULL,
    is_restricted boolean GENERATED ALWAYS AS ((closed OR (buyer_limit IS NOT NULL))) STORED,
    attributes text DEFAULT '{}'::text NOT NULL,
    CONSTRAINT reservation_item_buyer_limit_check CHECK ((buyer_limit > 0)),
    CONSTRAINT reservation_item_item_check CHECK ((item <> ''::text))
);


--
-- Name: reservation_line; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.reservation_line (
    reservation_id uuid NOT NULL,
    bucket_id bigint NOT NULL,
    quantity bigint NOT NULL,
    exclusive boolean NOT NULL,
    state text DEFAULT 'held'::text NOT NULL COLLATE pg_catalog."C",
    expires_at timestamp with time zone,
    CONSTRAINT exclusive_is_one CHECK (((NOT exclusive) OR (quantity = 1))),
    CONSTRAINT reservation_line_quantity_check CHECK ((quantity > 0)),
    CONSTRAINT reservation_line_state_check CHECK ((state = ANY (ARRAY['held'::text, 'sold'::text, 'ended'::text])))
)
WITH (fillfactor='80');


--
-- Name: schema_version; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.schema_version (
    version integer NOT NULL,
    usable_from integer NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Data for Name: bucket; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.bucket (id, item, kind, label, night, capacity, held, sold, version, fence) FROM stdin;
1	café	counted			1	0	0	2	0
8	Théâtre	seat	가-2		1	0	1	5	0
12	Doppelzimmer Süd	night		2026-12-31	4	1	1	4	0
11	Théâtre	seat	가-5		1	0	0	1	0
13	Doppelzimmer Süd	night		2027-01-01	4	1	1	4	0
9	Théâtre	seat	가-3		1	0	0	3	0
3	티셔츠	counted			17	4	1	16	0
10	Théâtre	seat	가-4		1	0	0	4	0
2	café	counted			2	1	0	3	9007199254740993
7	Théâtre	seat	가-1		1	1	0	2	0
15	Closed hall	seat	Row 10		1	0	0	4	0
14	한정판	counted			9	0	2	8	0
4	콘서트 🎫	counted			5	2	0	2	0
\.


--
-- Data for Name: ledger; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.ledger (sequence, bucket_id, reservation_id, phase, kind, capacity_delta, held_delta, sold_delta, fence, actor, at) FROM stdin;
1	1	\N	0	stock	0	0	0	0	창고	2026-05-28 20:26:40.125+00
2	2	\N	0	stock	0	0	0	0	창고	2026-05-28 20:26:40.125+00
3	3	\N	0	stock	20	0	0	0	창고	2026-05-28 20:26:40.125+00
4	3	\N	0	stock	-3	0	0	0	창고	2026-05-28 20:26:40.125+00
5	4	\N	0	stock	5	0	0	0	창고	2026-05-28 20:26:40.125+00
6	1	\N	0	stock	1	0	0	0	창고	2026-05-28 20:26:40.125+00
7	2	\N	0	stock	2	0	0	0	창고	2026-05-28 20:26:40.125+00
8	7	\N	0	stock	1	0	0	0	창고	2026-05-28 20:26:40.125+00
9	8	\N	0	stock	1	0	0	0	창고	2026-05-28 20:26:40.125+00
10	9	\N	0	stock	1	0	0	0	창고	2026-05-28 20:26:40.125+00
11	10	\N	0	stock	1	0	0	0	창고	2026-05-28 20:26:40.125+00
12	11	\N	0	stock	1	0	0	0	창고	2026-05-28 20:26:40.125+00
13	12	\N	0	stock	4	0	0	0	창고	2026-05-28 20:26:40.125+00
14	13	\N	0	stock	4	0	0	0	창고	2026-05-28 20:26:40.125+00
15	3	01a2bcf4-2edd-7f89-9faa-44d1a665ab72	1	hold	0	1	0	0	swept	2026-05-28 20:26:40.125+00
16	8	01a2bcf4-2edd-7f89-9faa-44d1a665ab72	1	hold	0	1	0	0	swept	2026-05-28 20:26:40.125+00
17	3	01a2bcf4-2eeb-77fd-b58d-526df7ca84ae	1	hold	0	1	0	0	late	2026-05-28 20:26:40.125+00
18	3	01a2bcf4-2eeb-77fd-b58d-526df7ca84ae	2	expire	0	-1	0	0	sweeper	2026-05-28 20:27:40.125+00
19	3	01a2bcf4-2eeb-7802-8a72-ad9208357b51	1	hold	0	1	0	0	late	2026-05-28 20:27:40.125+00
20	3	01a2bcf4-2eeb-7802-8a72-ad9208357b51	2	confirm	0	-1	1	0	late	2026-05-28 20:27:40.125+00
21	3	01a2bcf4-2edd-7f89-9faa-44d1a665ab72	2	expire	0	-1	0	0	sweeper	2026-05-28 20:27:40.125+00
22	8	01a2bcf4-2edd-7f89-9faa-44d1a665ab72	2	expire	0	-1	0	0	sweeper	2026-05-28 20:27:40.125+00
23	3	01a2bcf4-2f21-7a88-8d8d-a88c445633f0	1	hold	0	1	0	0	overdue	2026-05-28 20:27:40.125+00
24	3	01a2bcf4-2f23-7786-9eb2-80c9c084304d	1	hold	0	2	0	0	Zoë "O'Neil" \\ 김	2026-05-28 20:27:40.125+00
25	7	01a2bcf4-2f23-7786-9eb2-80c9c084304d	1	hold	0	1	0	0	Zoë "O'Neil" \\ 김	2026-05-28 20:27:40.125+00
26	12	01a2bcf4-2f23-7786-9eb2-80c9c084304d	1	hold	0	1	0	0	Zoë "O'Neil" \\ 김	2026-05-28 20:27:40.125+00
27	13	01a2bcf4-2f23-7786-9eb2-80c9c084304d	1	hold	0	1	0	0	Zoë "O'Neil" \\ 김	2026-05-28 20:27:40.125+00
28	3	01a2bcf4-2f27-7189-8fab-a9c1a5f8bb91	1	hold	0	1	0	0	extended	2026-05-28 20:27:40.125+00
29	8	01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	1	hold	0	1	0	0	confirmed	2026-05-28 20:27:40.125+00
30	12	01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	1	hold	0	1	0	0	confirmed	2026-05-28 20:27:40.125+00
31	13	01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	1	hold	0	1	0	0	confirmed	2026-05-28 20:27:40.125+00
32	3	01a2bcf4-2f33-786f-afb1-478ec7e16ada	1	hold	0	1	0	0	cancelled	2026-05-28 20:27:40.125+00
33	9	01a2bcf4-2f33-786f-afb1-478ec7e16ada	1	hold	0	1	0	0	cancelled	2026-05-28 20:27:40.125+00
34	3	01a2bcf4-2f38-7494-a5e6-2c13691f1b36	1	hold	0	1	0	0	returned	2026-05-28 20:27:40.125+00
35	10	01a2bcf4-2f38-7494-a5e6-2c13691f1b36	1	hold	0	1	0	0	returned	2026-05-28 20:27:40.125+00
36	8	01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	2	confirm	0	-1	1	0	confirmed	2026-05-28 20:27:50.125+00
37	12	01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	2	confirm	0	-1	1	0	confirmed	2026-05-28 20:27:50.125+00
38	13	01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	2	confirm	0	-1	1	0	confirmed	2026-05-28 20:27:50.125+00
39	3	01a2bcf4-2f33-786f-afb1-478ec7e16ada	2	cancel	0	-1	0	0	cancelled	2026-05-28 20:27:50.125+00
40	9	01a2bcf4-2f33-786f-afb1-478ec7e16ada	2	cancel	0	-1	0	0	cancelled	2026-05-28 20:27:50.125+00
41	3	01a2bcf4-2f38-7494-a5e6-2c13691f1b36	2	confirm	0	-1	1	0	returned	2026-05-28 20:27:50.125+00
42	10	01a2bcf4-2f38-7494-a5e6-2c13691f1b36	2	confirm	0	-1	1	0	returned	2026-05-28 20:27:50.125+00
43	3	01a2bcf4-2f38-7494-a5e6-2c13691f1b36	3	return	0	0	-1	0	returned	2026-05-28 20:28:00.125+00
44	10	01a2bcf4-2f38-7494-a5e6-2c13691f1b36	3	return	0	0	-1	0	returned	2026-05-28 20:28:00.125+00
45	2	01a2bcf4-2f8a-714e-b093-48daea7ce442	1	hold	0	1	0	9007199254740993	fenced	2026-05-28 20:28:00.125+00
46	14	\N	0	stock	9	0	0	0	창고	2026-05-28 20:28:00.125+00
47	15	\N	0	stock	1	0	0	0	창고	2026-05-28 20:28:00.125+00
48	15	01a2bcf4-2f9b-76f6-ba3d-29ec25af2975	1	hold	0	1	0	0	unwanted	2026-05-28 20:28:00.125+00
49	15	\N	0	stock	0	0	0	0	창고	2026-05-28 20:28:00.125+00
50	15	01a2bcf4-2f9b-76f6-ba3d-29ec25af2975	2	cancel	0	-1	0	0	창고: 공연 취소	2026-05-28 20:28:00.125+00
51	14	01a2bcf4-2fb2-7aa6-a48d-a1d1c23e6a25	1	hold	0	1	0	0	collector	2026-05-28 20:28:00.125+00
52	14	01a2bcf4-2fb2-7aa6-a48d-a1d1c23e6a25	2	cancel	0	-1	0	0	collector	2026-05-28 20:28:00.125+00
53	14	01a2bcf4-2fc5-7dca-9b4a-79ab418f2cc5	1	hold	0	3	0	0	collector	2026-05-28 20:28:00.125+00
54	14	01a2bcf4-2fc5-7dca-9b4a-79ab418f2cc5	2	confirm	0	-3	3	0	collector	2026-05-28 20:28:00.125+00
55	14	01a2bcf4-2fc5-7dca-9b4a-79ab418f2cc5	3	return	0	0	-3	0	collector	2026-05-28 20:28:00.125+00
56	14	01a2bcf4-2ff7-7c73-83f4-4af9bae644b9	1	hold	0	2	0	0	collector	2026-05-28 20:28:00.125+00
57	14	01a2bcf4-2ff7-7c73-83f4-4af9bae644b9	2	confirm	0	-2	2	0	collector	2026-05-28 20:28:00.125+00
58	4	01a2bcf4-3002-7d1a-8b89-34ddcf62503a	1	hold	0	2	0	0	served	2026-05-28 20:28:00.125+00
\.


--
-- Data for Name: queue_intake; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.queue_intake (partition, accepted, gone, counted_at) FROM stdin;
0	0	0	1970-01-01 00:00:00+00
1	0	0	1970-01-01 00:00:00+00
2	0	0	1970-01-01 00:00:00+00
3	0	0	1970-01-01 00:00:00+00
5	0	0	1970-01-01 00:00:00+00
6	0	0	1970-01-01 00:00:00+00
7	0	0	1970-01-01 00:00:00+00
4	10	0	1970-01-01 00:00:00+00
\.


--
-- Data for Name: queue_partition; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.queue_partition (partition, token, "position", served) FROM stdin;
0	0	0-0	0
1	0	0-0	0
2	0	0-0	0
3	0	0-0	0
5	0	0-0	0
6	0	0-0	0
7	0	0-0	0
4	7	1798466449515-0	8
\.


--
-- Data for Name: request; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.request (caller, key, operation, fingerprint, state, reservation_id, bucket_id, partition, number, claim, queued_at, answer, asker, since) FROM stdin;
창고	restockcounted티셔츠입고 20	restock	fca64aa3531305a5716da05d06adb20a	done	\N	3	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restockcounted티셔츠입고 -3	restock	fca64abe421305a5716da05d06be2e8c	done	\N	3	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restockcounted콘서트 🎫입고 5	restock	380781082fc1b2d1a23623af7b905879	done	\N	4	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restockcountedcafé입고 1	restock	204a0654243bda3dad6eb7420a2247a5	done	\N	1	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restockcountedcafé입고 2	restock	336463b10cd9922f8d3aa4550d2505ab	done	\N	2	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restockseatThéâtre가-1입고 1	restock	8f810d8e88ae87119587cb57c6d69d22	done	\N	7	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restockseatThéâtre가-2입고 1	restock	a4763fd8daae87119584534bc9618ce1	done	\N	8	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restockseatThéâtre가-3입고 1	restock	48a81e4e4cae871195808060490bfc28	done	\N	9	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restockseatThéâtre가-4입고 1	restock	59a8fc92aeae8711957d071d00ffa557	done	\N	10	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restockseatThéâtre가-5입고 1	restock	6e7fe146c0ae871195798f07a4434dfe	done	\N	11	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restocknightDoppelzimmer Süd2026-12-31입고 4	restock	f505f686aa51a2821f4cf621e079b323	done	\N	12	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
창고	restocknightDoppelzimmer Süd2027-01-01입고 4	restock	1a026bbd0e48b6ad186facdcad896b7f	done	\N	13	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
swept	cart	reserve	3a2e3cfb005700eecdc042d91579567d	done	01a2bcf4-2edd-7f89-9faa-44d1a665ab72	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
late	cart	reserve	d6fcf4ef91fbae05989b001b92c796b4	done	01a2bcf4-2eeb-77fd-b58d-526df7ca84ae	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
late	confirm01a2bcf4-2eeb-77fd-b58d-526df7ca84ae결제	confirm	16bd327f4084f9c70c388a28362289fd	done	01a2bcf4-2eeb-7802-8a72-ad9208357b51	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
overdue	cart	reserve	d6fcf4ef91fbae05989b001b92c796b4	done	01a2bcf4-2f21-7a88-8d8d-a88c445633f0	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
Zoë "O'Neil" \\ 김	cart	reserve	99632c03124ae089ea2b8642722a2a6e	done	01a2bcf4-2f23-7786-9eb2-80c9c084304d	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
extended	cart	reserve	04baaa528fd6ced3d0e7f26c1e757c9f	done	01a2bcf4-2f27-7189-8fab-a9c1a5f8bb91	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
confirmed	cart	reserve	8f4274283ee173c3d973646ae829fa3e	done	01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
cancelled	cart	reserve	61a9d206c82005b9599aa432dddbe0c3	done	01a2bcf4-2f33-786f-afb1-478ec7e16ada	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
returned	cart	reserve	fce3d71297fc6de17ce746d2b45de4b4	done	01a2bcf4-2f38-7494-a5e6-2c13691f1b36	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
extended	extend01a2bcf4-2f27-7189-8fab-a9c1a5f8bb91연장	extend	ae836d126e5ee2230fc14efddb2b2db8	done	01a2bcf4-2f27-7189-8fab-a9c1a5f8bb91	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
extended	extend01a2bcf4-2f27-7189-8fab-a9c1a5f8bb91또 연장	extend	3a58243a657190c335cf28194349b4d8	done	01a2bcf4-2f27-7189-8fab-a9c1a5f8bb91	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
confirmed	confirm01a2bcf4-2f2e-7342-a2d6-c41590db8731결제	confirm	50424dc6124641a9c74ce7c453fda0cf	done	01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
cancelled	cancel01a2bcf4-2f33-7790-904e-b871381e9525취소	cancel	ed16fadd7e1a11a823d92fd0e511d80a	done	01a2bcf4-2f33-786f-afb1-478ec7e16ada	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
returned	confirm01a2bcf4-2f38-7494-a5e6-2c13691f1b36결제	confirm	2215c89ef38264a262ffdfe2ce74b78f	done	01a2bcf4-2f38-7494-a5e6-2c13691f1b36	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
returned	return01a2bcf4-2f38-7494-a5e6-2c13691f1b36반품	return	e4547fa9edc15db05a66d36ad6873e42	done	01a2bcf4-2f38-7494-a5e6-2c13691f1b36	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
fenced	줄	reserve	none	done	01a2bcf4-2f8a-714e-b093-48daea7ce442	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
unwanted	cart	reserve	4083cb69f78d56f90dafcd7595afce31	done	01a2bcf4-2f9b-76f6-ba3d-29ec25af2975	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
collector	cart	reserve	5515537756cac88f4589d02650083118	done	01a2bcf4-2fb2-7aa6-a48d-a1d1c23e6a25	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
collector	change01a2bcf4-2fb2-7559-9b72-5e2e3dc195da변경	change	90c2f01b5fa1f28f9765640897d9fb4f	done	01a2bcf4-2fc5-7dca-9b4a-79ab418f2cc5	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
collector	confirm01a2bcf4-2fc5-7235-a4b5-8654be70d33a주문	confirm	94fae37fbccc221cbbede5f0b0b78e99	done	01a2bcf4-2fc5-7dca-9b4a-79ab418f2cc5	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
collector	partial-return01a2bcf4-2fc5-7235-a4b5-8654be70d33a반품	partial-return	3a6aa8d6b4981c5ccea31fd09bce2792	done	01a2bcf4-2ff7-7c73-83f4-4af9bae644b9	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
served	줄	reserve	01671aca32ed80c37b02795074ad12b5	done	01a2bcf4-3002-7d1a-8b89-34ddcf62503a	\N	4	1	\N	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
not now	줄	reserve	6a249e1f8efaaf6fed9dd49b79d98853	refused	\N	\N	4	2	{"id":"01a2bcf4-3029-7bc6-998f-23713a0b68d4","ttl":300000000,"total":7200000000,"limit":10,"lines":[{"kind":"counted","item":"콘서트 🎫","label":"","night":"","quantity":4}]}	2026-05-28 20:28:00.125+00	{"outcome" : "short", "answer" : "[{\\"bucket\\" : {\\"kind\\" : \\"counted\\", \\"item\\" : \\"콘서트 🎫\\", \\"label\\" : \\"\\", \\"night\\" : \\"\\"}, \\"requested\\" : 4, \\"counts\\" : [5, 2, 0, 1, 0], \\"own\\" : 0, \\"others\\" : 2, \\"next\\" : 1780000380125000, \\"asOf\\" : 1780000080125000}]"}	0	2026-05-28 20:28:00.125+00
skipped	줄	reserve	9071537e10d4e02c3174832fa041354e	skipped	\N	\N	4	3	\N	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
failed	줄	reserve	9071537e10d4e02c3174832fa041354e	failed	\N	\N	4	4	\N	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
withdrawn	줄	reserve	9071537e10d4e02c3174832fa041354e	withdrawn	\N	\N	4	5	\N	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
Zoë "O'Neil" \\ 김	줄	reserve	none	refused	\N	\N	4	6	{"id":"01a2bcf4-3073-7f22-9330-0d9767927ca4","ttl":600000000,"total":1200000000,"limit":1,"lines":[{"kind":"counted","item":"콘서트 🎫","label":"","night":"","quantity":1}]}	2026-05-28 20:28:00.125+00	{"outcome" : "holdLimit", "answer" : "1"}	9223372036854775807	2026-05-28 20:28:00.125+00
collector	줄	reserve	none	refused	\N	\N	4	7	{"id":"01a2bcf4-3073-7842-b6ae-52a8a98b69c4","ttl":600000000,"total":1200000000,"limit":1,"lines":[{"kind":"counted","item":"한정판","label":"","night":"","quantity":2}]}	2026-05-28 20:28:00.125+00	{"outcome" : "short", "answer" : "[{\\"bucket\\" : {\\"kind\\" : \\"counted\\", \\"item\\" : \\"한정판\\", \\"label\\" : \\"\\", \\"night\\" : \\"\\"}, \\"requested\\" : 2, \\"own\\" : 0, \\"others\\" : 0, \\"asOf\\" : 1780000080125000, \\"counts\\" : [1, 0, 0, 0, 0], \\"restriction\\" : {\\"buyerLimit\\" : {\\"limit\\" : 3, \\"current\\" : 2}}}]"}	9223372036854775807	2026-05-28 20:28:00.125+00
unwanted	줄	reserve	none	refused	\N	\N	4	8	{"id":"01a2bcf4-3073-7330-b1f7-eabd6ed0dcea","ttl":600000000,"total":1200000000,"limit":1,"lines":[{"kind":"seat","item":"Closed hall","label":"Row 10","night":"","quantity":1}]}	2026-05-28 20:28:00.125+00	{"outcome" : "short", "answer" : "[{\\"bucket\\" : {\\"kind\\" : \\"seat\\", \\"item\\" : \\"Closed hall\\", \\"label\\" : \\"Row 10\\", \\"night\\" : \\"\\"}, \\"requested\\" : 1, \\"own\\" : 0, \\"others\\" : 0, \\"asOf\\" : 1780000080125000, \\"counts\\" : [0, 0, 0, 0, 0], \\"restriction\\" : {\\"closed\\" : {}}}]"}	9223372036854775807	2026-05-28 20:28:00.125+00
누락	줄	reserve	none	queued	\N	\N	4	9	{"id":"01a2bcf4-3099-73d8-95a0-c608388e209a","ttl":600000000,"total":1200000000,"limit":1,"lines":[{"kind":"night","item":"Doppelzimmer Süd","label":"","night":"2026-12-31","quantity":1},{"kind":"seat","item":"Théâtre","label":"가-5","night":"","quantity":1}]}	2026-05-28 20:28:00.125+00	\N	9223372036854775807	2026-05-28 20:28:00.125+00
대기	줄	reserve	b54854366e49dc8741d575a88d6c63f7	queued	\N	\N	4	10	{"id":"01a2bcf4-309e-7109-93c1-92827f59db2a","ttl":90500000,"total":7200000000,"limit":10,"lines":[{"kind":"counted","item":"콘서트 🎫","label":"","night":"","quantity":2}]}	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
\.


--
-- Data for Name: reservation; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation (id, holder, state, expires_at, hard_deadline, created_at, resolved_at, reference, replaces, replaced_by) FROM stdin;
01a2bcf4-2eeb-77fd-b58d-526df7ca84ae	late	expired	2026-05-28 20:26:50.125+00	2026-05-28 22:26:40.125+00	2026-05-28 20:26:40.125+00	2026-05-28 20:26:50.125+00	\N	\N	01a2bcf4-2eeb-7802-8a72-ad9208357b51
01a2bcf4-2eeb-7802-8a72-ad9208357b51	late	confirmed	2026-05-28 20:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:27:40.125+00	결제	01a2bcf4-2eeb-77fd-b58d-526df7ca84ae	\N
01a2bcf4-2edd-7f89-9faa-44d1a665ab72	swept	expired	2026-05-28 20:26:50.125+00	2026-05-28 22:26:40.125+00	2026-05-28 20:26:40.125+00	2026-05-28 20:26:50.125+00	\N	\N	\N
01a2bcf4-2f21-7a88-8d8d-a88c445633f0	overdue	held	2026-05-28 20:27:50.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	\N	\N	\N	\N
01a2bcf4-2f23-7786-9eb2-80c9c084304d	Zoë "O'Neil" \\ 김	held	2026-05-28 20:32:40.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	\N	\N	\N	\N
01a2bcf4-2f27-7189-8fab-a9c1a5f8bb91	extended	held	2026-05-28 20:42:50.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	\N	\N	\N	\N
01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	confirmed	confirmed	2026-05-28 20:32:40.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:27:50.125+00	결제	\N	\N
01a2bcf4-2f33-786f-afb1-478ec7e16ada	cancelled	cancelled	2026-05-28 20:32:40.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:27:50.125+00	\N	\N	\N
01a2bcf4-2f38-7494-a5e6-2c13691f1b36	returned	returned	2026-05-28 20:32:40.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:28:00.125+00	결제	\N	\N
01a2bcf4-2f8a-714e-b093-48daea7ce442	fenced	held	2026-05-28 20:38:00.125+00	2026-05-28 20:48:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	\N	\N
01a2bcf4-2f9b-76f6-ba3d-29ec25af2975	unwanted	cancelled	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	\N
01a2bcf4-2fb2-7aa6-a48d-a1d1c23e6a25	collector	cancelled	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	01a2bcf4-2fc5-7dca-9b4a-79ab418f2cc5
01a2bcf4-2fc5-7dca-9b4a-79ab418f2cc5	collector	returned	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	주문	01a2bcf4-2fb2-7aa6-a48d-a1d1c23e6a25	01a2bcf4-2ff7-7c73-83f4-4af9bae644b9
01a2bcf4-2ff7-7c73-83f4-4af9bae644b9	collector	confirmed	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	주문	01a2bcf4-2fc5-7dca-9b4a-79ab418f2cc5	\N
01a2bcf4-3002-7d1a-8b89-34ddcf62503a	served	held	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	\N	\N
\.


--
-- Data for Name: reservation_item; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation_item (item, buyer_limit, limited_at, closed, attributes) FROM stdin;
한정판	3	2026-05-28 20:28:00.125+00	f	{"name":"Zoë \\"O'Neil\\" \\\\ 김","종류":""}
Closed hall	\N	1970-01-01 00:00:00+00	t	{}
\.


--
-- Data for Name: reservation_line; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation_line (reservation_id, bucket_id, quantity, exclusive, state, expires_at) FROM stdin;
01a2bcf4-2eeb-77fd-b58d-526df7ca84ae	3	1	f	ended	2026-05-28 20:26:50.125+00
01a2bcf4-2eeb-7802-8a72-ad9208357b51	3	1	f	sold	2026-05-28 20:27:40.125+00
01a2bcf4-2edd-7f89-9faa-44d1a665ab72	3	1	f	ended	2026-05-28 20:26:50.125+00
01a2bcf4-2edd-7f89-9faa-44d1a665ab72	8	1	t	ended	2026-05-28 20:26:50.125+00
01a2bcf4-2f21-7a88-8d8d-a88c445633f0	3	1	f	held	2026-05-28 20:27:50.125+00
01a2bcf4-2f23-7786-9eb2-80c9c084304d	3	2	f	held	2026-05-28 20:32:40.125+00
01a2bcf4-2f23-7786-9eb2-80c9c084304d	7	1	t	held	2026-05-28 20:32:40.125+00
01a2bcf4-2f23-7786-9eb2-80c9c084304d	12	1	f	held	2026-05-28 20:32:40.125+00
01a2bcf4-2f23-7786-9eb2-80c9c084304d	13	1	f	held	2026-05-28 20:32:40.125+00
01a2bcf4-2f27-7189-8fab-a9c1a5f8bb91	3	1	f	held	2026-05-28 20:42:50.125+00
01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	8	1	t	sold	2026-05-28 20:32:40.125+00
01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	12	1	f	sold	2026-05-28 20:32:40.125+00
01a2bcf4-2f2e-7cbd-9d29-3bea6f2478ce	13	1	f	sold	2026-05-28 20:32:40.125+00
01a2bcf4-2f33-786f-afb1-478ec7e16ada	3	1	f	ended	2026-05-28 20:32:40.125+00
01a2bcf4-2f33-786f-afb1-478ec7e16ada	9	1	t	ended	2026-05-28 20:32:40.125+00
01a2bcf4-2f38-7494-a5e6-2c13691f1b36	3	1	f	ended	2026-05-28 20:32:40.125+00
01a2bcf4-2f38-7494-a5e6-2c13691f1b36	10	1	t	ended	2026-05-28 20:32:40.125+00
01a2bcf4-2f8a-714e-b093-48daea7ce442	2	1	f	held	2026-05-28 20:38:00.125+00
01a2bcf4-2f9b-76f6-ba3d-29ec25af2975	15	1	t	ended	2026-05-28 20:33:00.125+00
01a2bcf4-2fb2-7aa6-a48d-a1d1c23e6a25	14	1	f	ended	2026-05-28 20:33:00.125+00
01a2bcf4-2fc5-7dca-9b4a-79ab418f2cc5	14	3	f	ended	2026-05-28 20:33:00.125+00
01a2bcf4-2ff7-7c73-83f4-4af9bae644b9	14	2	f	sold	2026-05-28 20:28:00.125+00
01a2bcf4-3002-7d1a-8b89-34ddcf62503a	4	2	f	held	2026-05-28 20:33:00.125+00
\.


--
-- Data for Name: schema_version; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.schema_version (version, usable_from, at) FROM stdin;
6	6	2026-05-28 20:26:40.125+00
7	6	2026-05-28 20:26:40.125+00
\.


--
-- Name: bucket_id_seq; Type: SEQUENCE SET; Schema: reservations; Owner: -
--

SELECT pg_catalog.setval('reservations.bucket_id_seq', 15, true);


--
-- Name: ledger_sequence_seq; Type: SEQUENCE SET; Schema: reservations; Owner: -
--

SELECT pg_catalog.setval('reservations.ledger_sequence_seq', 58, true);


--
-- Name: bucket bucket_named_once; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.bucket
    ADD CONSTRAINT bucket_named_once UNIQUE (item, label, night);


--
-- Name: bucket bucket_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.bucket
    ADD CONSTRAINT bucket_pkey PRIMARY KEY (id);


--
-- Name: ledger ledger_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.ledger
    ADD CONSTRAINT ledger_pkey PRIMARY KEY (sequence);


--
-- Name: queue_intake queue_intake_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.queue_intake
    ADD CONSTRAINT queue_intake_pkey PRIMARY KEY (partition);


--
-- Name: queue_partition queue_partition_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.queue_partition
    ADD CONSTRAINT queue_partition_pkey PRIMARY KEY (partition);


--
-- Name: request request_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.request
    ADD CONSTRAINT request_pkey PRIMARY KEY (caller, key);


--
-- Name: reservation_item reservation_item_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation_item
    ADD CONSTRAINT reservation_item_pkey PRIMARY KEY (item);


--
-- Name: reservation_line reservation_line_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation_line
    ADD CONSTRAINT reservation_line_pkey PRIMARY KEY (reservation_id, bucket_id);


--
-- Name: reservation reservation_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation
    ADD CONSTRAINT reservation_pkey PRIMARY KEY (id);


--
-- Name: schema_version schema_version_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.schema_version
    ADD CONSTRAINT schema_version_pkey PRIMARY KEY (version);


--
-- Name: ledger_of_bucket; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX ledger_of_bucket ON reservations.ledger USING btree (bucket_id, sequence);


--
-- Name: one_entry_per_phase; Type: INDEX; Schema: reservations; Owner: -
--

CREATE UNIQUE INDEX one_entry_per_phase ON reservations.ledger USING btree (reservation_id, bucket_id, phase) WHERE (reservation_id IS NOT NULL);


--
-- Name: request_by_age; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX request_by_age ON reservations.request USING btree (since);


--
-- Name: request_in_line; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX request_in_line ON reservations.request USING btree (partition, number) WHERE (state = 'queued'::text);


--
-- Name: request_in_line_of; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX request_in_line_of ON reservations.request USING btree (caller) WHERE (state = 'queued'::text);


--
-- Name: reservation_by_reference; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX reservation_by_reference ON reservations.reservation USING btree (reference, id) WHERE (reference IS NOT NULL);


--
-- Name: reservation_due; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX reservation_due ON reservations.reservation USING btree (expires_at) WHERE (state = 'held'::text);


--
-- Name: reservation_holds_of; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX reservation_holds_of ON reservations.reservation USING btree (holder) WHERE (state = 'held'::text);


--
-- Name: reservation_line_held; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX reservation_line_held ON reservations.reservation_line USING btree (bucket_id, expires_at) WHERE (state = 'held'::text);


--
-- Name: reservation_resolved_of; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX reservation_resolved_of ON reservations.reservation USING btree (holder, id) WHERE (state <> 'held'::text);


--
-- Name: seat_taken_once; Type: INDEX; Schema: reservations; Owner: -
--

CREATE UNIQUE INDEX seat_taken_once ON reservations.reservation_line USING btree (bucket_id) WHERE (exclusive AND (state <> 'ended'::text));


--
-- Name: bucket bucket_keeps_its_name; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER bucket_keeps_its_name BEFORE UPDATE OF id, item, kind, label, night ON reservations.bucket FOR EACH ROW EXECUTE FUNCTION reservations.refuse_change('lines and the ledger refer to it');


--
-- Name: bucket bucket_stays; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER bucket_stays BEFORE DELETE ON reservations.bucket FOR EACH ROW EXECUTE FUNCTION reservations.refuse_change('lines and the ledger refer to it');


--
-- Name: bucket buckets_stay; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER buckets_stay BEFORE TRUNCATE ON reservations.bucket FOR EACH STATEMENT EXECUTE FUNCTION reservations.refuse_change('lines and the ledger refer to it');


--
-- Name: bucket fence_only_rises; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER fence_only_rises BEFORE UPDATE OF fence ON reservations.bucket FOR EACH ROW WHEN ((new.fence < old.fence)) EXECUTE FUNCTION reservations.refuse_change('a holder with a greater token was here');


--
-- Name: ledger ledger_is_append_only; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER ledger_is_append_only BEFORE DELETE OR UPDATE ON reservations.ledger FOR EACH ROW EXECUTE FUNCTION reservations.refuse_change('the ledger is only added to');


--
-- Name: ledger ledger_is_not_emptied; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER ledger_is_not_emptied BEFORE TRUNCATE ON reservations.ledger FOR EACH STATEMENT EXECUTE FUNCTION reservations.refuse_change('the ledger is only added to');


--
-- Name: reservation_line line_ends_once; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER line_ends_once BEFORE UPDATE ON reservations.reservation_line FOR EACH ROW WHEN ((NOT ((old.quantity = new.quantity) AND (old.bucket_id = new.bucket_id) AND (old.reservation_id = new.reservation_id) AND (old.exclusive = new.exclusive) AND ((old.state = new.state) OR (old.state = 'held'::text) OR ((old.state = 'sold'::text) AND (new.state = 'ended'::text)))))) EXECUTE FUNCTION reservations.refuse_change('what was reserved stays as it was reserved');


--
-- Name: reservation_line line_follows_its_reservation; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER line_follows_its_reservation BEFORE UPDATE OF state ON reservations.reservation_line FOR EACH ROW WHEN ((old.state <> new.state)) EXECUTE FUNCTION reservations.check_line_state();


--
-- Name: reservation_line line_is_entered_right; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER line_is_entered_right BEFORE INSERT ON reservations.reservation_line FOR EACH ROW EXECUTE FUNCTION reservations.check_new_line();


--
-- Name: reservation_line line_stays; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER line_stays BEFORE DELETE ON reservations.reservation_line FOR EACH ROW EXECUTE FUNCTION reservations.refuse_change('what was reserved stays as it was reserved');


--
-- Name: reservation lines_end_with_their_reservation; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER lines_end_with_their_reservation AFTER UPDATE OF expires_at ON reservations.reservation FOR EACH ROW WHEN ((old.expires_at <> new.expires_at)) EXECUTE FUNCTION reservations.copy_end();


--
-- Name: reservation_line lines_stay; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER lines_stay BEFORE TRUNCATE ON reservations.reservation_line FOR EACH STATEMENT EXECUTE FUNCTION reservations.refuse_change('what was reserved stays as it was reserved');


--
-- Name: request request_keeps_its_key; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER request_keeps_its_key BEFORE UPDATE OF caller, key, operation, fingerprint ON reservations.request FOR EACH ROW EXECUTE FUNCTION reservations.refuse_change('its answer belongs to that request');


--
-- Name: request requests_stay; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER requests_stay BEFORE TRUNCATE ON reservations.request FOR EACH STATEMENT EXECUTE FUNCTION reservations.refuse_change('requests that are repeated would be done again');


--
-- Name: reservation reservation_resolved_once; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER reservation_resolved_once BEFORE UPDATE ON reservations.reservation FOR EACH ROW WHEN ((NOT ((old.id = new.id) AND (old.holder = new.holder) AND (((old.state = new.state) AND (NOT (old.resolved_at IS DISTINCT FROM new.resolved_at))) OR ((old.state = 'held'::text) AND (new.state = ANY (ARRAY['confirmed'::text, 'cancelled'::text, 'expired'::text]))) OR ((old.state = 'confirmed'::text) AND (new.state = 'returned'::text)))))) EXECUTE FUNCTION reservations.refuse_change('a reservation is resolved once');


--
-- Name: reservation reservations_stay; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER reservations_stay BEFORE TRUNCATE ON reservations.reservation FOR EACH STATEMENT EXECUTE FUNCTION reservations.refuse_change('what was reserved stays as it was reserved');


--
-- Name: queue_partition token_only_rises; Type: TRIGGER; Schema: reservations; Owner: -
--

CREATE TRIGGER token_only_rises BEFORE UPDATE OF token ON reservations.queue_partition FOR EACH ROW WHEN ((new.token < old.token)) EXECUTE FUNCTION reservations.refuse_change('an owner with a greater token was here');


--
-- Name: ledger ledger_reservation_id_fkey; Type: FK CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.ledger
    ADD CONSTRAINT ledger_reservation_id_fkey FOREIGN KEY (reservation_id) REFERENCES reservations.reservation(id);


--
-- Name: reservation_line reservation_line_reservation_id_fkey; Type: FK CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation_line
    ADD CONSTRAINT reservation_line_reservation_id_fkey FOREIGN KEY (reservation_id) REFERENCES reservations.reservation(id);


--
-- PostgreSQL database dump complete
--


