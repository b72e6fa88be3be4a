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
-- Name: add_held(bigint[], bigint[], bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.add_held(p_buckets bigint[], p_sums bigint[], p_token bigint) RETURNS void
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    -- Without a token, leave `fence` out of the UPDATE. Its trigger would run, which costs 5 % of a single claim.
    IF p_token IS NULL THEN
        UPDATE bucket b SET held = b.held + p_sums[width_bucket(b.id, p_buckets)], version = b.version + 1
        WHERE b.id = ANY (p_buckets);
    ELSE
        UPDATE bucket b SET held = b.held + p_sums[width_bucket(b.id, p_buckets)], version = b.version + 1, fence = p_token
        WHERE b.id = ANY (p_buckets);
    END IF;
END
$$;


--
-- Name: admit(uuid[], text[], bigint[], bigint[], bigint[], integer[], integer[], text[], text[], text[], text[], bigint[], bigint[], bigint[], bigint[], bigint, boolean, text[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.admit(p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_limits bigint[], p_firsts integer[], p_lasts integer[], p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_versions bigint[], p_buckets bigint[], p_allowances bigint[], p_token bigint, p_waits boolean, INOUT outcomes text[], INOUT answers text[], OUT moment timestamp with time zone) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    is_restricted CONSTANT boolean := cardinality(array_remove(p_allowances, NULL)) > 0;
    locked record;
    facts record;
    verdict record;
    -- For each locked bucket: its free units now, and its free units when the grants were last written.
    free bigint[];
    free_as_written bigint[];
    -- For each holder, at the index of its first member: the number of its live holds, and its last granted member.
    holds bigint[];
    latest_grants int[] := '{}';
    -- The members that are granted but not written yet.
    unwritten int[] := '{}';
    -- For each cart, at the index of its first line: the shortages to report to every holder that has no hold.
    common_answers text[] := '{}';
    holder int;
    bucket int;
    a int;
    z int;
    off_sale text[];
    is_off_sale boolean;
    fits boolean;
    is_current boolean;
    must_write boolean;
    units bigint;
    allowance bigint;
BEGIN
    locked := lock_members(p_holders, p_limits, p_firsts, p_lasts, p_buckets, is_restricted, p_waits, outcomes);
    outcomes := locked.outcomes;
    free := locked.free;
    free_as_written := free;
    -- A hold begins when its rows are locked, so that the wait does not shorten it.
    moment := clock_timestamp();
    facts := member_facts(p_ids, p_holders, is_restricted, moment);
    off_sale := items_off_sale(p_items, moment);
    holds := facts.holds;
    FOR m IN 1..cardinality(p_ids) LOOP
        CONTINUE WHEN outcomes[m] IS NOT NULL;
        holder := array_position(p_holders, p_holders[m]);
        a := p_firsts[m];
        z := p_lasts[m];
        fits := NOT facts.is_known[m];
        is_current := true;
        must_write := coalesce(latest_grants[holder] >= unwritten[1], false);
        units := 0;
        allowance := NULL;
        FOR line IN a..z LOOP
            -- A binary search.
            bucket := width_bucket(p_buckets[line], locked.ids);
            IF bucket IS NULL OR free[bucket] < p_quantities[line] OR locked.fences[bucket] > p_token THEN
                fits := false;
                must_write := must_write OR coalesce(free[bucket] < free_as_written[bucket], false);
            END IF;
            is_current := is_current AND (p_versions IS NULL OR locked.versions[bucket] IS NOT DISTINCT FROM p_versions[line]);
            units := units + p_quantities[line];
            allowance := least(allowance, p_allowances[line]);
        END LOOP;
        is_off_sale := off_sale <> '{}' AND p_items[a:z] && off_sale;
        fits := fits AND is_current AND NOT is_off_sale;
        IF NOT fits OR NOT is_within_limits(holds[holder], facts.has_bought[m], units, p_limits[m], allowance) THEN
            IF must_write THEN
                PERFORM write_holds(
                    unwritten, p_ids, p_holders, p_ttls, p_totals, p_firsts, p_lasts, p_kinds, p_buckets, p_quantities, p_token, moment);
                unwritten := '{}';
                free_as_written := free;
                common_answers := '{}';
            END IF;
            IF facts.is_known[m] THEN
                verdict := known_claim(p_ids[m], p_holders[m], NULL, NULL, NULL, NULL);
            ELSIF common_answers[a] IS NOT NULL AND holds[holder] = 0 AND coalesce(p_limits[m], 1) > 0 THEN
                outcomes[m] := 'short';
                answers[m] := common_answers[a];
                CONTINUE;
            ELSE
                -- A version that only this batch has changed is not a conflict.
                verdict := claim_refusal(
                    p_ids[m], p_holders[m], p_kinds[a:z], p_items[a:z], p_labels[a:z], p_nights[a:z], p_quantities[a:z],
                    p_limits[m], p_token, CASE WHEN NOT is_current THEN p_versions[a:z] END);
                common_answers[a] := CASE WHEN verdict.outcome = 'short' AND holds[holder] = 0 THEN verdict.answer END;
            END IF;
            outcomes[m] := verdict.outcome;
            answers[m] := verdict.answer;
            IF outcomes[m] IS NULL AND (NOT is_current OR array_position(p_buckets[a:z], NULL) IS NOT NULL) THEN
                -- One of the buckets was created after the lookup, so it is not locked.
                outcomes[m] := 'again';
            ELSIF outcomes[m] IS NULL AND (allowance IS NOT NULL OR is_off_sale) THEN
                answers[m] := restriction(p_holders[m], p_buckets[a:z], p_quantities[a:z], moment);
                outcomes[m] := CASE WHEN answers[m] IS NOT NULL THEN 'short' END;
            END IF;
            CONTINUE WHEN outcomes[m] IS NOT NULL;
        END IF;
        outcomes[m] := 'held';
        unwritten := array_append(unwritten, m);
        latest_grants[holder] := m;
        holds[holder] := holds[holder] + 1;
        FOR line IN a..z LOOP
            bucket := width_bucket(p_buckets[line], locked.ids);
            free[bucket] := free[bucket] - p_quantities[line];
        END LOOP;
    END LOOP;
    IF cardinality(unwritten) > 0 THEN
        PERFORM write_holds(
            unwritten, p_ids, p_holders, p_ttls, p_totals, p_firsts, p_lasts, p_kinds, p_buckets, p_quantities, p_token, moment);
    END IF;
END
$$;


--
-- Name: admit_edits(boolean, text[], timestamp with time zone[], text[], text[], integer[], integer[], bigint[], integer[], bigint[], bigint, text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.admit_edits(p_is_sale boolean, p_holders text[], p_ends timestamp with time zone[], p_write_off_actors text[], p_items text[], p_firsts integer[], p_lasts integer[], p_changed bigint[], p_lines integer[], p_more bigint[], p_token bigint, INOUT outcomes text[], OUT members integer[], OUT moment timestamp with time zone) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    locked CONSTANT record := lock_members(p_holders, NULL, p_firsts, p_lasts, p_changed, false, false, outcomes);
    free bigint[] := locked.free;
    off_sale text[];
    m int;
    bucket int;
BEGIN
    outcomes := locked.outcomes;
    members := '{}';
    moment := clock_timestamp();
    off_sale := items_off_sale(p_items, moment);
    <<members_loop>>
    FOREACH m IN ARRAY array_positions(outcomes, NULL) LOOP
        IF NOT p_is_sale AND p_ends[m] <= moment THEN
            outcomes[m] := 'conflict';
            CONTINUE;
        END IF;
        FOR n IN p_firsts[m]..p_lasts[m] LOOP
            CONTINUE WHEN p_more[n] < 0;
            bucket := array_position(locked.ids, p_changed[n]);
            CONTINUE members_loop WHEN free[bucket] < p_more[n] OR locked.fences[bucket] > p_token OR p_items[p_lines[n]] = ANY (off_sale);
        END LOOP;
        members := members || m;
        FOR n IN p_firsts[m]..p_lasts[m] LOOP
            bucket := array_position(locked.ids, p_changed[n]);
            -- Units that are written off do not become free.
            CONTINUE WHEN bucket IS NULL OR p_more[n] < 0 AND p_write_off_actors[m] IS NOT NULL;
            free[bucket] := free[bucket] - p_more[n];
        END LOOP;
    END LOOP;
END
$$;


--
-- Name: admit_queued(text[], jsonb[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.admit_queued(p_holders text[], p_claims jsonb[], INOUT outcomes text[], OUT answers text[], OUT ids uuid[], OUT ttls bigint[], OUT totals bigint[], OUT moment timestamp with time zone) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    limits bigint[];
    firsts int[] := '{}';
    lasts int[] := '{}';
    -- Consecutive members with equal carts share their lines.
    carts jsonb[] := '{}';
    cart jsonb;
    line_count int := 0;
    lines record;
    result record;
BEGIN
    moment := clock_timestamp();
    IF array_position(outcomes, NULL) IS NULL THEN
        RETURN;
    END IF;
    SELECT array_agg((c->>'id')::uuid), array_agg((c->>'ttl')::bigint), array_agg((c->>'total')::bigint), array_agg((c->>'limit')::bigint)
    INTO ids, ttls, totals, limits FROM unnest(p_claims) c;
    FOR m IN 1..cardinality(p_claims) LOOP
        CONTINUE WHEN p_claims[m] IS NULL;
        IF cart IS DISTINCT FROM p_claims[m]->'lines' THEN
            cart := p_claims[m]->'lines';
            carts := array_append(carts, cart);
            line_count := line_count + jsonb_array_length(cart);
        END IF;
        firsts[m] := line_count - jsonb_array_length(cart) + 1;
        lasts[m] := line_count;
    END LOOP;
    SELECT array_agg(l.kind) AS kinds, array_agg(l.item) AS items, array_agg(l.label) AS labels, array_agg(l.night) AS nights,
        array_agg(l.quantity) AS quantities
    INTO lines FROM unnest(carts) c, jsonb_to_recordset(c) AS l(kind text, item text, label text, night text, quantity bigint);
    result := look_up_lines(lines.kinds, lines.items, lines.labels, lines.nights, lines.quantities, NULL, NULL);
    result := admit(
        ids, p_holders, ttls, totals, limits, firsts, lasts, lines.kinds, lines.items, lines.labels, lines.nights, lines.quantities,
        NULL, result.buckets, result.allowances, NULL, true, outcomes, array_fill(NULL::text, ARRAY[cardinality(ids)]));
    outcomes := result.outcomes;
    answers := result.answers;
    moment := result.moment;
    IF 'again' = ANY (outcomes) THEN
        RAISE EXCEPTION 'a bucket was made just now, and is not locked' USING ERRCODE = 'serialization_failure';
    ELSIF 'replayed' = ANY (outcomes) THEN
        RAISE EXCEPTION 'there is a reservation with this id already' USING ERRCODE = 'unique_violation', CONSTRAINT = 'reservation_pkey';
    END IF;
END
$$;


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
-- Name: await_buckets(bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.await_buckets(p_ids bigint[]) RETURNS void
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    IF (SELECT min(b.item) <> max(b.item) FROM (SELECT x.item FROM bucket x WHERE x.id = ANY (p_ids) OFFSET 0) b) THEN
        PERFORM await_each_bucket(p_ids);
    END IF;
END
$$;


--
-- Name: await_each_bucket(bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.await_each_bucket(p_ids bigint[]) RETURNS void
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: await_item(text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.await_item(p_item text) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    PERFORM await_each_bucket(ARRAY(SELECT b.id FROM bucket b WHERE b.item = p_item));
    UPDATE bucket SET version = version + 1 WHERE id = (SELECT first_bucket(p_item));
END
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
-- Name: awaits_sweep(jsonb); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.awaits_sweep(p_shortages jsonb) RETURNS boolean
    LANGUAGE sql IMMUTABLE STRICT
    AS $$
    SELECT bool_and((n.held > n.live AND n.unsold - n.live >= least(n.requested, 1000)) IS TRUE)
    FROM jsonb_array_elements(p_shortages) s, LATERAL (
        SELECT (s->'counts'->>0)::bigint - (s->'counts'->>2)::bigint AS unsold, (s->'counts'->>1)::bigint AS held,
            (s->>'own')::bigint + (s->>'others')::bigint AS live, (s->>'requested')::bigint AS requested) n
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
-- Name: cancel_reservations(uuid[], text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.cancel_reservations(ids uuid[], holder text) RETURNS TABLE(id uuid, state text, is_repetition boolean)
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'reservations', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET lock_timeout TO '2s'
    AS $_$
    SELECT * FROM resolve_or_raise('cancel', $1, $2, NULL, false)
$_$;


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
    result record;
BEGIN
    answer := set_config('reservations.waits_for_holder', 'on', true);
    result := claim_batch(
        ARRAY[p_id], ARRAY[p_holder], ARRAY[p_ttl], ARRAY[p_total], ARRAY[p_limit], '{1}', ARRAY[cardinality(p_kinds)],
        ARRAY[p_caller], ARRAY[p_key], ARRAY[p_operation], ARRAY[p_fingerprint],
        p_kinds, p_items, p_labels, p_nights, p_quantities, p_versions, p_token, p_lock_timeout);
    outcome := result.outcomes[1];
    answer := result.answers[1];
    IF outcome = 'held' THEN
        created := result.created;
        expires := created + least(p_ttl, p_total);
        deadline := created + p_total;
    END IF;
END
$$;


--
-- Name: claim_batch(uuid[], text[], bigint[], bigint[], bigint[], integer[], integer[], text[], text[], text[], text[], text[], text[], text[], text[], bigint[], bigint[], bigint, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.claim_batch(p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_limits bigint[], p_firsts integer[], p_lasts integer[], p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[], p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_versions bigint[], p_token bigint, p_lock_timeout text, OUT outcomes text[], OUT answers text[], OUT created bigint) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    is_alone CONSTANT boolean := cardinality(p_ids) = 1;
    -- Calls for the same buckets queue behind a batch, even a batch of one. So only `claim` waits for a holder's lock.
    waits_for_holder CONSTANT boolean := coalesce(current_setting('reservations.waits_for_holder', true) = 'on', false);
    lines record;
    keys record;
    result record;
    undecided int[];
    ids uuid[] := p_ids;
    holders text[] := p_holders;
    -- The members whose key belongs to a waiting-line ticket that had no effect.
    tickets int[] := '{}';
    m int;
BEGIN
    IF p_lock_timeout IS NOT NULL THEN
        PERFORM set_config('lock_timeout', p_lock_timeout, true);
    END IF;
    lines := look_up_lines(p_kinds, p_items, p_labels, p_nights, p_quantities, p_token, p_versions);
    outcomes := array_fill(NULL::text, ARRAY[cardinality(p_ids)]);
    answers := outcomes;
    IF false = ANY (lines.is_possible) THEN
        result := refuse_early(
            p_ids, p_holders, p_limits, p_firsts, p_lasts, p_callers, p_keys, p_operations, p_fingerprints,
            p_kinds, p_items, p_labels, p_nights, p_quantities, p_versions, lines.is_possible, p_token);
        outcomes := result.outcomes;
        answers := result.answers;
    END IF;
    undecided := array_positions(outcomes, NULL);
    IF cardinality(undecided) = 0 THEN
        RETURN;
    END IF;
    -- A member is admitted only if no other request has its key.
    keys := lock_requests(undecided, p_ids, p_callers, p_keys, p_operations, p_fingerprints);
    FOREACH m IN ARRAY undecided LOOP
        CONTINUE WHEN p_keys[m] IS NULL OR m = ANY (keys.written);
        IF m = ANY (keys.existing) AND (known_request(p_callers[m], p_keys[m], p_operations[m], p_fingerprints[m])).outcome IS NULL THEN
            tickets := tickets || m;
        ELSE
            outcomes[m] := 'again';
        END IF;
    END LOOP;
    IF takes_turn() AND array_position(outcomes, NULL) IS NOT NULL THEN
        IF locks_last() AND p_token IS NULL AND p_versions IS NULL THEN
            result := claim_before_turn(
                ids, holders, p_ttls, p_totals, p_limits, p_firsts, p_lasts, p_kinds, p_items, p_quantities, lines.buckets,
                lines.allowances, outcomes, answers);
            ids := result.ids;
            holders := result.holders;
            outcomes := result.outcomes;
            answers := result.answers;
        ELSE
            PERFORM take_turn();
        END IF;
    END IF;
    IF array_position(outcomes, NULL) IS NOT NULL THEN
        result := admit(
            ids, holders, p_ttls, p_totals, p_limits, p_firsts, p_lasts, p_kinds, p_items, p_labels, p_nights, p_quantities,
            p_versions, lines.buckets, lines.allowances, p_token, waits_for_holder, outcomes, answers);
        outcomes := result.outcomes;
        answers := result.answers;
        created := micros(result.moment);
    END IF;
    IF 'held' = ALL (outcomes) AND tickets = '{}' THEN
        RETURN;
    END IF;
    FOREACH m IN ARRAY undecided LOOP
        -- If a member had no effect, its key may be used again.
        IF outcomes[m] = 'held' AND m = ANY (tickets) THEN
            result := begin_request(p_callers[m], p_keys[m], p_operations[m], p_fingerprints[m], p_ids[m], NULL);
        ELSIF outcomes[m] <> 'held' AND m = ANY (keys.written) THEN
            DELETE FROM request r WHERE r.caller = p_callers[m] AND r.key = p_keys[m];
        END IF;
    END LOOP;
    -- Look up the results of repeated requests, including those that repeat another member of this batch.
    FOREACH m IN ARRAY array_positions(outcomes, 'again') LOOP
        result := known_claim(p_ids[m], p_holders[m], p_callers[m], p_keys[m], p_operations[m], p_fingerprints[m]);
        outcomes[m] := coalesce(result.outcome, CASE WHEN is_alone AND keys.written IS NULL AND NOT skips_locked_rows() THEN 'inProgress' ELSE 'again' END);
        answers[m] := result.answer;
    END LOOP;
END
$$;


--
-- Name: claim_before_turn(uuid[], text[], bigint[], bigint[], bigint[], integer[], integer[], text[], text[], bigint[], bigint[], bigint[], text[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.claim_before_turn(INOUT ids uuid[], INOUT holders text[], p_ttls bigint[], p_totals bigint[], p_limits bigint[], p_firsts integer[], p_lasts integer[], p_kinds text[], p_items text[], p_quantities bigint[], p_buckets bigint[], p_allowances bigint[], INOUT outcomes text[], INOUT answers text[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    clear CONSTANT record := clear_claims(
        outcomes, ids, holders, p_ttls, p_limits, p_firsts, p_lasts, p_items, p_quantities, p_buckets, p_allowances);
    created CONSTANT text := micros(clear.moment);
    m int;
BEGIN
    IF clear.members = '{}' THEN
        PERFORM take_turn();
    ELSIF hold_before_turn(
        clear.members, ids, holders, p_ttls, p_totals, p_firsts, p_lasts, p_kinds, p_buckets, p_quantities, clear.moment, clear.deadline)
    THEN
        FOREACH m IN ARRAY clear.members LOOP
            outcomes[m] := 'held';
            answers[m] := created;
            ids[m] := NULL;
            holders[m] := NULL;
        END LOOP;
    END IF;
END
$$;


--
-- Name: claim_refusal(uuid, text, text[], text[], text[], text[], bigint[], bigint, bigint, bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.claim_refusal(p_id uuid, p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_limit bigint, p_token bigint, p_versions bigint[], OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    moment CONSTANT timestamptz := clock_timestamp();
    off_sale text[];
BEGIN
    IF p_limit IS NOT NULL THEN
        answer := cardinality(array_remove(live_holds(p_holder, moment), p_id));
        IF answer::bigint >= p_limit THEN
            outcome := 'holdLimit';
            RETURN;
        END IF;
        answer := NULL;
    END IF;
    IF p_token IS NOT NULL THEN
        answer := stale_fence(p_kinds, p_items, p_labels, p_nights, p_token);
        IF answer IS NOT NULL THEN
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
    IF answer IS NULL THEN
        off_sale := items_off_sale(p_items, moment);
    END IF;
    -- Only those lines count, because the answer may be given to other holders, too.
    IF off_sale <> '{}' THEN
        answer := restriction(
            p_holder, (look_up_lines(p_kinds, p_items, p_labels, p_nights, p_quantities, NULL, NULL)).buckets,
            ARRAY(SELECT CASE WHEN l.item = ANY (off_sale) THEN l.quantity END FROM unnest(p_items, p_quantities) AS l(item, quantity)), moment);
    END IF;
    IF answer IS NOT NULL THEN
        outcome := 'short';
    END IF;
END
$$;


--
-- Name: clear_claims(text[], uuid[], text[], bigint[], bigint[], integer[], integer[], text[], bigint[], bigint[], bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.clear_claims(p_outcomes text[], p_ids uuid[], p_holders text[], p_ttls bigint[], p_limits bigint[], p_firsts integer[], p_lasts integer[], p_items text[], p_quantities bigint[], p_buckets bigint[], p_allowances bigint[], OUT members integer[], OUT moment timestamp with time zone, OUT deadline timestamp with time zone) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    -- The wait for the turn may use up a tenth of a hold's time.
    shortest_ttl CONSTANT bigint := extract(epoch FROM turn_wait() * 10) * 1000000;
    is_restricted CONSTANT boolean := cardinality(array_remove(p_allowances, NULL)) > 0;
    candidates int[] := array_positions(p_outcomes, NULL);
    scarce bigint[];
    items text[];
    opening timestamptz;
    busy_holders text[];
    facts record;
    m int;
    units bigint;
    allowance bigint;
BEGIN
    scarce := scarce_buckets(candidates, p_firsts, p_lasts, p_buckets, p_quantities);
    -- Only a holder's first member qualifies, because the later ones depend on its outcome.
    candidates := ARRAY(
        SELECT c FROM unnest(candidates) c
        WHERE p_ttls[c] >= shortest_ttl AND array_position(p_holders, p_holders[c]) = c
            AND array_position(p_buckets[p_firsts[c] : p_lasts[c]], NULL) IS NULL AND NOT p_buckets[p_firsts[c] : p_lasts[c]] && scarce);
    members := '{}';
    IF candidates = '{}' THEN
        RETURN;
    END IF;
    busy_holders := lock_holders(ARRAY(SELECT p_holders[c] FROM unnest(candidates) c WHERE p_limits[c] IS NOT NULL OR is_restricted), false);
    moment := clock_timestamp();
    items := ARRAY(SELECT p_items[n] FROM unnest(candidates) c, generate_series(p_firsts[c], p_lasts[c]) n);
    SELECT min(i.closes_at), max(i.opens_at) INTO deadline, opening FROM reservation_item i WHERE i.item = ANY (items);
    IF moment < opening OR moment >= deadline THEN
        RETURN;
    END IF;
    facts := member_facts(p_ids, p_holders, is_restricted, moment);
    FOREACH m IN ARRAY candidates LOOP
        CONTINUE WHEN facts.is_known[m] OR p_holders[m] = ANY (busy_holders);
        units := 0;
        allowance := NULL;
        FOR line IN p_firsts[m]..p_lasts[m] LOOP
            units := units + p_quantities[line];
            allowance := least(allowance, p_allowances[line]);
        END LOOP;
        IF is_within_limits(facts.holds[m], facts.has_bought[m], units, p_limits[m], allowance) THEN
            members := members || m;
        END IF;
    END LOOP;
END
$$;


--
-- Name: clear_edits(integer[], boolean, timestamp with time zone[], text[], integer[], integer[], bigint[], bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.clear_edits(p_members integer[], p_is_sale boolean, p_ends timestamp with time zone[], p_write_off_actors text[], p_firsts integer[], p_lasts integer[], p_changed bigint[], p_more bigint[]) RETURNS integer[]
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    scarce CONSTANT bigint[] := scarce_buckets(p_members, p_firsts, p_lasts, p_changed, p_more);
    latest_turn CONSTANT timestamptz := clock_timestamp() + turn_wait();
BEGIN
    RETURN ARRAY(
        SELECT m FROM unnest(p_members) m
        WHERE (p_is_sale OR p_ends[m] > latest_turn) AND p_write_off_actors[m] IS NULL
            AND NOT p_changed[p_firsts[m] : p_lasts[m]] && scarce);
END
$$;


--
-- Name: confirm_fingerprint(uuid); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.confirm_fingerprint(p_purchase uuid) RETURNS text
    LANGUAGE plpgsql IMMUTABLE
    AS $$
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


--
-- Name: confirm_reservations(uuid[], text, text, boolean); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.confirm_reservations(ids uuid[], holder text, key text, rehold boolean DEFAULT false) RETURNS TABLE(id uuid, state text, is_repetition boolean)
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'reservations', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET lock_timeout TO '2s'
    AS $_$
    SELECT * FROM resolve_or_raise('confirm', $1, $2, $3, $4)
$_$;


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
-- Name: count_edits(integer[], boolean, timestamp with time zone[], integer[], integer[], bigint[], bigint[], bigint, boolean); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.count_edits(p_members integer[], p_is_sale boolean, p_ends timestamp with time zone[], p_firsts integer[], p_lasts integer[], p_changed bigint[], p_more bigint[], p_token bigint, p_locks_last boolean) RETURNS void
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    sums record;
BEGIN
    SELECT array_agg(s.id) AS ids, array_agg(s.net) AS taken, array_agg(-s.net) AS given, array_agg(s.needed) AS needed,
        array_agg(s.id) FILTER (WHERE s.needed > 0) AS fenced
    INTO sums FROM (
        SELECT p_changed[n] AS id, sum(p_more[n])::bigint AS net, sum(greatest(p_more[n], 0))::bigint AS needed
        FROM unnest(p_members) m, generate_series(p_firsts[m], p_lasts[m]) n GROUP BY 1 ORDER BY 1
    ) s;
    IF p_locks_last THEN
        PERFORM lock_last(sums.ids, sums.needed, (SELECT min(p_ends[m]) FROM unnest(p_members) m WHERE NOT p_is_sale));
    END IF;
    IF p_is_sale THEN
        PERFORM settle_counters(sums.ids, sums.given, 'return');
    ELSE
        PERFORM add_held(sums.ids, sums.taken, NULL);
    END IF;
    IF p_token IS NOT NULL THEN
        UPDATE bucket b SET fence = p_token WHERE b.id = ANY (sums.fenced);
    END IF;
END
$$;


--
-- Name: count_stock(text[], text[], text[], text[], bigint[], text[], bigint[], text[], text, boolean, integer, text, text, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.count_stock(p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_capacities bigint[], p_terms text[], p_limits bigint[], p_attributes text[], p_actor text, p_dry_run boolean, p_counts integer, p_caller text, p_key text, p_operation text, p_fingerprint text) RETURNS TABLE(place bigint, was bigint, committed bigint, wanted bigint, known text)
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
#variable_conflict use_column
DECLARE
    v_known text;
    ids bigint[];
    counted record;
    changes record;
BEGIN
    IF NOT p_dry_run THEN
        PERFORM pg_advisory_xact_lock(hashtextextended(current_schema() || ':' || 'stock', 5093));
        -- Also lock the buckets that `set_stock` will lock, so that all are locked in id order.
        ids := ARRAY(
            SELECT x.id
            FROM unnest(p_items, p_labels, p_nights, p_capacities) WITH ORDINALITY AS l(item, label, night, capacity, place),
                LATERAL (SELECT * FROM bucket y WHERE y.item = l.item AND y.label = l.label AND y.night = l.night OFFSET 0) x
            WHERE l.place <= p_counts OR x.capacity <> l.capacity
        );
        PERFORM await_buckets(ids);
        PERFORM FROM bucket b WHERE b.id = ANY (ids) ORDER BY b.id FOR NO KEY UPDATE;
    END IF;
    v_known := (known_request(p_caller, p_key, p_operation, p_fingerprint)).outcome;
    SELECT array_agg(b.capacity ORDER BY l.place) AS before, array_agg(b.held + b.sold ORDER BY l.place) AS commitments,
        array_agg(CASE WHEN v_known IS NULL THEN coalesce(b.sold, 0) + l.units ELSE coalesce(b.capacity, 0) END ORDER BY l.place) AS capacities
    INTO counted
    FROM unnest(p_items[1:p_counts], p_capacities[1:p_counts]) WITH ORDINALITY AS l(item, units, place)
    LEFT JOIN LATERAL (SELECT * FROM bucket x WHERE x.item = l.item AND x.label = '' AND x.night = '' OFFSET 0) b ON true;
    RETURN QUERY SELECT c.place, c.was, c.committed, c.wanted, v_known
    FROM unnest(counted.before, counted.commitments, counted.capacities) WITH ORDINALITY AS c(was, committed, wanted, place);
    IF v_known = 'reused' OR 1000000000 < ANY (counted.capacities) THEN
        RETURN;
    END IF;
    p_capacities := counted.capacities || p_capacities[p_counts + 1:];
    SELECT array_agg(s.place) AS places, array_agg(s.was) AS before, array_agg(s.committed) AS commitments,
        bool_or(s.committed > p_capacities[s.place]) AS is_refused
    INTO changes
    FROM set_stock(p_kinds, p_items, p_labels, p_nights, p_capacities, p_terms, p_limits, p_attributes, p_actor, p_dry_run) s;
    RETURN QUERY SELECT c.place, c.was, c.committed, NULL::bigint, v_known
    FROM unnest(changes.places, changes.before, changes.commitments) AS c(place, was, committed) WHERE c.place > p_counts;
    -- Old keys are pruned, but this one must never be: applying a count again would invent units, even much later.
    IF v_known IS NULL AND NOT p_dry_run AND changes.is_refused IS NOT TRUE THEN
        INSERT INTO request (caller, key, operation, fingerprint, state, bucket_id, since)
        SELECT p_caller, p_key, p_operation, p_fingerprint, 'done', b.id, 'infinity'
        FROM bucket b WHERE b.item = p_items[1] AND b.label = '' AND b.night = '';
    END IF;
END
$$;


--
-- Name: count_waiting(text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.count_waiting(p_caller text) RETURNS bigint
    LANGUAGE plpgsql STABLE
    SET enable_sort TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    RETURN (SELECT count(*) FROM (
        SELECT FROM request r WHERE r.caller BETWEEN p_caller AND p_caller AND r.state = 'queued' ORDER BY r.caller OFFSET 0) w);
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
    -- Arrays with an element for each waiting request, in the order in which they are served.
    waiting record;
    decided record;
BEGIN
    PERFORM FROM queue_partition q WHERE q.partition = p_partition AND q.token = p_token AND q.position = p_from FOR UPDATE;
    IF NOT FOUND THEN
        word := 'superseded';
        RETURN NEXT;
        RETURN;
    END IF;
    -- Lock the requests by key, one by one and in a fixed order. Never scan the whole line, which may be very long.
    WITH turns AS MATERIALIZED (
        SELECT t.caller, t.key, t.number, min(t.place) AS place
        FROM unnest(p_callers, p_keys, p_numbers) WITH ORDINALITY AS t(caller, key, number, place)
        GROUP BY t.caller, t.key, t.number ORDER BY t.caller COLLATE "C", t.key COLLATE "C"
    ), locked AS MATERIALIZED (
        SELECT t.place, r.caller, r.number, CASE p_treatments[t.place] WHEN 'decide' THEN r.claim::jsonb END AS claim,
            CASE p_treatments[t.place] WHEN 'skip' THEN 'skipped' WHEN 'fail' THEN 'failed' END AS outcome
        FROM turns t, LATERAL (
            SELECT * FROM request x WHERE x.caller = t.caller AND x.key = t.key OFFSET 0 FOR UPDATE
        ) r
        -- A request that left the line and joined it again has a different number from its old entry.
        WHERE r.state = 'queued' AND r.partition = p_partition AND r.number = coalesce(t.number, r.number)
    )
    SELECT coalesce(array_agg(o.place), '{}') AS places, coalesce(array_agg(o.caller), '{}') AS callers,
        coalesce(array_agg(o.claim), '{}') AS claims, coalesce(array_agg(o.outcome), '{}') AS outcomes, max(o.number) AS last_number
    INTO waiting FROM (SELECT * FROM locked l ORDER BY l.place) o;
    BEGIN
        decided := admit_queued(waiting.callers, waiting.claims, waiting.outcomes);
        IF NOT p_final AND 'short' = ANY (decided.outcomes) THEN
            answer := overdue_buckets(decided.outcomes, decided.answers);
        END IF;
        IF answer IS NOT NULL THEN
            RAISE EXCEPTION 'holds whose time is up are in the way' USING ERRCODE = 'RS003';
        END IF;
    EXCEPTION WHEN SQLSTATE 'RS003' THEN
        -- The holds of the batch are rolled back.
        word := 'overdue';
        RETURN NEXT;
        RETURN;
    END;
    UPDATE queue_partition q SET position = p_through, served = greatest(q.served, waiting.last_number)
    WHERE q.partition = p_partition
    RETURNING 'decided', q.served INTO word, served_through;
    RETURN NEXT;
    RETURN QUERY
    WITH verdict AS MATERIALIZED (
        SELECT t.*, CASE WHEN t.outcome IN ('short', 'holdLimit') THEN 'refused' ELSE t.outcome END AS word,
            CASE WHEN t.outcome IN ('short', 'holdLimit') THEN json_build_object('outcome', t.outcome, 'answer', t.answer)::text END AS refusal,
            CASE t.outcome WHEN 'held' THEN t.id END AS hold, CASE t.outcome WHEN 'held' THEN micros(decided.moment) END AS created
        FROM unnest(waiting.places, decided.outcomes, decided.answers, decided.ids, decided.ttls, decided.totals)
            AS t(place, outcome, answer, id, ttl, total)
    ), written AS (
        UPDATE request r
        SET state = CASE v.word WHEN 'held' THEN 'done' ELSE v.word END, since = decided.moment, reservation_id = v.hold,
            answer = v.refusal, claim = CASE v.word WHEN 'refused' THEN r.claim END
        FROM verdict v WHERE r.caller = p_callers[v.place] AND r.key = p_keys[v.place]
    )
    SELECT v.place - 1, v.word, NULL::bigint, v.refusal, v.hold, v.created, v.created + least(v.ttl, v.total), v.created + v.total
    FROM verdict v;
END
$$;


--
-- Name: decide_edits(boolean, uuid[], text[], uuid[], boolean[], text[], text[], integer[], integer[], text[], text[], text[], text[], bigint[], bigint, boolean, text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.decide_edits(p_is_sale boolean, p_ids uuid[], p_holders text[], p_successors uuid[], p_are_exchanges boolean[], p_actors text[], p_write_off_actors text[], p_firsts integer[], p_lasts integer[], p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_token bigint, p_waits boolean, INOUT outcomes text[], OUT answers text[]) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    priors CONSTANT record := lock_edited(p_is_sale, p_ids, p_holders, p_waits, outcomes);
    buckets CONSTANT bigint[] := ARRAY(
        SELECT (SELECT b.id FROM bucket b WHERE b.item = l.item AND b.label = l.label AND b.night = l.night AND b.kind = l.kind)
        FROM unnest(p_kinds, p_items, p_labels, p_nights) AS l(kind, item, label, night));
    changes CONSTANT record := list_changes(
        array_positions(priors.outcomes, NULL), p_ids, p_firsts, p_lasts, buckets, p_quantities, p_token);
    fences bigint[] := array_fill(0, ARRAY[cardinality(p_kinds)]);
    limited_holders text[] := '{}';
    done int[] := '{}';
    results text[] := '{}';
    members int[];
    result record;
    obstacles text;
    slow_transaction text;
    m int;
    a int;
    z int;
BEGIN
    outcomes := priors.outcomes;
    answers := array_fill(NULL::text, ARRAY[cardinality(p_ids)]);
    FOREACH m IN ARRAY array_positions(outcomes, NULL) LOOP
        a := changes.firsts[m];
        z := changes.lasts[m];
        IF p_is_sale AND NOT p_are_exchanges[m] AND 0 < ANY (changes.more[a:z]) THEN
            outcomes[m] := 'conflict';
        ELSIF p_successors[m] IS NULL AND p_lasts[m] >= p_firsts[m] THEN
            outcomes[m] := 'done';
        ELSIF m = ANY (changes.limited) AND p_holders[m] = ANY (limited_holders) THEN
            -- The holder's limit cannot be checked until the earlier member is written.
            outcomes[m] := 'again';
        ELSIF m = ANY (changes.doubtful) THEN
            result := edit_refusal(
                p_holders[m], p_kinds, p_items, p_labels, p_nights, changes.buckets[a:z], changes.lines[a:z], changes.more[a:z], p_token);
            -- A bucket that was created after the lookup has no id here.
            outcomes[m] := coalesce(result.outcome, CASE WHEN array_position(changes.buckets[a:z], NULL) IS NOT NULL THEN 'again' END);
            answers[m] := result.answer;
            IF outcomes[m] IS NULL AND m = ANY (changes.limited) THEN
                limited_holders := limited_holders || p_holders[m];
            END IF;
        END IF;
    END LOOP;
    members := array_positions(outcomes, NULL);
    IF members = '{}' THEN
        RETURN;
    END IF;
    IF locks_last() AND p_token IS NULL THEN
        done := clear_edits(
            members, p_is_sale, priors.ends, p_write_off_actors, changes.firsts, changes.lasts, changes.buckets, changes.more);
    END IF;
    IF done <> '{}' THEN
        BEGIN
            results := write_edits(
                done, p_is_sale, p_ids, p_successors, p_are_exchanges, p_actors, priors.ends, p_firsts, p_lasts, p_kinds, buckets,
                p_quantities, fences, clock_timestamp());
            PERFORM count_edits(done, p_is_sale, priors.ends, changes.firsts, changes.lasts, changes.buckets, changes.more, NULL, true);
            FOREACH m IN ARRAY done LOOP
                outcomes[m] := 'done';
            END LOOP;
        EXCEPTION WHEN SQLSTATE 'RS005' THEN
            GET STACKED DIAGNOSTICS obstacles = PG_EXCEPTION_DETAIL, slow_transaction = PG_EXCEPTION_HINT;
            PERFORM start_over(obstacles, slow_transaction);
            done := '{}';
            results := '{}';
        END;
    ELSIF takes_turn() THEN
        PERFORM take_turn();
    END IF;
    members := '{}';
    IF array_position(outcomes, NULL) IS NOT NULL THEN
        result := admit_edits(
            p_is_sale, p_holders, priors.ends, p_write_off_actors, p_items, changes.firsts, changes.lasts, changes.buckets, changes.lines,
            changes.more, p_token, outcomes);
        outcomes := result.outcomes;
        members := result.members;
    END IF;
    IF members <> '{}' THEN
        FOR n IN 1..cardinality(changes.more) LOOP
            CONTINUE WHEN p_token IS NULL OR changes.more[n] < 0;
            fences[changes.lines[n]] := p_token;
        END LOOP;
        done := done || members;
        results := results || write_edits(
            members, p_is_sale, p_ids, p_successors, p_are_exchanges, p_actors, priors.ends, p_firsts, p_lasts, p_kinds, buckets,
            p_quantities, fences, result.moment);
        PERFORM count_edits(members, p_is_sale, priors.ends, changes.firsts, changes.lasts, changes.buckets, changes.more, p_token, false);
    END IF;
    FOR n IN 1..cardinality(done) LOOP
        m := done[n];
        outcomes[m] := 'done';
        answers[m] := results[n];
        CONTINUE WHEN p_write_off_actors[m] IS NULL;
        a := changes.firsts[m];
        z := changes.lasts[m];
        PERFORM write_off_changes(changes.buckets[a:z], changes.more[a:z], p_write_off_actors[m]);
    END LOOP;
    -- The members that did not fit are refused by the counters as they are now, as if they had come last.
    FOREACH m IN ARRAY array_positions(outcomes, NULL) LOOP
        a := changes.firsts[m];
        z := changes.lasts[m];
        result := edit_refusal(
            p_holders[m], p_kinds, p_items, p_labels, p_nights, changes.buckets[a:z], changes.lines[a:z], changes.more[a:z], p_token);
        outcomes[m] := coalesce(result.outcome, 'again');
        answers[m] := result.answer;
    END LOOP;
END
$$;


--
-- Name: edit_batch(boolean, uuid[], text[], uuid[], boolean[], text[], text[], integer[], integer[], text[], text[], text[], text[], bigint[], integer[], text[], text[], text[], text[], bigint, boolean); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.edit_batch(p_is_sale boolean, p_ids uuid[], p_holders text[], p_successors uuid[], p_are_exchanges boolean[], p_actors text[], p_write_off_actors text[], p_firsts integer[], p_lasts integer[], p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_owners integer[], p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[], p_token bigint, p_waits boolean, OUT outcomes text[], OUT answers text[]) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    is_alone CONSTANT boolean := cardinality(p_ids) = 1;
    written CONSTANT int[] := (lock_requests(
        ARRAY(SELECT generate_subscripts(p_keys, 1)), ARRAY(SELECT coalesce(p_successors[o], p_ids[o]) FROM unnest(p_owners) o),
        p_callers, p_keys, p_operations, p_fingerprints)).written;
    result record;
    key_index int;
BEGIN
    -- If several members name the same reservation, only the first takes part.
    outcomes := ARRAY(SELECT CASE WHEN array_position(p_ids, p_ids[m]) < m THEN 'again' END FROM generate_subscripts(p_ids, 1) m);
    answers := array_fill(NULL::text, ARRAY[cardinality(p_ids)]);
    FOR k IN 1..cardinality(p_keys) LOOP
        CONTINUE WHEN k = ANY (written);
        outcomes[p_owners[k]] := 'again';
    END LOOP;
    IF array_position(outcomes, NULL) IS NOT NULL THEN
        result := decide_edits(
            p_is_sale, p_ids, p_holders, p_successors, p_are_exchanges, p_actors, p_write_off_actors, p_firsts, p_lasts,
            p_kinds, p_items, p_labels, p_nights, p_quantities, p_token, p_waits, outcomes);
        outcomes := result.outcomes;
        answers := result.answers;
    END IF;
    -- If a member had no effect, its keys may be used again.
    FOREACH key_index IN ARRAY coalesce(written, '{}') LOOP
        CONTINUE WHEN outcomes[p_owners[key_index]] = 'done';
        DELETE FROM request r WHERE r.caller = p_callers[key_index] AND r.key = p_keys[key_index];
    END LOOP;
    -- Look up the results of repeated requests, including those that repeat another member of this batch.
    FOR k IN 1..cardinality(p_keys) LOOP
        CONTINUE WHEN outcomes[p_owners[k]] <> 'again';
        result := known_claim(NULL, NULL, p_callers[k], p_keys[k], p_operations[k], p_fingerprints[k]);
        outcomes[p_owners[k]] := CASE result.outcome WHEN 'replayed' THEN 'repeated' ELSE coalesce(result.outcome, 'again') END;
        answers[p_owners[k]] := result.answer;
    END LOOP;
    FOR m IN 1..cardinality(p_ids) LOOP
        IF outcomes[m] IN ('conflict', 'done') AND answers[m] IS NULL THEN
            answers[m] := reservation_json(p_ids[m]);
        ELSIF outcomes[m] = 'again' AND is_alone AND written IS NULL AND NOT skips_locked_rows() THEN
            outcomes[m] := 'inProgress';
        END IF;
    END LOOP;
    IF p_waits AND outcomes[1] = 'again' THEN
        RAISE EXCEPTION 'the stock has changed while the edit was checked' USING ERRCODE = 'serialization_failure';
    END IF;
END
$$;


--
-- Name: edit_refusal(text, text[], text[], text[], text[], bigint[], integer[], bigint[], bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.edit_refusal(p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_changed bigint[], p_lines integer[], p_more bigint[], p_token bigint, OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    moment CONSTANT timestamptz := clock_timestamp();
    added record;
BEGIN
    SELECT array_agg(p_kinds[c.line]) AS kinds, array_agg(p_items[c.line]) AS items, array_agg(p_labels[c.line]) AS labels,
        array_agg(p_nights[c.line]) AS nights, array_agg(c.units) AS quantities
    INTO added FROM unnest(p_lines, p_more) AS c(line, units) WHERE c.units > 0;
    IF p_token IS NOT NULL THEN
        answer := stale_fence(added.kinds, added.items, added.labels, added.nights, p_token);
    END IF;
    IF answer IS NOT NULL THEN
        outcome := 'staleFence';
        RETURN;
    END IF;
    answer := coalesce(
        shortages(p_holder, added.kinds, added.items, added.labels, added.nights, added.quantities, moment),
        restriction(p_holder, p_changed, p_more, moment));
    outcome := CASE WHEN answer IS NOT NULL THEN 'short' END;
END
$$;


--
-- Name: edit_reservation(uuid, text, boolean, boolean, uuid, text, text, text[], text[], text[], text[], bigint[], text, text[], text[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.edit_reservation(p_id uuid, p_holder text, p_is_return boolean, p_is_exchange boolean, p_new uuid, p_actor text, p_write_off_actor text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_caller text, p_keys text[], p_operations text[], p_fingerprints text[], OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    each_key CONSTANT int[] := ARRAY[cardinality(p_keys)];
    result CONSTANT record := edit_batch(
        p_is_return, ARRAY[p_id], ARRAY[p_holder], ARRAY[p_new], ARRAY[p_is_exchange], ARRAY[p_actor], ARRAY[p_write_off_actor],
        '{1}', ARRAY[cardinality(p_kinds)], p_kinds, p_items, p_labels, p_nights, p_quantities,
        array_fill(1, each_key), array_fill(p_caller, each_key), p_keys, p_operations, p_fingerprints, NULL, true);
BEGIN
    outcome := result.outcomes[1];
    answer := result.answers[1];
END
$$;


--
-- Name: end_holds(text, uuid[], text[], text[], text[], boolean, integer[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.end_holds(p_kind text, p_ids uuid[], p_holders text[], p_actors text[], p_keys text[], p_locks_last boolean, INOUT members integer[], OUT answers text[], OUT first_end timestamp with time zone, OUT buckets bigint[], OUT quantities bigint[]) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    margin CONSTANT interval := CASE WHEN p_locks_last THEN turn_wait() ELSE '0' END;
    -- These three arrays are parallel to `members`.
    ids uuid[];
    holders text[];
    ends timestamptz[];
    busy_holders text[] := '{}';
    missed bigint[];
    units record;
    moment timestamptz;
BEGIN
    SELECT array_agg(m), array_agg(r.id), array_agg(r.holder), array_agg(CASE p_kind WHEN 'return' THEN 'infinity' ELSE r.expires_at END)
    INTO members, ids, holders, ends
    FROM unnest(members) m, LATERAL (SELECT * FROM reservation x WHERE x.id = p_ids[m] OFFSET 0 FOR NO KEY UPDATE SKIP LOCKED) r
    WHERE r.state = CASE p_kind WHEN 'return' THEN 'confirmed' ELSE 'held' END AND r.holder = coalesce(p_holders[m], r.holder);
    units := units_of(ids);
    -- Lock the holders. Otherwise a claim could count a hold as expired before this commits, and exceed the buyer's
    -- limit.
    IF p_kind = 'confirm' AND any_restricted(units.buckets) THEN
        busy_holders := lock_holders(holders, false);
    END IF;
    IF p_locks_last THEN
        missed := obstructed_buckets();
    ELSIF skips_locked_rows() THEN
        missed := lock_free_buckets(units.buckets);
    ELSE
        PERFORM lock_buckets(ids);
    END IF;
    -- Read the clock after locking, because a hold may have expired while the batch waited.
    moment := clock_timestamp();
    IF moment + margin >= ANY (ends) OR busy_holders <> '{}' OR missed && units.buckets THEN
        SELECT array_agg(members[n]), array_agg(ids[n]), array_agg(ends[n]) INTO members, ids, ends
        FROM generate_subscripts(ids, 1) n
        WHERE ends[n] > moment + margin AND holders[n] <> ALL (busy_holders)
            AND NOT coalesce(missed, '{}') && ARRAY(SELECT l.bucket_id FROM reservation_line l WHERE l.reservation_id = ids[n]);
        units := units_of(ids);
    END IF;
    IF ids IS NULL THEN
        RETURN;
    END IF;
    UPDATE reservation r
    SET state = CASE p_kind WHEN 'confirm' THEN 'confirmed' WHEN 'cancel' THEN 'cancelled' ELSE 'returned' END, resolved_at = moment,
        reference = coalesce(r.reference, CASE p_kind WHEN 'confirm' THEN split_part(p_keys[array_position(p_ids, r.id)], chr(31), -1) END)
    WHERE r.id = ANY (ids);
    PERFORM settle_lines(ids, p_kind, ARRAY(SELECT p_actors[m] FROM unnest(members) m));
    SELECT snapshots(ids), min(e) INTO answers, first_end FROM unnest(ends) e;
    buckets := units.buckets;
    quantities := units.quantities;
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
    -- The next transaction waits for this lock, so numbers are issued in commit order.
    SELECT q.accepted, q.gone, q.counted_at INTO v_first, v_gone, v_counted
    FROM queue_intake q WHERE q.partition = p_partition FOR NO KEY UPDATE;
    IF v_first IS NULL THEN
        RAISE EXCEPTION 'there is no partition %: prepare the partitions first', p_partition USING ERRCODE = 'RS002';
    END IF;
    v_served := line_served(p_partition);
    -- Requests that left the middle of the line must not keep others out, so the waiting requests are counted when the
    -- line seems full. Lines of up to 1,000 are counted every time. For longer ones, counting is limited to 100,000
    -- requests a second, because it blocks other transactions. Until the next count, a request that leaves the middle
    -- still takes up a place.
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
    ), own AS MATERIALIZED (
        SELECT c.caller, count_waiting(c.caller) AS waiting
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
        -- Lock keys in the same order as everywhere else, regardless of the database's collation.
        ORDER BY j.caller COLLATE "C", j.key COLLATE "C"
        ON CONFLICT (caller, key) DO UPDATE
        SET state = 'queued', partition = excluded.partition, number = excluded.number, claim = excluded.claim,
            queued_at = excluded.queued_at, asker = excluded.asker, answer = NULL
        WHERE r.state <> 'queued' AND r.reservation_id IS NULL AND r.bucket_id IS NULL
            AND r.operation = excluded.operation AND r.fingerprint = excluded.fingerprint
        RETURNING r.caller, r.key, r.number
    ), moved AS (
        -- Advance only to the last request written, because a refused request gets no number.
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
            -- Report the line's real length, because other requests of this call may also have been refused.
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
-- Name: erase_holder(text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.erase_holder(p_holder text, p_pseudonym text, OUT erased bigint, OUT holds bigint, OUT waiting bigint) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    keys text[];
    ids uuid[];
    is_locked boolean;
BEGIN
    IF NOT pg_has_role((SELECT c.relowner FROM pg_class c WHERE c.oid = 'ledger'::regclass), 'USAGE') THEN
        RAISE EXCEPTION 'only the owner of the tables may erase a holder: connect as that user' USING ERRCODE = 'insufficient_privilege';
    END IF;
    keys := ARRAY(SELECT q.key FROM request q WHERE q.caller = p_holder AND q.bucket_id IS NULL ORDER BY q.key FOR UPDATE);
    PERFORM pg_advisory_xact_lock(holder_lock(p_holder));
    ids := reservations_of(p_holder);
    ids := ARRAY(SELECT r.id FROM reservation r WHERE r.id = ANY (ids) AND r.holder = p_holder ORDER BY r.id FOR NO KEY UPDATE);
    -- The erasure takes effect at this statement's snapshot. A claim that takes none of these locks and commits later
    -- counts as made after the erasure.
    SELECT cardinality(live_holds(p_holder, clock_timestamp())), count_waiting(p_holder),
        cardinality(reservations_of(p_holder)) = cardinality(ids)
            AND (SELECT count(*) FROM request q WHERE q.caller = p_holder AND q.bucket_id IS NULL) = cardinality(keys)
    INTO holds, waiting, is_locked;
    IF holds > 0 OR waiting > 0 THEN
        RETURN;
    ELSIF NOT is_locked THEN
        RAISE EXCEPTION 'the holder has made a request just now' USING ERRCODE = 'serialization_failure';
    END IF;
    WITH forgotten AS (DELETE FROM request q WHERE q.caller = p_holder AND q.key = ANY (keys) RETURNING q.*)
    INSERT INTO request (caller, key, operation, fingerprint, state, reservation_id, since)
    SELECT p_pseudonym, f.key, f.operation, f.fingerprint, f.state, f.reservation_id, f.since FROM forgotten f
    WHERE is_permanent(f.operation);
    -- See `refuse_change`.
    PERFORM set_config('reservations.erasing', 'on', true);
    UPDATE ledger e SET actor = p_pseudonym WHERE e.reservation_id = ANY (ids) AND e.actor = p_holder AND e.kind <> 'expire';
    UPDATE reservation r SET holder = p_pseudonym WHERE r.id = ANY (ids);
    PERFORM set_config('reservations.erasing', 'off', true);
    erased := cardinality(reservations_of(p_pseudonym));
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


--
-- Name: find_orders(uuid[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.find_orders(p_ids uuid[]) RETURNS TABLE(asked text, order_id uuid, placed_at bigint, paid_at bigint, current_id uuid, purchase_id uuid, predecessors integer)
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    RETURN QUERY
    WITH RECURSIVE earlier AS (
        SELECT NULL::uuid AS id, u AS previous FROM unnest(p_ids) u
        UNION
        SELECT r.id, coalesce(r.replaces, CASE WHEN r.state IN ('confirmed', 'returned') THEN (
            SELECT h.id FROM reservation h WHERE h.id = late_id(r.id)) END)
        FROM earlier e, LATERAL (SELECT * FROM reservation x WHERE x.id = e.previous OFFSET 0) r
    ), chain AS (
        SELECT e.id AS first, 0 AS place, NULL::uuid AS id, false AS is_sale, e.id AS next FROM earlier e WHERE e.previous IS NULL
        UNION ALL
        SELECT c.first, c.place + 1, r.id, r.state IN ('confirmed', 'returned'),
            coalesce(r.replaced_by, CASE r.state WHEN 'expired' THEN late_id(r.id) END)
        FROM chain c, LATERAL (SELECT * FROM reservation x WHERE x.id = c.next OFFSET 0) r
    ), ends AS (
        SELECT c.first, max(c.place) - 1 AS earlier, string_agg(c.id::text, ' ') FILTER (WHERE c.id IN (SELECT unnest(p_ids))) AS ids,
            (array_agg(c.id ORDER BY c.place DESC))[1] AS last, (array_agg(c.id ORDER BY c.place) FILTER (WHERE c.is_sale))[1] AS purchase
        FROM chain c GROUP BY c.first
    )
    SELECT n.ids, n.first, (SELECT micros(r.created_at) FROM reservation r WHERE r.id = n.first),
        (SELECT micros(min(l.at)) FROM ledger l WHERE l.reservation_id = n.purchase AND l.kind = 'confirm'), n.last, n.purchase,
        n.earlier
    FROM ends n;
END
$$;


--
-- Name: first_bucket(text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.first_bucket(p_item text) RETURNS bigint
    LANGUAGE sql STABLE
    AS $$
    SELECT b.id FROM bucket b WHERE b.item = p_item ORDER BY b.item, b.label, b.night LIMIT 1
$$;


--
-- Name: function_revision(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.function_revision() RETURNS integer
    LANGUAGE sql
    AS $$SELECT 18$$;


--
-- Name: hold_before_turn(integer[], uuid[], text[], bigint[], bigint[], integer[], integer[], text[], bigint[], bigint[], timestamp with time zone, timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.hold_before_turn(p_members integer[], p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_firsts integer[], p_lasts integer[], p_kinds text[], p_buckets bigint[], p_quantities bigint[], p_moment timestamp with time zone, p_deadline timestamp with time zone) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
    taken record;
    obstacles text;
    slow_transaction text;
BEGIN
    taken := insert_holds(p_members, p_ids, p_holders, p_ttls, p_totals, p_firsts, p_lasts, p_kinds, p_buckets, p_quantities, NULL, p_moment);
    PERFORM lock_last(taken.bucket_ids, taken.sums, p_deadline);
    PERFORM add_held(taken.bucket_ids, taken.sums, NULL);
    RETURN true;
EXCEPTION WHEN SQLSTATE 'RS005' THEN
    GET STACKED DIAGNOSTICS obstacles = PG_EXCEPTION_DETAIL, slow_transaction = PG_EXCEPTION_HINT;
    PERFORM start_over(obstacles, slow_transaction);
    RETURN false;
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


--
-- Name: insert_holds(integer[], uuid[], text[], bigint[], bigint[], integer[], integer[], text[], bigint[], bigint[], bigint, timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.insert_holds(p_members integer[], p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_firsts integer[], p_lasts integer[], p_kinds text[], p_buckets bigint[], p_quantities bigint[], p_token bigint, p_moment timestamp with time zone, OUT bucket_ids bigint[], OUT sums bigint[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    taken record;
    member int;
    expires timestamptz;
    -- An element for each line of each member.
    ids uuid[] := '{}';
    holders text[] := '{}';
    ends timestamptz[] := '{}';
    buckets bigint[] := '{}';
    quantities bigint[] := '{}';
    seats boolean[] := '{}';
BEGIN
    INSERT INTO reservation (id, holder, state, created_at, expires_at, hard_deadline)
    SELECT p_ids[m], p_holders[m], 'held', p_moment, p_moment + least(p_ttls[m], p_totals[m]) * interval '1 microsecond',
        p_moment + p_totals[m] * interval '1 microsecond'
    FROM (SELECT unnest(p_members) AS m) t;
    FOREACH member IN ARRAY p_members LOOP
        expires := p_moment + least(p_ttls[member], p_totals[member]) * interval '1 microsecond';
        FOR line IN p_firsts[member]..p_lasts[member] LOOP
            ids := array_append(ids, p_ids[member]);
            holders := array_append(holders, p_holders[member]);
            ends := array_append(ends, expires);
            buckets := array_append(buckets, p_buckets[line]);
            quantities := array_append(quantities, p_quantities[line]);
            seats := array_append(seats, p_kinds[line] = 'seat');
        END LOOP;
    END LOOP;
    PERFORM write_lines(ids, holders, ends, buckets, quantities, seats, array_fill(coalesce(p_token, 0), ARRAY[cardinality(ids)]));
    taken := sum_by_bucket(buckets, quantities);
    bucket_ids := taken.ids;
    sums := taken.sums;
END
$$;


--
-- Name: is_permanent(text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.is_permanent(p_operation text) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
    SELECT p_operation IN ('return', 'partial-return', 'exchange')
$$;


--
-- Name: is_refused_payment(uuid, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.is_refused_payment(p_id uuid, p_payment text) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
    wanted CONSTANT uuid := least(p_id, late_id(p_id));
BEGIN
    IF p_payment IS NULL OR NOT row_security_active('reservation_refused_payment') THEN
        RETURN EXISTS (SELECT FROM reservation_refused_payment r WHERE r.purchase = wanted AND r.payment = p_payment);
    END IF;
    -- A policy may hide the row from a query, but not from the primary key.
    BEGIN
        INSERT INTO reservation_refused_payment (purchase, payment) VALUES (wanted, p_payment);
        RAISE no_data_found;
    EXCEPTION
        WHEN unique_violation THEN RETURN true;
        WHEN no_data_found THEN RETURN false;
    END;
END
$$;


--
-- Name: is_within_limits(bigint, boolean, bigint, bigint, bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.is_within_limits(p_holds bigint, p_has_bought boolean, p_units bigint, p_limit bigint, p_allowance bigint) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
    SELECT (p_limit IS NULL OR p_holds < p_limit) AND (p_allowance IS NULL OR p_units <= p_allowance AND p_holds = 0 AND NOT p_has_bought)
$$;


--
-- Name: items_off_sale(text[], timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.items_off_sale(p_items text[], p_moment timestamp with time zone) RETURNS text[]
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    RETURN ARRAY(
        SELECT i.item FROM reservation_item i
        WHERE i.item = ANY (p_items) AND (i.closed OR p_moment < i.opens_at OR p_moment >= i.closes_at));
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
-- Name: late_id(uuid); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.late_id(p_id uuid) RETURNS uuid
    LANGUAGE plpgsql IMMUTABLE
    AS $$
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
        -- Start after the served number, because up to it the index is full of requests that were just decided.
        (SELECT r.number - 1 FROM request r
            WHERE r.state = 'queued' AND r.partition = p_partition AND r.number > q.served
            ORDER BY r.number LIMIT 1),
        i.accepted))
    FROM queue_partition q JOIN queue_intake i ON i.partition = q.partition WHERE q.partition = p_partition
$$;


--
-- Name: list_changes(integer[], uuid[], integer[], integer[], bigint[], bigint[], bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.list_changes(p_members integer[], p_ids uuid[], p_firsts integer[], p_lasts integer[], p_buckets bigint[], p_quantities bigint[], p_token bigint, OUT firsts integer[], OUT lasts integer[], OUT buckets bigint[], OUT lines integer[], OUT more bigint[], OUT doubtful integer[], OUT limited integer[]) RETURNS record
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    owners int[];
BEGIN
    SELECT coalesce(array_agg(c.m), '{}'), coalesce(array_agg(c.bucket), '{}'), coalesce(array_agg(c.line), '{}'),
        coalesce(array_agg(c.units), '{}'),
        coalesce(array_agg(c.m) FILTER (WHERE c.units > 0 AND (
            b.id IS NULL OR b.capacity - b.held - b.sold < c.units OR b.fence > p_token OR i.is_restricted
            OR clock_timestamp() < i.opens_at OR clock_timestamp() >= i.closes_at)), '{}'),
        coalesce(array_agg(c.m) FILTER (WHERE i.buyer_limit IS NOT NULL), '{}')
    INTO owners, buckets, lines, more, doubtful, limited
    FROM (
        SELECT t.m, min(t.bucket) AS bucket, min(t.line) AS line, sum(t.units)::bigint AS units FROM (
            SELECT m, p_buckets[n] AS bucket, n AS line, p_quantities[n] AS units
            FROM unnest(p_members) m, generate_series(p_firsts[m], p_lasts[m]) n
            UNION ALL
            SELECT m, l.bucket_id, NULL, -l.quantity
            FROM unnest(p_members) m, LATERAL (SELECT * FROM reservation_line x WHERE x.reservation_id = p_ids[m] OFFSET 0) l
        ) t GROUP BY t.m, coalesce(t.bucket, -t.line) HAVING sum(t.units) <> 0 ORDER BY 1, 3
    ) c LEFT JOIN LATERAL (SELECT * FROM bucket x WHERE x.id = c.bucket AND c.units > 0 OFFSET 0) b ON true
    LEFT JOIN LATERAL (SELECT * FROM reservation_item x WHERE x.item = b.item OFFSET 0) i ON true;
    firsts := array_fill(1, ARRAY[cardinality(p_ids)]);
    lasts := array_fill(0, ARRAY[cardinality(p_ids)]);
    FOR n IN 1..cardinality(owners) LOOP
        IF lasts[owners[n]] = 0 THEN
            firsts[owners[n]] := n;
        END IF;
        lasts[owners[n]] := n;
    END LOOP;
END
$$;


--
-- Name: live_holds(text, timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.live_holds(p_holder text, p_moment timestamp with time zone) RETURNS uuid[]
    LANGUAGE plpgsql STABLE
    SET enable_sort TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    RETURN ARRAY(
        SELECT h.id FROM (
            SELECT r.id, r.expires_at FROM reservation r
            WHERE r.holder BETWEEN p_holder AND p_holder AND r.state = 'held' ORDER BY r.holder OFFSET 0
        ) h WHERE h.expires_at > p_moment);
END
$$;


--
-- Name: lock_buckets(uuid[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_buckets(p_reservations uuid[], OUT buckets bigint[], OUT quantities bigint[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: lock_buckets_briefly(bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_buckets_briefly(p_ids bigint[]) RETURNS boolean
    LANGUAGE plpgsql
    SET lock_timeout TO '50ms'
    AS $$
BEGIN
    PERFORM FROM bucket b WHERE b.id = ANY (p_ids) ORDER BY b.id FOR NO KEY UPDATE;
    RETURN true;
EXCEPTION WHEN lock_not_available THEN
    RETURN false;
END
$$;


--
-- Name: lock_due_holds(bigint[], bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_due_holds(p_blocked bigint[], p_limit bigint) RETURNS TABLE(id uuid, expires_at timestamp with time zone)
    LANGUAGE plpgsql
    SET enable_sort TO 'off'
    AS $$
BEGIN
    RETURN QUERY SELECT r.id, r.expires_at FROM reservation r
    WHERE r.state = 'held' AND r.expires_at <= now()
        AND (SELECT NOT array_agg(l.bucket_id) && p_blocked FROM reservation_line l WHERE l.reservation_id = r.id)
    ORDER BY r.expires_at LIMIT p_limit
    FOR NO KEY UPDATE SKIP LOCKED;
END
$$;


--
-- Name: lock_edited(boolean, uuid[], text[], boolean, text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_edited(p_is_sale boolean, p_ids uuid[], p_holders text[], p_waits boolean, INOUT outcomes text[], OUT ends timestamp with time zone[]) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    members CONSTANT int[] := array_positions(outcomes, NULL);
    busy_holders CONSTANT text[] := lock_holders(ARRAY(SELECT p_holders[m] FROM unnest(members) m), p_waits);
    prior record;
BEGIN
    ends := array_fill(NULL::timestamptz, ARRAY[cardinality(p_ids)]);
    IF p_waits THEN
        PERFORM FROM reservation r WHERE r.id = p_ids[1] AND r.holder = p_holders[1] FOR NO KEY UPDATE;
    END IF;
    FOR prior IN
        SELECT m, r.holder, r.state, r.expires_at FROM unnest(members) m LEFT JOIN LATERAL (
            SELECT * FROM reservation x WHERE x.id = p_ids[m] AND p_holders[m] <> ALL (busy_holders) OFFSET 0 FOR NO KEY UPDATE SKIP LOCKED
        ) r ON true
    LOOP
        ends[prior.m] := prior.expires_at;
        IF prior.holder IS DISTINCT FROM p_holders[prior.m] THEN
            PERFORM FROM reservation r WHERE r.id = p_ids[prior.m] AND r.holder = p_holders[prior.m];
            outcomes[prior.m] := CASE WHEN FOUND THEN 'again' ELSE 'notFound' END;
        ELSIF p_is_sale AND prior.state <> 'confirmed' THEN
            outcomes[prior.m] := 'conflict';
        ELSIF NOT p_is_sale AND (prior.state <> 'held' OR prior.expires_at <= clock_timestamp()) THEN
            outcomes[prior.m] := 'conflict';
        END IF;
    END LOOP;
END
$$;


--
-- Name: lock_free_buckets(bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_free_buckets(p_ids bigint[]) RETURNS bigint[]
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    locked CONSTANT bigint[] := ARRAY(
        SELECT b.id FROM bucket b WHERE b.id = ANY (p_ids) ORDER BY b.id FOR NO KEY UPDATE SKIP LOCKED);
BEGIN
    RETURN ARRAY(SELECT b.id FROM bucket b WHERE b.id = ANY (p_ids) EXCEPT SELECT unnest(locked) ORDER BY 1);
END
$$;


--
-- Name: lock_holders(text[], boolean); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_holders(p_holders text[], p_waits boolean) RETURNS text[]
    LANGUAGE plpgsql
    AS $$
DECLARE
    holder text;
    missed text[] := '{}';
BEGIN
    IF p_waits AND cardinality(p_holders) > 1 THEN
        p_holders := ARRAY(SELECT h FROM unnest(p_holders) h ORDER BY holder_lock(h));
    END IF;
    FOREACH holder IN ARRAY p_holders LOOP
        IF pg_try_advisory_xact_lock(holder_lock(holder)) THEN
            CONTINUE;
        ELSIF p_waits THEN
            PERFORM pg_advisory_xact_lock(holder_lock(holder));
        ELSE
            missed := missed || holder;
        END IF;
    END LOOP;
    RETURN missed;
END
$$;


--
-- Name: lock_last(bigint[], bigint[], timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_last(p_buckets bigint[], p_needed bigint[], p_deadline timestamp with time zone) RETURNS void
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    ready bigint[];
    items text[];
BEGIN
    PERFORM take_turn();
    SELECT coalesce(array_agg(b.id), '{}'), array_agg(b.item) FILTER (WHERE b.needed > 0) INTO ready, items FROM (
        SELECT x.id, x.item, x.capacity - x.held - x.sold AS free, coalesce(p_needed[width_bucket(x.id, p_buckets)], 0) AS needed
        FROM bucket x WHERE x.id = ANY (p_buckets) ORDER BY x.id FOR NO KEY UPDATE SKIP LOCKED
    ) b WHERE b.free >= b.needed;
    IF cardinality(ready) < cardinality(p_buckets) OR clock_timestamp() >= p_deadline
        OR items IS NOT NULL AND items_off_sale(items, clock_timestamp()) <> '{}'
    THEN
        RAISE SQLSTATE 'RS005' USING
            DETAIL = array_to_string(ARRAY(SELECT unnest(p_buckets) EXCEPT SELECT unnest(ready)), ' '),
            HINT = current_setting('reservations.slow_transaction');
    END IF;
END
$$;


--
-- Name: lock_members(text[], bigint[], integer[], integer[], bigint[], boolean, boolean, text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_members(p_holders text[], p_limits bigint[], p_firsts integer[], p_lasts integer[], p_buckets bigint[], p_is_restricted boolean, p_waits boolean, INOUT outcomes text[], OUT ids bigint[], OUT free bigint[], OUT fences bigint[], OUT versions bigint[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    holders text[] := '{}';
    wanted bigint[] := '{}';
    skips CONSTANT boolean := skips_locked_rows();
BEGIN
    FOR m IN 1..cardinality(p_holders) LOOP
        IF outcomes[m] IS NULL AND (p_limits[m] IS NOT NULL OR p_is_restricted) THEN
            holders := array_append(holders, p_holders[m]);
        END IF;
    END LOOP;
    holders := lock_holders(holders, p_waits AND NOT skips);
    FOR m IN 1..cardinality(p_holders) LOOP
        CONTINUE WHEN outcomes[m] IS NOT NULL;
        IF p_holders[m] = ANY (holders) THEN
            outcomes[m] := 'again';
            CONTINUE;
        END IF;
        FOR line IN p_firsts[m]..p_lasts[m] LOOP
            wanted := array_append(wanted, p_buckets[line]);
        END LOOP;
    END LOOP;
    IF skips THEN
        SELECT array_agg(b.id), array_agg(b.capacity - b.held - b.sold), array_agg(b.fence), array_agg(b.version)
        INTO ids, free, fences, versions
        FROM (SELECT * FROM bucket x WHERE x.id = ANY (wanted) ORDER BY x.id FOR NO KEY UPDATE SKIP LOCKED) b;
        FOR m IN 1..cardinality(p_holders) LOOP
            IF outcomes[m] IS NULL AND NOT array_remove(p_buckets[p_firsts[m] : p_lasts[m]], NULL) <@ coalesce(ids, '{}') THEN
                outcomes[m] := 'again';
            END IF;
        END LOOP;
        RETURN;
    END IF;
    IF cardinality(p_buckets) > 1 THEN
        PERFORM await_buckets(wanted);
    END IF;
    SELECT array_agg(b.id), array_agg(b.capacity - b.held - b.sold), array_agg(b.fence), array_agg(b.version)
    INTO ids, free, fences, versions
    FROM (SELECT * FROM bucket x WHERE x.id = ANY (wanted) ORDER BY x.id FOR NO KEY UPDATE) b;
END
$$;


--
-- Name: lock_requests(integer[], uuid[], text[], text[], text[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.lock_requests(p_members integer[], p_ids uuid[], p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[], OUT written integer[], OUT existing integer[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    member int;
    one record;
BEGIN
    WITH keyed AS MATERIALIZED (
        SELECT DISTINCT ON (1, 2) p_callers[m] COLLATE "C" AS caller, p_keys[m] COLLATE "C" AS key, m, p_operations[m] AS operation
        FROM unnest(p_members) m WHERE p_keys[m] IS NOT NULL ORDER BY 1, 2, m
    ), inserted AS (
        INSERT INTO request AS r (caller, key, operation, fingerprint, state, reservation_id, since)
        SELECT k.caller, k.key, k.operation, p_fingerprints[k.m], 'done', p_ids[k.m],
            CASE WHEN is_permanent(k.operation) THEN 'infinity' ELSE now() END
        FROM keyed k
        ON CONFLICT (caller, key) DO UPDATE SET since = r.since WHERE false
        RETURNING r.caller, r.key
    )
    SELECT coalesce(array_agg(k.m) FILTER (WHERE k.is_new), '{}'), coalesce(array_agg(k.m) FILTER (WHERE NOT k.is_new), '{}')
    INTO written, existing
    FROM (SELECT x.m, (x.caller, x.key) IN (SELECT i.caller, i.key FROM inserted i) AS is_new FROM keyed x OFFSET 0) k;
EXCEPTION WHEN lock_not_available THEN
    IF cardinality(p_members) = 1 OR NOT takes_turn() THEN
        RETURN;
    END IF;
    -- Batches that take turns are not split, so one locked key would fail batch after batch. Leave out only its member.
    PERFORM set_config('lock_timeout', '1ms', true);
    FOR member IN SELECT min(m) FROM unnest(p_members) m GROUP BY p_callers[m] COLLATE "C", p_keys[m] COLLATE "C" LOOP
        one := lock_requests(ARRAY[member], p_ids, p_callers, p_keys, p_operations, p_fingerprints);
        written := written || one.written;
        existing := existing || one.existing;
    END LOOP;
    -- Restores the lock timeout.
    PERFORM skip_locked_rows();
END
$$;


--
-- Name: locked_buckets(bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.locked_buckets(p_ids bigint[]) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
DECLARE
    missed bigint[];
BEGIN
    missed := lock_free_buckets(p_ids);
    RAISE SQLSTATE 'RS004';
EXCEPTION WHEN SQLSTATE 'RS004' THEN
    RETURN missed;
END
$$;


--
-- Name: locks_last(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.locks_last() RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
    SELECT coalesce(current_setting('reservations.obstructed', true) <> '', false)
$$;


--
-- Name: look_up_lines(text[], text[], text[], text[], bigint[], bigint, bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.look_up_lines(p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_token bigint, p_versions bigint[], OUT buckets bigint[], OUT is_possible boolean[], OUT allowances bigint[]) RETURNS record
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    SELECT array_agg(b.id),
        array_agg(b.id IS NOT NULL AND b.capacity - b.held - b.sold >= p_quantities[n]
            AND (p_token IS NULL OR b.fence <= p_token) AND (p_versions IS NULL OR b.version IS NOT DISTINCT FROM p_versions[n])
            AND (i.closed OR statement_timestamp() < i.opens_at OR statement_timestamp() >= i.closes_at) IS NOT TRUE),
        array_agg(CASE WHEN i.closed THEN 0 ELSE i.buyer_limit END)
    INTO buckets, is_possible, allowances
    FROM generate_subscripts(p_kinds, 1) n LEFT JOIN LATERAL (
        SELECT * FROM bucket x
        WHERE x.item = p_items[n] AND x.label = p_labels[n] AND x.night = p_nights[n] AND x.kind = p_kinds[n] OFFSET 0
    ) b ON true LEFT JOIN LATERAL (SELECT * FROM reservation_item x WHERE x.item = b.item OFFSET 0) i ON true;
END
$$;


--
-- Name: member_facts(uuid[], text[], boolean, timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.member_facts(p_ids uuid[], p_holders text[], p_is_restricted boolean, p_moment timestamp with time zone, OUT holds bigint[], OUT has_bought boolean[], OUT is_known boolean[]) RETURNS record
    LANGUAGE plpgsql STABLE
    SET enable_sort TO 'off'
    AS $$
BEGIN
    SELECT array_agg((
            SELECT count(*) FROM (
                SELECT r.expires_at FROM reservation r
                WHERE r.holder BETWEEN t.holder AND t.holder AND r.state = 'held' ORDER BY r.holder OFFSET 0
            ) h WHERE h.expires_at > p_moment)),
        array_agg(p_is_restricted AND EXISTS (SELECT FROM reservation r WHERE r.holder = t.holder AND r.state = 'confirmed' OFFSET 0)),
        array_agg(EXISTS (SELECT FROM reservation r WHERE r.id = t.id OFFSET 0))
    INTO holds, has_bought, is_known FROM (SELECT unnest(p_ids) AS id, unnest(p_holders) AS holder) t;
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
-- Name: note_changed_terms(text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.note_changed_terms(p_kind text) RETURNS void
    LANGUAGE sql
    AS $$
    INSERT INTO reservation_terms_version VALUES (p_kind, (random() * 1e15)::bigint) ON CONFLICT (kind) DO UPDATE SET version = excluded.version
$$;


--
-- Name: obstructed_buckets(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.obstructed_buckets() RETURNS bigint[]
    LANGUAGE sql STABLE
    AS $$
    SELECT current_setting('reservations.obstructed')::bigint[]
$$;


--
-- Name: overdue_buckets(text[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.overdue_buckets(p_outcomes text[], p_answers text[]) RETURNS text
    LANGUAGE plpgsql
    AS $$
BEGIN
    RETURN (
        SELECT jsonb_agg(DISTINCT s->'bucket')::text
        FROM (SELECT DISTINCT t.answer FROM unnest(p_outcomes, p_answers) AS t(outcome, answer) WHERE t.outcome = 'short') a,
            jsonb_array_elements(a.answer::jsonb) s
        WHERE (s->'counts'->>1)::bigint > (s->>'own')::bigint + (s->>'others')::bigint);
END
$$;


--
-- Name: prepare_partitions(integer); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.prepare_partitions(p_count integer) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM queue_partition) THEN
        PERFORM pg_advisory_xact_lock(hashtextextended(current_schema() || ':' || 'partitions', 5092));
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
-- Name: read_results(text[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.read_results(p_callers text[], p_keys text[]) RETURNS TABLE(caller text, key text, operation text, fingerprint text, answer text)
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    RETURN QUERY
    SELECT r.caller, r.key, r.operation, r.fingerprint, (snapshots(ARRAY[r.reservation_id]))[1]
    FROM unnest(p_callers, p_keys) AS t(caller, key),
        LATERAL (SELECT * FROM request x WHERE x.caller = t.caller AND x.key = t.key OFFSET 0) r
    WHERE r.reservation_id IS NOT NULL;
    IF FOUND THEN
        PERFORM await_standbys();
    END IF;
END
$$;


--
-- Name: refuse_change(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.refuse_change() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: refuse_early(uuid[], text[], bigint[], integer[], integer[], text[], text[], text[], text[], text[], text[], text[], text[], bigint[], bigint[], boolean[], bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.refuse_early(p_ids uuid[], p_holders text[], p_limits bigint[], p_firsts integer[], p_lasts integer[], p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[], p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_versions bigint[], p_is_possible boolean[], p_token bigint, OUT outcomes text[], OUT answers text[]) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    holds bigint[];
    -- For each cart, at the index of its first line: the member whose answer applies to every holder without a hold.
    common int[] := '{}';
    is_common boolean;
    refusal record;
    known int;
    a int;
    z int;
BEGIN
    outcomes := array_fill(NULL::text, ARRAY[cardinality(p_ids)]);
    answers := outcomes;
    IF true = ALL (p_is_possible) THEN
        RETURN;
    END IF;
    holds := (member_facts(p_ids, p_holders, false, clock_timestamp())).holds;
    FOR m IN 1..cardinality(p_ids) LOOP
        a := p_firsts[m];
        z := p_lasts[m];
        CONTINUE WHEN true = ALL (p_is_possible[a:z]);
        is_common := holds[m] = 0 AND coalesce(p_limits[m], 1) > 0;
        IF is_common AND common[a] IS NOT NULL THEN
            outcomes[m] := outcomes[common[a]];
            answers[m] := answers[common[a]];
            CONTINUE;
        END IF;
        refusal := claim_refusal(
            p_ids[m], CASE WHEN is_common THEN '' ELSE p_holders[m] END, p_kinds[a:z], p_items[a:z], p_labels[a:z], p_nights[a:z],
            p_quantities[a:z], CASE WHEN NOT is_common THEN p_limits[m] END, p_token, p_versions[a:z]);
        outcomes[m] := refusal.outcome;
        answers[m] := refusal.answer;
        common[a] := CASE WHEN is_common THEN m ELSE common[a] END;
    END LOOP;
    -- Check the keys last, because a concurrent copy of the same request may just have taken the last unit.
    FOR known IN
        SELECT m FROM generate_subscripts(p_ids, 1) m
        WHERE EXISTS (SELECT FROM reservation r WHERE r.id = p_ids[m] OFFSET 0) OR EXISTS (
            SELECT FROM request r WHERE r.caller = p_callers[m] AND r.key = p_keys[m] AND (
                r.state = 'queued' OR r.reservation_id IS NOT NULL OR r.bucket_id IS NOT NULL
                OR r.operation <> p_operations[m] OR r.fingerprint <> p_fingerprints[m]) OFFSET 0)
    LOOP
        outcomes[known] := NULL;
        answers[known] := NULL;
    END LOOP;
END
$$;


--
-- Name: refuse_payment(uuid, text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.refuse_payment(p_id uuid, p_holder text, p_payment text, OUT outcome text, OUT answer text) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    hold reservation;
    locked record;
BEGIN
    SELECT * INTO hold FROM reservation r WHERE r.id = p_id AND r.holder = p_holder FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        outcome := 'notFound';
        RETURN;
    END IF;
    -- The caller may refund, so a failover must not undo what this call has only read.
    PERFORM await_standbys();
    IF is_refused_payment(p_id, p_payment) THEN
        outcome := 'refused';
        RETURN;
    END IF;
    IF hold.state = 'held' AND hold.expires_at <= clock_timestamp() THEN
        -- Otherwise a clock that is set back would make the hold live again.
        locked := lock_buckets(ARRAY[p_id]);
        UPDATE reservation SET state = 'expired', resolved_at = expires_at WHERE id = p_id;
        PERFORM settle(ARRAY[p_id], locked.buckets, locked.quantities, 'expire', ARRAY['sweeper']);
    ELSIF hold.state <> 'expired' THEN
        answer := reservation_json(p_id);
    ELSE
        SELECT reservation_json(r.id) INTO answer FROM reservation r WHERE r.id = late_id(p_id) AND r.holder = p_holder;
    END IF;
    IF answer IS NOT NULL THEN
        outcome := 'notExpired';
        RETURN;
    END IF;
    INSERT INTO reservation_refused_payment (purchase, payment) VALUES (least(p_id, late_id(p_id)), p_payment);
    outcome := 'refused';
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
    is_exchange boolean DEFAULT false NOT NULL,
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


--
-- Name: request_late_turn(text, text, bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.request_late_turn(p_wait text, p_slow_transaction text, p_obstructed bigint[]) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    PERFORM skip_locked_rows(), set_config('reservations.turn_wait', p_wait, true),
        set_config('reservations.slow_transaction', p_slow_transaction, true),
        set_config('reservations.obstructed', coalesce(p_obstructed::text, ''), true), set_config('reservations.obstacles', '', true);
END
$$;


--
-- Name: reservation_json(uuid); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.reservation_json(p_id uuid) RETURNS text
    LANGUAGE plpgsql
    AS $$
BEGIN
    RETURN (snapshots(ARRAY[p_id]))[1];
END
$$;


--
-- Name: reservations_of(text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.reservations_of(p_holder text) RETURNS uuid[]
    LANGUAGE plpgsql STABLE
    SET enable_sort TO 'off'
    AS $$
BEGIN
    RETURN live_holds(p_holder, '-infinity') || ARRAY(
        SELECT r.id FROM reservation r WHERE r.holder BETWEEN p_holder AND p_holder AND r.state <> 'held' ORDER BY r.holder, r.id);
END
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


--
-- Name: resolve_batch(text, uuid[], text[], text[], text[], text[], text[], text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.resolve_batch(p_kind text, p_ids uuid[], p_holders text[], p_actors text[], p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[]) RETURNS TABLE(place integer, answer text)
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    members int[];
    written int[];
    ended record;
    done int[] := '{}';
    answers text[] := '{}';
BEGIN
    -- If several members name the same reservation, only the first takes part.
    members := ARRAY(SELECT m FROM generate_subscripts(p_ids, 1) m WHERE array_position(p_ids, p_ids[m]) = m);
    written := coalesce((lock_requests(members, p_ids, p_callers, p_keys, p_operations, p_fingerprints)).written, '{}');
    members := ARRAY(SELECT m FROM unnest(members) m WHERE p_keys[m] IS NULL OR m = ANY (written));
    IF locks_last() THEN
        ended := resolve_before_turn(p_kind, p_ids, p_holders, p_actors, p_keys, members);
        done := done || ended.members;
        answers := answers || ended.answers;
        members := ARRAY(SELECT m FROM unnest(members) m WHERE m <> ALL (done));
    ELSIF takes_turn() THEN
        PERFORM take_turn();
    END IF;
    IF members <> '{}' THEN
        ended := end_holds(p_kind, p_ids, p_holders, p_actors, p_keys, false, members);
        PERFORM settle_counters(ended.buckets, ended.quantities, p_kind) WHERE ended.members IS NOT NULL;
        done := done || ended.members;
        answers := answers || ended.answers;
    END IF;
    IF cardinality(done) < cardinality(p_ids) THEN
        FOREACH place IN ARRAY written LOOP
            CONTINUE WHEN place = ANY (done);
            DELETE FROM request r WHERE r.caller = p_callers[place] AND r.key = p_keys[place];
        END LOOP;
    END IF;
    RETURN QUERY SELECT unnest(done), unnest(answers);
END
$$;


--
-- Name: resolve_before_turn(text, uuid[], text[], text[], text[], integer[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.resolve_before_turn(p_kind text, p_ids uuid[], p_holders text[], p_actors text[], p_keys text[], INOUT members integer[], OUT answers text[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    ended record;
    obstacles text;
    slow_transaction text;
BEGIN
    ended := end_holds(p_kind, p_ids, p_holders, p_actors, p_keys, true, members);
    PERFORM lock_last(ended.buckets, NULL, ended.first_end);
    PERFORM settle_counters(ended.buckets, ended.quantities, p_kind) WHERE ended.members IS NOT NULL;
    members := ended.members;
    answers := ended.answers;
EXCEPTION WHEN SQLSTATE 'RS005' THEN
    GET STACKED DIAGNOSTICS obstacles = PG_EXCEPTION_DETAIL, slow_transaction = PG_EXCEPTION_HINT;
    PERFORM start_over(obstacles, slow_transaction);
    members := NULL;
END
$$;


--
-- Name: resolve_or_raise(text, uuid[], text, text, boolean); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.resolve_or_raise(p_kind text, p_ids uuid[], p_holder text, p_key text, p_rehold boolean) RETURNS TABLE(id uuid, state text, is_repetition boolean)
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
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
            SELECT b.kind, b.item, b.label, b.night, t.quantity, i.buyer_limit,
                i.closed OR coalesce(p_moment < i.opens_at OR p_moment >= i.closes_at, false) AS closed,
                CASE WHEN NOT i.closed AND p_moment < i.opens_at THEN i.opens_at END AS opens_at,
                sum(t.quantity) OVER (PARTITION BY b.item) AS more
            FROM unnest(p_buckets, p_quantities) AS t(id, quantity),
                LATERAL (SELECT * FROM bucket x WHERE x.id = t.id OFFSET 0) b,
                LATERAL (SELECT * FROM reservation_item x WHERE x.item = b.item OFFSET 0) i
        ) w WHERE w.quantity > 0 AND (w.closed OR w.buyer_limit IS NOT NULL) ORDER BY w.item, w.label, w.night
    LOOP
        SELECT coalesce(sum(l.quantity), 0) INTO has
        FROM (
            SELECT unnest(live_holds(p_holder, p_moment)) AS id
            UNION ALL SELECT x.id FROM reservation x WHERE x.holder = p_holder AND x.state = 'confirmed'
        ) r, LATERAL (SELECT * FROM reservation_line x WHERE x.reservation_id = r.id OFFSET 0) l
        WHERE NOT line.closed AND (SELECT x.item FROM bucket x WHERE x.id = l.bucket_id) = line.item;
        CONTINUE WHEN NOT line.closed AND (line.more <= 0 OR has + line.more <= line.buyer_limit);
        RETURN json_build_array(json_build_object(
            'bucket', json_build_object('kind', line.kind, 'item', line.item, 'label', line.label, 'night', line.night),
            'requested', line.quantity, 'own', 0, 'others', 0, 'asOf', micros(p_moment),
            -- This is a separate field, because the stored form of a refusal has only two kinds of restriction.
            'opensAt', micros(line.opens_at),
            -- The units that the holder could still get.
            'counts', json_build_array(
                CASE WHEN line.closed THEN 0 ELSE greatest(line.buyer_limit - has - line.more + line.quantity, 0) END, 0, 0, 0, 0),
            'restriction', CASE WHEN line.closed THEN json_build_object('closed', json_build_object())
                ELSE json_build_object('buyerLimit', json_build_object('limit', line.buyer_limit, 'current', has)) END))::text;
    END LOOP;
    RETURN NULL;
END
$$;


--
-- Name: return_reservations(uuid[], text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.return_reservations(ids uuid[], holder text) RETURNS TABLE(id uuid, state text, is_repetition boolean)
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'reservations', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET lock_timeout TO '2s'
    AS $_$
    SELECT * FROM resolve_or_raise('return', $1, $2, NULL, false)
$_$;


--
-- Name: scarce_buckets(integer[], integer[], integer[], bigint[], bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.scarce_buckets(p_members integer[], p_firsts integer[], p_lasts integer[], p_buckets bigint[], p_quantities bigint[]) RETURNS bigint[]
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    -- A bucket needs this many times the units that the batch wants, because other batches may get their turns first.
    ample CONSTANT int := 16;
BEGIN
    RETURN obstructed_buckets() || ARRAY(
        SELECT w.id FROM (
            SELECT p_buckets[n] AS id, sum(p_quantities[n]) AS units
            FROM unnest(p_members) m, generate_series(p_firsts[m], p_lasts[m]) n WHERE p_quantities[n] > 0 GROUP BY 1
        ) w WHERE (SELECT b.capacity - b.held - b.sold FROM bucket b WHERE b.id = w.id) < w.units * ample);
END
$$;


--
-- Name: seat_availability(text, bigint, bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.seat_availability(p_item text, p_since bigint, p_most bigint, OUT free text, OUT taken text, OUT resume bigint, OUT layout bigint) RETURNS record
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    newest CONSTANT bigint := (SELECT coalesce(max(e.sequence), 0) FROM ledger e);
    overdue bigint[];
    changed bigint[];
BEGIN
    layout := coalesce((SELECT l.version FROM reservation_layout l WHERE l.item = p_item), 0);
    overdue := ARRAY(
        SELECT l.bucket_id FROM reservation r, LATERAL (SELECT * FROM reservation_line x WHERE x.reservation_id = r.id OFFSET 0) l
        WHERE r.state = 'held' AND r.expires_at <= statement_timestamp());
    IF p_since IS NULL OR p_since NOT BETWEEN newest - p_most AND newest THEN
        SELECT string_agg(b.label, E'\n') INTO free FROM (
            SELECT x.label FROM bucket x WHERE x.item = p_item AND x.kind = 'seat' AND x.held + x.sold < x.capacity
            UNION ALL
            SELECT x.label FROM unnest(overdue) o, LATERAL (SELECT * FROM bucket y WHERE y.id = o OFFSET 0) x
            WHERE x.item = p_item AND x.kind = 'seat'
        ) b;
        p_since := greatest(newest - 2048, 0);
    ELSE
        changed := ARRAY(SELECT e.bucket_id FROM ledger e WHERE e.sequence > p_since AND e.sequence <= newest);
        SELECT string_agg(b.label, E'\n') FILTER (WHERE c.is_overdue OR b.held + b.sold < b.capacity),
            coalesce(string_agg(b.label, E'\n') FILTER (WHERE NOT c.is_overdue AND b.held + b.sold >= b.capacity), '')
        INTO free, taken
        FROM (
            SELECT u.id, bool_or(u.is_overdue) AS is_overdue
            FROM (SELECT unnest(changed), false UNION ALL SELECT unnest(overdue), true) AS u(id, is_overdue) GROUP BY u.id
        ) c, LATERAL (SELECT * FROM bucket x WHERE x.id = c.id OFFSET 0) b
        WHERE b.item = p_item AND b.kind = 'seat';
    END IF;
    -- Entries are numbered before they commit. So the next read begins before the first recent gap, which may still be filled.
    -- Changes by a slower transaction are found by the full reads that `Hall` makes periodically.
    SELECT coalesce(min(g.before), newest) INTO resume FROM (
        SELECT e.sequence, e.at, lag(e.sequence, 1, p_since) OVER (ORDER BY e.sequence) AS before
        FROM ledger e WHERE e.sequence > p_since AND e.sequence <= newest
    ) g WHERE g.sequence > g.before + 1 AND g.at > statement_timestamp() - interval '2 seconds';
END
$$;


--
-- Name: set_closed(text, boolean, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.set_closed(p_item text, p_closed boolean, p_actor text) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
    target CONSTANT bigint := first_bucket(p_item);
BEGIN
    PERFORM FROM bucket b WHERE b.id = target FOR NO KEY UPDATE;
    IF write_closed(p_item, p_closed, p_actor) THEN
        UPDATE bucket SET version = version + 1 WHERE id = target;
    END IF;
    RETURN target IS NOT NULL;
END
$$;


--
-- Name: set_locations(text[], text[], text[], text[], text[], integer[], integer[], integer[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.set_locations(p_items text[], p_labels text[], p_sections text[], p_rows text[], p_numbers text[], p_places integer[], p_orders integer[], p_ranks integer[]) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO reservation_seat AS s
    SELECT * FROM unnest(p_items, p_labels, p_sections, p_rows, p_numbers, p_places, p_orders, p_ranks)
    ON CONFLICT (item, label) DO UPDATE SET section = excluded.section, row_name = excluded.row_name, number = excluded.number,
        place = excluded.place, row_order = excluded.row_order, rank = excluded.rank
    WHERE s IS DISTINCT FROM excluded;
    IF FOUND THEN
        INSERT INTO reservation_layout AS l SELECT DISTINCT i, 1 FROM unnest(p_items) i
        ON CONFLICT (item) DO UPDATE SET version = l.version + 1;
    END IF;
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
    -- The bucket id for each level, or NULL if the bucket does not exist.
    ids bigint[];
    -- The existing buckets whose capacity changes.
    changing bigint[];
    made bigint;
BEGIN
    -- Serialize the calls, because two that create the same buckets or terms in different orders would deadlock.
    IF NOT p_dry_run THEN
        PERFORM pg_advisory_xact_lock(hashtextextended(current_schema() || ':' || 'stock', 5093));
    END IF;
    SELECT array_agg(b.id ORDER BY l.place), array_agg(b.id) FILTER (WHERE b.capacity <> l.capacity) INTO ids, changing
    FROM unnest(p_items, p_labels, p_nights, p_capacities) WITH ORDINALITY AS l(item, label, night, capacity, place)
    LEFT JOIN LATERAL (
        SELECT * FROM bucket x WHERE x.item = l.item AND x.label = l.label AND x.night = l.night OFFSET 0
    ) b ON true;
    PERFORM await_buckets(changing) WHERE NOT p_dry_run;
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
    IF FOUND THEN
        PERFORM note_changed_terms('set');
    END IF;
END
$$;


--
-- Name: set_windows(text[], bigint[], bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.set_windows(p_items text[], p_opens bigint[], p_closes bigint[]) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO reservation_item AS i (item, opens_at, closes_at, scheduled_at)
    SELECT t.item, timestamptz 'epoch' + t.opens * interval '1 millisecond', timestamptz 'epoch' + t.closes * interval '1 millisecond',
        clock_timestamp()
    FROM unnest(p_items, p_opens, p_closes) AS t(item, opens, closes)
    ON CONFLICT (item) DO UPDATE SET opens_at = excluded.opens_at, closes_at = excluded.closes_at, scheduled_at = excluded.scheduled_at
    WHERE (i.opens_at, i.closes_at) IS DISTINCT FROM (excluded.opens_at, excluded.closes_at);
END
$$;


--
-- Name: settle(uuid[], bigint[], bigint[], text, text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.settle(p_reservations uuid[], p_buckets bigint[], p_quantities bigint[], p_kind text, p_actors text[]) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    units CONSTANT record := sum_by_bucket(p_buckets, p_quantities);
BEGIN
    PERFORM settle_lines(p_reservations, p_kind, p_actors);
    PERFORM settle_counters(units.ids, units.sums, p_kind);
END
$$;


--
-- Name: settle_counters(bigint[], bigint[], text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.settle_counters(p_buckets bigint[], p_sums bigint[], p_kind text) RETURNS void
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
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


--
-- Name: settle_lines(uuid[], text, text[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.settle_lines(p_reservations uuid[], p_kind text, p_actors text[]) RETURNS void
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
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


--
-- Name: shortages(text, text[], text[], text[], text[], bigint[], timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.shortages(p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_moment timestamp with time zone) RETURNS text
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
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


--
-- Name: skip_locked_rows(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.skip_locked_rows() RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    value text;
BEGIN
    value := set_config('reservations.skips_locked', 'on', true);
    value := set_config('lock_timeout', '20ms', true);
END
$$;


--
-- Name: skips_locked_rows(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.skips_locked_rows() RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
    SELECT coalesce(current_setting('reservations.skips_locked', true) = 'on', false)
$$;


--
-- Name: snapshots(uuid[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.snapshots(p_ids uuid[]) RETURNS text[]
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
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


--
-- Name: stale_fence(text[], text[], text[], text[], bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.stale_fence(p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_token bigint) RETURNS text
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    RETURN (
        SELECT json_build_object(
            'bucket', json_build_object('kind', l.kind, 'item', l.item, 'label', l.label, 'night', l.night),
            'seen', b.fence)::text
        FROM unnest(p_kinds, p_items, p_labels, p_nights) WITH ORDINALITY AS l(kind, item, label, night, position),
            LATERAL (
                SELECT * FROM bucket x
                WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
            ) b
        WHERE b.fence > p_token
        ORDER BY l.position LIMIT 1);
END
$$;


--
-- Name: start_over(text, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.start_over(p_obstacles text, p_slow_transaction text) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    PERFORM set_config('reservations.obstacles', p_obstacles, true), set_config('reservations.slow_transaction', p_slow_transaction, true);
    PERFORM take_turn();
END
$$;


--
-- Name: sum_by_bucket(bigint[], bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.sum_by_bucket(p_buckets bigint[], p_quantities bigint[], OUT ids bigint[], OUT sums bigint[]) RETURNS record
    LANGUAGE plpgsql IMMUTABLE
    AS $$
BEGIN
    ids := p_buckets;
    sums := p_quantities;
    IF cardinality(p_buckets) > 1 THEN
        SELECT array_agg(s.id), array_agg(s.sum) INTO ids, sums
        FROM (SELECT p_buckets[n] AS id, sum(p_quantities[n]) FROM generate_subscripts(p_buckets, 1) n GROUP BY 1 ORDER BY 1) s;
    END IF;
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
-- Name: take_turn(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.take_turn() RETURNS void
    LANGUAGE plpgsql
    SET lock_timeout TO '20ms'
    AS $$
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


--
-- Name: takes_turn(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.takes_turn() RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
    SELECT coalesce(current_setting('reservations.turn_wait', true) <> '', false)
$$;


--
-- Name: trace_orders(uuid[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.trace_orders(p_ids uuid[]) RETURNS TABLE(asked text, order_id uuid, placed_at bigint, paid_at bigint, current_id uuid, purchase_id uuid)
    LANGUAGE sql STABLE
    AS $$
    SELECT o.asked, o.order_id, o.placed_at, o.paid_at, o.current_id, o.purchase_id FROM find_orders(p_ids) o
$$;


--
-- Name: try_lock_buckets(bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.try_lock_buckets(p_ids bigint[]) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: turn_holder(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.turn_holder() RETURNS text
    LANGUAGE sql
    AS $$
    SELECT coalesce(min(l.virtualtransaction), '') FROM pg_locks l
    WHERE l.locktype = 'advisory' AND l.granted AND (l.classid::bigint << 32 | l.objid::bigint) = (SELECT turn_lock())
        AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database())
$$;


--
-- Name: turn_lock(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.turn_lock() RETURNS bigint
    LANGUAGE sql STABLE
    AS $$
    SELECT hashtextextended(current_schema(), 5095)
$$;


--
-- Name: turn_wait(); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.turn_wait() RETURNS interval
    LANGUAGE sql STABLE
    AS $$
    SELECT current_setting('reservations.turn_wait')::interval
$$;


--
-- Name: units_of(uuid[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.units_of(p_reservations uuid[], OUT buckets bigint[], OUT quantities bigint[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
BEGIN
    SELECT array_agg(s.bucket_id ORDER BY s.bucket_id), array_agg(s.quantity ORDER BY s.bucket_id)
    INTO buckets, quantities
    FROM (
        SELECT l.bucket_id, coalesce(sum(l.quantity) FILTER (WHERE l.state <> 'ended'), 0)::bigint AS quantity
        FROM reservation_line l WHERE l.reservation_id = ANY (p_reservations) GROUP BY l.bucket_id
    ) s;
END
$$;


--
-- Name: withdraw(text, text, bigint); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.withdraw(p_caller text, p_key text, p_asker bigint) RETURNS void
    LANGUAGE sql
    AS $$
    UPDATE request SET state = 'withdrawn', claim = NULL, since = now()
    WHERE caller = p_caller AND key = p_key AND state IS NOT DISTINCT FROM 'queued' AND (p_asker IS NULL OR asker = p_asker)
$$;


--
-- Name: write_closed(text, boolean, text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.write_closed(p_item text, p_closed boolean, p_actor text) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
    target CONSTANT bigint := first_bucket(p_item);
BEGIN
    IF target IS NULL THEN
        RETURN NULL;
    END IF;
    INSERT INTO reservation_item AS i (item, closed)
    SELECT p_item, p_closed WHERE p_closed <> EXISTS (SELECT FROM reservation_item x WHERE x.item = p_item AND x.closed)
    ON CONFLICT (item) DO UPDATE SET closed = p_closed WHERE i.closed <> p_closed;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    INSERT INTO ledger (bucket_id, phase, kind, actor) VALUES (target, 0, 'stock', p_actor);
    PERFORM note_changed_terms('close');
    RETURN true;
END
$$;


--
-- Name: write_edits(integer[], boolean, uuid[], uuid[], boolean[], text[], timestamp with time zone[], integer[], integer[], text[], bigint[], bigint[], bigint[], timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.write_edits(p_members integer[], p_is_sale boolean, p_ids uuid[], p_successors uuid[], p_are_exchanges boolean[], p_actors text[], p_ends timestamp with time zone[], p_firsts integer[], p_lasts integer[], p_kinds text[], p_buckets bigint[], p_quantities bigint[], p_fences bigint[], p_moment timestamp with time zone) RETURNS text[]
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    -- This deadline tells the feed that the remainder of a partial return, or an exchange, was never a hold.
    deadline CONSTANT timestamptz := CASE WHEN p_is_sale THEN p_moment END;
    edits record;
    lines record;
BEGIN
    SELECT array_agg(p_ids[m]) AS ids, array_agg(p_actors[m]) AS actors, array_agg(coalesce(p_successors[m], p_ids[m])) AS results,
        array_agg(p_successors[m]) FILTER (WHERE p_successors[m] IS NOT NULL) AS successors,
        array_agg(p_actors[m]) FILTER (WHERE p_successors[m] IS NOT NULL) AS successors_actors
    INTO edits FROM unnest(p_members) m;
    WITH ended AS (
        UPDATE reservation r
        SET state = CASE WHEN p_is_sale THEN 'returned' ELSE 'cancelled' END, resolved_at = p_moment,
            replaced_by = p_successors[array_position(p_ids, r.id)]
        WHERE r.id = ANY (edits.ids) RETURNING r.*
    )
    INSERT INTO reservation (id, holder, state, created_at, expires_at, hard_deadline, reference, replaces, is_exchange)
    SELECT e.replaced_by, e.holder, 'held', p_moment, least(e.expires_at, deadline), least(e.hard_deadline, deadline), e.reference, e.id,
        p_are_exchanges[array_position(p_ids, e.id)]
    FROM ended e WHERE e.replaced_by IS NOT NULL;
    PERFORM settle_lines(edits.ids, CASE WHEN p_is_sale THEN 'return' ELSE 'cancel' END, edits.actors);
    IF edits.successors IS NOT NULL THEN
        SELECT array_agg(p_successors[m]) AS ids, array_agg(p_actors[m]) AS actors, array_agg(least(p_ends[m], deadline)) AS ends,
            array_agg(p_buckets[n]) AS buckets, array_agg(p_quantities[n]) AS quantities, array_agg(p_kinds[n] = 'seat') AS seats,
            array_agg(p_fences[n]) AS fences
        INTO lines FROM unnest(p_members) m, generate_series(p_firsts[m], p_lasts[m]) n;
        PERFORM write_lines(lines.ids, lines.actors, lines.ends, lines.buckets, lines.quantities, lines.seats, lines.fences);
    END IF;
    IF edits.successors IS NOT NULL AND p_is_sale THEN
        UPDATE reservation SET state = 'confirmed', resolved_at = p_moment WHERE id = ANY (edits.successors);
        PERFORM settle_lines(edits.successors, 'confirm', edits.successors_actors);
    END IF;
    RETURN snapshots(edits.results);
END
$$;


--
-- Name: write_holds(integer[], uuid[], text[], bigint[], bigint[], integer[], integer[], text[], bigint[], bigint[], bigint, timestamp with time zone); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.write_holds(p_members integer[], p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_firsts integer[], p_lasts integer[], p_kinds text[], p_buckets bigint[], p_quantities bigint[], p_token bigint, p_moment timestamp with time zone) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    taken CONSTANT record := insert_holds(
        p_members, p_ids, p_holders, p_ttls, p_totals, p_firsts, p_lasts, p_kinds, p_buckets, p_quantities, p_token, p_moment);
BEGIN
    PERFORM add_held(taken.bucket_ids, taken.sums, p_token);
END
$$;


--
-- Name: write_lines(uuid[], text[], timestamp with time zone[], bigint[], bigint[], boolean[], bigint[]); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.write_lines(p_ids uuid[], p_actors text[], p_ends timestamp with time zone[], p_buckets bigint[], p_quantities bigint[], p_seats boolean[], p_fences bigint[]) RETURNS void
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, expires_at)
    SELECT unnest(p_ids), unnest(p_buckets), unnest(p_quantities), unnest(p_seats), unnest(p_ends);
    INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, fence, actor)
    SELECT unnest(p_buckets), unnest(p_ids), 1, 'hold', unnest(p_quantities), unnest(p_fences), unnest(p_actors);
END
$$;


--
-- Name: write_off_changes(bigint[], bigint[], text); Type: FUNCTION; Schema: reservations; Owner: -
--

CREATE FUNCTION reservations.write_off_changes(p_changed bigint[], p_more bigint[], p_actor text) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    FOR n IN 1..cardinality(p_changed) LOOP
        CONTINUE WHEN p_more[n] > 0;
        UPDATE bucket b SET capacity = b.capacity + p_more[n], version = b.version + 1 WHERE b.id = p_changed[n];
        INSERT INTO ledger (bucket_id, phase, kind, capacity_delta, actor) VALUES (p_changed[n], 0, 'stock', p_more[n], p_actor);
    END LOOP;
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
-- Name: reservation_contents; Type: VIEW; Schema: reservations; Owner: -
--

CREATE VIEW reservations.reservation_contents AS
 SELECT l.reservation_id,
    b.item,
    b.kind,
    NULLIF(b.label, ''::text) AS seat,
    to_date(NULLIF(b.night, ''::text), 'YYYY-MM-DD'::text) AS night,
    l.quantity,
    l.bucket_id
   FROM (reservations.reservation_line l
     JOIN reservations.bucket b ON ((b.id = l.bucket_id)));


--
-- Name: reservation_feed_consumer; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.reservation_feed_consumer (
    name text NOT NULL COLLATE pg_catalog."C",
    bookmark text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL
);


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
    opens_at timestamp with time zone,
    closes_at timestamp with time zone,
    scheduled_at timestamp with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL,
    CONSTRAINT reservation_item_buyer_limit_check CHECK ((buyer_limit > 0)),
    CONSTRAINT reservation_item_item_check CHECK ((item <> ''::text))
);


--
-- Name: reservation_layout; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.reservation_layout (
    item text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);


--
-- Name: reservation_link; Type: VIEW; Schema: reservations; Owner: -
--

CREATE VIEW reservations.reservation_link AS
 SELECT r.id,
    COALESCE(r.replaces,
        CASE
            WHEN (r.state = ANY (ARRAY['confirmed'::text, 'returned'::text])) THEN l.late_id
            ELSE NULL::uuid
        END) AS previous,
    COALESCE(r.replaced_by,
        CASE r.state
            WHEN 'expired'::text THEN l.late_id
            ELSE NULL::uuid
        END) AS next
   FROM reservations.reservation r,
    LATERAL ( SELECT (((("left"((r.id)::text, 15) || translate(substr((r.id)::text, 16, 4), '0123456789abcdef'::text, 'fedcba9876543210'::text)) || translate(substr((r.id)::text, 20, 1), '0123456789abcdef'::text, '32107654ba98fedc'::text)) || translate(substr((r.id)::text, 21), '0123456789abcdef'::text, 'fedcba9876543210'::text)))::uuid AS late_id) l;


--
-- Name: reservation_status; Type: VIEW; Schema: reservations; Owner: -
--

CREATE VIEW reservations.reservation_status AS
 SELECT r.id,
    r.holder,
        CASE
            WHEN o.is_over THEN 'expired'::text
            ELSE r.state
        END AS state,
    r.reference,
    r.created_at,
    r.expires_at,
        CASE
            WHEN o.is_over THEN r.expires_at
            ELSE r.resolved_at
        END AS resolved_at,
    r.replaces,
    r.replaced_by
   FROM reservations.reservation r,
    LATERAL ( SELECT ((r.state = 'held'::text) AND (r.expires_at <= statement_timestamp())) AS is_over) o;


--
-- Name: reservation_order; Type: VIEW; Schema: reservations; Owner: -
--

CREATE VIEW reservations.reservation_order AS
 SELECT g.id AS reservation_id,
    ( WITH RECURSIVE chain AS (
                 SELECT g.id,
                    g.previous,
                    0 AS distance
                UNION ALL
                 SELECT n.id,
                    n.previous,
                    (c_1.distance + 1)
                   FROM ( SELECT chain.id,
                            chain.previous,
                            chain.distance
                           FROM chain
                         LIMIT 1) c_1,
                    LATERAL ( SELECT x.id,
                            x.previous
                           FROM reservations.reservation_link x
                          WHERE (x.id >= c_1.previous)
                          ORDER BY x.id
                         LIMIT 1) n
                  WHERE (n.id = c_1.previous)
                )
         SELECT c.id
           FROM chain c
          ORDER BY c.distance DESC
         LIMIT 1) AS order_id,
    s.id AS current_id,
    s.state
   FROM reservations.reservation_link g,
    LATERAL ( SELECT g.next
         OFFSET 0) p,
    LATERAL ( WITH RECURSIVE chain AS (
                 SELECT NULL::uuid AS id,
                    p.next,
                    0 AS distance
                UNION ALL
                 SELECT n.id,
                    n.next,
                    (c_1.distance + 1)
                   FROM ( SELECT chain.id,
                            chain.next,
                            chain.distance
                           FROM chain
                         LIMIT 1) c_1,
                    LATERAL ( SELECT x.id,
                            x.next
                           FROM reservations.reservation_link x
                          WHERE (x.id >= c_1.next)
                          ORDER BY x.id
                         LIMIT 1) n
                  WHERE (n.id = c_1.next)
                )
         SELECT c.id
           FROM chain c
          ORDER BY c.distance DESC
         LIMIT 1) l,
    LATERAL ( SELECT x.id,
            x.state
           FROM reservations.reservation_status x
          WHERE (x.id >= COALESCE(l.id, g.id))
          ORDER BY x.id
         LIMIT 1) s;


--
-- Name: reservation_refused_payment; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.reservation_refused_payment (
    purchase uuid NOT NULL,
    payment text NOT NULL COLLATE pg_catalog."C",
    at timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: reservation_seat; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.reservation_seat (
    item text NOT NULL COLLATE pg_catalog."C",
    label text NOT NULL COLLATE pg_catalog."C",
    section text NOT NULL COLLATE pg_catalog."C",
    row_name text NOT NULL COLLATE pg_catalog."C",
    number text NOT NULL COLLATE pg_catalog."C",
    place integer NOT NULL,
    row_order integer NOT NULL,
    rank integer,
    CONSTRAINT reservation_seat_place_check CHECK (((place >= 0) AND (place <= 100000))),
    CONSTRAINT reservation_seat_rank_check CHECK (((rank >= 0) AND (rank <= 1000000000))),
    CONSTRAINT reservation_seat_row_order_check CHECK (((row_order >= 0) AND (row_order <= 1000000)))
);


--
-- Name: reservation_stock; Type: VIEW; Schema: reservations; Owner: -
--

CREATE VIEW reservations.reservation_stock AS
 SELECT b.item,
    b.kind,
    NULLIF(b.label, ''::text) AS seat,
    to_date(NULLIF(b.night, ''::text), 'YYYY-MM-DD'::text) AS night,
    b.capacity,
    b.held,
    b.sold,
    ((b.capacity - b.held) - b.sold) AS available,
    COALESCE(i.closed, false) AS is_closed,
    i.opens_at,
    i.closes_at,
    b.id AS bucket_id
   FROM (reservations.bucket b
     LEFT JOIN reservations.reservation_item i ON ((i.item = b.item)));


--
-- Name: reservation_terms_version; Type: TABLE; Schema: reservations; Owner: -
--

CREATE TABLE reservations.reservation_terms_version (
    kind text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);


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
16	꽃병	counted			7	1	1	10	0
17	opera	seat	가1		1	0	0	1	0
11	Théâtre	seat	가-5		1	0	0	1	0
8	Théâtre	seat	가-2		1	0	1	5	0
12	Doppelzimmer Süd	night		2026-12-31	4	1	1	4	0
13	Doppelzimmer Süd	night		2027-01-01	4	1	1	4	0
9	Théâtre	seat	가-3		1	0	0	3	0
21	preview	counted			1	0	0	1	0
3	티셔츠	counted			17	4	1	18	0
10	Théâtre	seat	가-4		1	0	0	4	0
2	café	counted			2	1	0	3	9007199254740993
7	Théâtre	seat	가-1		1	1	0	2	0
19	opera	seat	가3		1	0	1	3	0
18	opera	seat	가2		1	0	0	4	0
20	opera	seat	가4		1	0	1	2	0
15	Closed hall	seat	Row 10		1	0	0	4	0
4	콘서트 🎫	counted			5	2	0	2	0
14	한정판	counted			9	0	2	5	0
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
15	8	01a2ff8e-e604-7664-9be1-9e1f6bb7a49b	1	hold	0	1	0	0	swept	2026-05-28 20:26:40.125+00
16	3	01a2ff8e-e604-7664-9be1-9e1f6bb7a49b	1	hold	0	1	0	0	swept	2026-05-28 20:26:40.125+00
17	3	01a2ff8e-e611-7bf6-bd76-ff4a8c837fa1	1	hold	0	1	0	0	refunded	2026-05-28 20:26:40.125+00
18	3	01a2ff8e-e619-7d11-a718-914eb0726033	1	hold	0	1	0	0	late	2026-05-28 20:26:40.125+00
19	3	01a2ff8e-e619-7d11-a718-914eb0726033	2	expire	0	-1	0	0	sweeper	2026-05-28 20:27:40.125+00
20	3	01a2ff8e-e619-72ee-98e7-6eb14f8d9fcc	1	hold	0	1	0	0	late	2026-05-28 20:27:40.125+00
21	3	01a2ff8e-e619-72ee-98e7-6eb14f8d9fcc	2	confirm	0	-1	1	0	late	2026-05-28 20:27:40.125+00
22	3	01a2ff8e-e611-7bf6-bd76-ff4a8c837fa1	2	expire	0	-1	0	0	sweeper	2026-05-28 20:27:40.125+00
23	8	01a2ff8e-e604-7664-9be1-9e1f6bb7a49b	2	expire	0	-1	0	0	sweeper	2026-05-28 20:27:40.125+00
24	3	01a2ff8e-e604-7664-9be1-9e1f6bb7a49b	2	expire	0	-1	0	0	sweeper	2026-05-28 20:27:40.125+00
25	3	01a2ff8e-e646-7b85-aa61-3aa3414758b3	1	hold	0	1	0	0	overdue	2026-05-28 20:27:40.125+00
26	12	01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	1	hold	0	1	0	0	Zoë "O'Neil" \\ 김	2026-05-28 20:27:40.125+00
27	13	01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	1	hold	0	1	0	0	Zoë "O'Neil" \\ 김	2026-05-28 20:27:40.125+00
28	7	01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	1	hold	0	1	0	0	Zoë "O'Neil" \\ 김	2026-05-28 20:27:40.125+00
29	3	01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	1	hold	0	2	0	0	Zoë "O'Neil" \\ 김	2026-05-28 20:27:40.125+00
30	3	01a2ff8e-e64b-7cc4-86ff-d28070521585	1	hold	0	1	0	0	extended	2026-05-28 20:27:40.125+00
31	12	01a2ff8e-e64d-7b88-8594-3a5f040cca2b	1	hold	0	1	0	0	confirmed	2026-05-28 20:27:40.125+00
32	13	01a2ff8e-e64d-7b88-8594-3a5f040cca2b	1	hold	0	1	0	0	confirmed	2026-05-28 20:27:40.125+00
33	8	01a2ff8e-e64d-7b88-8594-3a5f040cca2b	1	hold	0	1	0	0	confirmed	2026-05-28 20:27:40.125+00
34	9	01a2ff8e-e64f-7a88-99ea-d71d0bb6a371	1	hold	0	1	0	0	cancelled	2026-05-28 20:27:40.125+00
35	3	01a2ff8e-e64f-7a88-99ea-d71d0bb6a371	1	hold	0	1	0	0	cancelled	2026-05-28 20:27:40.125+00
36	10	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	1	hold	0	1	0	0	returned	2026-05-28 20:27:40.125+00
37	3	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	1	hold	0	1	0	0	returned	2026-05-28 20:27:40.125+00
38	12	01a2ff8e-e64d-7b88-8594-3a5f040cca2b	2	confirm	0	-1	1	0	confirmed	2026-05-28 20:27:50.125+00
39	13	01a2ff8e-e64d-7b88-8594-3a5f040cca2b	2	confirm	0	-1	1	0	confirmed	2026-05-28 20:27:50.125+00
40	8	01a2ff8e-e64d-7b88-8594-3a5f040cca2b	2	confirm	0	-1	1	0	confirmed	2026-05-28 20:27:50.125+00
41	9	01a2ff8e-e64f-7a88-99ea-d71d0bb6a371	2	cancel	0	-1	0	0	cancelled	2026-05-28 20:27:50.125+00
42	3	01a2ff8e-e64f-7a88-99ea-d71d0bb6a371	2	cancel	0	-1	0	0	cancelled	2026-05-28 20:27:50.125+00
43	10	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	2	confirm	0	-1	1	0	returned	2026-05-28 20:27:50.125+00
44	3	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	2	confirm	0	-1	1	0	returned	2026-05-28 20:27:50.125+00
45	10	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	3	return	0	0	-1	0	returned	2026-05-28 20:28:00.125+00
46	3	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	3	return	0	0	-1	0	returned	2026-05-28 20:28:00.125+00
47	2	01a2ff8e-e67e-72b0-911c-cbe2bab3d5b4	1	hold	0	1	0	9007199254740993	fenced	2026-05-28 20:28:00.125+00
48	14	\N	0	stock	9	0	0	0	창고	2026-05-28 20:28:00.125+00
49	15	\N	0	stock	1	0	0	0	창고	2026-05-28 20:28:00.125+00
50	15	01a2ff8e-e689-77dc-bca0-cd6bb8e8c3c3	1	hold	0	1	0	0	unwanted	2026-05-28 20:28:00.125+00
51	15	\N	0	stock	0	0	0	0	창고	2026-05-28 20:28:00.125+00
52	15	01a2ff8e-e689-77dc-bca0-cd6bb8e8c3c3	2	cancel	0	-1	0	0	창고: 공연 취소	2026-05-28 20:28:00.125+00
53	14	01a2ff8e-e68f-7b67-bca0-b7473a203b93	1	hold	0	1	0	0	collector	2026-05-28 20:28:00.125+00
54	14	01a2ff8e-e68f-7b67-bca0-b7473a203b93	2	cancel	0	-1	0	0	collector	2026-05-28 20:28:00.125+00
55	14	01a2ff8e-e693-7c0a-9b6d-19cfe8df455f	1	hold	0	3	0	0	collector	2026-05-28 20:28:00.125+00
56	14	01a2ff8e-e693-7c0a-9b6d-19cfe8df455f	2	confirm	0	-3	3	0	collector	2026-05-28 20:28:00.125+00
57	14	01a2ff8e-e693-7c0a-9b6d-19cfe8df455f	3	return	0	0	-3	0	collector	2026-05-28 20:28:00.125+00
58	14	01a2ff8e-e6a1-70d3-a380-d5cb61eca32a	1	hold	0	2	0	0	collector	2026-05-28 20:28:00.125+00
59	14	01a2ff8e-e6a1-70d3-a380-d5cb61eca32a	2	confirm	0	-2	2	0	collector	2026-05-28 20:28:00.125+00
60	16	\N	0	stock	9	0	0	0	창고	2026-05-28 20:28:00.125+00
61	16	01a2ff8e-e6a7-7a2a-ab47-5e6614b166d2	1	hold	0	1	0	0	leaver	2026-05-28 20:28:00.125+00
62	16	01a2ff8e-e6a7-7a2a-ab47-5e6614b166d2	2	cancel	0	-1	0	0	leaver	2026-05-28 20:28:00.125+00
63	16	01a2ff8e-e6ae-744a-91b9-44efe0913353	1	hold	0	1	0	0	editor	2026-05-28 20:28:00.125+00
64	16	01a2ff8e-e6ae-744a-91b9-44efe0913353	2	cancel	0	-1	0	0	editor	2026-05-28 20:28:00.125+00
65	16	01a2ff8e-e6b1-73ec-b097-af70af4097a5	1	hold	0	2	0	0	editor	2026-05-28 20:28:00.125+00
66	16	01a2ff8e-e6b1-73ec-b097-af70af4097a5	2	confirm	0	-2	2	0	editor	2026-05-28 20:28:00.125+00
67	16	01a2ff8e-e6b1-73ec-b097-af70af4097a5	3	return	0	0	-2	0	editor	2026-05-28 20:28:00.125+00
68	16	01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	1	hold	0	3	0	0	editor	2026-05-28 20:28:00.125+00
69	16	01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	2	confirm	0	-3	3	0	editor	2026-05-28 20:28:00.125+00
70	16	01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	3	return	0	0	-3	0	editor	2026-05-28 20:28:00.125+00
71	16	01a2ff8e-e6c4-77fb-a697-fbebcf32f685	1	hold	0	1	0	0	editor	2026-05-28 20:28:00.125+00
72	16	01a2ff8e-e6c4-77fb-a697-fbebcf32f685	2	confirm	0	-1	1	0	editor	2026-05-28 20:28:00.125+00
73	16	\N	0	stock	-2	0	0	0	write-off: order 01a2ff8e-e6ae-744a-91b9-44efe0913353	2026-05-28 20:28:00.125+00
74	16	01a2ff8e-e6c8-76c6-895d-8c3706b327e3	1	hold	0	1	0	0	editor	2026-05-28 20:28:00.125+00
75	17	\N	0	stock	1	0	0	0	창고	2026-05-28 20:28:00.125+00
76	18	\N	0	stock	1	0	0	0	창고	2026-05-28 20:28:00.125+00
77	19	\N	0	stock	1	0	0	0	창고	2026-05-28 20:28:00.125+00
78	20	\N	0	stock	1	0	0	0	창고	2026-05-28 20:28:00.125+00
79	21	\N	0	stock	1	0	0	0	창고	2026-05-28 20:28:00.125+00
80	18	01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	1	hold	0	1	0	0	party	2026-05-28 20:28:00.125+00
81	19	01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	1	hold	0	1	0	0	party	2026-05-28 20:28:00.125+00
82	18	01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	2	confirm	0	-1	1	0	party	2026-05-28 20:28:00.125+00
83	19	01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	2	confirm	0	-1	1	0	party	2026-05-28 20:28:00.125+00
84	18	01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	3	return	0	0	-1	0	party	2026-05-28 20:28:00.125+00
85	19	01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	3	return	0	0	-1	0	party	2026-05-28 20:28:00.125+00
86	19	01a2ff8e-e6e4-761d-aa5c-955d4b0610b5	1	hold	0	1	0	0	party	2026-05-28 20:28:00.125+00
87	20	01a2ff8e-e6e4-761d-aa5c-955d4b0610b5	1	hold	0	1	0	0	party	2026-05-28 20:28:00.125+00
88	19	01a2ff8e-e6e4-761d-aa5c-955d4b0610b5	2	confirm	0	-1	1	0	party	2026-05-28 20:28:00.125+00
89	20	01a2ff8e-e6e4-761d-aa5c-955d4b0610b5	2	confirm	0	-1	1	0	party	2026-05-28 20:28:00.125+00
90	4	01a2ff8e-e6e7-70dc-a9d0-9da6bef9860f	1	hold	0	2	0	0	served	2026-05-28 20:28:00.125+00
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
4	7	1799583885061-0	8
\.


--
-- Data for Name: request; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.request (caller, key, operation, fingerprint, state, reservation_id, bucket_id, partition, number, claim, queued_at, answer, asker, since) FROM stdin;
operator	restockcounted티셔츠입고 20	restock	fca64aa3531305a5716da05d06adb20a	done	\N	3	\N	\N	\N	\N	\N	\N	infinity
operator	restockcounted티셔츠입고 -3	restock	fca64abe421305a5716da05d06be2e8c	done	\N	3	\N	\N	\N	\N	\N	\N	infinity
operator	restockcounted콘서트 🎫입고 5	restock	380781082fc1b2d1a23623af7b905879	done	\N	4	\N	\N	\N	\N	\N	\N	infinity
operator	restockcountedcafé입고 1	restock	204a0654243bda3dad6eb7420a2247a5	done	\N	1	\N	\N	\N	\N	\N	\N	infinity
operator	restockcountedcafé입고 2	restock	336463b10cd9922f8d3aa4550d2505ab	done	\N	2	\N	\N	\N	\N	\N	\N	infinity
operator	restockseatThéâtre가-1입고 1	restock	8f810d8e88ae87119587cb57c6d69d22	done	\N	7	\N	\N	\N	\N	\N	\N	infinity
operator	restockseatThéâtre가-2입고 1	restock	a4763fd8daae87119584534bc9618ce1	done	\N	8	\N	\N	\N	\N	\N	\N	infinity
operator	restockseatThéâtre가-3입고 1	restock	48a81e4e4cae871195808060490bfc28	done	\N	9	\N	\N	\N	\N	\N	\N	infinity
operator	restockseatThéâtre가-4입고 1	restock	59a8fc92aeae8711957d071d00ffa557	done	\N	10	\N	\N	\N	\N	\N	\N	infinity
operator	restockseatThéâtre가-5입고 1	restock	6e7fe146c0ae871195798f07a4434dfe	done	\N	11	\N	\N	\N	\N	\N	\N	infinity
operator	restocknightDoppelzimmer Süd2026-12-31입고 4	restock	f505f686aa51a2821f4cf621e079b323	done	\N	12	\N	\N	\N	\N	\N	\N	infinity
operator	restocknightDoppelzimmer Süd2027-01-01입고 4	restock	1a026bbd0e48b6ad186facdcad896b7f	done	\N	13	\N	\N	\N	\N	\N	\N	infinity
swept	cart	reserve	3a2e3cfb005700eecdc042d91579567d	done	01a2ff8e-e604-7664-9be1-9e1f6bb7a49b	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
refunded	cart	reserve	d6fcf4ef91fbae05989b001b92c796b4	done	01a2ff8e-e611-7bf6-bd76-ff4a8c837fa1	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
late	cart	reserve	d6fcf4ef91fbae05989b001b92c796b4	done	01a2ff8e-e619-7d11-a718-914eb0726033	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:26:40.125+00
late	confirm01a2ff8e-e619-72ee-98e7-6eb14f8d9fcc결제	confirm	58c39e650a6d8ce106496c6670417a82	done	01a2ff8e-e619-72ee-98e7-6eb14f8d9fcc	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
overdue	cart	reserve	d6fcf4ef91fbae05989b001b92c796b4	done	01a2ff8e-e646-7b85-aa61-3aa3414758b3	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
Zoë "O'Neil" \\ 김	cart	reserve	99632c03124ae089ea2b8642722a2a6e	done	01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
extended	cart	reserve	04baaa528fd6ced3d0e7f26c1e757c9f	done	01a2ff8e-e64b-7cc4-86ff-d28070521585	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
confirmed	cart	reserve	8f4274283ee173c3d973646ae829fa3e	done	01a2ff8e-e64d-7b88-8594-3a5f040cca2b	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
cancelled	cart	reserve	61a9d206c82005b9599aa432dddbe0c3	done	01a2ff8e-e64f-7a88-99ea-d71d0bb6a371	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
returned	cart	reserve	fce3d71297fc6de17ce746d2b45de4b4	done	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:40.125+00
extended	extend01a2ff8e-e64b-733b-b900-2d7f8fadea7a연장	extend	07f182cec7a33c25dcc6d99773369a6a	done	01a2ff8e-e64b-7cc4-86ff-d28070521585	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
extended	extend01a2ff8e-e64b-733b-b900-2d7f8fadea7a또 연장	extend	47947ea64feb68349d0e57b210c9936e	done	01a2ff8e-e64b-7cc4-86ff-d28070521585	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
confirmed	confirm01a2ff8e-e64d-7477-ba6b-c5a0fbf335d4결제	confirm	6b48431edfb3170f7e3594a43cecc37b	done	01a2ff8e-e64d-7b88-8594-3a5f040cca2b	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
cancelled	cancel01a2ff8e-e64f-7577-a615-28e2f4495c8e취소	cancel	bf76099cddd75635b5611a6a28d3419a	done	01a2ff8e-e64f-7a88-99ea-d71d0bb6a371	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
returned	confirm01a2ff8e-e651-7161-90fe-413823b3b528결제	confirm	a2d835fddf4d373a07ff8d2679b9281f	done	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:27:50.125+00
returned	partial-return01a2ff8e-e651-7161-90fe-413823b3b528반품	partial-return	bdc5b462e61786578c370c04a5ced5e3	done	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	\N	\N	\N	\N	\N	\N	\N	infinity
returned	return01a2ff8e-e651-7161-90fe-413823b3b528반품	return	f6ec72d0583a6dcfdaa81cf641429c06	done	01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	\N	\N	\N	\N	\N	\N	\N	infinity
fenced	줄	reserve	none	done	01a2ff8e-e67e-72b0-911c-cbe2bab3d5b4	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
unwanted	cart	reserve	4083cb69f78d56f90dafcd7595afce31	done	01a2ff8e-e689-77dc-bca0-cd6bb8e8c3c3	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
collector	cart	reserve	5515537756cac88f4589d02650083118	done	01a2ff8e-e68f-7b67-bca0-b7473a203b93	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
collector	change01a2ff8e-e68f-7498-835f-48b8c5dfc46c변경	change	139c46d483aef05d8804e564cdd88d9b	done	01a2ff8e-e693-7c0a-9b6d-19cfe8df455f	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
collector	confirm01a2ff8e-e693-73f5-a492-e6301720baa0주문	confirm	fbaa522164c2225221192163ece97b24	done	01a2ff8e-e693-7c0a-9b6d-19cfe8df455f	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
collector	partial-return01a2ff8e-e693-73f5-a492-e6301720baa0반품	partial-return	ab29d52d57e22716e3c93d17f555e8d5	done	01a2ff8e-e6a1-70d3-a380-d5cb61eca32a	\N	\N	\N	\N	\N	\N	\N	infinity
leaver	cart	reserve	186795fcd2118747e9ce59fb89e6942c	done	01a2ff8e-e6a7-7a2a-ab47-5e6614b166d2	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
leaver	edit-cart01a2ff8e-e6a7-75d5-94b8-a199eb4e992d비움	edit-cart	769a6aae4b48a9f79157eb1b92ea031d	done	01a2ff8e-e6a7-7a2a-ab47-5e6614b166d2	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
editor	cart	reserve	186795fcd2118747e9ce59fb89e6942c	done	01a2ff8e-e6ae-744a-91b9-44efe0913353	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
editor	edit-cart01a2ff8e-e6ae-744a-91b9-44efe0913353더	edit-cart	7de1567df2df392d544227222e28a4a9	done	01a2ff8e-e6b1-73ec-b097-af70af4097a5	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
editor	edit-cart01a2ff8e-e6ae-744a-91b9-44efe0913353그대로	edit-cart	4e252936d76fd82f4223bbbc0d4fdd1f	done	01a2ff8e-e6b1-73ec-b097-af70af4097a5	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
editor	confirm01a2ff8e-e6b1-73ec-b097-af70af4097a5대금	confirm	44a50aa6549489b4072e3cfe8aa12069	done	01a2ff8e-e6b1-73ec-b097-af70af4097a5	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
editor	exchange01a2ff8e-e6b1-73ec-b097-af70af4097a5교환	exchange	044307c2080e8b9529221c837614d77b	done	01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	\N	\N	\N	\N	\N	\N	\N	infinity
editor	partial-return01a2ff8e-e6b1-73ec-b097-af70af4097a5교환	partial-return	54cda5bbdca66cc6d2f22b4e9c214c77	done	01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	\N	\N	\N	\N	\N	\N	\N	infinity
editor	exchange01a2ff8e-e6b1-73ec-b097-af70af4097a5유지	exchange	d76c3080c1e1a8d033f4ce3d0e24ede0	done	01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	\N	\N	\N	\N	\N	\N	\N	infinity
editor	partial-return01a2ff8e-e6b1-73ec-b097-af70af4097a5유지	partial-return	54cda5bbdca66cc6d2f22b4e9c214c77	done	01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	\N	\N	\N	\N	\N	\N	\N	infinity
editor	exchange01a2ff8e-e6b1-73ec-b097-af70af4097a5파손	exchange	d76c3080c1e1a8d033f4ce3d0e24ede0	done	01a2ff8e-e6c4-77fb-a697-fbebcf32f685	\N	\N	\N	\N	\N	\N	\N	infinity
editor	partial-return01a2ff8e-e6b1-73ec-b097-af70af4097a5파손	partial-return	14af1347d7d07bc8ffd353eea0bf46b7	done	01a2ff8e-e6c4-77fb-a697-fbebcf32f685	\N	\N	\N	\N	\N	\N	\N	infinity
editor	재주문	reserve	75e10813b34a8ec03a97c182854777df	done	01a2ff8e-e6c8-76c6-895d-8c3706b327e3	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
party	명당	reserve	ea68a30988d6708a6f9719de19da25fa	done	01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
party	confirm01a2ff8e-e6d3-7042-842b-2e66282382b5표	confirm	30ff1c28a81f5eb74beb5e24fab9b42a	done	01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	\N	\N	\N	\N	\N	\N	\N	2026-05-28 20:28:00.125+00
party	exchange01a2ff8e-e6d3-7042-842b-2e66282382b5교환	exchange	5fdaada8c06403e76f2e808144499cd6	done	01a2ff8e-e6e4-761d-aa5c-955d4b0610b5	\N	\N	\N	\N	\N	\N	\N	infinity
withdrawn	줄	reserve	9071537e10d4e02c3174832fa041354e	withdrawn	\N	\N	4	5	\N	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
served	줄	reserve	01671aca32ed80c37b02795074ad12b5	done	01a2ff8e-e6e7-70dc-a9d0-9da6bef9860f	\N	4	1	\N	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
not now	줄	reserve	6a249e1f8efaaf6fed9dd49b79d98853	refused	\N	\N	4	2	{"id":"01a2ff8e-e6f1-7c5a-acf6-88335b5e5218","ttl":300000000,"total":7200000000,"limit":10,"lines":[{"kind":"counted","item":"콘서트 🎫","label":"","night":"","quantity":4}]}	2026-05-28 20:28:00.125+00	{"outcome" : "short", "answer" : "[{\\"bucket\\" : {\\"kind\\" : \\"counted\\", \\"item\\" : \\"콘서트 🎫\\", \\"label\\" : \\"\\", \\"night\\" : \\"\\"}, \\"requested\\" : 4, \\"counts\\" : [5, 2, 0, 2, 0], \\"own\\" : 0, \\"others\\" : 2, \\"next\\" : 1780000380125000, \\"asOf\\" : 1780000080125000}]"}	0	2026-05-28 20:28:00.125+00
skipped	줄	reserve	9071537e10d4e02c3174832fa041354e	skipped	\N	\N	4	3	\N	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
failed	줄	reserve	9071537e10d4e02c3174832fa041354e	failed	\N	\N	4	4	\N	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
Zoë "O'Neil" \\ 김	줄	reserve	none	refused	\N	\N	4	6	{"id":"01a2ff8e-e708-7418-939a-a44fd75e7697","ttl":600000000,"total":1200000000,"limit":1,"lines":[{"kind":"counted","item":"콘서트 🎫","label":"","night":"","quantity":1}]}	2026-05-28 20:28:00.125+00	{"outcome" : "holdLimit", "answer" : "1"}	9223372036854775807	2026-05-28 20:28:00.125+00
collector	줄	reserve	none	refused	\N	\N	4	7	{"id":"01a2ff8e-e708-71cd-bc1f-0b8d20c60116","ttl":600000000,"total":1200000000,"limit":1,"lines":[{"kind":"counted","item":"한정판","label":"","night":"","quantity":2}]}	2026-05-28 20:28:00.125+00	{"outcome" : "short", "answer" : "[{\\"bucket\\" : {\\"kind\\" : \\"counted\\", \\"item\\" : \\"한정판\\", \\"label\\" : \\"\\", \\"night\\" : \\"\\"}, \\"requested\\" : 2, \\"own\\" : 0, \\"others\\" : 0, \\"asOf\\" : 1780000080125000, \\"opensAt\\" : null, \\"counts\\" : [1, 0, 0, 0, 0], \\"restriction\\" : {\\"buyerLimit\\" : {\\"limit\\" : 3, \\"current\\" : 2}}}]"}	9223372036854775807	2026-05-28 20:28:00.125+00
unwanted	줄	reserve	none	refused	\N	\N	4	8	{"id":"01a2ff8e-e708-7778-86b1-32402264ebe7","ttl":600000000,"total":1200000000,"limit":1,"lines":[{"kind":"seat","item":"Closed hall","label":"Row 10","night":"","quantity":1}]}	2026-05-28 20:28:00.125+00	{"outcome" : "short", "answer" : "[{\\"bucket\\" : {\\"kind\\" : \\"seat\\", \\"item\\" : \\"Closed hall\\", \\"label\\" : \\"Row 10\\", \\"night\\" : \\"\\"}, \\"requested\\" : 1, \\"own\\" : 0, \\"others\\" : 0, \\"asOf\\" : 1780000080125000, \\"opensAt\\" : null, \\"counts\\" : [0, 0, 0, 0, 0], \\"restriction\\" : {\\"closed\\" : {}}}]"}	9223372036854775807	2026-05-28 20:28:00.125+00
누락	줄	reserve	none	queued	\N	\N	4	9	{"id":"01a2ff8e-e71c-7f8e-b988-1ebaa002f48b","ttl":600000000,"total":1200000000,"limit":1,"lines":[{"kind":"night","item":"Doppelzimmer Süd","label":"","night":"2026-12-31","quantity":1},{"kind":"seat","item":"Théâtre","label":"가-5","night":"","quantity":1}]}	2026-05-28 20:28:00.125+00	\N	9223372036854775807	2026-05-28 20:28:00.125+00
대기	줄	reserve	b54854366e49dc8741d575a88d6c63f7	queued	\N	\N	4	10	{"id":"01a2ff8e-e71e-7325-b426-e04c384ca3b6","ttl":90500000,"total":7200000000,"limit":10,"lines":[{"kind":"counted","item":"콘서트 🎫","label":"","night":"","quantity":2}]}	2026-05-28 20:28:00.125+00	\N	0	2026-05-28 20:28:00.125+00
\.


--
-- Data for Name: reservation; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation (id, holder, state, expires_at, hard_deadline, created_at, resolved_at, reference, replaces, replaced_by, is_exchange) FROM stdin;
01a2ff8e-e619-7d11-a718-914eb0726033	late	expired	2026-05-28 20:26:50.125+00	2026-05-28 22:26:40.125+00	2026-05-28 20:26:40.125+00	2026-05-28 20:26:50.125+00	\N	\N	01a2ff8e-e619-72ee-98e7-6eb14f8d9fcc	f
01a2ff8e-e619-72ee-98e7-6eb14f8d9fcc	late	confirmed	2026-05-28 20:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:27:40.125+00	결제	01a2ff8e-e619-7d11-a718-914eb0726033	\N	f
01a2ff8e-e611-7bf6-bd76-ff4a8c837fa1	refunded	expired	2026-05-28 20:26:50.125+00	2026-05-28 22:26:40.125+00	2026-05-28 20:26:40.125+00	2026-05-28 20:26:50.125+00	\N	\N	\N	f
01a2ff8e-e604-7664-9be1-9e1f6bb7a49b	swept	expired	2026-05-28 20:26:50.125+00	2026-05-28 22:26:40.125+00	2026-05-28 20:26:40.125+00	2026-05-28 20:26:50.125+00	\N	\N	\N	f
01a2ff8e-e646-7b85-aa61-3aa3414758b3	overdue	held	2026-05-28 20:27:50.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	\N	\N	\N	\N	f
01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	Zoë "O'Neil" \\ 김	held	2026-05-28 20:32:40.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	\N	\N	\N	\N	f
01a2ff8e-e64b-7cc4-86ff-d28070521585	extended	held	2026-05-28 20:42:50.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	\N	\N	\N	\N	f
01a2ff8e-e64d-7b88-8594-3a5f040cca2b	confirmed	confirmed	2026-05-28 20:32:40.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:27:50.125+00	결제	\N	\N	f
01a2ff8e-e64f-7a88-99ea-d71d0bb6a371	cancelled	cancelled	2026-05-28 20:32:40.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:27:50.125+00	\N	\N	\N	f
01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	returned	returned	2026-05-28 20:32:40.125+00	2026-05-28 22:27:40.125+00	2026-05-28 20:27:40.125+00	2026-05-28 20:28:00.125+00	결제	\N	\N	f
01a2ff8e-e67e-72b0-911c-cbe2bab3d5b4	fenced	held	2026-05-28 20:38:00.125+00	2026-05-28 20:48:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	\N	\N	f
01a2ff8e-e689-77dc-bca0-cd6bb8e8c3c3	unwanted	cancelled	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	\N	f
01a2ff8e-e68f-7b67-bca0-b7473a203b93	collector	cancelled	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	01a2ff8e-e693-7c0a-9b6d-19cfe8df455f	f
01a2ff8e-e693-7c0a-9b6d-19cfe8df455f	collector	returned	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	주문	01a2ff8e-e68f-7b67-bca0-b7473a203b93	01a2ff8e-e6a1-70d3-a380-d5cb61eca32a	f
01a2ff8e-e6a1-70d3-a380-d5cb61eca32a	collector	confirmed	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	주문	01a2ff8e-e693-7c0a-9b6d-19cfe8df455f	\N	f
01a2ff8e-e6a7-7a2a-ab47-5e6614b166d2	leaver	cancelled	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	\N	f
01a2ff8e-e6ae-744a-91b9-44efe0913353	editor	cancelled	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	01a2ff8e-e6b1-73ec-b097-af70af4097a5	f
01a2ff8e-e6b1-73ec-b097-af70af4097a5	editor	returned	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	대금	01a2ff8e-e6ae-744a-91b9-44efe0913353	01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	f
01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	editor	returned	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	대금	01a2ff8e-e6b1-73ec-b097-af70af4097a5	01a2ff8e-e6c4-77fb-a697-fbebcf32f685	t
01a2ff8e-e6c4-77fb-a697-fbebcf32f685	editor	confirmed	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	대금	01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	\N	f
01a2ff8e-e6c8-76c6-895d-8c3706b327e3	editor	held	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	\N	\N	f
01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	party	returned	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	표	\N	01a2ff8e-e6e4-761d-aa5c-955d4b0610b5	f
01a2ff8e-e6e4-761d-aa5c-955d4b0610b5	party	confirmed	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	2026-05-28 20:28:00.125+00	표	01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	\N	t
01a2ff8e-e6e7-70dc-a9d0-9da6bef9860f	served	held	2026-05-28 20:33:00.125+00	2026-05-28 22:28:00.125+00	2026-05-28 20:28:00.125+00	\N	\N	\N	\N	f
\.


--
-- Data for Name: reservation_feed_consumer; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation_feed_consumer (name, bookmark, token) FROM stdin;
영수증	b22-c1f8f5bc851babb7	9007199254740993
\.


--
-- Data for Name: reservation_item; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation_item (item, buyer_limit, limited_at, closed, attributes, opens_at, closes_at, scheduled_at) FROM stdin;
한정판	3	2026-05-28 20:28:00.125+00	f	{"name":"Zoë \\"O'Neil\\" \\\\ 김","종류":""}	\N	\N	1970-01-01 00:00:00+00
Closed hall	\N	1970-01-01 00:00:00+00	t	{}	\N	\N	1970-01-01 00:00:00+00
opera	\N	2026-05-28 20:28:00.125+00	f	{}	1970-01-01 00:00:01+00	2096-10-02 07:06:40.25+00	2026-05-28 20:28:00.125+00
preview	\N	2026-05-28 20:28:00.125+00	f	{}	2096-10-02 07:06:40.25+00	\N	2026-05-28 20:28:00.125+00
\.


--
-- Data for Name: reservation_layout; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation_layout (item, version) FROM stdin;
opera	1
\.


--
-- Data for Name: reservation_line; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation_line (reservation_id, bucket_id, quantity, exclusive, state, expires_at) FROM stdin;
01a2ff8e-e619-7d11-a718-914eb0726033	3	1	f	ended	2026-05-28 20:26:50.125+00
01a2ff8e-e619-72ee-98e7-6eb14f8d9fcc	3	1	f	sold	2026-05-28 20:27:40.125+00
01a2ff8e-e611-7bf6-bd76-ff4a8c837fa1	3	1	f	ended	2026-05-28 20:26:50.125+00
01a2ff8e-e604-7664-9be1-9e1f6bb7a49b	8	1	t	ended	2026-05-28 20:26:50.125+00
01a2ff8e-e604-7664-9be1-9e1f6bb7a49b	3	1	f	ended	2026-05-28 20:26:50.125+00
01a2ff8e-e646-7b85-aa61-3aa3414758b3	3	1	f	held	2026-05-28 20:27:50.125+00
01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	12	1	f	held	2026-05-28 20:32:40.125+00
01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	13	1	f	held	2026-05-28 20:32:40.125+00
01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	7	1	t	held	2026-05-28 20:32:40.125+00
01a2ff8e-e649-78a0-8eaf-96ebc30dfde7	3	2	f	held	2026-05-28 20:32:40.125+00
01a2ff8e-e64b-7cc4-86ff-d28070521585	3	1	f	held	2026-05-28 20:42:50.125+00
01a2ff8e-e64d-7b88-8594-3a5f040cca2b	12	1	f	sold	2026-05-28 20:32:40.125+00
01a2ff8e-e64d-7b88-8594-3a5f040cca2b	13	1	f	sold	2026-05-28 20:32:40.125+00
01a2ff8e-e64d-7b88-8594-3a5f040cca2b	8	1	t	sold	2026-05-28 20:32:40.125+00
01a2ff8e-e64f-7a88-99ea-d71d0bb6a371	9	1	t	ended	2026-05-28 20:32:40.125+00
01a2ff8e-e64f-7a88-99ea-d71d0bb6a371	3	1	f	ended	2026-05-28 20:32:40.125+00
01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	10	1	t	ended	2026-05-28 20:32:40.125+00
01a2ff8e-e651-7e9e-af01-bec7dc4c4ad7	3	1	f	ended	2026-05-28 20:32:40.125+00
01a2ff8e-e67e-72b0-911c-cbe2bab3d5b4	2	1	f	held	2026-05-28 20:38:00.125+00
01a2ff8e-e689-77dc-bca0-cd6bb8e8c3c3	15	1	t	ended	2026-05-28 20:33:00.125+00
01a2ff8e-e68f-7b67-bca0-b7473a203b93	14	1	f	ended	2026-05-28 20:33:00.125+00
01a2ff8e-e693-7c0a-9b6d-19cfe8df455f	14	3	f	ended	2026-05-28 20:33:00.125+00
01a2ff8e-e6a1-70d3-a380-d5cb61eca32a	14	2	f	sold	2026-05-28 20:28:00.125+00
01a2ff8e-e6a7-7a2a-ab47-5e6614b166d2	16	1	f	ended	2026-05-28 20:33:00.125+00
01a2ff8e-e6ae-744a-91b9-44efe0913353	16	1	f	ended	2026-05-28 20:33:00.125+00
01a2ff8e-e6b1-73ec-b097-af70af4097a5	16	2	f	ended	2026-05-28 20:33:00.125+00
01a2ff8e-e6bc-70fc-ba01-6c7d91e7a2ab	16	3	f	ended	2026-05-28 20:28:00.125+00
01a2ff8e-e6c4-77fb-a697-fbebcf32f685	16	1	f	sold	2026-05-28 20:28:00.125+00
01a2ff8e-e6c8-76c6-895d-8c3706b327e3	16	1	f	held	2026-05-28 20:33:00.125+00
01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	18	1	t	ended	2026-05-28 20:33:00.125+00
01a2ff8e-e6d3-7fbd-bbd4-d199d7dc7d4a	19	1	t	ended	2026-05-28 20:33:00.125+00
01a2ff8e-e6e4-761d-aa5c-955d4b0610b5	19	1	t	sold	2026-05-28 20:28:00.125+00
01a2ff8e-e6e4-761d-aa5c-955d4b0610b5	20	1	t	sold	2026-05-28 20:28:00.125+00
01a2ff8e-e6e7-70dc-a9d0-9da6bef9860f	4	2	f	held	2026-05-28 20:33:00.125+00
\.


--
-- Data for Name: reservation_refused_payment; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation_refused_payment (purchase, payment, at) FROM stdin;
01a2ff8e-e611-7409-8289-00b5737c805e	환불	2026-05-28 20:27:40.125+00
\.


--
-- Data for Name: reservation_seat; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation_seat (item, label, section, row_name, number, place, row_order, rank) FROM stdin;
opera	가1	1층	가	1번	1	0	\N
opera	가2	1층	가	2번	2	0	1
opera	가3	1층	가	3번	3	0	\N
opera	가4	1층	가	4번	4	0	\N
\.


--
-- Data for Name: reservation_terms_version; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.reservation_terms_version (kind, version) FROM stdin;
close	70413862747532
set	125582870996246
\.


--
-- Data for Name: schema_version; Type: TABLE DATA; Schema: reservations; Owner: -
--

COPY reservations.schema_version (version, usable_from, at) FROM stdin;
6	6	2026-05-28 20:26:40.125+00
7	6	2026-05-28 20:26:40.125+00
8	6	2026-05-28 20:26:40.125+00
9	6	2026-05-28 20:26:40.125+00
10	6	2026-05-28 20:26:40.125+00
11	6	2026-05-28 20:26:40.125+00
12	6	2026-05-28 20:26:40.125+00
\.


--
-- Name: bucket_id_seq; Type: SEQUENCE SET; Schema: reservations; Owner: -
--

SELECT pg_catalog.setval('reservations.bucket_id_seq', 21, true);


--
-- Name: ledger_sequence_seq; Type: SEQUENCE SET; Schema: reservations; Owner: -
--

SELECT pg_catalog.setval('reservations.ledger_sequence_seq', 90, true);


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
-- Name: reservation_feed_consumer reservation_feed_consumer_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation_feed_consumer
    ADD CONSTRAINT reservation_feed_consumer_pkey PRIMARY KEY (name);


--
-- Name: reservation_item reservation_item_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation_item
    ADD CONSTRAINT reservation_item_pkey PRIMARY KEY (item);


--
-- Name: reservation_layout reservation_layout_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation_layout
    ADD CONSTRAINT reservation_layout_pkey PRIMARY KEY (item);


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
-- Name: reservation_refused_payment reservation_refused_payment_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation_refused_payment
    ADD CONSTRAINT reservation_refused_payment_pkey PRIMARY KEY (purchase, payment);


--
-- Name: reservation_seat reservation_seat_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation_seat
    ADD CONSTRAINT reservation_seat_pkey PRIMARY KEY (item, label);


--
-- Name: reservation_terms_version reservation_terms_version_pkey; Type: CONSTRAINT; Schema: reservations; Owner: -
--

ALTER TABLE ONLY reservations.reservation_terms_version
    ADD CONSTRAINT reservation_terms_version_pkey PRIMARY KEY (kind);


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
-- Name: reservation_by_state; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX reservation_by_state ON reservations.reservation USING btree (state, id) WHERE (resolved_at IS NOT NULL);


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
-- Name: reservation_line_resolved; Type: INDEX; Schema: reservations; Owner: -
--

CREATE INDEX reservation_line_resolved ON reservations.reservation_line USING btree (bucket_id, reservation_id) WHERE (state <> 'held'::text);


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


