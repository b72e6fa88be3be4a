-- Writing holds.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Returns the distinct buckets in ascending order, each with the sum of its quantities. An UPDATE looks up a sum with
-- `width_bucket`, which is a binary search. It avoids a join, because a plan that was cached while there were few
-- buckets would keep scanning all of them.
CREATE OR REPLACE FUNCTION sum_by_bucket(p_buckets bigint[], p_quantities bigint[], OUT ids bigint[], OUT sums bigint[])
    LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    ids := p_buckets;
    sums := p_quantities;
    IF cardinality(p_buckets) > 1 THEN
        SELECT array_agg(s.id), array_agg(s.sum) INTO ids, sums
        FROM (SELECT p_buckets[n] AS id, sum(p_quantities[n]) FROM generate_subscripts(p_buckets, 1) n GROUP BY 1 ORDER BY 1) s;
    END IF;
END
$$;

-- Creates the holds of these members. The caller has locked the buckets.
CREATE OR REPLACE FUNCTION write_holds(
    p_members int[], p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_firsts int[], p_lasts int[],
    p_kinds text[], p_buckets bigint[], p_quantities bigint[], p_token bigint, p_moment timestamptz
) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    taken CONSTANT record := insert_holds(
        p_members, p_ids, p_holders, p_ttls, p_totals, p_firsts, p_lasts, p_kinds, p_buckets, p_quantities, p_token, p_moment);
BEGIN
    PERFORM add_held(taken.bucket_ids, taken.sums, p_token);
END
$$;

-- Writes the holds of these members, except for the buckets' counters. Returns the arguments for `add_held`.
CREATE OR REPLACE FUNCTION insert_holds(
    p_members int[], p_ids uuid[], p_holders text[], p_ttls bigint[], p_totals bigint[], p_firsts int[], p_lasts int[],
    p_kinds text[], p_buckets bigint[], p_quantities bigint[], p_token bigint, p_moment timestamptz,
    OUT bucket_ids bigint[], OUT sums bigint[]
) LANGUAGE plpgsql AS $$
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

-- Writes the lines and ledger entries of new reservations. Each array has an element for each line. Several unnest()
-- calls in one SELECT list advance together, and avoid the copy that unnest() in FROM makes.
CREATE OR REPLACE FUNCTION write_lines(
    p_ids uuid[], p_actors text[], p_ends timestamptz[], p_buckets bigint[], p_quantities bigint[], p_seats boolean[], p_fences bigint[]
) RETURNS void LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, expires_at)
    SELECT unnest(p_ids), unnest(p_buckets), unnest(p_quantities), unnest(p_seats), unnest(p_ends);
    INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, fence, actor)
    SELECT unnest(p_buckets), unnest(p_ids), 1, 'hold', unnest(p_quantities), unnest(p_fences), unnest(p_actors);
END
$$;

-- Raises the held units of each bucket by its sum from `sum_by_bucket`. The caller has locked the buckets.
CREATE OR REPLACE FUNCTION add_held(p_buckets bigint[], p_sums bigint[], p_token bigint) RETURNS void LANGUAGE plpgsql
    SET plan_cache_mode = force_generic_plan AS $$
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
