import RedisLocks
import TestSupport
import Testing

@Suite("A quorum of new servers", .timeLimit(.minutes(5)))
struct QuorumStartTests {
    @Test("New servers do not vote until they are initialized, or their quarantine ends")
    func newServersInRealTime() async throws {
        try await withServers(3) { servers in
            // Long enough to tolerate a machine that stalls for a moment.
            let configuration = RedisLocks.Configuration.short(.seconds(4))
            try await RedisLocks.with(.redlock(servers.map(\.url)), configuration: configuration) { locks in
                let error = await #expect(throws: LockError.self) { try await locks.acquire("job", wait: .upTo(.zero)) }
                #expect(error?.code == .quorumUnreachable)
                #expect(error?.message.contains("redislock init") == true)
                let status = try await locks.status(of: "job")
                #expect(
                    status.nodes.allSatisfy {
                        $0.quarantine.map { $0 > .zero && $0 <= .milliseconds(6_040) } == true
                    })
                // The quarantine ends without any action.
                try await locks.acquire("job", wait: .upTo(.seconds(30))).release()
            }
            try await RedisLocks.with(.redlock(servers.map(\.url)), configuration: .patient) { locks in
                let outcomes = try await locks.initializeNodes().map(\.outcome)
                #expect(outcomes == Array(repeating: .refused(key: Keyspace.unprefixed.lanesKey), count: 3))
            }
            for server in servers { try server.command("FLUSHALL") }
            try await RedisLocks.with(.redlock(servers.map(\.url)), configuration: .patient) { locks in
                let outcomes = try await locks.initializeNodes().map(\.outcome)
                #expect(outcomes == [.initialized, .initialized, .initialized])
                try await locks.acquire("job", wait: .upTo(.zero)).release()
                #expect(try await locks.status(of: "job").nodes.allSatisfy { $0.quarantine == nil })
            }
        }
    }
}
