import BenchKit
import CCounters
import LockParts
import RedisLocks
import TestSupport

/// Counts allocations and system calls per operation.
enum Counted {
    /// Returns the mean counts of `count` operations.
    static func figures(from before: counters, to after: counters, count: Int) -> [String: Double] {
        let share = { (field: KeyPath<counters, UInt64>) in
            Double(after[keyPath: field] - before[keyPath: field]) / Double(count)
        }
        return [
            "allocations": share(\.allocations), "writes": share(\.writes), "wakes": share(\.wakes),
            "reads": share(\.reads), "polls": share(\.polls), "sleeps": share(\.sleeps),
        ].mapValues { ($0 * 100).rounded() / 100 }
    }

    /// Reports only allocations, because a part makes no system calls.
    static func part(_ part: Part) -> [String: Double] {
        let run = part.make()
        // Warm up, so that one-time growth is not counted.
        run(1000)
        let before = counters_now()
        run(10_000)
        return figures(from: before, to: counters_now(), count: 10_000).filter { $0.key == "allocations" }
    }

    /// Counts commands that are sent one at a time.
    static func exchange(_ exchange: Exchange, url: String) async throws -> [String: Double] {
        var (before, after) = (counters_now(), counters_now())
        try await exchange.run(5000, url: url) {
            before = counters_now()
        } end: {
            after = counters_now()
        }
        return figures(from: before, to: after, count: 5000)
    }

    /// Returns the memory of a task that begins to wait, including the client's state for it.
    static func waitingTask(url: String) async throws -> [String: Double] {
        var (before, after) = (counters_now(), counters_now())
        let count = 1000
        try await Queue.run(count, url: url) {
            before = counters_now()
        } end: {
            after = counters_now()
        }
        return ["bytes": (Double(after.allocated_bytes - before.allocated_bytes) / Double(count)).rounded()]
    }

    /// One use of a lock by a task.
    typealias Hold = @Sendable (_ locks: RedisLocks, _ name: String) async throws -> Void

    /// Counts the holds of `workers` tasks, each with its own name.
    static func holds(_ count: Int, workers: Int, locks: RedisLocks, _ hold: @escaping Hold) async throws -> [String:
        Double]
    {
        let names = (0..<workers).map { "bench-counted:\($0)" }
        try await run(64, names: names, locks: locks, hold)
        var periods: [[String: Double]] = []
        for _ in 0..<Self.periods {
            let before = counters_now()
            try await run(count / workers, names: names, locks: locks, hold)
            periods.append(figures(from: before, to: counters_now(), count: count / workers * workers))
        }
        return try calmest(periods)
    }

    /// A stalled server causes timeouts and retries, so only the period with the fewest allocations counts.
    private static let periods = 3

    private static func calmest(_ periods: [[String: Double]]) throws -> [String: Double] {
        guard let calmest = periods.min(by: { $0["allocations", default: 0] < $1["allocations", default: 0] }) else {
            throw BenchmarkError("Nothing was counted; the machine is too busy.")
        }
        return calmest
    }

    /// Counts the renewals of idle leases. The renewal events of one extra lease mark the start and end of each period.
    static func renewals(by locks: RedisLocks, at server: RedisTestServer) async throws -> [String: Double] {
        var leases: [Lease] = []
        for number in 0..<1000 { leases.append(try await locks.acquire("bench-counted:\(number)", ttl: .seconds(9))) }
        let last = try await locks.acquire("bench-counted:last", ttl: .seconds(9))
        var events = last.events.makeAsyncIterator()
        func awaitRenewal() async throws {
            while let event = await events.next() {
                if case .renewed = event { return }
            }
            throw BenchmarkError("A lease was lost while its renewals were counted.")
        }
        try await awaitRenewal()
        var periods: [[String: Double]] = []
        for _ in 0..<Self.periods {
            // Querying the server allocates too, so it happens outside the period.
            let earlier = try server.commandCounts()["evalsha", default: 0]
            let before = counters_now()
            try await awaitRenewal()
            let after = counters_now()
            let count = try server.commandCounts()["evalsha", default: 0] - earlier
            // A low count means that this task was late, and read an event that was already buffered.
            if count >= leases.count / 4 { periods.append(figures(from: before, to: after, count: count)) }
        }
        for lease in leases + [last] { try await lease.release() }
        return try calmest(periods).filter { $0.key == "allocations" }
    }

    static func run(_ count: Int, names: [String], locks: RedisLocks, _ hold: @escaping Hold) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for name in names {
                group.addTask {
                    for _ in 0..<count { try await hold(locks, name) }
                }
            }
            try await group.waitForAll()
        }
    }
}
