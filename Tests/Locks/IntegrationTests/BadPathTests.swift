import RedisLocks
import TestSupport
import Testing

@Suite("Servers that are far away, and connections that go silent", .timeLimit(.minutes(5)))
struct BadPathTests {
    /// The default timers decide when a slow or silent connection is replaced.
    private static let base = RedisLocks.Configuration.patient.withDefaultTimers
    /// Uses the default request timeout, which for this ttl starts at 100 ms and grows to at most 622 ms.
    private static let twoSeconds = base.with { ($0.ttl, $0.nodeTimeout) = (.seconds(2), nil) }

    @Test(
        "A lease is acquired, renewed and released on servers whose replies take more than a twentieth of the ttl",
        arguments: [1, 3])
    func distantInRealTime(count: Int) async throws {
        // The request timeout starts at 500 ms, and grows to at most 3 s.
        let configuration = Self.base.with { ($0.ttl, $0.nodeTimeout) = (.seconds(10), nil) }
        try await withNodes(.init(count: count, isProxied: true)) { quorum, _ in
            for proxy in quorum.proxies { proxy.set(.replies, .delay(.milliseconds(600))) }
            try await quorum.withClient(configuration) { locks in
                let lease = try await locks.acquire("x", wait: .upTo(.seconds(30)))
                #expect(await isRenewed(lease.events))
                try await lease.release()
            }
        }
    }

    @Test("A lock is still granted after a server's replies have become slower than the initial request timeout")
    func movedAwayInRealTime() async throws {
        try await withNodes(.init(count: 1, isProxied: true), configuration: Self.twoSeconds) { quorum, locks in
            try await locks.acquire("before", wait: .patient).release()
            quorum.proxies[0].set(.replies, .delay(.milliseconds(150)))
            #expect(try await locks.acquire("x", wait: .patient).fencingToken > 0)
        }
    }

    @Test(
        "A server that is too slow for any valid lease gets no acquire, and the error names the setting to increase",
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

    @Test("An acquire fails and advises a longer ttl if one of three nodes is dead and another is too slow")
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
        "A waiter whose connections go silent reconnects, and gets a lock that has become free",
        arguments: [false, true])
    func silentInRealTime(isBehindAnother: Bool) async throws {
        // Short enough that the last attempt and its retry do not outlast a silent connection.
        let configuration = Self.base.with { $0.nodeTimeout = .milliseconds(900) }
        try await withNodes(.init(count: 1, isProxied: true), configuration: configuration) { quorum, locks in
            let (server, proxy) = (quorum.servers[0], quorum.proxies[0])
            try server.command("SET", "x", "foreign", "PX", "600000")
            let other = Task { if isBehindAnother { try await locks.withLock("x", wait: .seconds(3600)) { _ in } } }
            defer { other.cancel() }
            if isBehindAnother { try await server.waitUntilRegistered() }
            // This wait is shorter than the time in which a client with no deadline to meet notices a silent
            // connection.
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
