import Metrics
import RedisLocks
import TestSupport

// Tests/Compatibility/mixed-fleet builds this file in the released commit, too: it may use nothing that came later.
#if canImport(HistoryChecking)
    import HistoryChecking
#else
    import RedisLocksTesting
#endif

/// One process of a mixed fleet: its tasks increment a counter under the lock until the file `--stop` is there.
///
/// The store checks no token, so an update gets lost if exclusion fails. `--stats` gets a line `wrote TOKEN` for each
/// increment, and `handed-off COUNT` whenever that has grown.
struct Contending {
    /// `holds`: how often the task has had the lock.
    typealias Acquire = @Sendable (RedisLocks, Client, _ holds: Int) async throws -> Lease

    static let plain: Acquire = { locks, client, _ in try await locks.acquire(client.names, wait: client.wait) }

    private let acquire: Acquire
    private let client: Client
    private let store: CounterStore
    private let stats: LineFile
    private let stopFile: String
    private let tasks: Int
    private let isGuarded: Bool
    private let metrics = CountingMetrics()

    init(_ arguments: Arguments, acquire: @escaping Acquire = plain) throws {
        self.acquire = acquire
        client = try Client(arguments)
        store = try CounterStore(arguments.string("store"), isFenced: false)
        stats = try LineFile(arguments.string("stats"))
        stopFile = try arguments.string("stop")
        tasks = try arguments.number("tasks")
        isGuarded = arguments.isSet("restart-guard")
    }

    func run() async throws {
        MetricsSystem.bootstrap(metrics)
        var configuration = client.configuration
        configuration.restartGuard = isGuarded ? .on : .unsafeOff
        try await RedisLocks.with(client.nodes, configuration: configuration) { locks in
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
                _ = try await client.recorder.withLease(client: client.name, names: client.names) {
                    try await acquire(locks, client, holds)
                } body: { lease, operation in
                    let read = try await store.perform("read", by: client, under: lease, operation)
                    try lease.checkValid()
                    _ = try await store.perform("write", value: read.value + 1, by: client, under: lease, operation)
                    stats.append("wrote \(lease.fencingToken)")
                }
                holds += 1
            } catch let error as LockError where error.code != .misconfigured {
                // As may happen while a node restarts. The history has it.
            }
            let count = metrics.value("redis_locks_hand_offs_total")
            if count > handedOff { stats.append("handed-off \(count)") }
            handedOff = count
            // Between processes the lock is not fair: without this, one could keep it to itself.
            try await Task.sleep(for: .milliseconds(Int.random(in: 0...10)))  // sleep: work outside the lock
        }
    }
}
