-- Admission decides which claims get their units. Single calls, batches and waiting lines all use these functions.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.
--
-- A batch is two groups of parallel arrays. One group has an element for each member (a claim in the batch): ids,
-- holders, ttls, totals, limits, firsts and lasts. The other has an element for each line: kinds, items, labels,
-- nights, quantities and versions. Member m requests the lines firsts[m] to lasts[m], and members with equal carts
-- share their lines. `outcomes` is NULL for each member that is not decided yet.

-- The first of these buckets that has seen a greater token, as JSON, or NULL if there is none.
CREATE OR REPLACE FUNCTION stale_fence(p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_token bigint) RETURNS text
    LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Returns the reason why a cart cannot be held now, or NULL if there is none. Writes nothing. The reasons are checked
-- in the order of the store's contract: the holder's limit, a stale fence, a changed version, shortages, and an item
-- that is off sale.
CREATE OR REPLACE FUNCTION claim_refusal(
    p_id uuid, p_holder text, p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[],
    p_limit bigint, p_token bigint, p_versions bigint[],
    OUT outcome text, OUT answer text
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Reads each line's bucket without locking it. Returns its id (NULL if it does not exist), whether the line can be held
-- now, and the allowance. That is the number of units that the item's terms allow a buyer who has none yet, or NULL for
-- an item without terms.
CREATE OR REPLACE FUNCTION look_up_lines(
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_token bigint, p_versions bigint[],
    OUT buckets bigint[], OUT is_possible boolean[], OUT allowances bigint[]
) LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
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

-- Takes the advisory locks under which the holders' holds and units are counted, and returns the holders that it could
-- not lock. A batch that does not wait leaves those out, so that a holder locked by another transaction delays nobody
-- else.
CREATE OR REPLACE FUNCTION lock_holders(p_holders text[], p_waits boolean) RETURNS text[] LANGUAGE plpgsql AS $$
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

-- Locks the holders of the undecided members, and then their buckets in id order. A member whose holder or bucket was
-- skipped gets the outcome 'again' here, because the binary search in `admit` would mistake a neighbouring bucket for
-- the skipped one. The other results have an element for each locked bucket. FOR NO KEY UPDATE is the lock that an
-- UPDATE takes.
CREATE OR REPLACE FUNCTION lock_members(
    p_holders text[], p_limits bigint[], p_firsts int[], p_lasts int[], p_buckets bigint[], p_is_restricted boolean,
    p_waits boolean, INOUT outcomes text[], OUT ids bigint[], OUT free bigint[], OUT fences bigint[], OUT versions bigint[]
) LANGUAGE plpgsql AS $$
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

-- Returns for each member how many live holds its holder has, whether the holder has bought anything (checked only if
-- items have terms), and whether a reservation with its id exists. `live_holds` explains the form of the query for
-- holds.
CREATE OR REPLACE FUNCTION member_facts(
    p_ids uuid[], p_holders text[], p_is_restricted boolean, p_moment timestamptz,
    OUT holds bigint[], OUT has_bought boolean[], OUT is_known boolean[]
) LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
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

-- Whether neither the limit on holds nor an item's terms can refuse this holder. The terms cannot refuse a buyer who has
-- no holds or purchases and stays within the allowance.
CREATE OR REPLACE FUNCTION is_within_limits(p_holds bigint, p_has_bought boolean, p_units bigint, p_limit bigint, p_allowance bigint)
    RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
    SELECT (p_limit IS NULL OR p_holds < p_limit) AND (p_allowance IS NULL OR p_units <= p_allowance AND p_holds = 0 AND NOT p_has_bought)
$$;

-- Decides the undecided members in order, and writes the holds. The caller has locked their requests.
-- Members that clearly fit are granted from counters in memory, and written together. Any other member is checked by
-- `claim_refusal`. If that check depends on grants that are not written yet, they are written first, so that a refusal
-- reports the counts as they were at the member's turn.
CREATE OR REPLACE FUNCTION admit(
    p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_limits bigint[], p_firsts int[], p_lasts int[],
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[], p_versions bigint[],
    p_buckets bigint[], p_allowances bigint[], p_token bigint, p_waits boolean,
    INOUT outcomes text[], INOUT answers text[], OUT moment timestamptz
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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
