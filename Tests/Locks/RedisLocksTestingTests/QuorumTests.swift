import RedisLocks
import RedisLocksTesting
import Testing

/// Tests Redlock in virtual time. IntegrationTests covers real servers and a real network.
@Suite("Redlock quorums", .timeLimit(.minutes(5)))
struct QuorumTests {
    @Test("A minority of hung nodes delays neither the acquire nor the release", arguments: 2...9)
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

    @Test(
        "A node's grant that arrives after the majority is kept, counts for renewals, and is released with the others")
    func lateWinner() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.delayReply(.milliseconds(200)), into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            // One of the nodes that answered in time loses the key, so the majority now depends on the late node.
            bed.nodes[0].expire("job")
            bed.nodes[0].inject(.refuse("MISCONF disk"), into: [.acquire])
            await bed.advance(by: .seconds(30))
            #expect(lease.isValid)
            try await lease.release()
            #expect(!bed.nodes[2].isHeld("job"))
        }
    }

    @Test(
        "A lease granted by a bare majority reaches all nodes before its first regular renewal, and survives the loss of one node",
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

    @Test("A node that refused because of another owner's key is asked again, but only a few times")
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

    @Test("A lease that has lost its majority is not restored by nodes that never had it")
    func plantedByRenewalOnly() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.loading, into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            // The lock is broken on one node, so another owner may have held it on two nodes since then.
            bed.nodes[0].hold("job", for: .milliseconds(10))
            await bed.advance(by: .seconds(4))
            #expect(await lease.lost() == .taken)
        }
    }

    @Test("No further acquire is sent for a lease that all nodes granted or that is released soon")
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

    @Test("Without a majority, an acquire fails with every node's outcome and leaves no lock behind")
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
            // The client recovers by itself when the nodes do.
            for node in bed.nodes { node.heal() }
            try await bed.locks.acquire("job").release()
        }
    }

    @Test("If a node has a greater token, the acquire is repeated, and the next acquire needs only one request")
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

    @Test("`raiseTokens` raises every node, without writing the lock to a node that did not grant it")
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

    @Test(
        "`raiseTokens` does not jump ahead when an old holder was rightly refused by a later token", arguments: [1, 3])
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

    @Test("`raiseTokens` takes effect even if one node's clock is already past the store's fence")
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

    @Test("`raiseTokens` does not revive a lease that was broken and that another client has held since")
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

    @Test("A release also frees a node that executed the first round of an acquire but not the second")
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

    @Test("A set of names is locked all or nothing, with one token that exceeds the earlier tokens of all its names")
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

    @Test("A lease is written to each node again during a rolling restart, and keeps its majority")
    func replanting() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumTTL = .seconds(10)
        try await LockTestBed.with(nodes: 3, configuration: configuration) { bed in
            let lease = try await bed.locks.acquire("leader", ttl: .seconds(10))
            for node in bed.nodes {
                node.forgetEverything()
                await bed.advance(by: .seconds(5))
                #expect(!node.isHeld("leader"), "the quarantined node must not have the lock yet")
                await bed.advance(by: .seconds(15))
                #expect(node.isHeld("leader"))
                #expect(lease.isValid)
            }
            try await lease.release()
        }
    }

    @Test(
        "A holder repairs a node even though its renewals wake waiters that briefly take that node",
        arguments: [LockMode.exclusive, .fair])
    func repairAmongWaiters(_ mode: LockMode) async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let (lease, other) = try await (bed.locks.acquire("job"), bed.makeClient())
            // The waiter learns of a renewal before the holder does, and then holds the free node for one round trip.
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

    @Test("A renewal that finds the key missing on a majority loses the lease instead of repairing those nodes")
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
