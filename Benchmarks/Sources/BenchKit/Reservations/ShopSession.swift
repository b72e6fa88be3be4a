import TestSupport

/// A session of `psql` that acts while the processes of a shop are selling.
struct ShopSession {
    let cluster: PostgreSQLTestCluster
    let processes: Int
    let seconds: Double

    /// Keeps the five rarest items locked.
    func blockItems() async throws {
        _ = try await duringSale(
            "PERFORM FROM bucket WHERE item ~ '^item 99[5-9]' FOR UPDATE; PERFORM pg_sleep(\(seconds));")
    }

    /// Samples the server every 5 ms, and returns the percentage of the running batches that had the turn. A batch does
    /// not count while it waits for the turn.
    func percentInTurn() async throws -> Double? {
        let share: String = try await duringSale(
            """
            DECLARE
                last CONSTANT timestamptz := clock_timestamp() + interval '\(seconds) s';
                running int := 0;
                holding int := 0;
            BEGIN
                WHILE clock_timestamp() < last LOOP
                    holding := holding + (turn_holder() <> '')::int;
                    running := running + count(*) FROM pg_stat_activity
                    WHERE xact_start IS NOT NULL AND wait_event IS DISTINCT FROM 'advisory' AND pid <> pg_backend_pid()
                        AND query ~ '_batch[(]|_turn[(]|slow_transaction|^BEGIN|^COMMIT';
                    PERFORM pg_sleep(0.005), pg_stat_clear_snapshot();
                END LOOP;
                PERFORM set_config('bench.result', (100.0 * holding / nullif(running, 0))::text, false);
            END;
            """)
        return Double(share.filter { !$0.isWhitespace })
    }

    /// Waits until all processes have started, runs this PL/pgSQL, and returns the setting `bench.result`.
    private func duringSale(_ code: String) async throws -> String {
        let block: String = """
            DO $$ BEGIN
                FOR look IN 1..12000 LOOP
                    PERFORM pg_sleep(0.01);
                    COMMIT;
                    CONTINUE WHEN to_regclass('bucket') IS NULL;
                    EXIT WHEN (SELECT capacity FROM bucket WHERE item = 'start') = \(processes);
                END LOOP;
                \(code)
            END $$
            """
        let commands: [String] = [
            "SET search_path = reservations", block, "SELECT current_setting('bench.result', true)",
        ]
        return try await Program.run(
            "\(cluster.programs)/psql", [cluster.url, "-qAt"] + commands.flatMap { ["-c", $0] })
    }
}
