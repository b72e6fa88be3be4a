import RedisLocks
import TestSupport
import Testing

@Suite("Token lanes across a restart", .timeLimit(.minutes(5)))
struct QuorumLaneTests {
    @Test("A raised lane stays raised after durable nodes restart, and does not raise other lanes")
    func carriedOver() async throws {
        var server = RedisTestServer.Options()
        server.isPersistent = true
        try await RedisTestQuorum.with(.init(server: server)) { quorum in
            let nodes = LockNodes.redlock(quorum.urls.map { LockNodes.Node($0, isDurable: true) })
            try await RedisLocks.with(nodes, configuration: .patient) { locks in
                _ = try await locks.initializeNodes()
                try await locks.acquire("raised").release()
                // This request queues behind the release, so afterwards every node has created its lanes.
                _ = try await locks.status(of: "raised")
            }
            try quorum.setTokens(of: "raised", to: [farAhead, farAhead, farAhead])
            try await quorum.restart(0..<3)
            try await RedisLocks.with(nodes, configuration: .patient) { locks in
                let other = try await locks.withLock("other") { $0.fencingToken }
                let raised = try await locks.withLock("raised") { $0.fencingToken }
                #expect(other < farAhead)
                #expect(raised > farAhead)
            }
        }
    }
}
