-- Refuses late payments for good.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- The caller has locked the hold.
CREATE OR REPLACE FUNCTION is_refused_payment(p_id uuid, p_payment text) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
    wanted CONSTANT uuid := least(p_id, late_id(p_id));
BEGIN
    IF p_payment IS NULL OR NOT row_security_active('reservation_refused_payment') THEN
        RETURN EXISTS (SELECT FROM reservation_refused_payment r WHERE r.purchase = wanted AND r.payment = p_payment);
    END IF;
    -- A policy may hide the row from a query, but not from the primary key.
    BEGIN
        INSERT INTO reservation_refused_payment (purchase, payment) VALUES (wanted, p_payment);
        RAISE no_data_found;
    EXCEPTION
        WHEN unique_violation THEN RETURN true;
        WHEN no_data_found THEN RETURN false;
    END;
END
$$;

-- Runs as its own transaction. See `PaymentStore.refuse`.
CREATE OR REPLACE FUNCTION refuse_payment(p_id uuid, p_holder text, p_payment text, OUT outcome text, OUT answer text)
    LANGUAGE plpgsql AS $$
DECLARE
    hold reservation;
    locked record;
BEGIN
    SELECT * INTO hold FROM reservation r WHERE r.id = p_id AND r.holder = p_holder FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        outcome := 'notFound';
        RETURN;
    END IF;
    -- The caller may refund, so a failover must not undo what this call has only read.
    PERFORM await_standbys();
    IF is_refused_payment(p_id, p_payment) THEN
        outcome := 'refused';
        RETURN;
    END IF;
    IF hold.state = 'held' AND hold.expires_at <= clock_timestamp() THEN
        -- Otherwise a clock that is set back would make the hold live again.
        locked := lock_buckets(ARRAY[p_id]);
        UPDATE reservation SET state = 'expired', resolved_at = expires_at WHERE id = p_id;
        PERFORM settle(ARRAY[p_id], locked.buckets, locked.quantities, 'expire', ARRAY['sweeper']);
    ELSIF hold.state <> 'expired' THEN
        answer := reservation_json(p_id);
    ELSE
        SELECT reservation_json(r.id) INTO answer FROM reservation r WHERE r.id = late_id(p_id) AND r.holder = p_holder;
    END IF;
    IF answer IS NOT NULL THEN
        outcome := 'notExpired';
        RETURN;
    END IF;
    INSERT INTO reservation_refused_payment (purchase, payment) VALUES (least(p_id, late_id(p_id)), p_payment);
    outcome := 'refused';
END
$$;
