-- Confirms or cancels many holds in one transaction.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Runs as its own transaction. Confirms or cancels (p_kind) the members that are ordinary live holds, and returns a row
-- for each. A member without a row has changed nothing, and must call `resolve`. That applies to a repeated request, a
-- conflict, a late confirmation, and a reservation or holder that another transaction has locked. So the batch waits
-- only for the turn, keys and buckets, in this order.
-- After `skip_locked_rows`, a member whose bucket is locked gets no row either.
CREATE OR REPLACE FUNCTION resolve_batch(
    p_kind text, p_ids uuid[], p_holders text[], p_actors text[],
    p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[]
) RETURNS TABLE (place int, answer text) LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    members int[];
    written int[];
    -- These three arrays are parallel to `members`.
    ids uuid[];
    holders text[];
    ends timestamptz[];
    busy_holders text[] := '{}';
    missed bigint[];
    locked record;
    moment timestamptz;
BEGIN
    -- If several members name the same reservation, only the first takes part.
    members := ARRAY(SELECT m FROM generate_subscripts(p_ids, 1) m WHERE array_position(p_ids, p_ids[m]) = m);
    IF current_setting('reservations.turn_wait', true) <> '' THEN
        PERFORM take_turn();
    END IF;
    written := coalesce((lock_requests(members, p_ids, p_callers, p_keys, p_operations, p_fingerprints)).written, '{}');
    SELECT array_agg(m), array_agg(r.id), array_agg(r.holder), array_agg(r.expires_at) INTO members, ids, holders, ends
    FROM (SELECT m FROM unnest(members) m WHERE p_keys[m] IS NULL OR m = ANY (written) OFFSET 0) w,
        LATERAL (SELECT * FROM reservation x WHERE x.id = p_ids[m] OFFSET 0 FOR NO KEY UPDATE SKIP LOCKED) r
    WHERE r.state = 'held' AND r.holder = coalesce(p_holders[m], r.holder);
    -- Lock the holders. Otherwise a claim could count a hold as expired before this commits, and exceed the buyer's
    -- limit.
    IF p_kind = 'confirm' AND any_restricted(ARRAY(SELECT l.bucket_id FROM reservation_line l WHERE l.reservation_id = ANY (ids))) THEN
        busy_holders := lock_holders(holders, false);
    END IF;
    IF skips_locked_rows() THEN
        missed := lock_free_buckets(ARRAY(SELECT l.bucket_id FROM reservation_line l WHERE l.reservation_id = ANY (ids)));
    END IF;
    IF missed <> '{}' THEN
        SELECT array_agg(members[n]), array_agg(ids[n]), array_agg(holders[n]), array_agg(ends[n]) INTO members, ids, holders, ends
        FROM generate_subscripts(ids, 1) n
        WHERE NOT missed && ARRAY(SELECT l.bucket_id FROM reservation_line l WHERE l.reservation_id = ids[n]);
    END IF;
    locked := lock_buckets(ids);
    -- Read the clock after locking, because a hold may have expired while the batch waited.
    moment := clock_timestamp();
    IF moment >= ANY (ends) OR cardinality(busy_holders) > 0 THEN
        SELECT array_agg(members[n]), array_agg(ids[n]) INTO members, ids
        FROM generate_subscripts(ids, 1) n WHERE ends[n] > moment AND holders[n] <> ALL (busy_holders);
        locked := lock_buckets(ids);
    END IF;
    FOREACH place IN ARRAY written LOOP
        CONTINUE WHEN place = ANY (members);
        DELETE FROM request r WHERE r.caller = p_callers[place] AND r.key = p_keys[place];
    END LOOP;
    IF ids IS NULL THEN
        RETURN;
    END IF;
    UPDATE reservation r
    SET state = CASE p_kind WHEN 'confirm' THEN 'confirmed' ELSE 'cancelled' END, resolved_at = moment,
        reference = coalesce(r.reference, CASE p_kind WHEN 'confirm' THEN split_part(p_keys[array_position(p_ids, r.id)], chr(31), -1) END)
    WHERE r.id = ANY (ids);
    PERFORM settle(ids, locked.buckets, locked.quantities, p_kind, ARRAY(SELECT p_actors[m] FROM unnest(members) m));
    RETURN QUERY SELECT m, reservation_json(p_ids[m]) FROM unnest(members) m;
END
$$;
