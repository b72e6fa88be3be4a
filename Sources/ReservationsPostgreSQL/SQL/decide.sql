-- Decides a batch of requests from a waiting line.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Admits claims in the JSON form in which the waiting line stores them. A member whose claim is NULL keeps the outcome
-- that was passed in.
CREATE OR REPLACE FUNCTION admit_queued(
    p_holders text[], p_claims jsonb[], INOUT outcomes text[],
    OUT answers text[], OUT ids uuid[], OUT ttls bigint[], OUT totals bigint[], OUT moment timestamptz
) LANGUAGE plpgsql AS $$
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

-- The buckets that caused these refusals and have overdue holds, as JSON, or NULL if there are none.
CREATE OR REPLACE FUNCTION overdue_buckets(p_outcomes text[], p_answers text[]) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    RETURN (
        SELECT jsonb_agg(DISTINCT s->'bucket')::text
        FROM (SELECT DISTINCT t.answer FROM unnest(p_outcomes, p_answers) AS t(outcome, answer) WHERE t.outcome = 'short') a,
            jsonb_array_elements(a.answer::jsonb) s
        WHERE (s->'counts'->>1)::bigint > (s->>'own')::bigint + (s->>'others')::bigint);
END
$$;

-- Decides requests in the order of the arrays. The first row gives the result of the batch:
-- 'decided' comes with the greatest request number that has been served.
-- 'superseded' means that the partition has another owner or is at another position.
-- 'overdue' comes with the buckets whose overdue holds block requests. It is not returned if p_final is set.
-- The last two change nothing. After 'decided', there is one row for each request that was still waiting, with its
-- index in the arrays, its outcome and its answer.
-- Lock order: the partition, requests, holders, buckets by ascending id.
CREATE OR REPLACE FUNCTION decide(
    p_partition int, p_token bigint, p_from text, p_through text,
    p_callers text[], p_keys text[], p_numbers bigint[], p_treatments text[], p_final boolean
) RETURNS TABLE (
    place bigint, word text, served_through bigint, answer text, reservation uuid, created bigint, expires bigint,
    deadline bigint
) LANGUAGE plpgsql AS $$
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
