/// Shares one potentially slow read among all callers who wait for it.
///
/// If a read takes much longer than usual, its connection may be dead. Later callers then start a second read beside
/// it.
actor SharedReading<Value: Sendable> {
    private let read: @Sendable () async throws -> Value
    private let keeps: @Sendable (Value) -> Bool
    private let maximumReads: Int
    /// The value of the latest read, if it is kept.
    private(set) var last: Value?
    /// The reads that have not ended, the oldest first.
    private var running: [(task: Task<Value, any Error>, begun: ContinuousClock.Instant)] = []
    /// The start time of the most recently started read that has ended.
    private var begun: ContinuousClock.Instant?
    private var took = Duration.zero

    /// - Parameter keeps: Whether to cache a value, for callers who can use a stale one.
    init(
        maximumReads: Int = 2, keeps: @escaping @Sendable (Value) -> Bool = { _ in false },
        read: @escaping @Sendable () async throws -> Value
    ) {
        self.maximumReads = maximumReads
        self.keeps = keeps
        self.read = read
    }

    /// The read that has begun last, unless a later one has already ended or it has stalled.
    private var current: (task: Task<Value, any Error>, begun: ContinuousClock.Instant)? {
        guard let read = running.last else { return nil }
        guard running.count < maximumReads else { return read }
        return isLatest(read.begun) && .now < read.begun + stallTime ? read : nil
    }

    private func isLatest(_ start: ContinuousClock.Instant) -> Bool { begun.map { $0 < start } ?? true }

    private var stallTime: Duration { .milliseconds(500) + min(took * 2, .seconds(5)) }

    /// Returns an up-to-date value. A caller who arrives during a read waits for the next one, because the current read
    /// may miss recent changes.
    func fresh() async throws -> Value {
        let asked = ContinuousClock.now
        while let current, current.begun < asked {
            let limit = stallTime
            await withTaskGroup(of: Void.self) { group in
                group.addTask { _ = try? await Self.value(of: current.task) }
                group.addTask { try? await Task.sleep(for: limit) }
                await group.next()
                group.cancelAll()
            }
            try Task.checkCancellation()
        }
        return try await Self.value(of: current?.task ?? begin())
    }

    /// Returns the cached value if it is recent, and a new one otherwise, so that reads take at most a fifth of the
    /// time.
    func paced() async throws -> Value {
        guard let last, let begun else { return try await fresh() }
        if current == nil, ContinuousClock.now - begun < took * 5 { return last }
        return try await Self.value(of: current?.task ?? begin())
    }

    /// Cancellation ends the wait, but not the read.
    private static func value(of read: Task<Value, any Error>) async throws -> Value {
        let (values, teller) = AsyncThrowingStream<Value, any Error>.makeStream()
        Task {
            teller.yield(with: await read.result)
            teller.finish()
        }
        for try await value in values { return value }
        throw CancellationError()
    }

    /// The read runs in its own task, so that its value is available to the next request even if this one times out.
    private func begin() -> Task<Value, any Error> {
        let start = ContinuousClock.now
        let task = Task {
            defer {
                running.removeAll { $0.begun == start }
                if isLatest(start) {
                    begun = start
                    took = .now - start
                }
            }
            let value = try await read()
            if isLatest(start) { last = keeps(value) ? value : nil }
            return value
        }
        running.append((task, start))
        return task
    }
}
