import TestSupport

/// Several private servers, and the environment that points redislock to them.
package struct Quorum {
    package let servers: [RedisTestServer]

    package var environment: [String: String] { Self.environment(servers.map(\.url)) }

    package static func environment(_ urls: [String]) -> [String: String] {
        ["REDISLOCK_NODES": urls.joined(separator: ",")]
    }

    /// Starts servers that have never voted, one for each of `options`.
    package static func withNew<Result>(
        _ options: [RedisTestServer.Options], started: [RedisTestServer] = [],
        _ body: (Quorum) async throws -> Result
    ) async throws -> Result {
        guard let first = options.first else { return try await body(Quorum(servers: started)) }
        return try await RedisTestServer.with(first) { server in
            try await withNew(Array(options.dropFirst()), started: started + [server], body)
        }
    }

    package static func withNew<Result>(_ count: Int = 3, _ body: (Quorum) async throws -> Result) async throws
        -> Result
    {
        try await withNew(Array(repeating: RedisTestServer.Options(), count: count), body)
    }

    /// Starts servers and runs `redislock init`, so that they vote at once.
    package static func with<Result>(_ count: Int = 3, _ body: (Quorum) async throws -> Result) async throws -> Result {
        try await withNew(count) { quorum in
            let result = try await Tool.run("init", environment: quorum.environment)
            guard result.status == 0 else { throw TestSupportError("init: \(result)") }
            return try await body(quorum)
        }
    }

    /// Sends a command to every running node, and returns the replies.
    package func ask(_ words: String...) throws -> [String] {
        try servers.filter { $0.processIdentifier != 0 }.map { try $0.send(words).description }
    }
}
