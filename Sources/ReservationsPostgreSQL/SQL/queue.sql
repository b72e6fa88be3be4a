-- Stores the requests and the partitions of a waiting line. decide.sql decides the requests in batches.
-- Statements are split at a semicolon before an empty line, so a function's body must have no empty lines.

-- The number up to which all requests have been served or have left. If none is waiting, it is the last number issued.
CREATE OR REPLACE FUNCTION line_served(p_partition int) RETURNS bigint LANGUAGE sql STABLE AS $$
    SELECT greatest(q.served, coalesce(
        -- Start after the served number, because up to it the index is full of requests that were just decided.
        (SELECT r.number - 1 FROM request r
            WHERE r.state = 'queued' AND r.partition = p_partition AND r.number > q.served
            ORDER BY r.number LIMIT 1),
        i.accepted))
    FROM queue_partition q JOIN queue_intake i ON i.partition = q.partition WHERE q.partition = p_partition
$$;

-- Creates the partitions if there are none, and returns `line_served` for each.
CREATE OR REPLACE FUNCTION prepare_partitions(p_count int) RETURNS bigint[] LANGUAGE plpgsql AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM queue_partition) THEN
        PERFORM pg_advisory_xact_lock(hashtextextended(current_schema() || ':' || 'partitions', 5092));
        IF NOT EXISTS (SELECT FROM queue_partition) THEN
            INSERT INTO queue_partition (partition) SELECT generate_series(0, p_count - 1);
            INSERT INTO queue_intake (partition) SELECT generate_series(0, p_count - 1);
        END IF;
    END IF;
    RETURN ARRAY(SELECT line_served(q.partition) FROM queue_partition q ORDER BY q.partition);
END
$$;

-- For each partition: an upper bound on the number of waiting requests, and how long the first has waited, in
-- microseconds.
CREATE OR REPLACE FUNCTION line_lags() RETURNS TABLE (waiting bigint, oldest bigint) LANGUAGE sql STABLE AS $$
    SELECT greatest(i.accepted - line_served(q.partition), CASE WHEN o.queued_at IS NOT NULL THEN 1 ELSE 0 END),
        greatest(0, micros(clock_timestamp()) - micros(o.queued_at))
    FROM queue_partition q JOIN queue_intake i ON i.partition = q.partition
    LEFT JOIN LATERAL (
        SELECT r.queued_at FROM request r WHERE r.state = 'queued' AND r.partition = q.partition ORDER BY r.number LIMIT 1
    ) o ON true
    ORDER BY q.partition
$$;

-- Counts a caller's waiting requests. As in `live_holds`, the ORDER BY keeps the planner from scanning the whole line
-- after a vacuum.
CREATE OR REPLACE FUNCTION count_waiting(p_caller text) RETURNS bigint LANGUAGE plpgsql STABLE
    SET enable_sort = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN (SELECT count(*) FROM (
        SELECT FROM request r WHERE r.caller BETWEEN p_caller AND p_caller AND r.state = 'queued' ORDER BY r.caller OFFSET 0) w);
END
$$;

-- Adds requests to the line. No two of them may have the same caller and key. Returns a row for each, with its index in
-- the arrays and one of these outcomes:
-- 'waiting', with its number, or 'elsewhere' if another process also waits for it.
-- 'decided', with its stored answer.
-- 'reused' or 'inProgress'.
-- 'full' or 'callerLimit', with a count.
CREATE OR REPLACE FUNCTION enqueue(
    p_partition int, p_callers text[], p_keys text[], p_operations text[], p_fingerprints text[], p_claims text[],
    p_askers bigint[], p_waiting bigint, p_per_caller bigint
) RETURNS TABLE (place bigint, outcome text, line_number bigint, stored text, reservation text) LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
    v_served bigint;
    v_first bigint;
    v_gone bigint;
    v_seeming bigint;
    v_counted timestamptz;
BEGIN
    -- The next transaction waits for this lock, so numbers are issued in commit order.
    SELECT q.accepted, q.gone, q.counted_at INTO v_first, v_gone, v_counted
    FROM queue_intake q WHERE q.partition = p_partition FOR NO KEY UPDATE;
    IF v_first IS NULL THEN
        RAISE EXCEPTION 'there is no partition %: prepare the partitions first', p_partition USING ERRCODE = 'RS002';
    END IF;
    v_served := line_served(p_partition);
    -- Requests that left the middle of the line must not keep others out, so the waiting requests are counted when the
    -- line seems full. Lines of up to 1,000 are counted every time. For longer ones, counting is limited to 100,000
    -- requests a second, because it blocks other transactions. Until the next count, a request that leaves the middle
    -- still takes up a place.
    v_seeming := v_first - greatest(v_served, v_gone);
    IF v_seeming + cardinality(p_callers) > p_waiting
        AND v_seeming - 1000 <= 100000 * abs(extract(epoch FROM clock_timestamp() - v_counted))
    THEN
        SELECT v_first - count(*) INTO v_gone FROM request r
        WHERE r.state = 'queued' AND r.partition = p_partition AND r.number > v_served;
        IF v_seeming > 1000 THEN
            UPDATE queue_intake q SET gone = v_gone, counted_at = clock_timestamp() WHERE q.partition = p_partition;
        END IF;
    END IF;
    v_served := greatest(v_served, v_gone);
    RETURN QUERY
    WITH asked AS (
        SELECT t.* FROM unnest(p_callers, p_keys, p_operations, p_fingerprints, p_claims, p_askers) WITH ORDINALITY
            AS t(caller, key, operation, fingerprint, claim, asker, place)
    ), known AS MATERIALIZED (
        SELECT a.place, r.*, r.operation = a.operation AND r.fingerprint = a.fingerprint AS is_same
        FROM asked a,
            LATERAL (SELECT * FROM request x WHERE x.caller = a.caller AND x.key = a.key OFFSET 0) r
    ), fresh AS (
        SELECT a.* FROM asked a LEFT JOIN known k ON k.place = a.place
        WHERE k.place IS NULL OR k.is_same AND k.state <> 'queued' AND k.reservation_id IS NULL AND k.bucket_id IS NULL
    ), own AS MATERIALIZED (
        SELECT c.caller, count_waiting(c.caller) AS waiting
        FROM (SELECT DISTINCT f.caller FROM fresh f) c
    ), judged AS (
        SELECT f.*, o.waiting AS before,
            o.waiting + row_number() OVER (PARTITION BY f.caller ORDER BY f.place) - 1 AS own_waiting
        FROM fresh f JOIN own o ON o.caller = f.caller
    ), counted AS MATERIALIZED (
        SELECT j.*, v_first + row_number() OVER (ORDER BY j.place) AS number
        FROM judged j WHERE j.own_waiting < p_per_caller
    ), written AS (
        INSERT INTO request AS r (caller, key, operation, fingerprint, state, partition, number, claim, asker, queued_at)
        SELECT j.caller, j.key, j.operation, j.fingerprint, 'queued', p_partition, j.number, j.claim, j.asker,
            clock_timestamp()
        FROM counted j
        WHERE j.number <= v_served + p_waiting
        -- Lock keys in the same order as everywhere else, regardless of the database's collation.
        ORDER BY j.caller COLLATE "C", j.key COLLATE "C"
        ON CONFLICT (caller, key) DO UPDATE
        SET state = 'queued', partition = excluded.partition, number = excluded.number, claim = excluded.claim,
            queued_at = excluded.queued_at, asker = excluded.asker, answer = NULL
        WHERE r.state <> 'queued' AND r.reservation_id IS NULL AND r.bucket_id IS NULL
            AND r.operation = excluded.operation AND r.fingerprint = excluded.fingerprint
        RETURNING r.caller, r.key, r.number
    ), moved AS (
        -- Advance only to the last request written, because a refused request gets no number.
        UPDATE queue_intake q SET accepted = (SELECT max(w.number) FROM written w)
        WHERE q.partition = p_partition AND EXISTS (SELECT FROM written)
    )
    SELECT a.place,
        CASE
            WHEN w.number IS NOT NULL THEN 'waiting'
            WHEN j.place IS NOT NULL AND v_first - v_served >= p_waiting THEN 'full'
            WHEN j.place IS NOT NULL AND j.own_waiting >= p_per_caller THEN 'callerLimit'
            WHEN c.number > v_served + p_waiting THEN 'full'
            -- Written by another transaction between the check and the insertion.
            WHEN j.place IS NOT NULL THEN 'inProgress'
            WHEN NOT k.is_same THEN 'reused'
            WHEN k.state = 'queued' AND k.asker <> 0 AND k.asker <> a.asker THEN 'elsewhere'
            WHEN k.state = 'queued' THEN 'waiting'
            ELSE 'decided'
        END,
        CASE
            WHEN w.number IS NOT NULL THEN w.number
            -- Report the line's real length, because other requests of this call may also have been refused.
            WHEN j.place IS NOT NULL AND v_first - v_served >= p_waiting THEN v_first - v_served
            WHEN j.own_waiting >= p_per_caller THEN greatest(j.before, least(j.own_waiting, p_per_caller))
            WHEN j.place IS NOT NULL THEN p_waiting
            WHEN k.state = 'queued' THEN k.number
        END,
        k.answer,
        CASE WHEN k.state = 'done' AND k.reservation_id IS NOT NULL THEN reservation_json(k.reservation_id) END
    FROM asked a
    LEFT JOIN known k ON k.place = a.place
    LEFT JOIN judged j ON j.place = a.place
    LEFT JOIN counted c ON c.place = a.place
    LEFT JOIN written w ON w.caller = a.caller AND w.key = a.key
    ORDER BY a.place;
END
$$;

-- Records that several processes wait for these requests, so that a process that stops waiting does not withdraw them.
-- Returns how many are still in the line, and leaves the others unchanged. Locks requests in the usual order.
CREATE OR REPLACE FUNCTION keep_for_all(p_callers text[], p_keys text[]) RETURNS bigint LANGUAGE sql AS $$
    WITH asked AS MATERIALIZED (
        SELECT t.* FROM unnest(p_callers, p_keys) AS t(caller, key) ORDER BY t.caller COLLATE "C", t.key COLLATE "C"
    ), locked AS MATERIALIZED (
        SELECT r.caller, r.key
        FROM asked a, LATERAL (
            SELECT * FROM request x WHERE x.caller = a.caller AND x.key = a.key OFFSET 0 FOR NO KEY UPDATE
        ) r
        WHERE r.state = 'queued'
    ), changed AS (
        UPDATE request r SET asker = 0 FROM locked l WHERE r.caller = l.caller AND r.key = l.key RETURNING 1
    )
    SELECT count(*) FROM changed
$$;

-- Makes the token's holder the partition's owner. Returns 'taken' with the position from which to continue, or
-- 'staleFence' with the greater token.
CREATE OR REPLACE FUNCTION take_partition(
    p_partition int, p_token bigint, OUT outcome text, OUT v_token bigint, OUT v_position text, OUT v_served bigint
) LANGUAGE plpgsql AS $$
BEGIN
    UPDATE queue_partition q SET token = p_token WHERE q.partition = p_partition AND q.token <= p_token
    RETURNING 'taken', q.token, q.position, q.served INTO outcome, v_token, v_position, v_served;
    IF outcome IS NULL THEN
        SELECT 'staleFence', q.token INTO outcome, v_token FROM queue_partition q WHERE q.partition = p_partition;
    END IF;
END
$$;

-- Removes a waiting request from its line, unless p_asker is given and other processes also wait for the request. A
-- request that is not waiting stays unchanged. The query avoids `state = 'queued'`, with which the planner may scan the
-- whole line after a vacuum.
CREATE OR REPLACE FUNCTION withdraw(p_caller text, p_key text, p_asker bigint) RETURNS void LANGUAGE sql AS $$
    UPDATE request SET state = 'withdrawn', claim = NULL, since = now()
    WHERE caller = p_caller AND key = p_key AND state IS NOT DISTINCT FROM 'queued' AND (p_asker IS NULL OR asker = p_asker)
$$;

-- The current state of these requests. A request that was never in a waiting line gets no row.
CREATE OR REPLACE FUNCTION queued_requests(p_callers text[], p_keys text[])
    RETURNS TABLE (place bigint, state text, partition int, number bigint, stored text, reservation text)
    LANGUAGE sql VOLATILE AS $$
    SELECT t.place, r.state, r.partition, r.number, r.answer,
        CASE WHEN r.reservation_id IS NOT NULL THEN reservation_json(r.reservation_id) END
    FROM unnest(p_callers, p_keys) WITH ORDINALITY AS t(caller, key, place),
        LATERAL (SELECT * FROM request x WHERE x.caller = t.caller AND x.key = t.key OFFSET 0) r
    WHERE r.number IS NOT NULL
    ORDER BY t.place
$$;
