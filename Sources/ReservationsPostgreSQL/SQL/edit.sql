-- Edits orders, one or many in a transaction. See `OrderStore.replace`.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.
--
-- A batch edits only holds, or only sales (p_is_sale). Its members and lines are parallel arrays, as in admit.sql.
-- Member m ends the reservation ids[m], and creates successors[m] with its lines. Without a successor, it only ends the
-- reservation or, if it has lines, only stores its keys.
-- A change is a bucket whose quantity a member alters. Only those buckets are locked, because no other counter moves.

-- Locks the holders and the reservations of the undecided members, and refuses those in the wrong state. Returns the
-- expiry of each reservation.
CREATE OR REPLACE FUNCTION lock_edited(
    p_is_sale boolean, p_ids uuid[], p_holders text[], p_waits boolean, INOUT outcomes text[], OUT ends timestamptz[]
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Compares the members' lines with those of their reservations, without locking a bucket. Member m has the changes
-- firsts[m] to lasts[m]. Each change has its bucket (NULL if it does not exist), its line (NULL if none is left), and
-- the further units, which are negative for units that the member gives up.
-- `doubtful` lists the members that a bucket or an item's terms may refuse, and `limited` those that add units of an
-- item with a limit per buyer.
CREATE OR REPLACE FUNCTION list_changes(
    p_members int[], p_ids uuid[], p_firsts int[], p_lasts int[], p_buckets bigint[], p_quantities bigint[], p_token bigint,
    OUT firsts int[], OUT lasts int[], OUT buckets bigint[], OUT lines int[], OUT more bigint[], OUT doubtful int[], OUT limited int[]
) LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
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

-- Returns the reason why one member cannot make its changes now, or NULL if there is none. Writes nothing.
CREATE OR REPLACE FUNCTION edit_refusal(
    p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[],
    p_changed bigint[], p_lines int[], p_more bigint[], p_token bigint,
    OUT outcome text, OUT answer text
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Returns those of the members that can be written before the turn, by the rules of `clear_claims` and `end_holds`.
CREATE OR REPLACE FUNCTION clear_edits(
    p_members int[], p_is_sale boolean, p_ends timestamptz[], p_write_off_actors text[],
    p_firsts int[], p_lasts int[], p_changed bigint[], p_more bigint[]
) RETURNS int[] LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Locks the changed buckets of the undecided members, and returns the members whose changes fit, in their order. The
-- others stay undecided, unless a bucket was skipped or their hold has expired during the wait.
CREATE OR REPLACE FUNCTION admit_edits(
    p_is_sale boolean, p_holders text[], p_ends timestamptz[], p_write_off_actors text[], p_items text[],
    p_firsts int[], p_lasts int[], p_changed bigint[], p_lines int[], p_more bigint[], p_token bigint,
    INOUT outcomes text[], OUT members int[], OUT moment timestamptz
) LANGUAGE plpgsql AS $$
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

-- Writes the edits of these members, except for the buckets' counters, and returns their answers. p_fences has the
-- ledger's fencing token for each line.
CREATE OR REPLACE FUNCTION write_edits(
    p_members int[], p_is_sale boolean, p_ids uuid[], p_successors uuid[], p_are_exchanges boolean[], p_actors text[],
    p_ends timestamptz[], p_firsts int[], p_lasts int[], p_kinds text[], p_buckets bigint[], p_quantities bigint[], p_fences bigint[],
    p_moment timestamptz
) RETURNS text[] LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Moves the counters by the changes of these members. With p_locks_last, it first takes the turn and locks the buckets.
CREATE OR REPLACE FUNCTION count_edits(
    p_members int[], p_is_sale boolean, p_ends timestamptz[], p_firsts int[], p_lasts int[], p_changed bigint[], p_more bigint[],
    p_token bigint, p_locks_last boolean
) RETURNS void LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Lowers each bucket's capacity by the units that one member gives up. The caller has locked the buckets.
CREATE OR REPLACE FUNCTION write_off_changes(p_changed bigint[], p_more bigint[], p_actor text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    FOR n IN 1..cardinality(p_changed) LOOP
        CONTINUE WHEN p_more[n] > 0;
        UPDATE bucket b SET capacity = b.capacity + p_more[n], version = b.version + 1 WHERE b.id = p_changed[n];
        INSERT INTO ledger (bucket_id, phase, kind, capacity_delta, actor) VALUES (p_changed[n], 0, 'stock', p_more[n], p_actor);
    END LOOP;
END
$$;

-- Decides the undecided members, and writes their edits. The caller has locked their requests. A refusal that needs no
-- bucket's lock takes neither that lock nor the turn.
CREATE OR REPLACE FUNCTION decide_edits(
    p_is_sale boolean, p_ids uuid[], p_holders text[], p_successors uuid[], p_are_exchanges boolean[], p_actors text[],
    p_write_off_actors text[], p_firsts int[], p_lasts int[],
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_token bigint, p_waits boolean,
    INOUT outcomes text[], OUT answers text[]
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Runs as its own transaction. Returns an outcome and an answer for each member. A member with the outcome 'again' has
-- changed nothing and must retry. A member may have several keys, so p_owners names the member of each key.
-- Only a batch of one may have p_waits, and then waits for its holder and its reservation.
-- With p_token, the buckets that a member takes units from must have seen no greater token, and store this one.
-- Lock order: requests, holders, reservations, the turn, buckets by ascending id.
CREATE OR REPLACE FUNCTION edit_batch(
    p_is_sale boolean, p_ids uuid[], p_holders text[], p_successors uuid[], p_are_exchanges boolean[], p_actors text[],
    p_write_off_actors text[], p_firsts int[], p_lasts int[],
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[],
    p_owners int[], p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[], p_token bigint, p_waits boolean,
    OUT outcomes text[], OUT answers text[]
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Processes of 2.0.0 send each edit to this function.
CREATE OR REPLACE FUNCTION edit_reservation(
    p_id uuid, p_holder text, p_is_return boolean, p_is_exchange boolean, p_new uuid, p_actor text, p_write_off_actor text,
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[],
    p_caller text, p_keys text[], p_operations text[], p_fingerprints text[],
    OUT outcome text, OUT answer text
) LANGUAGE plpgsql AS $$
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
