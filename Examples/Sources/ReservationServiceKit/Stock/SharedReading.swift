/// A read that may be long, so there is one at a time, for all who wait for it.
actor SharedReading<Value: Sendable> {
    private let read: @Sendable () async throws -> Value
    private let keeps: @Sendable (Value) -> Bool
    /// The value of the latest read, if it is kept.
    private(set) var last: Value?
    private var running: Task<Value, any Error>?
    /// Of the last one, whether or not it came to an end.
    private var begun: ContinuousClock.Instant?
    private var took = Duration.zero

    /// - Parameter keeps: whether a value is remembered, for those who can do with an old one.
    init(
        keeps: @escaping @Sendable (Value) -> Bool = { _ in false },
        read: @escaping @Sendable () async throws -> Value
    ) {
        self.keeps = keeps
        self.read = read
    }

    /// The value of this moment. Whoever asks during a read gets the next, for that one does not know what has happened since
    /// it began.
    func fresh() async throws -> Value {
        let asked = ContinuousClock.now
        while let running, let begun, begun < asked {
            _ = try? await Self.value(of: running)
            try Task.checkCancellation()
        }
        return try await Self.value(of: running ?? begin())
    }

    /// The kept value while it is young, else a new one: reads take a fifth of the time at most.
    func paced() async throws -> Value {
        guard let last, let begun else { return try await fresh() }
        if running == nil, ContinuousClock.now - begun < took * 5 { return last }
        return try await Self.value(of: running ?? begin())
    }

    /// The read goes on when whoever waits for it is cancelled, but the wait ends.
    private static func value(of read: Task<Value, any Error>) async throws -> Value {
        let (values, teller) = AsyncThrowingStream<Value, any Error>.makeStream()
        Task {
            teller.yield(with: await read.result)
            teller.finish()
        }
        for try await value in values { return value }
        throw CancellationError()
    }

    /// Not part of the request: if that has run out of time, the value is there for the next one.
    private func begin() -> Task<Value, any Error> {
        let start = ContinuousClock.now
        let task = Task {
            defer { (running, took) = (nil, .now - start) }
            let value = try await read()
            last = keeps(value) ? value : nil
            return value
        }
        (running, begun) = (task, start)
        return task
    }
}
