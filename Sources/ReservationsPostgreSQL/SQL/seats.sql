-- The locations of seats, and which seats are free.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- Call this after `set_stock`, in the same transaction.
CREATE OR REPLACE FUNCTION set_locations(
    p_items text[], p_labels text[], p_sections text[], p_rows text[], p_numbers text[], p_places int[], p_orders int[], p_ranks int[]
) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO reservation_seat AS s
    SELECT * FROM unnest(p_items, p_labels, p_sections, p_rows, p_numbers, p_places, p_orders, p_ranks)
    ON CONFLICT (item, label) DO UPDATE SET section = excluded.section, row_name = excluded.row_name, number = excluded.number,
        place = excluded.place, row_order = excluded.row_order, rank = excluded.rank
    WHERE s IS DISTINCT FROM excluded;
    IF FOUND THEN
        INSERT INTO reservation_layout AS l SELECT DISTINCT i, 1 FROM unnest(p_items) i
        ON CONFLICT (item) DO UPDATE SET version = l.version + 1;
    END IF;
END
$$;

-- Returns the labels of free and taken seats, separated by line feeds. With p_since, it covers only the seats that have
-- a later ledger entry or an overdue hold. Without p_since, or if more than p_most entries follow it, `free` lists all
-- free seats and `taken` is NULL. The function is STABLE, so that it sees one snapshot.
CREATE OR REPLACE FUNCTION seat_availability(
    p_item text, p_since bigint, p_most bigint, OUT free text, OUT taken text, OUT resume bigint, OUT layout bigint
) LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    newest CONSTANT bigint := (SELECT coalesce(max(e.sequence), 0) FROM ledger e);
    overdue bigint[];
    changed bigint[];
BEGIN
    layout := coalesce((SELECT l.version FROM reservation_layout l WHERE l.item = p_item), 0);
    overdue := ARRAY(
        SELECT l.bucket_id FROM reservation r, LATERAL (SELECT * FROM reservation_line x WHERE x.reservation_id = r.id OFFSET 0) l
        WHERE r.state = 'held' AND r.expires_at <= statement_timestamp());
    IF p_since IS NULL OR p_since NOT BETWEEN newest - p_most AND newest THEN
        SELECT string_agg(b.label, E'\n') INTO free FROM (
            SELECT x.label FROM bucket x WHERE x.item = p_item AND x.kind = 'seat' AND x.held + x.sold < x.capacity
            UNION ALL
            SELECT x.label FROM unnest(overdue) o, LATERAL (SELECT * FROM bucket y WHERE y.id = o OFFSET 0) x
            WHERE x.item = p_item AND x.kind = 'seat'
        ) b;
        p_since := greatest(newest - 2048, 0);
    ELSE
        changed := ARRAY(SELECT e.bucket_id FROM ledger e WHERE e.sequence > p_since AND e.sequence <= newest);
        SELECT string_agg(b.label, E'\n') FILTER (WHERE c.is_overdue OR b.held + b.sold < b.capacity),
            coalesce(string_agg(b.label, E'\n') FILTER (WHERE NOT c.is_overdue AND b.held + b.sold >= b.capacity), '')
        INTO free, taken
        FROM (
            SELECT u.id, bool_or(u.is_overdue) AS is_overdue
            FROM (SELECT unnest(changed), false UNION ALL SELECT unnest(overdue), true) AS u(id, is_overdue) GROUP BY u.id
        ) c, LATERAL (SELECT * FROM bucket x WHERE x.id = c.id OFFSET 0) b
        WHERE b.item = p_item AND b.kind = 'seat';
    END IF;
    -- Entries are numbered before they commit. So the next read begins before the first recent gap, which may still be filled.
    -- Changes by a slower transaction are found by the full reads that `Hall` makes periodically.
    SELECT coalesce(min(g.before), newest) INTO resume FROM (
        SELECT e.sequence, e.at, lag(e.sequence, 1, p_since) OVER (ORDER BY e.sequence) AS before
        FROM ledger e WHERE e.sequence > p_since AND e.sequence <= newest
    ) g WHERE g.sequence > g.before + 1 AND g.at > statement_timestamp() - interval '2 seconds';
END
$$;
