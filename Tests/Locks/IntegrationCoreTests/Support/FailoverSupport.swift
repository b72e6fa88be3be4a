import RedisLocks
import TestSupport
import Testing

extension RedisLocks.Configuration {
    static func guarded(_ failoverGuard: FailoverGuard = .on(replicas: 2)) -> RedisLocks.Configuration {
        var configuration = patient
        configuration.failoverGuard = failoverGuard
        // These tests leave leases on dead servers, and shutdown should not wait for them.
        configuration.shutdownGrace = .zero
        return configuration
    }
}

/// The outcome of one attempt.
enum Attempt: Equatable {
    case granted, held, paused, unconfirmed
}

extension RedisLocks {
    func attempt(_ name: String) async throws -> (attempt: Attempt, lease: Lease?) {
        do {
            return (.granted, try await acquire(name, wait: .zero))
        } catch {
            switch error.outcomes.first {
            case .heldByOther: return (.held, nil)
            case .quarantined: return (.paused, nil)
            case .unreplicated: return (.unconfirmed, nil)
            default: throw error
            }
        }
    }

    func initialize() async throws {
        let outcomes = try await initializeNodes().map(\.outcome)
        try #require(outcomes == [.initialized])
    }

    func master(of name: String) async throws -> String? {
        try await status(of: name).nodes[0].replication?.master
    }
}

extension Lease {
    func waitForRenewal() async throws {
        let before = deadline
        try await waitUntil("the lease is renewed or lost") { deadline > before || !isValid }
        try #require(isValid)
    }
}

extension RedisTestServer {
    /// Starts a Sentinel that only announces this master. It cannot reach its quorum, so it never fails over.
    func withSentinel<Result>(
        epoch: Int = 0, _ body: (RedisTestServer) async throws -> Result
    ) async throws -> Result {
        var options = Options()
        options.isSentinel = true
        options.configuration = ["sentinel monitor locks 127.0.0.1 \(port) 9", "sentinel config-epoch locks \(epoch)"]
        return try await RedisTestServer.with(options, body)
    }

    /// The service URL, if this server is a Sentinel.
    var serviceURL: String { "redis+sentinel://\(address)/locks" }
}
