import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import Synchronization
import TestSupport
import Testing

/// Runs `body` with a client for `url`, by default the shared cluster, and then closes the client.
package func withClient(
    url: String? = nil, schema: String = "public", _ change: (inout ClientConfiguration) -> Void = { _ in },
    _ body: (PostgreSQLClient) async throws -> Void
) async throws {
    let url = if let url { url } else { try await PostgreSQLTestCluster.shared.value.url }
    var configuration = ClientConfiguration(options: try ConnectionOptions(url), schema: schema)
    configuration.acquireTimeout = .seconds(60)
    configuration.connectTimeout = .seconds(30)
    configuration.statementTimeout = .seconds(60)
    configuration.lockTimeout = .seconds(30)
    change(&configuration)
    let client = try PostgreSQLClient(configuration)
    let result: Result<Void, any Error>
    do {
        result = .success(try await body(client))
    } catch {
        result = .failure(error)
    }
    await client.close()
    try result.get()
}

/// A schema name that no other test has.
package func freshSchema() -> String {
    "test_\(ReservationID.make().description.split(separator: "-").joined().suffix(16))"
}

/// Runs `body` with a store in a schema of its own, and closes it.
package func withStore(
    url: String? = nil, settings: [String: String] = [:], onNotice: (@Sendable (String) -> Void)? = nil,
    _ change: (inout PostgreSQLReservationStore.Configuration) -> Void = { _ in },
    _ body: (PostgreSQLReservationStore) async throws -> Void
) async throws {
    let url = if let url { url } else { try await PostgreSQLTestCluster.shared.value.url }
    var configuration = PostgreSQLReservationStore.Configuration()
    configuration.schema = freshSchema()
    configuration.acquireTimeout = .seconds(60)
    configuration.connectTimeout = .seconds(30)
    configuration.lockTimeout = .seconds(10)
    change(&configuration)
    let store = try PostgreSQLReservationStore(
        url: url, configuration: configuration, settings: settings, onNotice: onNotice)
    let result: Result<Void, any Error>
    do {
        try await store.migrate()
        result = .success(try await body(store))
    } catch {
        result = .failure(error)
    }
    await store.close()
    try result.get()
}

/// Like `withStore`, but no statement times out if the machine stalls. The store then settles too slowly for a service
/// to wait out a broken connection.
package func withPatientStore(
    url: String? = nil, schema: String = freshSchema(), _ body: (PostgreSQLReservationStore) async throws -> Void
) async throws {
    let configure = { (configuration: inout PostgreSQLReservationStore.Configuration) in
        configuration.lockTimeout = .seconds(60)
        configuration.statementTimeout = .seconds(90)
        configuration.schema = schema
    }
    try await withStore(url: url, configure, body)
}

/// Runs `body` with a shop whose locks do not time out, and with a second client for its database.
package func withPatientShop(
    _ body: (ShopChecker, PostgreSQLReservationStore, Bystander) async throws -> Void
) async throws {
    let settings = ["application_name": freshSchema(), "idle_in_transaction_session_timeout": "0"]
    let schema = freshSchema()
    let configure = { (configuration: inout PostgreSQLReservationStore.Configuration) in
        configuration.lockTimeout = .seconds(400)
        configuration.statementTimeout = .seconds(500)
        configuration.acquireTimeout = .seconds(400)
        configuration.schema = schema
    }
    try await withStore(settings: settings, configure) { store in
        let shop = try ShopChecker(Rig(PostgreSQLHarness(postgres: store)))
        try await withClient(schema: schema, { $0.settings = settings }) { client in
            try await body(shop, store, Bystander(client: client))
        }
        try await shop.rig.expectCleanAudit()
    }
}

/// A claim for shirts.
package func claim(_ quantity: Int = 1, key: String? = nil, limit: Int? = nil, by holder: String = "ann") -> Claim {
    Claim(
        id: .make(), holder: holder, cart: Cart(trusted: [Line(.counted("shirt"), quantity: quantity)]),
        ttl: .seconds(60), totalHold: .seconds(600), maximumLiveHolds: limit,
        request: key.map { RequestKey(caller: holder, key: $0, operation: "reserve", fingerprint: "f") })
}

package func stock(_ store: PostgreSQLReservationStore, _ quantity: Int) async throws {
    _ = try await store.restock(StockChange(bucket: .counted("shirt"), delta: quantity, actor: "test"))
}

/// Returns once `count` claims are waiting for a row lock.
package func expectWaiters(_ count: Int, _ store: PostgreSQLReservationStore) async throws(DatabaseError) {
    let start = ContinuousClock.now
    while ContinuousClock.now - start < .seconds(30) {
        let rows = try await store.client.query(
            """
            SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query ~ 'claim(_batch)?[(]'
                AND pid IN (SELECT pid FROM pg_locks WHERE relation = 'bucket'::regclass)
            """)
        if rows.affected == count { return }
        await Task.yield()
    }
    Issue.record("The number of waiting claims never reached \(count).")
}

extension Result where Failure == any Error {
    package init(_ body: () async throws -> Success) async {
        do {
            self = .success(try await body())
        } catch {
            self = .failure(error)
        }
    }
}

package struct PostgreSQLHarness: StoreHarness {
    package let postgres: PostgreSQLReservationStore

    package init(postgres: PostgreSQLReservationStore) { self.postgres = postgres }

    package var store: any ReservationStore { postgres }

    package func age(_ id: ReservationID, by duration: Duration) async throws {
        _ = try await postgres.client.query(
            """
            UPDATE reservation SET expires_at = expires_at - $2::interval, hard_deadline = hard_deadline - $2::interval,
                created_at = created_at - $2::interval
            WHERE id = $1
            """, ["\(id)", "\(duration.components.seconds) s"])
    }

    package func ageRequests(by duration: Duration) async throws {
        _ = try await postgres.client.query(
            "UPDATE request SET since = since - $1::interval, queued_at = queued_at - $1::interval",
            ["\(duration.components.seconds) s"])
    }

    /// Does nothing, because the store's creator closes it.
    package func finish() async {}
}

package enum TestedStrategy: String, CaseIterable, Sendable {
    case atomic, optimistic, pessimistic, locked
}

/// Runs `body` with a rig that has its own store, and a lock client whose clock does not advance.
package func withRig(_ strategy: TestedStrategy = .atomic, _ body: (Rig) async throws -> Void) async throws {
    let schema = freshSchema()
    try await withPatientStore(schema: schema) { store in
        let bed = try LockTestBed()
        let chosen: Strategy =
            switch strategy {
            case .atomic: .atomic
            case .optimistic: .optimistic()
            case .pessimistic: .pessimistic(lockTimeout: .seconds(60))
            case .locked: .locked(bed.locks)
            }
        let rig = Rig(PostgreSQLHarness(postgres: store), strategy: chosen, locks: bed.locks) {
            await bed.loseLease($0, as: .expired)
        }
        let result: Result<Void, any Error>
        do {
            result = .success(try await body(rig))
        } catch {
            result = .failure(error)
        }
        await bed.shutdown()
        try result.get()
    }
    // PostgreSQL searches all functions that have a name, so hundreds of schemas would double the time of each test.
    try await withClient { _ = try await $0.query("DROP SCHEMA \(schema) CASCADE") }
}

/// Collects notices that arrive on another thread.
package final class Notebook: Sendable {
    private let notes = Mutex<[String]>([])

    package init() {}

    package func write(_ note: String) {
        notes.withLock { $0.append(note) }
    }

    package func take() -> [String] {
        notes.withLock { notes in
            defer { notes = [] }
            return notes
        }
    }
}
