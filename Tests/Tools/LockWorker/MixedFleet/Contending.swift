import HistoryChecking
import Metrics
import RedisLocks
import TestSupport

/// One process of a mixed fleet. Its tasks increment a counter under the lock until the file `--stop` exists.
///
/// The store checks no tokens, so an update is lost if exclusion fails. The file `--stats` gets a line `wrote TOKEN`
/// for each increment, and `handed-off COUNT` whenever that count has grown. A reader writes `read TOKEN` and `holders
/// COUNT` instead, and a job adds `ran OCCURRENCE`.
///
/// Tests/Compatibility/mixed-fleet also builds this file against the latest release.
struct Contending {
    private let mode: String
    private let client: Client
    private let store: CounterStore
    private let stats: LineFile
    private let stopFile: String
    private let tasks: Int
    private let isGuarded: Bool
    private let initializes: Bool
    private let metrics = CountingMetrics()

    init(_ arguments: Arguments) throws {
        mode = try arguments.string("mode")
        client = try Client(arguments)
        store = try CounterStore(arguments.string("store"), isFenced: false)
        stats = try LineFile(arguments.string("stats"))
        stopFile = try arguments.string("stop")
        tasks = try arguments.number("tasks")
        isGuarded = arguments.isSet("restart-guard")
        initializes = arguments.isSet("initialize")
    }

    func run() async throws {
        MetricsSystem.bootstrap(metrics)
        var configuration = client.configuration
        configuration.restartGuard = isGuarded ? .on : .unsafeOff
        try await RedisLocks.with(client.nodes, configuration: configuration) { locks in
            if initializes { _ = try await locks.initializeNodes() }
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<tasks { group.addTask { try await contend(locks) } }
            }
        }
        await store.close()
    }

    private func contend(_ locks: RedisLocks) async throws {
        var handedOff: Int64 = 0
        var holds = 0
        while access(stopFile, F_OK) != 0 {
            do {
                try await takeTurn(locks, after: holds)
                holds += 1
            } catch let error as LockError where error.code != .misconfigured {
                // This may happen while a node restarts. The history has recorded the error.
            }
            let count = metrics.value("redis_locks_hand_offs_total")
            if count > handedOff { stats.append("handed-off \(count)") }
            handedOff = count
            // The plain lock is not fair between processes, so without this pause one process could monopolize it.
            try await Task.sleep(for: .milliseconds(Int.random(in: 0...10)))  // sleep: work outside the lock
        }
    }

    private func takeTurn(_ locks: RedisLocks, after holds: Int) async throws {
        switch mode {
        case "plain": try await increment { try await locks.acquire(client.names, wait: client.wait) }
        case "accompanied":
            try await Companions(client: client).accompany(on: locks) {
                try await increment { try await locks.acquire(client.names, wait: client.wait) }
            }
        case "fair": try await increment { try await NamedMode.fair.acquire(from: locks, for: client) }
        case "plain-and-in-turn" where holds.isMultiple(of: NamedMode.allCases.count + 1):
            try await increment { try await locks.acquire(client.names, wait: client.wait) }
        case "in-turn", "plain-and-in-turn":
            let next = NamedMode.allCases[holds % NamedMode.allCases.count]
            try await increment { try await next.acquire(from: locks, for: client) }
        case "reader": try await read(locks)
        case "job": try await runJob(locks)
        default: throw TestSupportError("There is no mode \(mode).")
        }
    }

    private func increment(under acquire: () async throws -> Lease) async throws {
        _ = try await client.recorder.withLease(client: client.name, names: client.names, acquire: acquire) {
            lease, operation in
            let read = try await store.perform("read", by: client, under: lease, operation)
            try lease.checkValid()
            _ = try await store.perform("write", value: read.value + 1, by: client, under: lease, operation)
            stats.append("wrote \(lease.fencingToken)")
        }
    }

    private func read(_ locks: RedisLocks) async throws {
        _ = try await client.recorder.withLease(client: client.name, names: client.names) {
            try await NamedMode.shared.acquire(from: locks, for: client)
        } body: { lease, _ in
            stats.append("read \(lease.fencingToken)")
            stats.append("holders \(try await locks.status(of: lease.name).holders.count)")
        }
    }

    /// An occurrence is due every 20 ms, by a clock that all processes share.
    private func runJob(_ locks: RedisLocks) async throws {
        let occurrence = HistoryClock.system.now / 20_000_000
        try await locks.runOnce(client.names[0], occurrence: occurrence, wait: client.wait) { lease in
            let read = try await store.perform("read", token: lease.fencingToken)
            _ = try await store.perform("write", token: lease.fencingToken, value: read.value + 1)
            stats.append("wrote \(lease.fencingToken)")
            stats.append("ran \(occurrence)")
        }
    }
}
