import HistoryChecking
import Metrics
import RedisLocks
import Synchronization
import TestSupport

/// Repeatedly increments a counter under the lock, with a separate read and write.
///
/// If the store checks no tokens, only mutual exclusion prevents lost updates, so the worker checks its lease before
/// the write. If the store checks tokens, the worker does not, and relies on the store to refuse stale writes.
struct Looping {
    private let client: Client
    private let store: CounterStore
    private let isFenced: Bool
    private let duration: Duration
    private let stats: LineFile

    init(_ arguments: Arguments) throws {
        client = try Client(arguments)
        isFenced = arguments.isSet("fenced")
        store = try CounterStore(arguments.string("store"), isFenced: isFenced)
        duration = .seconds(try arguments.number("seconds"))
        stats = try LineFile(arguments.string("stats"))
    }

    func run() async throws {
        let metrics = CountingMetrics()
        MetricsSystem.bootstrap(metrics)
        let end = ContinuousClock.now + duration
        var tally = Tally()
        try await RedisLocks.with(client.nodes, configuration: client.configuration) { locks in
            while ContinuousClock.now < end {
                try await Companions(client: client).accompany(on: locks) { try await attempt(locks, &tally) }
            }
        }
        await store.close()
        tally.tokenRounds = metrics.value("redis_locks_token_rounds_total")
        stats.append(tally.line)
    }

    private func attempt(_ locks: RedisLocks, _ tally: inout Tally) async throws {
        let began = client.recorder.clock.now
        tally.operations += 1
        do {
            let isWritten = try await client.recorder.withLease(client: client.name, names: client.names) {
                try await locks.acquire(client.names, wait: client.wait)
            } body: { lease, operation in
                try await increment(lease, operation)
            }
            tally.grants += 1
            if isWritten == true { tally.written += 1 } else { tally.refused += 1 }
            stats.append("granted \(began) \(client.recorder.clock.now)")
        } catch let error as LockError {
            stats.append("failed \(began) \(client.recorder.clock.now) \(error.code)")
            if case .some = error.code.leaseLossReason { tally.grants += 1 }
        }
    }

    /// Returns whether the store accepted the increment.
    private func increment(_ lease: Lease, _ operation: Int) async throws -> Bool {
        if isFenced {
            guard try await store.perform("claim", by: client, under: lease, operation).isAccepted else { return false }
        }
        let read = try await store.perform("read", by: client, under: lease, operation)
        guard read.isAccepted else { return false }
        if !isFenced { try lease.checkValid() }
        // This is long enough that a pause of the process is likely to fall between the read and the write.
        if isFenced { try await Task.sleep(for: .milliseconds(10)) }  // sleep: the work that a lock protects
        let value = read.value + 1
        return try await store.perform("write", value: value, by: client, under: lease, operation).isAccepted
    }
}

/// What a worker has done.
struct Tally {
    var operations = 0
    var grants = 0
    var written = 0
    var refused = 0
    var tokenRounds: Int64 = 0

    var line: String { "tally \(operations) \(grants) \(written) \(refused) \(tokenRounds)" }

    init() {}

    init?(line: some StringProtocol) {
        let words = line.split(separator: " ")
        let numbers = words.dropFirst().compactMap { Int($0) }
        guard words.first == "tally", numbers.count == 5 else { return nil }
        (operations, grants, written, refused) = (numbers[0], numbers[1], numbers[2], numbers[3])
        tokenRounds = Int64(numbers[4])
    }

    static func += (left: inout Tally, right: Tally) {
        left.operations += right.operations
        left.grants += right.grants
        left.written += right.written
        left.refused += right.refused
        left.tokenRounds += right.tokenRounds
    }
}

/// Keeps the values of counters, whatever their dimensions, and nothing else.
final class CountingMetrics: MetricsFactory {
    private final class Handler: CounterHandler {
        let value = Mutex<Int64>(0)

        func increment(by amount: Int64) { value.withLock { $0 += amount } }
        func reset() { value.withLock { $0 = 0 } }
    }

    private let handlers = Mutex<[String: Handler]>([:])

    func value(_ label: String) -> Int64 {
        handlers.withLock { $0[label] }.map { handler in handler.value.withLock { $0 } } ?? 0
    }

    func makeCounter(label: String, dimensions: [(String, String)]) -> any CounterHandler {
        handlers.withLock { handlers in
            let handler = handlers[label] ?? Handler()
            handlers[label] = handler
            return handler
        }
    }

    func makeRecorder(label: String, dimensions: [(String, String)], aggregate: Bool) -> any RecorderHandler {
        NOOPMetricsHandler.instance
    }

    func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler { NOOPMetricsHandler.instance }
    func destroyCounter(_ handler: any CounterHandler) {}
    func destroyRecorder(_ handler: any RecorderHandler) {}
    func destroyTimer(_ handler: any TimerHandler) {}
}
