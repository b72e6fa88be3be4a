-- Creates holds for one claim or a batch of claims, with their idempotency keys. admit.sql explains a batch's arrays.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Returns the stored result for this key, or else the existing reservation with this id. NULL if there is neither.
CREATE OR REPLACE FUNCTION known_claim(
    p_id uuid, p_holder text, p_caller text, p_key text, p_operation text, p_fingerprint text,
    OUT outcome text, OUT answer text
) LANGUAGE plpgsql AS $$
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

-- Refuses the members whose carts cannot be held. It takes no locks and writes nothing, because thousands of buyers may
-- ask for an item that is sold out. A member whose key or id is already known stays undecided.
CREATE OR REPLACE FUNCTION refuse_early(
    p_ids uuid[], p_holders text[], p_limits bigint[], p_firsts int[], p_lasts int[],
    p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[],
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_versions bigint[],
    p_is_possible boolean[], p_token bigint,
    OUT outcomes text[], OUT answers text[]
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Records the members' keys before their effect, in a fixed order, and locks the keys that already exist. If several
-- members have the same key, only the first appears in the results. Both results are NULL if another transaction has
-- kept a key locked for lock_timeout.
CREATE OR REPLACE FUNCTION lock_requests(
    p_members int[], p_ids uuid[], p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[],
    OUT written int[], OUT existing int[]
) LANGUAGE plpgsql AS $$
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

-- Runs as its own transaction. Returns an outcome and an answer for each member, and the time at which the holds begin.
-- A hold that begins at another time has that time as its answer.
-- A member with the outcome 'again' has changed nothing and must retry. Each strategy passes its own parameter:
--   pessimistic   p_lock_timeout limits the wait for a lock
--   optimistic    p_versions: a cart is held only if its buckets have not changed since they were read
--   fenced        p_token: a cart is held only if its buckets have seen no greater token, and stores this token in them
-- Lock order: requests, holders, buckets. The turn comes before the buckets. Functions are called in assignments, which
-- avoids starting an executor for each call.
CREATE OR REPLACE FUNCTION claim_batch(
    p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_limits bigint[], p_firsts int[], p_lasts int[],
    p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[],
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_versions bigint[],
    p_token bigint, p_lock_timeout text,
    OUT outcomes text[], OUT answers text[], OUT created bigint
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Runs a batch of one as its own transaction. It always locks first and ignores p_locks_first. Times are in
-- microseconds.
CREATE OR REPLACE FUNCTION claim(
    p_id uuid, p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[],
    p_ttl bigint, p_total bigint, p_limit bigint,
    p_locks_first boolean, p_lock_timeout text, p_token bigint, p_versions bigint[],
    p_caller text, p_key text, p_operation text, p_fingerprint text,
    OUT outcome text, OUT answer text, OUT created bigint, OUT expires bigint, OUT deadline bigint
) LANGUAGE plpgsql AS $$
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
