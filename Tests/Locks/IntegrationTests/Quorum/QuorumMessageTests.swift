import RedisLocks
import TestSupport
import Testing

/// Rows 5 to 10, 37 and 45 of the fault matrix: messages that are late, lost, duplicated or fragmented.
@Suite("Quorum faults: messages", .timeLimit(.minutes(5)))
struct QuorumMessageTests {
    @Test("Row 5: an acquire fails if its replies use up too much of the ttl, even though the nodes granted the lock")
    func lateReplies() async throws {
        let configuration = RedisLocks.Configuration.patient.with {
            $0.ttl = .seconds(60)
            $0.minimumValidity = .milliseconds(59_000)
        }
        try await withNodes(.init(isProxied: true), configuration: configuration) { quorum, locks in
            try await locks.acquire("x").release()
            for proxy in quorum.proxies { try await proxy.waitForReplies(.release, count: 1) }
            for proxy in quorum.proxies { proxy.set(.replies, .acquire, .delay(.milliseconds(450))) }
            let error = try await refusal(locks)
            #expect(error.code == .quorumUnreachable)
            #expect(error.outcomes.count { $0 == .won } >= 2, "a majority had granted the lock")
            try await quorum.waitUntilFree("x")
        }
    }

    @Test(
        "Row 5: replies that are delayed until the keys have expired grant no lease, and do not affect the next holder")
    func repliesPastTTLInRealTime() async throws {
        try await withNodes(.init(isProxied: true), configuration: .short(.seconds(5))) { quorum, locks in
            for proxy in quorum.proxies { proxy.set(.replies, .acquire, .hold) }
            async let error = refusal(locks)
            for proxy in quorum.proxies { try await proxy.waitForReplies(.acquire, count: 1) }
            #expect(try await error.code == .quorumUnreachable)
            try await quorum.waitUntilFree("x")
            try await quorum.withClient(isDirect: true) { others in
                let lease = try await others.acquire("x")
                try await quorum.waitUntilHeld("x", by: [0, 1, 2])
                for proxy in quorum.proxies { proxy.heal() }
                for proxy in quorum.proxies { try await proxy.waitForReplies(.release, count: 1) }
                #expect(try quorum.holders(of: "x") == [0, 1, 2], "a late release must not delete another lease")
                try await lease.release()
            }
        }
    }

    @Test(
        "Row 6: if the only node executes an acquire but its reply is lost, the client retries with the same owner value"
    )
    func replyLostSingle() async throws {
        try await withNodes(.init(count: 1, isProxied: true)) { quorum, locks in
            let proxy = quorum.proxies[0]
            try await locks.withLock("first") { _ in }
            proxy.set(.replies) { $0.script == .acquire && $0.connection == 1 ? .cut : .pass }
            let lease = try await locks.acquire("x")
            let requests = proxy.seen.requests(.acquire).dropFirst()
            #expect(requests.map { $0.arguments[0] } == ["EVALSHA", "EVALSHA"])
            #expect(Set(requests.map(\.owner)).count == 1)
            #expect(proxy.seen.replies(.acquire).dropFirst().count == 2, "both requests were executed")
            #expect(try quorum.servers[0].lastToken() == lease.fencingToken)
            try await lease.release()
            #expect(try quorum.holders(of: "x") == [])
        }
    }

    @Test(
        "Row 7: a Redlock node whose reply is lost does not count as a vote, is not asked again, and has its key released"
    )
    func replyLost() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            // With these tokens, a slow node has no reason to ask for a second round.
            try quorum.setTokens(of: "x", to: [1, 1, 1])
            quorum.proxies[2].set(.requests, .acquire, .cut)
            quorum.proxies[0].set(.replies, .acquire, .cut)
            let error = try await refusal(locks)
            #expect(error.code == .quorumUnreachable)
            #expect(error.silentCount == 2)
            #expect(quorum.proxies[0].seen.requests(.acquire).count == 1)
            try await waitUntil("node 0 is free") { try quorum.servers[0].command("EXISTS", "x") == "0" }
            #expect(quorum.proxies[0].seen.replies(.acquire).count == 1, "the node had executed the acquire")
        }
    }

    @Test(
        "Row 37: a node that receives requests but whose replies are dropped casts no vote, and still gets the release",
        arguments: [1, 2])
    func asymmetricPartitionInRealTime(cut: Int) async throws {
        // With a longer timeout, the client would close the silent connections before it sends the cleanup over them.
        let configuration: RedisLocks.Configuration = cut == 1 ? .patient.closingSoon : .brisk
        try await withNodes(.init(isProxied: true), configuration: configuration) { quorum, locks in
            for proxy in quorum.proxies.prefix(cut) { proxy.set(.replies, .drop) }
            if cut == 1 {
                try await locks.acquire("x").release()
            } else {
                let error = try await refusal(locks)
                #expect(error.code == .quorumUnreachable)
                #expect(error.outcomes == [.timedOut, .timedOut, .won])
            }
            for proxy in quorum.proxies { try await proxy.waitForReplies(.release, count: 1) }
            #expect(try quorum.holders(of: "x") == [])
        }
    }

    @Test("Row 8: a grant that is executed after its client has gone has no holder, and expires with its ttl")
    func zombieInRealTime() async throws {
        try await RedisTestQuorum.with(.init(isProxied: true)) { quorum in
            try await quorum.withClient(.short(.seconds(4))) { locks in
                _ = try await locks.initializeNodes()
                try await locks.connectToAllNodes()
                for proxy in quorum.proxies { proxy.set(.requests, .release, .drop) }
                try await quorum.pause([0, 1])
                let error = try await refusal(locks)
                #expect(error.code == .quorumUnreachable)
            }
            for proxy in quorum.proxies { proxy.cut() }
            for proxy in quorum.proxies { try await proxy.wait(for: "no connection") { $0.openConnections == 0 } }
            try await quorum.resume([0, 1])
            let owner = try #require(quorum.proxies[0].seen.requests(.acquire).first?.owner)
            for server in quorum.servers.prefix(2) {
                try await waitUntil("the late grant appears") { try server.command("GET", "x") == owner }
            }
            let zombie = try quorum.tokens(of: "x")[0]
            try await quorum.withClient(.short(.seconds(4)), isDirect: true) { others in
                let lease = try await others.acquire("x", wait: .patient)
                #expect(lease.fencingToken > zombie)
                try await lease.release()
            }
        }
    }

    @Test("Row 9: a RELEASE goes behind its ACQUIRE on the same connection, so it cannot overtake it")
    func releaseBehindAcquireInRealTime() async throws {
        try await withNodes(.init(isProxied: true), configuration: .brisk) { quorum, locks in
            try await quorum.kill([1, 2])
            let proxy = quorum.proxies[0]
            proxy.set(.requests, .acquire, .hold)
            #expect(try await refusal(locks).code == .quorumUnreachable)
            try await proxy.waitForRequests(.release, count: 1)
            // On a busy machine, the client may have closed the silent connection by now, and sent another RELEASE on a
            // new one.
            let connection = proxy.seen.requests(.acquire)[0].connection
            #expect(!proxy.seen.replies(.release).contains { $0.connection == connection })
            proxy.heal()
            try await proxy.waitForReleaseBehindAcquire()
            #expect(proxy.seen.replies(.acquire).count == 1)
            #expect(proxy.seen.requests(.acquire)[0].connection == proxy.seen.requests(.release)[0].connection)
            #expect(try quorum.servers[0].command("EXISTS", "x") == "0")
        }
    }

    @Test(
        "Row 9: after a lost connection, a RELEASE may overtake its ACQUIRE, which then blocks the name for at most the ttl"
    )
    func releaseOvertakes() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            for server in quorum.servers.suffix(2) { try server.command("SET", "x", "another", "PX", "60000") }
            for proxy in quorum.proxies.suffix(2) { proxy.set(.replies, .acquire, .hold) }
            let proxy = quorum.proxies[0]
            proxy.set(.requests, .acquire, .hold)
            async let error = refusal(locks)
            try await proxy.waitForHeld(.requests, count: 1)
            let connections = proxy.seen.connections
            proxy.cutClients()
            try await proxy.wait(for: "a new connection") { $0.connections > connections }
            for proxy in quorum.proxies.suffix(2) {
                try await proxy.waitForHeld(.replies, count: 1)
                proxy.heal()
            }
            #expect(try await error.code == .waitTimedOut)
            try await proxy.waitForReplies(.release, count: 1)
            #expect(proxy.seen.replies(.acquire).isEmpty, "the RELEASE has overtaken the ACQUIRE")
            proxy.heal()
            let owner = try #require(proxy.seen.requests(.acquire).first?.owner)
            try await waitUntil("the ACQUIRE arrives late") { try quorum.servers[0].command("GET", "x") == owner }
            let left = try #require(Int(quorum.servers[0].command("PTTL", "x")))
            #expect(left > 0 && left <= 60_000)
        }
    }

    @Test("Row 10: a duplicate ACQUIRE after expiry takes the name once more, but its token is not accepted again")
    func duplicateAfterExpiry() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            // Forces a second round, so that the last request is a script call.
            try quorum.setTokens(of: "x", to: [farAhead, farAhead, farAhead])
            let lease = try await locks.acquire("x")
            let server = quorum.servers[1]
            // The other nodes may have formed a majority before the last request reached this one.
            try await waitUntil("the node has accepted the token") {
                try quorum.tokens(of: "x")[1] == lease.fencingToken
            }
            let acquire = try #require(quorum.proxies[1].seen.requests(.acquire).last)
            try server.command("DEL", "x")
            guard case .array(let reply) = try server.send(acquire.arguments) else {
                Issue.record("no reply to ACQUIRE")
                return
            }
            #expect(reply[0] == .text("passed") && reply[1] == .integer(Int(lease.fencingToken)))
            try await lease.release()
        }
    }

    @Test("Row 10: if every request arrives twice, tokens are still unique and increasing, and no holders overlap")
    func everythingTwice() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            for proxy in quorum.proxies { proxy.set(.requests) { $0.script == nil ? .pass : .duplicate } }
            let visits = VisitLog()
            try await quorum.withClient { others in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for locks in [locks, others] {
                        group.addTask {
                            for _ in 0..<10 {
                                try await locks.withLock("x", wait: .patient) { lease in
                                    visits.enter(lease.fencingToken)
                                    visits.leave()
                                }
                            }
                        }
                    }
                    try await group.waitForAll()
                }
            }
            #expect(visits.tokens.count == 20 && visits.overlaps == 0)
            #expect(visits.tokens == visits.tokens.sorted() && Set(visits.tokens).count == 20)
            try await quorum.waitUntilFree("x")
        }
    }

    @Test("Row 45: locks work if requests and replies arrive one byte at a time")
    func slices() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            for proxy in quorum.proxies {
                proxy.setSlices(.requests, of: 1)
                proxy.setSlices(.replies, of: 1)
            }
            var last: Int64 = 0
            for _ in 0..<3 {
                let lease = try await locks.acquire("x")
                #expect(lease.fencingToken > last)
                last = lease.fencingToken
                try await lease.release()
            }
        }
    }

    enum Poison: String, CaseIterable {
        case gigantic, nested, negative, torn

        var reply: String {
            switch self {
            case .gigantic: "$1000000000\r\n"
            case .nested: String(repeating: "*1\r\n", count: 10_000)
            case .negative: "*-7\r\n"
            case .torn: ":"
            }
        }
    }

    @Test(
        "If a node has lost the acquire script and gets it again after the release, the client releases the name again")
    func askedAgain() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            try await locks.acquire(["a", "b"]).release()
            try await locks.readAllAnswers()
            try await quorum.waitUntilFree("a")
            let server = quorum.servers[2]
            #expect(try server.command("SCRIPT", "FLUSH") == "OK")
            // Simulates another client that has loaded the release script since the flush.
            _ = try server.command("SCRIPT", "LOAD", LockScripts.release)
            quorum.proxies[2].set(.replies, .delay(.milliseconds(100)))
            try await locks.acquire(["a", "b"], ttl: .seconds(60)).release()
            try await quorum.proxies[2].waitForReplies(.acquire, count: 3)
            // This limit is well below the ttl, so the key cannot simply have expired.
            try await waitUntil("the name is free", within: .seconds(30)) { try quorum.holders(of: "a").isEmpty }
        }
    }

    enum Question: CaseIterable {
        case connect, status, breakLock
    }

    @Test(
        "`connect`, `status` and `breakLock` succeed over a new connection if the old one has gone silent",
        arguments: Question.allCases)
    func silenceInRealTime(_ question: Question) async throws {
        let configuration = RedisLocks.Configuration.patient.withDefaultTimers.with { $0.connectTimeout = .seconds(3) }
        try await withNodes(.init(count: 1, isProxied: true), configuration: configuration) { quorum, locks in
            try quorum.servers[0].command("SET", "x", "another library", "PX", "600000")
            // Simulates a firewall that has forgotten the connection.
            let last = quorum.proxies[0].seen.connections
            quorum.proxies[0].set(.requests) { $0.connection <= last ? .drop : .pass }
            switch question {
            case .connect: try await locks.connect()
            case .status: #expect(try await locks.status(of: "x").isHeld == true)
            case .breakLock: #expect(try await locks.breakLock("x"))
            }
        }
    }

    @Test(
        "Row 45: a node that sends malformed replies does not keep the other nodes from granting the lock",
        arguments: Poison.allCases)
    func poison(_ poison: Poison) async throws {
        try await RedisTestQuorum.with(.init(count: 2)) { quorum in
            let peer = try FakeLockNode { _, _ in .bytes(poison.reply) }
            let configuration = RedisLocks.Configuration.withoutPause.closingSoon
            try await RedisLocks.with(.redlock([peer.url] + quorum.urls), configuration: configuration) { locks in
                let lease = try await locks.acquire("x")
                #expect(try quorum.holders(of: "x") == [0, 1])
                try await lease.release()
            }
            await peer.stop()
        }
    }
}
