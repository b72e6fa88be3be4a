import RedisLocks
import TestSupport
import Testing

/// Rows 1 to 4 and 38 to 40 of the fault matrix: votes, and agreement on the token.
@Suite("Quorum faults: votes", .timeLimit(.minutes(5)))
struct QuorumVoteTests {
    @Test(
        "Row 1: an uncontended acquire and its release each take one round trip, with one script call per node",
        arguments: [3, 5])
    func oneRoundTrip(count: Int) async throws {
        // A majority decides, so requests pile up at a node that lags. The client would then probe that node for batching.
        let configuration = RedisLocks.Configuration.patient.with { $0.batchesRequests = false }
        try await withNodes(.init(count: count, isProxied: true), configuration: configuration) { quorum, locks in
            // On new nodes, the first acquire runs a script that creates the lanes.
            let first = try await locks.acquire("x")
            try await first.release()
            // Until the client has read a node's vote, it keeps sending that script to the node.
            try await locks.readAllAnswers()
            var last = first.fencingToken
            let before = quorum.proxies.map(\.seen.requests.count)
            for server in quorum.servers { try server.command("CONFIG", "RESETSTAT") }
            for _ in 1...10 {
                let lease = try await locks.acquire("x")
                #expect(lease.fencingToken > last)
                last = lease.fencingToken
                try await lease.release()
            }
            for (index, proxy) in quorum.proxies.enumerated() {
                try await proxy.waitForReplies(.release, count: 11)
                #expect(proxy.seen.requests.count - before[index] == 20)
                let counts = try quorum.servers[index].commandCounts()
                #expect(counts["evalsha"] == 20 && counts["zadd"] == 10)
            }
        }
    }

    @Test(
        "Row 2: with a minority of the nodes dead, the lock is acquired, and its deadline counts from the start of the attempt",
        arguments: [[2], [1, 4]])
    func minorityDead(dead: [Int]) async throws {
        let nodes = RedisTestQuorum.Options(count: dead.count * 2 + 1, isProxied: true)
        try await withNodes(nodes, configuration: .patient.closingSoon) { quorum, locks in
            try await quorum.kill(dead)
            // The lease renews early for a node that has missed the acquire, which would move its deadline.
            for proxy in quorum.proxies { proxy.set(.replies, .extend, .hold) }
            let before = ContinuousClock.now
            let lease = try await locks.acquire("x")
            // Uses the last round's requests, because on a slow machine the first token may be over a second old when
            // it arrives. The proxy of a dead server may have seen only the first round.
            let living = quorum.proxies.indices.filter { !dead.contains($0) }
            let arrivals = living.compactMap { quorum.proxies[$0].seen.requests(.acquire).last?.at }
            let first = try #require(arrivals.min())
            let validity = RedisLocks.Configuration.patient.validity
            #expect(lease.deadline >= before + validity)
            #expect(lease.deadline <= first + validity, "validity must start before the first request")
            for proxy in quorum.proxies { proxy.heal() }
            try await lease.release()
        }
    }

    @Test(
        "Row 2: with one of five nodes stopped, the lock is acquired and released without waiting for that node",
        arguments: [false, true])
    func minorityStopped(isTokenBehind: Bool) async throws {
        // The node timeout must outlast the test. After a timeout the connection is replaced, and the stopped server
        // would get no requests on the new one, because it does not answer the handshake.
        let configuration = RedisLocks.Configuration.patient.lasting(.seconds(3600))
        try await withNodes(.init(count: 5, isProxied: true), configuration: configuration) { quorum, locks in
            // If the proposed token is too small, the same owner proposes a greater one. All nodes must agree on that.
            // If each started its lanes from its own clock, a slow machine could split them two to two, and the client
            // would wait for the stopped node.
            try quorum.setTokens(of: "x", to: Array(repeating: isTokenBehind ? farAhead : 1, count: 5))
            try quorum.servers[1].pause()
            for _ in 0..<3 { try await locks.acquire("x").release() }
            // The other nodes may have formed a majority before the requests to this one were sent.
            try await quorum.proxies[1].waitForRequests(.release, count: 3)
            let stopped = quorum.proxies[1].seen
            #expect(Set(stopped.requests(.acquire).map(\.owner)).count == 3 && stopped.replies(.acquire).isEmpty)
            #expect(stopped.requests(.acquire).count > 3 || !isTokenBehind)
            try quorum.servers[1].resume()
            try await quorum.proxies[1].waitForReplies(.release, count: 3)
            try await quorum.waitUntilFree("x")
        }
    }

    @Test(
        "Row 3: with a majority dead, no lock is granted, the error names the dead nodes, and the live node's grant is released"
    )
    func majorityDead() async throws {
        try await withNodes(.init(isProxied: true), configuration: .tenSecondsPerRequest.closingSoon) { quorum, locks in
            // With these tokens, a slow node has no reason to ask for a second round.
            try quorum.setTokens(of: "x", to: [1, 1, 1])
            try await quorum.kill([0, 2])
            let error = try await refusal(locks)
            #expect(error.code == .quorumUnreachable)
            #expect(error.silentCount == 2)
            for url in [quorum.urls[0], quorum.urls[2]] { #expect(error.description.contains(url)) }
            try await quorum.proxies[1].waitForReplies(.release, count: 1)
            #expect(try quorum.servers[1].command("EXISTS", "x") == "0")
        }
    }

    @Test("Row 4: the lock is acquired if all nodes are slow, but reply within the node timeout")
    func slow() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            for proxy in quorum.proxies { proxy.set(.requests, .acquire, .hold) }
            let before = ContinuousClock.now
            async let acquired = locks.acquire("x")
            for proxy in quorum.proxies { try await proxy.waitForHeld(.requests, count: 1) }
            for proxy in quorum.proxies {
                proxy.set(.replies, .acquire, .delay(.milliseconds(100)))
                // On a busy machine, the client may ask a second time.
                proxy.set(.requests, .acquire, .pass)
            }
            for proxy in quorum.proxies { proxy.release(.requests) }
            let lease = try await acquired
            #expect(before.duration(to: .now) >= .milliseconds(100))
            // Validity counts from the last request, whose answers were delayed, too.
            let left = ContinuousClock.now.duration(to: lease.deadline)
            #expect(
                left <= RedisLocks.Configuration.patient.validity - .milliseconds(100),
                "the delay must reduce the validity")
            try await lease.release()
        }
    }

    @Test("Row 4: if all nodes are slower than the node timeout, the acquire fails, and their late grants are released")
    func tooSlowInRealTime() async throws {
        try await withNodes(.init(isProxied: true), configuration: .brisk) { quorum, locks in
            for proxy in quorum.proxies { proxy.set(.requests, .acquire, .hold) }
            let error = try await refusal(locks)
            #expect(error.code == .quorumUnreachable)
            #expect(error.outcomes.count { $0 == .timedOut } >= 2, "two timeouts are enough to fail the attempt")
            for proxy in quorum.proxies { proxy.heal() }
            for proxy in quorum.proxies { try await proxy.waitForReleaseBehindAcquire() }
            #expect(try quorum.holders(of: "x") == [])
            for proxy in quorum.proxies { #expect(proxy.seen.replies(.acquire).count == 1, "the acquire was executed") }
        }
    }

    @Test("Row 38: if three clients split the votes of three nodes, none wins, and each gets the lock in a later retry")
    func splitVote() async throws {
        try await RedisTestQuorum.with(.init(isProxied: true)) { quorum in
            let visits = VisitLog()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for name in ["client-0", "client-1", "client-2"] {
                    let configuration = RedisLocks.Configuration.patient.with { $0.clientName = name }
                    group.addTask {
                        try await quorum.withClient(configuration) { locks in
                            _ = try await locks.initializeNodes(force: true)
                            for proxy in quorum.proxies { proxy.set(.requests, .acquire, .hold) }
                            try await locks.withLock("x", wait: .patient) { lease in
                                visits.enter(lease.fencingToken)
                                visits.leave()
                            }
                        }
                    }
                }
                for proxy in quorum.proxies { try await proxy.waitForHeld(.requests, count: 3) }
                // Each node receives a different client's request first.
                for (index, proxy) in quorum.proxies.enumerated() {
                    proxy.release(.requests) { $0.client == "client-\(index)" }
                    try await proxy.waitForReplies(.acquire, count: 1)
                }
                #expect(visits.tokens.isEmpty)
                for proxy in quorum.proxies { proxy.heal() }
                try await group.waitForAll()
            }
            #expect(visits.tokens.count == 3 && visits.overlaps == 0)
            #expect(visits.tokens == visits.tokens.sorted() && Set(visits.tokens).count == 3)
            for (index, proxy) in quorum.proxies.enumerated() {
                #expect(proxy.seen.replies(.acquire).first?.client == "client-\(index)")
                #expect(proxy.seen.requests(.acquire).count > 3, "no client won the first round")
            }
        }
    }

    @Test(
        "Row 39: if the nodes' tokens have diverged, a second round proposes a greater token, and the next acquire needs one round"
    )
    func divergedTokens() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            try quorum.setTokens(of: "x", to: [farAhead + 9, farAhead, farAhead])
            // The third node's vote would form a majority without the first node.
            quorum.proxies[2].set(.replies, .acquire, .hold)
            let lease = try await locks.acquire("x")
            #expect(lease.fencingToken == farAhead + 10)
            #expect(quorum.proxies.prefix(2).map { $0.seen.requests(.acquire).count } == [2, 2])
            #expect(try quorum.tokens(of: "x").prefix(2) == [farAhead + 10, farAhead + 10])
            quorum.proxies[2].release(.replies)
            try await lease.release()
            let next = try await locks.acquire("x")
            quorum.proxies[2].heal()
            try await next.release()
            #expect(next.fencingToken == farAhead + 11)
            #expect(quorum.proxies.prefix(2).map { $0.seen.requests(.acquire).count } == [3, 3])
        }
    }

    @Test(
        "Row 40: if a second-round request is lost, the acquire fails, its grants are released, and tokens do not go back"
    )
    func lostSecondRequest() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            try quorum.setTokens(of: "x", to: [farAhead + 9, farAhead, farAhead])
            quorum.proxies[2].set(.requests, .acquire, .hold)
            let first = try #require(quorum.proxies[1].seen.requests.last).number + 1
            quorum.proxies[1].set(.requests) { $0.script == .acquire && $0.number > first ? .cut : .pass }
            async let refused = refusal(locks)
            // Node 2 fails only when the client has read the vote of node 0, because its failure ends the attempt.
            try await quorum.proxies[0].waitForReplies(.acquire, count: 2)
            try #require(try await locks.ping([0]))
            try await quorum.proxies[2].waitForRequests(.acquire, count: 2)
            quorum.proxies[2].cut()
            let error = try await refused
            #expect(error.code == .quorumUnreachable)
            #expect(error.outcomes[0] == .won && error.silentCount == 2)
            for index in 0...1 {
                try await waitUntil("node \(index) is free") { try quorum.servers[index].command("EXISTS", "x") == "0" }
            }
            quorum.proxies[1].heal()
            let lease = try await locks.acquire("x", wait: .patient)
            #expect(lease.fencingToken >= farAhead + 10)
            quorum.proxies[2].heal()
            try await lease.release()
        }
    }

    @Test(
        "A distant client gets a free name, although a nearer client constantly uses tokens of the same lane",
        arguments: [Duration.zero, .seconds(45), .seconds(86_400)])
    func distantClientInRealTime(laneIsAhead: Duration) async throws {
        let lane = try LockName("busy").lane
        let free = try #require(
            try (1...100_000).lazy.map { "free-\($0)" }.first { try LockName($0).lane == lane })
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            let now = try #require(Int64(try quorum.servers[0].command("EVAL", "return redis.call('TIME')[1]", "0")))
            let token = (now + laneIsAhead.components.seconds) * 1_000_000
            try quorum.setTokens(of: "busy", to: [token, token, token])
            for proxy in quorum.proxies {
                proxy.set(.requests, .delay(.milliseconds(10)))
                proxy.set(.replies, .delay(.milliseconds(10)))
            }
            try await quorum.withClient(isDirect: true) { near in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { while !Task.isCancelled { try? await near.withLock("busy") { _ in } } }
                    // An attempt proposes a token that leads by the duration of its last request, so it may lose if
                    // requests keep getting slower. Most attempts must succeed.
                    var granted = 0
                    for _ in 0..<9 {
                        do throws(LockError) {
                            try await locks.acquire(free, wait: .once).release()
                            granted += 1
                        } catch {
                            #expect(error.code == .fencingUnavailable, "\(error)")
                        }
                    }
                    #expect(granted >= 5)
                    group.cancelAll()
                    try await group.waitForAll()
                }
            }
        }
    }
}
