import RedisLocks
import RedisLocksTesting
import Testing

/// Redlock in virtual time. What real servers and a real network do to it stands in IntegrationTests.
@Suite("A quorum", .timeLimit(.minutes(5)))
struct QuorumTests {
    @Test("A majority decides: a node that hangs costs neither the acquire nor the release any time", arguments: 2...9)
    func minorityHangs(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let tolerated = (nodes - 1) / 2
            for node in bed.nodes.prefix(tolerated) { node.pause() }
            let start = bed.now
            let lease = try await bed.locks.acquire("job")
            #expect(bed.now == start)
            #expect(bed.nodes.count { $0.isHeld("job") } == nodes - tolerated)
            try await lease.release()
            #expect(bed.now == start)
            #expect(!bed.nodes.contains { $0.isHeld("job") })
        }
    }

    @Test("A node that answers after the grant is kept, counts from then on, and is released with the others")
    func lateWinner() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.delayReply(.milliseconds(200)), into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            // One of those that answered in time forgets: without the late one the majority would be gone.
            bed.nodes[0].expire("job")
            bed.nodes[0].inject(.refuse("MISCONF disk"), into: [.acquire])
            await bed.advance(by: .seconds(30))
            #expect(lease.isValid)
            try await lease.release()
            #expect(!bed.nodes[2].isHeld("job"))
        }
    }

    @Test(
        "A lease granted by a bare majority is on all nodes before its first renewal, and outlives one of that majority",
        arguments: [Fault.unreachable, .loseReply, .hang])
    func plantedSoon(fault: Fault) async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(fault, into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            #expect(!bed.nodes[2].isHeld("job"))
            await bed.advance(by: .seconds(2))
            #expect(bed.nodes[2].isHeld("job"))
            bed.nodes[0].forgetEverything()
            await bed.advance(by: .seconds(5))
            #expect(lease.isValid)
            try await lease.release()
            #expect(!bed.nodes.contains { $0.isHeld("job") })
        }
    }

    @Test("A node that somebody else's key kept from granting is asked again, but only a few times")
    func plantedWhereKeyHasGone() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[1].hold("job", for: .milliseconds(120))
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            await bed.advance(by: .seconds(2))
            #expect(bed.nodes[1].isHeld("job"))
            bed.nodes[2].hold("next", for: nil)
            let second = try await bed.locks.acquire("next", ttl: .seconds(10))
            let before = bed.nodes.map { $0.requestCount(.acquire) }
            await bed.advance(by: .seconds(2))
            let asked = zip(bed.nodes, before).map { $0.requestCount(.acquire) - $1 }
            // Three early renewals, each with a repair that is repeated up to three times before the next one.
            #expect(asked[0] == 0 && asked[1] == 0 && (9...12).contains(asked[2]))
            try await lease.release()
            try await second.release()
        }
    }

    @Test("A lease whose majority is gone is not made whole by nodes that never had it")
    func plantedByRenewalOnly() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.loading, into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            // Somebody breaks it on one node, and somebody else may have had the name on two since.
            bed.nodes[0].hold("job", for: .milliseconds(10))
            await bed.advance(by: .seconds(4))
            #expect(await lease.lost() == .taken)
        }
    }

    @Test("A lease that all nodes granted, or that is given back soon, is not asked for again")
    func plantedNowhere() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            await bed.advance(by: .seconds(2))
            try await lease.release()
            #expect(bed.nodes.map { $0.requestCount(.acquire) } == [1, 1, 1])
            bed.nodes[2].inject(.loading, into: [.acquire], times: 1)
            let short = try await bed.locks.acquire("job", ttl: .seconds(10))
            await bed.advance(by: .milliseconds(40))
            try await short.release()
            await bed.advance(by: .seconds(2))
            #expect(bed.nodes.map { $0.requestCount(.acquire) } == [2, 2, 2])
        }
    }

    @Test("Without a majority: a clear refusal with the outcome of every node, and nothing left behind")
    func majorityGone() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[1].inject(.unreachable)
            bed.nodes[2].inject(.hang)
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(2))) }
            }
            #expect(error?.code == .quorumUnreachable)
            #expect(error?.nodes.map(\.node) == ["memory://0", "memory://1", "memory://2"])
            guard let last = error?.nodes.last?.outcome, case .timedOut = last else {
                Issue.record("\(error as Any)")
                return
            }
            await bed.settle()
            #expect(!bed.nodes[0].isHeld("job"))
            // And by itself all is well again.
            for node in bed.nodes { node.heal() }
            try await bed.locks.acquire("job").release()
        }
    }

    @Test("A node that has given later tokens is asked again, and its lane is known from then on")
    func divergedTokens() async throws {
        try await LockTestBed.with(nodes: 2) { bed in
            try await bed.locks.acquire("job").release()
            let high: Int64 = (bed.nodes[0].fence(of: "job") ?? 0) + 5_000_000
            try bed.nodes[0].raise("job", to: high)
            let before = bed.nodes[0].requestCount(.acquire)
            let lease = try await bed.locks.acquire("job")
            #expect(lease.fencingToken == high + 1)
            #expect(bed.nodes[0].requestCount(.acquire) - before == 2)
            #expect(bed.nodes.map { $0.fence(of: "job") } == [high + 1, high + 1])
            try await lease.release()
            let next = try await bed.locks.acquire("job")
            #expect(next.fencingToken == high + 2 && bed.nodes[0].requestCount(.acquire) - before == 3)
            try await next.release()
        }
    }

    @Test("Tokens are raised at every node, and a node that did not grant the name does not get it by that")
    func raisedTokens() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            try await bed.locks.acquire("job").release()
            bed.nodes[2].inject(.loading, into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job")
            let seen = lease.fencingToken + 5_000_000
            await lease.raiseTokens(above: seen)
            #expect(bed.nodes.allSatisfy { ($0.fence(of: "job") ?? 0) > seen })
            #expect(bed.nodes.map { $0.isHeld("job") } == [true, true, false])
            try await lease.release()
            await bed.settle()
            #expect(!bed.nodes.contains { $0.isHeld("job") })
        }
    }

    @Test("Tokens are not raised because an old holder was refused, which is what they are for", arguments: [1, 3])
    func refusedOldHolder(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let old = try await bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            let seen = old.fencingToken + 500_000
            await old.raiseTokens(above: seen)
            await bed.advance(by: .seconds(1))
            try await old.release()
            let next = try await bed.locks.acquire("job")
            #expect(next.fencingToken > seen && next.fencingToken < old.fencingToken + 60_000_000)
            try await next.release()
        }
    }

    @Test("Tokens that are behind are raised although one node's clock is past what was seen")
    func oneFastClock() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].stepClock(by: .seconds(3600))
            let lease = try await bed.locks.acquire("job")
            let seen = lease.fencingToken + 600_000_000
            await lease.raiseTokens(above: seen)
            try await lease.release()
            let next = try await bed.locks.acquire("job")
            #expect(next.fencingToken > seen)
            try await next.release()
        }
    }

    @Test("To raise tokens does not bring a lease back that was broken, and that another client has had since")
    func noRevival() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let lease = try await bed.locks.acquire("job")
            #expect(try await bed.locks.breakLock("job"))
            let rival = try bed.makeClient()
            let other = try await bed.advanceUntilDone { try await rival.acquire("job") }
            try await bed.advanceUntilDone { try await other.release() }
            await lease.raiseTokens(above: other.fencingToken + 5_000_000_000)
            await bed.advance(by: .seconds(30))
            #expect(!lease.isValid)
            await #expect(throws: LockError.self) { try await bed.advanceUntilDone { try await lease.release() } }
        }
    }

    @Test("A node that carried out the first request, and never got the second, gives the name back")
    func lostRound() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            try await bed.locks.acquire("job").release()
            let high = (bed.nodes[0].fence(of: "job") ?? 0) + 5_000_000
            for node in bed.nodes.prefix(2) { try node.raise("job", to: high) }
            bed.nodes[2].inject(.applyThenLoseReply, into: [.acquire], times: 1)
            bed.nodes[2].inject(.loading, into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job")
            #expect(bed.nodes[2].isHeld("job"))
            try await lease.release()
            await bed.settle()
            #expect(!bed.nodes[2].isHeld("job"))
        }
    }

    @Test("Several names: one token for the set, greater than every token of every member, all or nothing")
    func sets() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let first = try await bed.locks.acquire("a")
            try await first.release()
            let second = try await bed.locks.acquire("b")
            await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone {
                    try await bed.locks.acquire(["a", "b"], wait: .upTo(.milliseconds(10)))
                }
            }
            #expect(!bed.nodes.contains { $0.isHeld("a") })
            try await second.release()
            let both = try await bed.locks.acquire(["a", "b"])
            #expect(both.fencingToken > max(first.fencingToken, second.fencingToken))
            #expect(
                bed.nodes.allSatisfy {
                    $0.fence(of: "a") == both.fencingToken && $0.fence(of: "b") == both.fencingToken
                })
            try await both.release()
        }
    }

    @Test("A lease that outlives its nodes' restarts, one after the other, is planted anew and keeps its majority")
    func replanting() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumTTL = .seconds(10)
        try await LockTestBed.with(nodes: 3, configuration: configuration) { bed in
            let lease = try await bed.locks.acquire("leader", ttl: .seconds(10))
            for node in bed.nodes {
                node.forgetEverything()
                await bed.advance(by: .seconds(5))
                #expect(!node.isHeld("leader"), "it does not vote yet")
                await bed.advance(by: .seconds(15))
                #expect(node.isHeld("leader"))
                #expect(lease.isValid)
            }
            try await lease.release()
        }
    }

    @Test(
        "A holder repairs a node although its renewals wake others, who take it",
        arguments: [LockMode.exclusive, .fair])
    func repairAmongWaiters(_ mode: LockMode) async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let (lease, other) = try await (bed.locks.acquire("job"), bed.makeClient())
            // The waiter hears of a renewal before the holder does, and then has the free node for a round trip.
            for node in bed.nodes { node.inject(.delayReply(.milliseconds(2))) }
            async let next = other.acquire("job", as: mode, wait: .seconds(600))
            await bed.advance(by: .seconds(1))
            for node in bed.nodes {
                node.expire("job")
                await bed.advance(by: .seconds(5))
            }
            #expect(lease.isValid)
            for node in bed.nodes { node.heal() }
            await bed.advance(by: .milliseconds(10))
            try await lease.release()
            await bed.advance(by: .seconds(1))
            #expect(try await next.fencingToken > lease.fencingToken)
        }
    }

    @Test("A node that was given the lease anew does not count in the extension that found it without")
    func replantDoesNotCountAtOnce() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            for node in bed.nodes.prefix(2) { node.expire("job") }
            await bed.advance(by: .seconds(4))
            #expect(await lease.lost() == .taken)
            #expect(bed.nodes[0].requestCount(.acquire) == 1)
        }
    }
}
