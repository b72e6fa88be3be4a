-- Edits and reads orders, and has a helper for reading the feed from the ledger.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Runs as its own transaction. Ends a reservation and creates p_new with these lines, or changes nothing. If p_new is
-- NULL, it only ends the reservation or, if there are lines, only stores the keys. See `OrderStore.replace`.
-- Lock order: the requests as given, the holder, the reservation, then the buckets of both reservations by ascending id.
CREATE OR REPLACE FUNCTION edit_reservation(
    p_id uuid, p_holder text, p_is_return boolean, p_is_exchange boolean, p_new uuid, p_actor text, p_write_off_actor text,
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[],
    p_caller text, p_keys text[], p_operations text[], p_fingerprints text[],
    OUT outcome text, OUT answer text
) LANGUAGE plpgsql AS $$
DECLARE
    each_line CONSTANT int[] := ARRAY[cardinality(p_quantities)];
    keeps_reservation CONSTANT boolean := p_new IS NULL AND cardinality(p_quantities) > 0;
    prior reservation;
    had record;
    wanted record;
    moment timestamptz;
    deadline timestamptz;
BEGIN
    FOR n IN 1..cardinality(p_keys) LOOP
        SELECT c.outcome, c.answer INTO outcome, answer
        FROM begin_change(coalesce(p_new, p_id), p_caller, p_keys[n], p_operations[n], p_fingerprints[n]) c;
        CONTINUE WHEN outcome IS NULL;
        PERFORM forget_keys(p_caller, p_keys[1 : n - 1]);
        RETURN;
    END LOOP;
    PERFORM pg_advisory_xact_lock(holder_lock(p_holder));
    SELECT * INTO prior FROM reservation r WHERE r.id = p_id AND r.holder = p_holder FOR NO KEY UPDATE;
    SELECT array_agg(l.bucket_id) AS ids, array_agg(l.quantity) AS quantities INTO had
    FROM reservation_line l WHERE l.reservation_id = prior.id;
    SELECT array_agg(b.id ORDER BY l.place) AS ids, array_agg(l.kind = 'seat' ORDER BY l.place) AS seats,
        array_agg(l.quantity - coalesce(had.quantities[array_position(had.ids, b.id)], 0) ORDER BY l.place) AS more
    INTO wanted
    FROM unnest(p_kinds, p_items, p_labels, p_nights, p_quantities) WITH ORDINALITY AS l(kind, item, label, night, quantity, place)
    LEFT JOIN LATERAL (
        SELECT x.id FROM bucket x WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
    ) b ON true;
    IF prior.state IN ('held', 'confirmed') AND NOT keeps_reservation THEN
        PERFORM await_buckets(had.ids || wanted.ids);
        PERFORM FROM bucket b WHERE b.id = ANY (had.ids || wanted.ids) ORDER BY b.id FOR NO KEY UPDATE;
    END IF;
    moment := clock_timestamp();
    IF prior.id IS NULL THEN
        outcome := 'notFound';
    ELSIF p_is_return AND (prior.state <> 'confirmed' OR NOT p_is_exchange AND 0 < ANY (wanted.more))
        OR NOT p_is_return AND (prior.state <> 'held' OR prior.expires_at <= moment)
    THEN
        outcome := 'conflict';
        answer := reservation_json(p_id);
    ELSIF p_new IS NULL THEN
        outcome := 'done';
    ELSE
        SELECT coalesce(
            shortages(p_holder, p_kinds, p_items, p_labels, p_nights, wanted.more, moment),
            restriction(p_holder, wanted.ids || array_agg(h.id), wanted.more || array_agg(-h.quantity), moment))
        INTO answer FROM unnest(had.ids, had.quantities) AS h(id, quantity) WHERE h.id <> ALL (wanted.ids);
        outcome := CASE WHEN answer IS NULL THEN 'done' ELSE 'short' END;
    END IF;
    IF outcome <> 'done' THEN
        PERFORM forget_keys(p_caller, p_keys);
        RETURN;
    ELSIF keeps_reservation THEN
        answer := reservation_json(p_id);
        RETURN;
    END IF;
    IF array_position(wanted.ids, NULL) IS NOT NULL THEN
        RAISE EXCEPTION 'a bucket was made just now, and is not locked' USING ERRCODE = 'serialization_failure';
    END IF;
    UPDATE reservation
    SET state = CASE WHEN p_is_return THEN 'returned' ELSE 'cancelled' END, resolved_at = moment, replaced_by = p_new WHERE id = p_id;
    PERFORM settle(ARRAY[p_id], had.ids, had.quantities, CASE WHEN p_is_return THEN 'return' ELSE 'cancel' END, ARRAY[p_actor]);
    IF p_new IS NOT NULL THEN
        -- This deadline tells the feed that the remainder of a partial return, or an exchange, was never a hold.
        deadline := least(prior.hard_deadline, CASE WHEN p_is_return THEN moment END);
        INSERT INTO reservation (id, holder, state, created_at, expires_at, hard_deadline, reference, replaces, is_exchange)
        VALUES (p_new, p_holder, 'held', moment, least(prior.expires_at, deadline), deadline, prior.reference, p_id, p_is_exchange);
        PERFORM take_units(
            array_fill(p_new, each_line), array_fill(p_actor, each_line), array_fill(least(prior.expires_at, deadline), each_line),
            wanted.ids, p_quantities, wanted.seats, NULL);
        IF p_is_return THEN
            UPDATE reservation SET state = 'confirmed', resolved_at = moment WHERE id = p_new;
            PERFORM settle(ARRAY[p_new], wanted.ids, p_quantities, 'confirm', ARRAY[p_actor]);
        END IF;
    END IF;
    IF p_write_off_actor IS NOT NULL THEN
        PERFORM write_off(had.ids, had.quantities, wanted.ids, p_quantities, p_write_off_actor);
    END IF;
    answer := reservation_json(coalesce(p_new, p_id));
END
$$;

-- Deletes the keys of a request that had no effect.
CREATE OR REPLACE FUNCTION forget_keys(p_caller text, p_keys text[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    FOR n IN 1..cardinality(p_keys) LOOP
        DELETE FROM request WHERE caller = p_caller AND key = p_keys[n];
    END LOOP;
END
$$;

-- Lowers each bucket's capacity by the units that an order had and does not keep. The caller has locked the buckets.
CREATE OR REPLACE FUNCTION write_off(
    p_buckets bigint[], p_quantities bigint[], p_kept_buckets bigint[], p_kept_quantities bigint[], p_actor text
) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    delta bigint;
BEGIN
    FOR n IN 1..cardinality(p_buckets) LOOP
        delta := coalesce(p_kept_quantities[array_position(p_kept_buckets, p_buckets[n])], 0) - p_quantities[n];
        CONTINUE WHEN delta >= 0;
        UPDATE bucket b SET capacity = b.capacity + delta, version = b.version + 1 WHERE b.id = p_buckets[n];
        INSERT INTO ledger (bucket_id, phase, kind, capacity_delta, actor) VALUES (p_buckets[n], 0, 'stock', delta, p_actor);
    END LOOP;
END
$$;

-- Returns a row for each order that has one of these ids, with the ids that it has in `asked`. It walks each chain only
-- once, unlike the view `reservation_order`, because a page of the feed may name the same long chain many times.
-- `ReservationLink` explains the lookups of `late_id`.
CREATE OR REPLACE FUNCTION trace_orders(p_ids uuid[])
    RETURNS TABLE (asked text, order_id uuid, placed_at bigint, paid_at bigint, current_id uuid, purchase_id uuid)
    LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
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
        SELECT c.first, string_agg(c.id::text, ' ') FILTER (WHERE c.id IN (SELECT unnest(p_ids))) AS ids,
            (array_agg(c.id ORDER BY c.place DESC))[1] AS last, (array_agg(c.id ORDER BY c.place) FILTER (WHERE c.is_sale))[1] AS purchase
        FROM chain c GROUP BY c.first
    )
    SELECT n.ids, n.first, (SELECT micros(r.created_at) FROM reservation r WHERE r.id = n.first),
        (SELECT micros(min(l.at)) FROM ledger l WHERE l.reservation_id = n.purchase AND l.kind = 'confirm'), n.last, n.purchase
    FROM ends n;
END
$$;

-- See `OrderStore.results`.
CREATE OR REPLACE FUNCTION read_results(p_callers text[], p_keys text[])
    RETURNS TABLE (caller text, key text, operation text, fingerprint text, answer text)
    LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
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

-- The transactions that may have taken a ledger sequence number. An INSERT locks the table first, and keeps that lock
-- until its rows are visible.
CREATE OR REPLACE FUNCTION ledger_writers() RETURNS text[] LANGUAGE sql AS $$
    SELECT ARRAY(
        SELECT l.virtualtransaction FROM pg_locks l
        WHERE l.relation = 'ledger'::regclass AND l.mode = 'RowExclusiveLock' AND l.granted
            AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database()))
$$;
