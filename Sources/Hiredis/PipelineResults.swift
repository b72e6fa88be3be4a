import Reactor

/// Gathers the results of one pipeline.
final class PipelineResults {
    private var results: [Result<RedisValue, RedisError>?]
    private var missing: Int
    private let completion: ([Result<RedisValue, RedisError>]) -> Void

    init(count: Int, completion: @escaping ([Result<RedisValue, RedisError>]) -> Void) {
        results = Array(repeating: nil, count: count)
        missing = count
        self.completion = completion
    }

    func set(_ result: Result<RedisValue, RedisError>, at index: Int) {
        results[index] = result
        missing -= 1
        if missing == 0 { completion(results.compactMap(\.self)) }
    }
}

extension RedisConnection {
    /// Sends several commands in a row, with nothing between them unless the connection changes; `completion` gets the
    /// results in the same order when the last one is there.
    @discardableResult
    package func submit(
        _ commands: [RedisCommand],
        deadline: Instant,
        completion: @escaping ([Result<RedisValue, RedisError>]) -> Void
    ) -> [RequestID] {
        guard !commands.isEmpty else {
            reactor.atEndOfIteration { completion([]) }
            return []
        }
        let gathered = PipelineResults(count: commands.count, completion: completion)
        return commands.enumerated().map { index, command in
            submit(command, deadline: deadline) { gathered.set($0, at: index) }
        }
    }
}
