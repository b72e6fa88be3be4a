import RedisLocks

/// A fair lock whose queue keeps its length: for each holder that leaves, a task joins at the end.
///
/// The remaining waiters end when the client shuts down.
actor StandingQueue: Contender {
    nonisolated let name: String
    nonisolated let verbs: Set<String>
    nonisolated let length: Int
    private let key: String
    private let locks: RedisLocks
    private var holder: Lease
    private var waiters: ArraySlice<Task<Lease, any Error>> = []

    /// The longest TTL, so that tickets are seldom refreshed.
    private static let ttl = RedisLocks.Configuration.benchmark.maximumTTL

    init(_ length: Int, for key: String, on library: OpenedLibrary) async throws {
        name = "library, fair, behind \(Figure.count(length, "waiter"))"
        verbs = library.contestVerbs
        self.length = length
        self.key = key
        locks = library.locks
        holder = try await library.locks.acquire(key, as: .fair, ttl: Self.ttl)
        for _ in 0..<length { try await join() }
    }

    func run(seconds: Double) async throws -> Sample {
        var sample = Sample()
        let start = ContinuousClock.now
        while sample.seconds < seconds {
            try await join()
            try await holder.release()
            holder = try await waiters.removeFirst().value
            sample.operations += 1
            sample.seconds = (ContinuousClock.now - start) / .seconds(1)
        }
        return sample
    }

    /// Adds a waiter, and returns when the server has put it at the end of the queue.
    private func join() async throws {
        let (positions, told) = AsyncStream.makeStream(of: Int.self)
        let waiter = Task<Lease, any Error> { [locks, key] in
            defer { told.finish() }
            return try await locks.acquire(
                key, as: .fair, ttl: Self.ttl, wait: Contest.wait, onPosition: { told.yield($0) })
        }
        waiters.append(waiter)
        for await position in positions {
            if position == waiters.count { return }
            throw BenchmarkError("Waiter \(waiters.count) of a fair lock was given place \(position).")
        }
        _ = try await waiter.value
        throw BenchmarkError("A fair lock was granted while it was held.")
    }
}
