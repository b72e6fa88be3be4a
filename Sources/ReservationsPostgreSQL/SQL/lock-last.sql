-- Lets a batch do most of its work before its turn, while other batches do theirs. See docs/internals/architecture.md.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Like `skip_locked_rows`, but the batch first waits up to p_wait for its turn. Popular rows are nearly always locked
-- by some batch, so batches that did not take turns would skip most of their members. The batch locks its buckets as
-- late as it can, except for those in p_obstructed. NULL stands for all buckets.
CREATE OR REPLACE FUNCTION request_late_turn(p_wait text, p_slow_transaction text, p_obstructed bigint[]) RETURNS void
    LANGUAGE plpgsql AS $$
BEGIN
    PERFORM skip_locked_rows(), set_config('reservations.turn_wait', p_wait, true),
        set_config('reservations.slow_transaction', p_slow_transaction, true),
        set_config('reservations.obstructed', coalesce(p_obstructed::text, ''), true), set_config('reservations.obstacles', '', true);
END
$$;

CREATE OR REPLACE FUNCTION takes_turn() RETURNS boolean LANGUAGE sql STABLE AS $$
    SELECT coalesce(current_setting('reservations.turn_wait', true) <> '', false)
$$;

-- Whether a batch may write reservations before its turn.
CREATE OR REPLACE FUNCTION locks_last() RETURNS boolean LANGUAGE sql STABLE AS $$
    SELECT coalesce(current_setting('reservations.obstructed', true) <> '', false)
$$;

-- The buckets that have recently made a batch of this client start over.
CREATE OR REPLACE FUNCTION obstructed_buckets() RETURNS bigint[] LANGUAGE sql STABLE AS $$
    SELECT current_setting('reservations.obstructed')::bigint[]
$$;

CREATE OR REPLACE FUNCTION turn_wait() RETURNS interval LANGUAGE sql STABLE AS $$
    SELECT current_setting('reservations.turn_wait')::interval
$$;

-- Takes the turn, and locks these ascending buckets without waiting. Raises RS005 if one is locked already, if one
-- cannot supply the units in p_needed, or if the deadline has passed. The error carries the arguments of `start_over`,
-- because the rollback that follows also resets the settings.
CREATE OR REPLACE FUNCTION lock_last(p_buckets bigint[], p_needed bigint[], p_deadline timestamptz) RETURNS void
    LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Takes the turn again after a rollback, and leaves the buckets that caused it for the client to read.
CREATE OR REPLACE FUNCTION start_over(p_obstacles text, p_slow_transaction text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    PERFORM set_config('reservations.obstacles', p_obstacles, true), set_config('reservations.slow_transaction', p_slow_transaction, true);
    PERFORM take_turn();
END
$$;

-- Takes the turn. Before that, it resolves as many of the members as it can, and returns those.
CREATE OR REPLACE FUNCTION resolve_before_turn(
    p_kind text, p_ids uuid[], p_holders text[], p_actors text[], p_keys text[], INOUT members int[], OUT answers text[]
) LANGUAGE plpgsql AS $$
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

-- The buckets that these members must lock before they write for them.
CREATE OR REPLACE FUNCTION scarce_buckets(p_members int[], p_firsts int[], p_lasts int[], p_buckets bigint[], p_quantities bigint[])
    RETURNS bigint[] LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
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

-- Returns those of the undecided members that can be granted without a look at their locked buckets, the time at which
-- their holds begin, and the time at which the first of their sales closes. It locks their holders. It refuses nobody:
-- `admit` decides the other members.
CREATE OR REPLACE FUNCTION clear_claims(
    p_outcomes text[], p_ids uuid[], p_holders text[], p_ttls bigint[], p_limits bigint[], p_firsts int[], p_lasts int[],
    p_items text[], p_quantities bigint[], p_buckets bigint[], p_allowances bigint[],
    OUT members int[], OUT moment timestamptz, OUT deadline timestamptz
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Takes the turn. Before that, it writes the holds of these members, and returns true. If it returns false, it has
-- written nothing.
CREATE OR REPLACE FUNCTION hold_before_turn(
    p_members int[], p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_firsts int[], p_lasts int[],
    p_kinds text[], p_buckets bigint[], p_quantities bigint[], p_moment timestamptz, p_deadline timestamptz
) RETURNS boolean LANGUAGE plpgsql AS $$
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

-- Takes the turn. Before that, it grants the undecided members that clearly fit. The answer of each is the time at
-- which its hold begins. `ids` and `holders` are NULL for those members, so that `admit` reads nothing about them.
CREATE OR REPLACE FUNCTION claim_before_turn(
    INOUT ids uuid[], INOUT holders text[], p_ttls bigint[], p_totals bigint[], p_limits bigint[], p_firsts int[], p_lasts int[],
    p_kinds text[], p_items text[], p_quantities bigint[], p_buckets bigint[], p_allowances bigint[],
    INOUT outcomes text[], INOUT answers text[]
) LANGUAGE plpgsql AS $$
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
