import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

/// PostgreSQL reports success when a commit stops waiting for its standby: nobody may take that for an answer.
@Suite("A standby that is away", .timeLimit(.minutes(5)))
struct StandbyTests {
    /// Two stores on one schema: the commits of the first do without the standby, and those of the second wait for it.
    private func withStores(
        _ body: (_ alone: PostgreSQLReservationStore, _ waiting: PostgreSQLReservationStore) async throws -> Void
    ) async throws {
        var options = PostgreSQLTestCluster.Options()
        options.configuration = ["synchronous_standby_names = 'gone'"]
        let schema = freshSchema()
        try await PostgreSQLTestCluster.with(options) { cluster in
            try await withStore(url: cluster.url, settings: ["synchronous_commit": "local"], { $0.schema = schema }) {
                alone in
                try await stock(alone, 5)
                try await withStore(url: cluster.url, { $0.schema = schema }) { try await body(alone, $0) }
            }
        }
    }

    @Test("a commit that takes too long has an unknown effect, and leaves no process waiting on the server")
    func deadlineInRealTime() async throws {
        try await withStores { alone, waiting in
            let insert = Statement("INSERT INTO bucket (kind, item, capacity) VALUES ('counted', 'cap', 1)")
            let error = await #expect(throws: DatabaseError.self) {
                try await waiting.client.run([insert], mayCommit: true, timeout: .seconds(1))
            }
            #expect(error?.code == .connectionLost)
            #expect(error?.effectIsUnknown == true)
            try await waitUntil("nothing waits for the standby") {
                try await alone.client.query("SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'").affected == 0
            }
        }
    }

    @Test("a restock that is repeated waits for the standby, too")
    func restocking() async throws {
        try await withStores { alone, waiting in
            let restock = StockChange(
                bucket: .counted("shirt"), delta: -1, actor: "shop",
                request: RequestKey(caller: "shop", key: "broken", operation: "restock", fingerprint: "minus one"))
            _ = try await alone.restock(restock)
            let task = Task { try await waiting.restock(restock) }
            try await waitUntil("its answer waits for the standby") {
                try await alone.client.query("SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'").affected == 1
            }
            task.cancel()
            let error = await #expect(throws: StoreError.self) { try await task.value }
            #expect(error?.effect == .unknown)
        }
    }

    @Test("a cancelled claim whose commit waits has an unknown effect, and so has its repetition")
    func cancelled() async throws {
        try await withStores { alone, waiting in
            // Somebody who wants no warnings in his logs must not lose this one.
            _ = try await alone.client.run(
                [Statement("ALTER ROLE postgres SET client_min_messages = error")], mayCommit: true)
            let asked = claim(key: "click")
            for _ in 0..<2 {
                let task = Task { try await waiting.claim(asked, by: .atomic) }
                try await waitUntil("its commit waits for the standby") {
                    try await alone.client.query("SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
                        .affected == 1
                }
                task.cancel()
                let error = await #expect(throws: StoreError.self) { try await task.value }
                #expect(error?.code == .cancelled)
                #expect(error?.effect == .unknown)
                let states = try await alone.states(of: [.counted("shirt")])
                #expect(states.map(\.held) == [1])
            }
        }
    }
}
