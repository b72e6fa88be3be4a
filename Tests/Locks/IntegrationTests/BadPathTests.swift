import RedisLocks
import TestSupport
import Testing

@Suite("Servers that are far away, and connections that go silent", .timeLimit(.minutes(5)))
struct BadPathTests {
    /// With the default time for a request: 100 ms here, and at most 622 ms.
    private static let twoSeconds = RedisLocks.Configuration.patient.with {
        ($0.ttl, $0.nodeTimeout) = (.seconds(2), nil)
    }

    @Test("A server that answers later than a twentieth of the ttl grants, renews and releases", arguments: [1, 3])
    func distantInRealTime(count: Int) async throws {
        // 500 ms for a request, and at most 3 s.
        let configuration = RedisLocks.Configuration.patient.with { ($0.ttl, $0.nodeTimeout) = (.seconds(10), nil) }
        try await withNodes(.init(count: count, isProxied: true)) { quorum, _ in
            for proxy in quorum.proxies { proxy.set(.replies, .delay(.milliseconds(600))) }
            try await quorum.withClient(configuration) { locks in
                let lease = try await locks.acquire("x", wait: .upTo(.seconds(30)))
                #expect(await isRenewed(lease.events))
                try await lease.release()
            }
        }
    }

    @Test("So does one that was near at first")
    func movedAwayInRealTime() async throws {
        try await withNodes(.init(count: 1, isProxied: true), configuration: Self.twoSeconds) { quorum, locks in
            try await locks.acquire("before", wait: .patient).release()
            quorum.proxies[0].set(.replies, .delay(.milliseconds(150)))
            #expect(try await locks.acquire("x", wait: .patient).fencingToken > 0)
        }
    }

    @Test(
        "One that is too far for any valid lease is not asked for it, and the error names what to raise",
        arguments: [(nil, "longer ttl"), (Duration.milliseconds(100), "`nodeTimeout`")])
    func tooFarInRealTime(nodeTimeout: Duration?, advice: String) async throws {
        try await RedisTestServer.with { server in
            try await FaultProxy.with(to: server.port) { proxy in
                proxy.set(.replies, .delay(.milliseconds(700)))
                let configuration = Self.twoSeconds.with { $0.nodeTimeout = nodeTimeout }
                try await RedisLocks.with(.node(proxy.url), configuration: configuration) { locks in
                    let error = try await refusal(locks, wait: .upTo(.seconds(3600)))
                    #expect(error.code == .quorumUnreachable)
                    #expect(error.message.contains("ttl of 2 s") && error.message.contains(advice), "\(error)")
                }
                #expect(proxy.seen.requests(.acquire).isEmpty)
            }
        }
    }

    @Test("A majority that needs a node which is too far, because another is dead, is not asked either")
    func farAndDeadInRealTime() async throws {
        try await withNodes(.init(count: 3, isProxied: true)) { quorum, _ in
            try await quorum.kill(2..<3)
            quorum.proxies[1].set(.replies, .delay(.milliseconds(700)))
            let configuration = Self.twoSeconds.with { $0.connectTimeout = .seconds(5) }
            try await quorum.withClient(configuration) { locks in
                let error = try await refusal(locks, wait: .seconds(3600))
                #expect(error.message.contains("longer ttl"), "\(error)")
            }
        }
    }

    @Test(
        "A waiter whose connections go silent makes new ones, and gets a lock that became free",
        arguments: [false, true])
    func silentInRealTime(isBehindAnother: Bool) async throws {
        // So short that the last try and its repetition do not outlast a silent connection.
        let configuration = RedisLocks.Configuration.patient.with { $0.nodeTimeout = .milliseconds(900) }
        try await withNodes(.init(count: 1, isProxied: true), configuration: configuration) { quorum, locks in
            let (server, proxy) = (quorum.servers[0], quorum.proxies[0])
            try server.command("SET", "x", "foreign", "PX", "600000")
            let other = Task { if isBehindAnother { try await locks.withLock("x", wait: .seconds(3600)) { _ in } } }
            defer { other.cancel() }
            if isBehindAnother { try await server.waitUntilRegistered() }
            // Shorter than it takes to notice silence when nobody is in a hurry.
            async let waiting = locks.acquire("x", wait: .upTo(.seconds(18)))
            try await server.waitUntilRegistered()
            let old = proxy.seen.connections
            proxy.set(.requests) { $0.connection <= old ? .drop : .pass }
            proxy.muteUnasked()
            try server.command("DEL", "x")
            #expect(try await waiting.fencingToken > 0)
            #expect(proxy.seen.connections > old)
        }
    }
}
