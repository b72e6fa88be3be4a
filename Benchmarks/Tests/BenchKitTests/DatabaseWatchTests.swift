import TestSupport
import Testing

@testable import BenchKit

@Suite(.timeLimit(.minutes(5))) struct DatabaseWatchTests {
    /// The first session keeps the lock until the watch has taken a sample during a lock wait. The second session
    /// waits.
    private static let contend = """
        DO $$
        DECLARE waited timestamptz;
        BEGIN
            IF NOT pg_try_advisory_xact_lock(1) THEN
                PERFORM pg_advisory_xact_lock(1);
                RETURN;
            END IF;
            LOOP
                PERFORM pg_stat_clear_snapshot();
                IF waited IS NULL THEN
                    SELECT clock_timestamp() INTO waited FROM pg_stat_activity WHERE wait_event_type = 'Lock';
                END IF;
                EXIT WHEN EXISTS (
                    SELECT FROM pg_stat_activity
                    WHERE query LIKE 'SELECT count(*) FILTER%' AND state = 'idle' AND query_start > waited);
                PERFORM pg_sleep(0.01);
            END LOOP;
        END $$
        """

    @Test func `the database watch records lock waits and busy connections`() async throws {
        try await PostgreSQLTestCluster.with { cluster in
            let watch = try DatabaseWatch(cluster)
            let arguments = ["-Xq", "-c", "SET statement_timeout = '60s'", "-c", Self.contend, cluster.url]
            async let first = Program.run("\(cluster.programs)/psql", arguments)
            async let second = Program.run("\(cluster.programs)/psql", arguments)
            let outputs = try await [first, second]
            #expect(outputs == ["", ""])
            let time = try #require(watch.end(after: 1))
            #expect(time.waiting > 0 && time.microseconds > time.waiting)
        }
    }

    @Test func `the database's time is the mean number of connections times the duration`() {
        let time = DatabaseTime(looks: "3|1\n1|0\n", seconds: 0.5)
        #expect(time == DatabaseTime(microseconds: 1_000_000, waiting: 250_000))
        #expect(DatabaseTime(looks: "ERROR\n", seconds: 1) == nil)
    }

    @Test func `a row has the database's time per request, unless a round was not sampled`() throws {
        var tally = Tally()
        tally.succeeded(after: .milliseconds(1))
        tally.refused("out-of-stock", after: .milliseconds(1))
        let blind = tally
        tally.database = DatabaseTime(microseconds: 300, waiting: 100)
        let row = { ResultRow.of($0, in: "w", impl: "i", workers: 1, faults: Faults()) }
        #expect(row([tally, blind]).database == nil)
        let json = try row([tally, tally]).json()
        #expect(json.contains(#""connection_us_per_op":150,"#) && json.contains(#""lock_wait_us_per_op":50,"#))
    }
}
