import RedisLocks
import TestSupport
import Testing

@Suite("Eviction that is turned on while a client is connected", .timeLimit(.minutes(5)))
struct EvictionTests {
    private static let watchful = RedisLocks.Configuration.renewing.with {
        $0.fixedTimers.evictionCheckInterval = .milliseconds(100)
    }

    private func refusal(by locks: RedisLocks) async -> LockError? {
        do throws(LockError) {
            try await locks.acquire("b").release()
            return nil
        } catch {
            return error
        }
    }

    @Test(
        "New locks are refused as for a new client until it is turned off, and a holder keeps renewing",
        arguments: [(1, RedisLocks.Configuration.FailoverGuard.automatic), (1, .on(replicas: 0)), (3, .automatic)])
    func refused(count: Int, failoverGuard: RedisLocks.Configuration.FailoverGuard) async throws {
        let configuration = Self.watchful.with { $0.failoverGuard = failoverGuard }
        try await withServers(count) { servers in
            let nodes: LockNodes = count == 1 ? .node(servers[0].url) : .redlock(servers.map(\.url))
            try await RedisLocks.with(nodes, configuration: configuration) { locks in
                _ = try await locks.initializeNodes()
                let lease = try await locks.acquire("a")
                for server in servers {
                    try server.command("CONFIG", "SET", "maxmemory", "1gb")
                    try server.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
                }
                try await waitUntil("locks are refused") { await refusal(by: locks) != nil }
                let error = await refusal(by: locks)
                #expect(error?.code == .misconfigured && error?.message.contains("allkeys-lru") == true)
                if count == 1 {
                    let newcomer = try await RedisLocks.with(nodes, configuration: configuration) {
                        await refusal(by: $0)
                    }
                    #expect(error?.message == newcomer?.message)
                }
                try await lease.waitForRenewal()
                try await lease.release()
                for server in servers { try server.command("CONFIG", "SET", "maxmemory-policy", "noeviction") }
                try await waitUntil("locks are granted again") { await refusal(by: locks) == nil }
            }
        }
    }
}
