-- Changes to reservations, and helpers for reading the feed from the ledger.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Runs as its own transaction. Ends a reservation and creates p_new with these lines, or changes nothing.
-- Lock order: the request, the holder, the reservation, then the buckets of both reservations by ascending id.
CREATE OR REPLACE FUNCTION supersede(
    p_id uuid, p_holder text, p_is_return boolean, p_is_exchange boolean, p_new uuid, p_actor text,
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[],
    p_caller text, p_key text, p_operation text, p_fingerprint text,
    OUT outcome text, OUT answer text
) LANGUAGE plpgsql AS $$
DECLARE
    each_line CONSTANT int[] := ARRAY[cardinality(p_quantities)];
    prior reservation;
    had record;
    wanted record;
    moment timestamptz;
    deadline timestamptz;
BEGIN
    SELECT c.outcome, c.answer INTO outcome, answer FROM begin_change(p_new, p_caller, p_key, p_operation, p_fingerprint) c;
    IF outcome IS NOT NULL THEN
        RETURN;
    END IF;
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
    PERFORM await_buckets(had.ids || wanted.ids) WHERE prior.state IN ('held', 'confirmed');
    PERFORM FROM bucket b WHERE b.id = ANY (had.ids || wanted.ids) AND prior.state IN ('held', 'confirmed')
    ORDER BY b.id FOR NO KEY UPDATE;
    moment := clock_timestamp();
    IF prior.id IS NULL THEN
        outcome := 'notFound';
    ELSIF p_is_return AND (prior.state <> 'confirmed' OR NOT p_is_exchange AND 0 < ANY (wanted.more))
        OR NOT p_is_return AND (prior.state <> 'held' OR prior.expires_at <= moment)
    THEN
        outcome := 'conflict';
        answer := reservation_json(p_id);
    ELSE
        SELECT coalesce(
            shortages(p_holder, p_kinds, p_items, p_labels, p_nights, wanted.more, moment),
            restriction(p_holder, wanted.ids || array_agg(h.id), wanted.more || array_agg(-h.quantity), moment))
        INTO answer FROM unnest(had.ids, had.quantities) AS h(id, quantity) WHERE h.id <> ALL (wanted.ids);
        outcome := CASE WHEN answer IS NULL THEN 'done' ELSE 'short' END;
    END IF;
    IF outcome <> 'done' THEN
        DELETE FROM request WHERE caller = p_caller AND key = p_key;
        RETURN;
    END IF;
    IF array_position(wanted.ids, NULL) IS NOT NULL THEN
        RAISE EXCEPTION 'a bucket was made just now, and is not locked' USING ERRCODE = 'serialization_failure';
    END IF;
    UPDATE reservation
    SET state = CASE WHEN p_is_return THEN 'returned' ELSE 'cancelled' END, resolved_at = moment, replaced_by = p_new WHERE id = p_id;
    PERFORM settle(ARRAY[p_id], had.ids, had.quantities, CASE WHEN p_is_return THEN 'return' ELSE 'cancel' END, ARRAY[p_actor]);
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
    answer := reservation_json(p_new);
END
$$;

-- Changes a hold, or returns part of a purchase.
CREATE OR REPLACE FUNCTION replace_reservation(
    p_id uuid, p_holder text, p_is_return boolean, p_new uuid, p_actor text,
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[],
    p_caller text, p_key text, p_operation text, p_fingerprint text,
    OUT outcome text, OUT answer text
) LANGUAGE sql AS $$
    SELECT * FROM supersede(
        p_id, p_holder, p_is_return, false, p_new, p_actor, p_kinds, p_items, p_labels, p_nights, p_quantities,
        p_caller, p_key, p_operation, p_fingerprint)
$$;

CREATE OR REPLACE FUNCTION exchange_reservation(
    p_id uuid, p_holder text, p_is_return boolean, p_new uuid, p_actor text,
    p_kinds text[], p_items text[], p_labels text[], p_nights text[], p_quantities bigint[],
    p_caller text, p_key text, p_operation text, p_fingerprint text,
    OUT outcome text, OUT answer text
) LANGUAGE sql AS $$
    SELECT * FROM supersede(
        p_id, p_holder, p_is_return, true, p_new, p_actor, p_kinds, p_items, p_labels, p_nights, p_quantities,
        p_caller, p_key, p_operation, p_fingerprint)
$$;

-- The transactions that may have taken a ledger sequence number. An INSERT locks the table first, and keeps that lock
-- until its rows are visible.
CREATE OR REPLACE FUNCTION ledger_writers() RETURNS text[] LANGUAGE sql AS $$
    SELECT ARRAY(
        SELECT l.virtualtransaction FROM pg_locks l
        WHERE l.relation = 'ledger'::regclass AND l.mode = 'RowExclusiveLock' AND l.granted
            AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database()))
$$;
