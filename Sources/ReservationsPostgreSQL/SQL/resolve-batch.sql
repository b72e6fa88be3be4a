-- Confirms or cancels many holds, or returns many sales, in one transaction.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Ends those of the members that are ordinary live holds or, for a return, sales. Returns them with their answers and
-- their earliest expiry. The caller must pass `buckets` and `quantities` to `settle_counters`.
-- With p_locks_last, it locks no bucket, and leaves out the holds that should not wait for that until the turn.
CREATE OR REPLACE FUNCTION end_holds(
    p_kind text, p_ids uuid[], p_holders text[], p_actors text[], p_keys text[], p_locks_last boolean,
    INOUT members int[], OUT answers text[], OUT first_end timestamptz, OUT buckets bigint[], OUT quantities bigint[]
) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- Runs as its own transaction. Confirms, cancels or returns (p_kind) the members that are ordinary, and returns a row
-- for each. A member without a row has changed nothing, and must call `resolve`. That applies to a repeated request, a
-- conflict, a late confirmation, and a reservation or holder that another transaction has locked. So the batch waits
-- only for the turn, keys and buckets.
-- After `skip_locked_rows`, a member whose bucket is locked gets no row either.
CREATE OR REPLACE FUNCTION resolve_batch(
    p_kind text, p_ids uuid[], p_holders text[], p_actors text[],
    p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[]
) RETURNS TABLE (place int, answer text) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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
