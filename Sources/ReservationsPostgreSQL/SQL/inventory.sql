-- Bulk changes to stock, and the terms of items.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Whether any of these buckets belongs to an item that is closed or has a limit per buyer.
CREATE OR REPLACE FUNCTION any_restricted(p_buckets bigint[]) RETURNS boolean LANGUAGE plpgsql STABLE
    SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN EXISTS (
        SELECT FROM bucket b
        WHERE b.id = ANY (p_buckets) AND (SELECT i.is_restricted FROM reservation_item i WHERE i.item = b.item));
END
$$;

-- Those of these items that are closed or outside their window of sale. A writer must call it after the statement that
-- locks their buckets: `await_item` relies on that.
CREATE OR REPLACE FUNCTION items_off_sale(p_items text[], p_moment timestamptz) RETURNS text[] LANGUAGE plpgsql STABLE
    SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN ARRAY(
        SELECT i.item FROM reservation_item i
        WHERE i.item = ANY (p_items) AND (i.closed OR p_moment < i.opens_at OR p_moment >= i.closes_at));
END
$$;

-- Call this last in a transaction that changes `reservation_item`. The version is random, so a restore cannot repeat one.
CREATE OR REPLACE FUNCTION note_changed_terms(p_kind text) RETURNS void LANGUAGE sql AS $$
    INSERT INTO reservation_terms_version VALUES (p_kind, (random() * 1e15)::bigint) ON CONFLICT (kind) DO UPDATE SET version = excluded.version
$$;

-- Call this after `set_stock`, in the same transaction. Times are in milliseconds.
CREATE OR REPLACE FUNCTION set_windows(p_items text[], p_opens bigint[], p_closes bigint[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO reservation_item AS i (item, opens_at, closes_at, scheduled_at)
    SELECT t.item, timestamptz 'epoch' + t.opens * interval '1 millisecond', timestamptz 'epoch' + t.closes * interval '1 millisecond',
        clock_timestamp()
    FROM unnest(p_items, p_opens, p_closes) AS t(item, opens, closes)
    ON CONFLICT (item) DO UPDATE SET opens_at = excluded.opens_at, closes_at = excluded.closes_at, scheduled_at = excluded.scheduled_at
    WHERE (i.opens_at, i.closes_at) IS DISTINCT FROM (excluded.opens_at, excluded.closes_at);
END
$$;

-- Returns the first line that violates its item's terms, in the format of `shortages`, or NULL if there is none. The
-- caller has locked the holder. A negative quantity stands for units that the holder gives up in the same change.
-- p_granted is ignored, and remains only because a stored function with other parameters would be a second one.
CREATE OR REPLACE FUNCTION restriction(
    p_holder text, p_buckets bigint[], p_quantities bigint[], p_moment timestamptz, p_granted boolean[] DEFAULT NULL
) RETURNS text LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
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

-- Runs as its own transaction. Returns a row for each stock level that changes a bucket: its index in the arrays, and
-- the bucket's previous capacity and commitments (held plus sold units), which are NULL for a new bucket. Writes
-- nothing if any level is below its bucket's commitments.
CREATE OR REPLACE FUNCTION set_stock(
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_capacities bigint[],
    p_terms text[], p_limits bigint[], p_attributes text[], p_actor text, p_dry_run boolean
) RETURNS TABLE (place bigint, was bigint, committed bigint) LANGUAGE plpgsql SET plan_cache_mode = force_custom_plan AS $$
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

-- Runs as its own transaction. Like `set_stock`, but the first p_counts levels are units on hand. It returns a row for
-- each of those, with the resulting capacity and the outcome of looking up the key. If the key is already known, the
-- capacity is the current one. The rows for the other levels follow.
CREATE OR REPLACE FUNCTION count_stock(
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_capacities bigint[],
    p_terms text[], p_limits bigint[], p_attributes text[], p_actor text, p_dry_run boolean,
    p_counts int, p_caller text, p_key text, p_operation text, p_fingerprint text
) RETURNS TABLE (place bigint, was bigint, committed bigint, wanted bigint, known text)
    LANGUAGE plpgsql SET plan_cache_mode = force_custom_plan AS $$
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

CREATE OR REPLACE FUNCTION first_bucket(p_item text) RETURNS bigint LANGUAGE sql STABLE AS $$
    SELECT b.id FROM bucket b WHERE b.item = p_item ORDER BY b.item, b.label, b.night LIMIT 1
$$;

-- Closes or reopens an item without locking a bucket. Returns whether that is a change, or NULL if it has no buckets.
CREATE OR REPLACE FUNCTION write_closed(p_item text, p_closed boolean, p_actor text) RETURNS boolean LANGUAGE plpgsql AS $$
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

-- Runs as its own transaction, after `write_closed` has committed. Waits for the transactions that have a bucket of the
-- item locked, because they may have found it open. Any later one finds it closed. It raises the version each time,
-- because an earlier call may have timed out before it could.
CREATE OR REPLACE FUNCTION await_item(p_item text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    PERFORM await_each_bucket(ARRAY(SELECT b.id FROM bucket b WHERE b.item = p_item));
    UPDATE bucket SET version = version + 1 WHERE id = (SELECT first_bucket(p_item));
END
$$;

-- Runs as its own transaction. Returns false if the item has no buckets. Lock order: the bucket, the item.
CREATE OR REPLACE FUNCTION set_closed(p_item text, p_closed boolean, p_actor text) RETURNS boolean LANGUAGE plpgsql AS $$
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
