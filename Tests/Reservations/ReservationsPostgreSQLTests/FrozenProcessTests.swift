import Foundation
import PostgreSQLSupport
import Reactor
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("A frozen process with PostgreSQL", .serialized, .timeLimit(.minutes(5)))
struct FrozenProcessTests {
    enum Write: CaseIterable {
        case sweep, confirmations, holds, stock, stockWithTerms
    }

    private let stay = Line.stay(String(repeating: "room", count: 30), arrival: "2031-03-01", nights: 14)

    private func claims() -> [Claim] {
        (0..<120).map {
            Claim(
                id: .make(), holder: "guest \($0)", cart: Cart(trusted: stay), ttl: .seconds(600),
                totalHold: .seconds(600), maximumLiveHolds: nil, request: nil)
        }
    }

    /// Returns the number of results.
    private func perform(_ write: Write, on holds: [Claim], in store: PostgreSQLReservationStore) async throws -> Int {
        switch write {
        case .sweep: return try await store.expire(nil, limit: 200).count
        case .holds: return try await store.attempt(batch: claims(), by: .atomic, mode: .wait).compactMap(\.self).count
        case .confirmations:
            let batch = holds.map { Resolution(id: $0.id, holder: $0.holder, kind: .confirm, actor: "a", request: nil) }
            return try await store.resolve(batch: batch, mode: .wait).compactMap(\.self).count
        case .stock, .stockWithTerms:
            let levels = (0..<15_000).map { StockLevel(.counted("\($0)"), capacity: 1) }
            let terms = write == .stock ? [] : [ItemTerms("0", limitPerBuyer: 1)]
            let outcome = try await store.setStock(levels, terms: terms, actor: "a", dryRun: false)
            return if case .done(let changes) = outcome { changes.count } else { 0 }
        }
    }

    @Test("The server holds no row locks while it sends a large result to a frozen process", arguments: Write.allCases)
    func largeAnswer(_ write: Write) async throws {
        let url = try await PostgreSQLTestCluster.shared.value.socketURL
        let settings = ["application_name": freshSchema()]
        try await withStore(url: url, settings: settings) { store in
            for line in stay { _ = try await store.restock(StockChange(bucket: line.bucket, delta: 121, actor: "a")) }
            let holds = claims()
            _ = try await store.attempt(batch: holds, by: .atomic, mode: .wait)
            for hold in holds where write == .sweep {
                try await PostgreSQLHarness(postgres: store).age(hold.id, by: .seconds(700))
            }
            try await withClient(schema: store.client.configuration.schema, { $0.settings = settings }) { client in
                let bystander = Bystander(client: client)
                let thaw = DispatchSemaphore(value: 0)
                defer { thaw.signal() }
                let call = try await bystander.during(["LOCK ledger IN SHARE MODE"], commits: false) {
                    let call = try await bystander.start(until: "relation") {
                        try await perform(write, on: holds, in: store)
                    }
                    await freeze(store.client.reactor, until: thaw)
                    return call
                }
                let active = """
                    SELECT 1 FROM pg_stat_activity WHERE application_name = current_setting('application_name')
                        AND state = 'active' AND pid <> pg_backend_pid()
                    """
                try await waitUntil("the server waits for the frozen process") {
                    try await client.query(active + " AND wait_event IS DISTINCT FROM 'ClientWrite'").count == 0
                }
                // Idle transactions need no check, because they time out.
                #expect(
                    try await client.query(active + " AND coalesce(backend_xid, backend_xmin) IS NOT NULL").count == 0)
                thaw.signal()
                #expect(try await call.value == ([.stock, .stockWithTerms].contains(write) ? 15_000 : 120))
            }
        }
    }

    @Test("An error after the commit, while the answer is read, is not reported as having had no effect")
    func errorAfterCommit() async throws {
        try await withClient { client in
            let error = await #expect(throws: DatabaseError.self) {
                try await client.run(["BEGIN", "COMMIT", "SELECT 1 / 0"].map { Statement($0) }, mayCommit: true)
            }
            #expect(error?.effectIsUnknown == true)
        }
    }

    @Test("The manual's query names the transaction that blocks a bucket")
    func blockingTransaction() async throws {
        let page = URL(fileURLWithPath: #filePath + "/../../../../docs/operating/stores.md").standardized
        let blocks = try String(contentsOf: page, encoding: .utf8).components(separatedBy: "```")
        let query = String(try #require(blocks.first { $0.contains("pg_blocking_pids") }).dropFirst(3))
        try await withPatientShop { shop, _, bystander in
            let shirt = try await shop.stock("shirt", 1)
            let lock = "SELECT 'the culprit' FROM bucket FOR UPDATE"
            let buyer = try await bystander.during([lock], commits: false) {
                let buyer = try await bystander.start(until: "transactionid") { try await shop.hold(Line(shirt)) }
                #expect(try await bystander.client.query(query).values.contains(lock))
                return buyer
            }
            #expect(try await buyer.value.state == .held)
        }
    }

    @Test("Under `locked`, a repeated request does not wait for the locks of a frozen process")
    func repetitions() async throws {
        await #expect(throws: Never.self) { try await withRig(.locked, TroubleChecks.repetitionsTakeNoLock) }
    }

    private func freeze(_ reactor: Reactor, until thaw: DispatchSemaphore) async {
        await withCheckedContinuation { frozen in
            reactor.execute {
                frozen.resume()
                thaw.wait()
            }
        }
    }
}
