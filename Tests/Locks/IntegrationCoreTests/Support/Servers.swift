import Logging
import RedisLocks
import TestSupport
import Testing

/// Runs `body` with a private server and a client for it.
func withLocks(
    _ options: RedisTestServer.Options = .init(),
    configuration: RedisLocks.Configuration = .patient,
    logger: Logger = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }),
    _ body: (RedisTestServer, RedisLocks) async throws -> Void
) async throws {
    try await RedisTestServer.with(options) { server in
        try await RedisLocks.with(.node(server.url), configuration: configuration, logger: logger) { locks in
            try await body(server, locks)
        }
    }
}

/// Starts servers in parallel, and removes them when `body` returns.
func withServers<Value: Sendable>(
    _ count: Int, _ options: RedisTestServer.Options = RedisTestServer.Options(),
    _ body: ([RedisTestServer]) async throws -> Value
) async throws -> Value {
    let servers = try await withThrowingTaskGroup(of: (Int, RedisTestServer).self) { group in
        for index in 0..<count { group.addTask { (index, try await RedisTestServer.started(options)) } }
        return try await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
    }
    defer { for server in servers { server.cleanUp() } }
    return try await body(servers)
}

/// Runs `body` with new, initialized servers and a client that is connected to all of them.
func withQuorum<Value: Sendable>(
    _ count: Int, configuration: RedisLocks.Configuration = .patient,
    _ body: ([RedisTestServer], RedisLocks) async throws -> Value
) async throws -> Value {
    try await withServers(count) { servers in
        try await RedisLocks.with(.redlock(servers.map(\.url)), configuration: configuration) { locks in
            for node in try await locks.initializeNodes() { #expect(node.outcome == .initialized) }
            try await locks.connectToAllNodes()
            return try await body(servers, locks)
        }
    }
}
