import Foundation
import RedisLocks
import Reservations
import ReservationsPostgreSQL
import ReservationsSQLite
import TestSupport

/// The environment of the reservation workloads: both stores, each with a running waiting line, the locks, and the
/// baselines. pgbench uses the same server as the library, and the SQLite loop uses the same disk.
struct ReservationStage {
    /// A store, and all strategies on it.
    struct Place: Sendable {
        let name: String
        let store: any QueueingReservationStore
        fileprivate let queue: RedisStreamQueue
        /// The keys that the queue may leave on its server, by partition.
        fileprivate let keys: [[String]]
        fileprivate let line: WaitingLine
        var strategies: [Strategy] = []
    }

    /// One strategy on one store.
    struct Entrant: Sendable {
        let place: String
        let store: any QueueingReservationStore
        let strategy: Strategy
        /// The cluster, if the store is PostgreSQL.
        let cluster: PostgreSQLTestCluster?

        var name: String { "\(place) \(strategy.name)" }

        /// The pgbench rule with which this strategy is compared. `queued` is compared with the best case of one
        /// transaction per request. So is `optimistic`, because pgbench cannot retry after a conflict.
        private var rule: Pgbench.Rule {
            switch strategy.name {
            case "locked": .fenced
            case "pessimistic": .pessimistic
            default: .atomic
            }
        }

        /// The same work without the library. In SQLite, all strategies result in the same transaction.
        var baseline: Baseline { cluster == nil ? .sqlite : .pgbench(.call(rule)) }

        /// The baseline with individual statements, if pgbench has one for this strategy.
        var statements: Baseline? {
            cluster == nil || rule == .fenced ? nil : .pgbench(.statements(rule))
        }
    }

    /// The store's default number of connections, which the library and pgbench both use.
    static let connections = PostgreSQLReservationStore.Configuration().maximumConnections

    let context: Context
    let entrants: [Entrant]
    let pgbench: Pgbench
    let sqlite: BareSQLite
    private let places: [Place]

    /// Starts the stage, runs `body`, and stops the stage. Both stores are then audited, and any finding fails the
    /// first row of that store.
    static func with(_ context: Context, _ body: (ReservationStage) async throws -> Outcome) async throws -> Outcome {
        guard let redis = context.servers(1, for: "A reservation workload") else { return Outcome() }
        var options = PostgreSQLTestCluster.Options()
        options.isDurable = true
        return try await PostgreSQLTestCluster.with(options) { cluster in
            try await OwnFolder.with("stage") { folder in
                let locks = try RedisLocks(
                    .node(redis.endpoints[0].url), configuration: .benchmark.guarded(if: redis.isPrivate))
                do {
                    try await locks.connect()
                    if redis.isPrivate { _ = try await locks.initializeNodes(force: true) }
                    // PostgreSQL is as far away as Redis.
                    let outcome = try await Relay.with([Int(cluster.port)], adding: redis.delay) { ports in
                        try await run(context, redis.endpoints[0].url, locks, cluster, ports[0], folder, body)
                    }
                    await locks.shutdown()
                    return outcome
                } catch {
                    await locks.shutdown()
                    throw error
                }
            }
        }
    }

    private static func run(
        _ context: Context, _ redis: String, _ locks: RedisLocks, _ cluster: PostgreSQLTestCluster, _ port: Int,
        _ folder: String,
        _ body: (ReservationStage) async throws -> Outcome
    ) async throws -> Outcome {
        let postgres = try PostgreSQLReservationStore(url: cluster.url.replacing(":\(cluster.port)", with: ":\(port)"))
        let sqlite = try await SQLiteReservationStore.open("\(folder)/bench.db")
        let mark = "\(context.mark)-\(UInt32.random(in: 0 ... .max))"
        let places = [
            try await place("postgresql", postgres, redis, locks, mark),
            try await place("sqlite", sqlite, redis, locks, mark),
        ]
        let result: Result<Outcome, any Error>
        do {
            result = .success(try await run(context, places, cluster, port, folder, body))
        } catch {
            result = .failure(error)
        }
        for place in places { await place.queue.close() }
        do {
            try await onThread { try remove(places.flatMap(\.keys), from: redis) }
        } catch {
            context.progress.note("Keys that begin with {\(mark) stay on the server: \(error)")
        }
        await postgres.close()
        await sqlite.close()
        return try result.get()
    }

    /// Cleans up, because the server may not be ours. Each `DEL` has the keys of one partition, as a Cluster requires.
    private static func remove(_ keys: [[String]], from redis: String) throws {
        let connection = try RawConnection(Endpoint(redis))
        for keys in keys { try connection.query(["DEL"] + keys) }
    }

    private static func run(
        _ context: Context, _ places: [Place], _ cluster: PostgreSQLTestCluster, _ port: Int, _ folder: String,
        _ body: (ReservationStage) async throws -> Outcome
    ) async throws -> Outcome {
        let entrants = places.flatMap { place in
            place.strategies.map {
                Entrant(
                    place: place.name, store: place.store, strategy: $0,
                    cluster: place.name == "postgresql" ? cluster : nil)
            }
        }
        let pgbench = Pgbench(
            cluster: cluster, schema: PostgreSQLReservationStore.Configuration().schema, connections: connections,
            port: port)
        let stage = ReservationStage(
            context: context, entrants: entrants, pgbench: pgbench, sqlite: try await BareSQLite(in: folder),
            places: places)
        var outcome = try await withThrowingTaskGroup(of: Void.self) { group in
            for place in places { group.addTask { try await place.line.run() } }
            defer { group.cancelAll() }
            for place in places { try await waitUntil("the lines run") { place.line.isRunning } }
            return try await body(stage)
        }
        for place in places { try await stage.audit(place, &outcome) }
        return outcome
    }

    private static func place(
        _ name: String, _ store: any QueueingReservationStore, _ redis: String, _ locks: RedisLocks, _ mark: String
    ) async throws -> Place {
        try await store.migrate()
        var streams = RedisStreamQueue.Configuration()
        streams.prefix = "\(mark):\(name):"
        // As in RedisLocks.Configuration.benchmark.
        streams.unsafeAllowPlaintextPasswords = true
        let queue = try RedisStreamQueue(redis, configuration: streams)
        var configuration = WaitingLine.Configuration()
        configuration.lockPrefix = "\(mark):line:\(name):"
        let line = try WaitingLine(store: store, queue: queue, locks: locks, configuration: configuration)
        var options = Strategy.LockOptions()
        options.prefix = "\(mark):\(name):"
        let keys = (0..<configuration.partitions).map { partition in
            ["", ":seen", ":dead"].map { "{\(streams.prefix)\(partition)}\($0)" }
        }
        return Place(
            name: name, store: store, queue: queue, keys: keys, line: line,
            strategies: [.atomic, .pessimistic(), .optimistic(), .locked(locks, options: options), .queued(line)])
    }

    /// Stocks the items that only pgbench uses.
    func stockBench() async throws {
        let items = (1...1_000).map { (Bucket.counted("bench \($0)"), 10_000_000) }
        try await Self.stock(Dictionary(uniqueKeysWithValues: items), in: places[0].store)
    }

    private func audit(_ place: Place, _ outcome: inout Outcome) async throws {
        let findings = try await place.store.audit(grace: .seconds(3_600)).findings
        guard !findings.isEmpty, let index = outcome.rows.firstIndex(where: { $0.impl.hasPrefix(place.name) }) else {
            return
        }
        outcome.rows[index].errors += findings.count
        outcome.rows[index].firstError = outcome.rows[index].firstError ?? findings[0].detail
    }

    /// Adds capacity to a few buckets at a time, because SQLite has one writer and limits how many calls wait for it.
    static func stock(_ capacities: [Bucket: Int], in store: any ReservationStore) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for (index, (bucket, capacity)) in capacities.enumerated() {
                if index >= 8 { try await group.next() }
                group.addTask {
                    _ = try await store.restock(StockChange(bucket: bucket, delta: capacity, actor: "stock"))
                }
            }
            try await group.waitForAll()
        }
    }
}
