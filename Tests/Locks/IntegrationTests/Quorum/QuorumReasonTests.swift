import RedisLocks
import TestSupport
import Testing

/// An attempt ends as soon as a majority is out of reach. The error at the end of the wait must still give the right
/// reason, so it also takes later replies into account.
@Suite("Quorum faults: the reason that an error gives", .timeLimit(.minutes(5)))
struct QuorumReasonTests {
    @Test("Row 3: if a majority is dead and another client holds the other nodes, the error is `quorumUnreachable`")
    func deadMajority() async throws {
        try await withNodes(.init(count: 5), configuration: .fourSecondsPerRequest) { quorum, locks in
            for server in quorum.servers.prefix(2) { try server.command("SET", "x", "other", "PX", "60000") }
            try await quorum.kill(2..<5)
            let error = try await refusal(locks, wait: .upTo(.seconds(5)))
            #expect(error.code == .quorumUnreachable, "\(error)")
        }
    }

    @Test(
        "Row 19: if a majority is in quarantine and the other nodes are held, the error names the quarantine, even if it replies last"
    )
    func abstainingMajority() async throws {
        try await withNodes(.init(count: 5, isProxied: true)) { quorum, locks in
            for server in quorum.servers.prefix(2) { try server.command("SET", "x", "other", "PX", "60000") }
            for server in quorum.servers.suffix(3) { try server.command("FLUSHALL") }
            for proxy in quorum.proxies.suffix(2) { proxy.set(.replies, .acquire, .hold) }
            async let refused = refusal(locks, wait: .upTo(.seconds(10)))
            for proxy in quorum.proxies.suffix(2) { try await proxy.waitForHeld(.replies, count: 1) }
            for proxy in quorum.proxies { try await proxy.waitForReplies(.acquire, count: 1) }
            for proxy in quorum.proxies { proxy.heal() }
            let error = try await refused
            #expect(error.code == .quorumUnreachable, "\(error)")
            #expect(error.description.contains("grants no lock for another"))
        }
    }
}
