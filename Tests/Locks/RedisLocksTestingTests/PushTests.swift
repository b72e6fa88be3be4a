import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Waiting for what the nodes tell", .timeLimit(.minutes(5)))
struct PushTests {
    @Test("A release wakes the waiter at once; until then nothing is asked")
    func release() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            let asked = bed.nodes[0].requestCount(.acquire)
            #expect(asked == 2, "one that is refused, one that registers the name")
            await bed.advance(by: .seconds(20))
            #expect(bed.nodes[0].requestCount(.acquire) == asked)
            let released = bed.now
            bed.nodes[0].expire("job")
            let lease = try await waiting
            #expect(bed.now == released)
            #expect(bed.nodes[0].requestCount(.acquire) == asked + 1)
            try await lease.release()
        }
    }

    @Test("An expiry that nobody notices is looked for a millisecond after the time the node told")
    func expiry() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(5))
            let start = bed.now
            let lease = try await bed.advanceUntilDone { try await bed.locks.acquire("job") }
            #expect(bed.now - start <= .milliseconds(5_002))
            #expect(bed.nodes[0].requestCount(.acquire) == 3)
            try await lease.release()
        }
    }

    @Test("A renewal costs one request, however many wait in this process", arguments: [2_000, 3_333, 5_000])
    func renewal(everyMilliseconds: Int) async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(10))
            let tasks = (0..<10).map { _ in
                Task(executorPreference: bed.executor) { try await bed.locks.withLock("job") { _ in } }
            }
            await bed.advance(by: .milliseconds(everyMilliseconds))
            let node = bed.nodes[0]
            let before = (acquires: node.requestCount(.acquire), reads: node.requestCount(.inspect))
            for renewal in 1...4 {
                bed.hold("job", for: .seconds(10))
                await bed.advance(by: .milliseconds(everyMilliseconds))
                #expect(node.requestCount(.acquire) - before.acquires == renewal)
                #expect(node.requestCount(.inspect) == before.reads)
            }
            node.expire("job")
            for task in tasks { try await task.value }
        }
    }

    @Test("A release that comes when a renewal was due is followed at once, by one acquire")
    func releaseInsteadOfRenewal() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(10))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .milliseconds(3_333))
            let node = bed.nodes[0]
            let (released, acquires, reads) = (bed.now, node.requestCount(.acquire), node.requestCount(.inspect))
            node.expire("job")
            let lease = try await waiting
            #expect(bed.now == released)
            #expect(node.requestCount(.inspect) == reads && node.requestCount(.acquire) == acquires + 1)
            try await lease.release()
        }
    }

    @Test("A holder that dies after a renewal is followed when that one has expired, and not asked for before")
    func expiryAfterRenewal() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(10))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .milliseconds(3_333))
            bed.hold("job", for: .seconds(10))
            await bed.settle()
            let acquires = bed.nodes[0].requestCount(.acquire)
            await bed.advance(by: .milliseconds(9_999))
            #expect(bed.nodes[0].requestCount(.acquire) == acquires)
            await bed.advance(by: .milliseconds(3))
            #expect(bed.nodes[0].requestCount(.acquire) == acquires + 1)
            try await waiting.release()
        }
    }

    @Test("Renewals of one process come in some ten batches, each of which wakes those who wait once")
    func batchedRenewals() async throws {
        try await LockTestBed.with { bed in
            var leases: [Lease] = []
            for index in 0..<300 { leases.append(try await bed.locks.acquire("job:\(index)")) }
            await bed.advance(by: .milliseconds(2_900))
            var counts: Set = [bed.nodes[0].requestCount(.extend)]
            for _ in 0..<200 {
                await bed.advance(by: .milliseconds(4))
                counts.insert(bed.nodes[0].requestCount(.extend))
            }
            #expect(counts.min() == 0 && counts.max() == 300)
            #expect((5...11).contains(counts.count - 1))
            for lease in leases { try await lease.release() }
        }
    }

    @Test("Changes of names that nobody waits for are ignored")
    func otherNames() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(20))
            bed.hold("other", for: .seconds(20))
            let impatient = await code {
                try await bed.advanceUntilDone { try await bed.locks.acquire("other", wait: .upTo(.seconds(1))) }
            }
            #expect(impatient == .waitTimedOut)
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            let asked = bed.nodes[0].requestCount(.acquire)
            bed.nodes[0].expire("other")
            await bed.advance(by: .seconds(1))
            #expect(bed.nodes[0].requestCount(.acquire) == asked)
            bed.nodes[0].expire("job")
            try await waiting.release()
        }
    }

    @Test("A server that tells nothing is asked again and again, and no longer when it tells")
    func fallBack() async throws {
        try await LockTestBed.with { bed in
            let node = bed.nodes[0]
            node.tellsOfChanges = false
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job", wait: .upTo(.seconds(60)))
            await bed.advance(by: .seconds(10))
            #expect(node.requestCount(.acquire) > 10)
            node.tellsOfChanges = true
            await bed.advance(by: .seconds(1))
            let asked = node.requestCount(.acquire)
            await bed.advance(by: .seconds(10))
            #expect(node.requestCount(.acquire) == asked)
            node.tellsOfChanges = false
            await bed.advance(by: .seconds(10))
            #expect(node.requestCount(.acquire) > asked + 10)
            node.expire("job")
            await bed.advance(by: .milliseconds(1_001))
            try await waiting.release()
        }
    }

    @Test("After a reconnect the name is registered again")
    func reconnect() async throws {
        try await LockTestBed.with { bed in
            let node = bed.nodes[0]
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            node.restart()
            await bed.advance(by: .seconds(1))
            let asked = node.requestCount(.acquire)
            #expect(asked > 2, "one when it tells again, and by chance some while it did not")
            await bed.advance(by: .seconds(10))
            #expect(node.requestCount(.acquire) == asked)
            node.expire("job")
            try await waiting.release()
            #expect(node.requestCount(.acquire) == asked + 1)
        }
    }

    /// A task that waits for another name, so that the node tells already when `body` begins.
    private func whileTold(_ body: @Sendable (LockTestBed, InMemoryServer) async throws -> Void) async throws {
        try await LockTestBed.with { bed in
            bed.hold("other", for: .seconds(600))
            async let other = bed.locks.acquire("other", wait: .upTo(.seconds(600)))
            await bed.advance(by: .seconds(1))
            bed.hold("job", for: .seconds(60))
            try await body(bed, bed.nodes[0])
            bed.nodes[0].expire("other")
            try await other.release()
        }
    }

    @Test("Where the node tells already, a refusal is followed by a look, which is no try")
    func look() async throws {
        try await whileTold { bed, node in
            let (asked, looked) = (node.requestCount(.acquire), node.requestCount(.inspect))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(20))
            #expect(node.requestCount(.acquire) == asked + 1 && node.requestCount(.inspect) == looked + 1)
            node.expire("job")
            try await waiting.release()
            #expect(node.requestCount(.acquire) == asked + 2 && node.requestCount(.inspect) == looked + 1)
        }
    }

    @Test("A name that was given back before it was looked at is taken at once")
    func freeWhenLookedAt() async throws {
        try await whileTold { bed, node in
            node.inject(.delayReply(.milliseconds(100)), into: [.acquire], times: 1)
            let start = bed.now
            async let waiting = bed.locks.acquire("job")
            await node.waitForRequests(.acquire, count: node.requestCount(.acquire) + 1)
            node.expire("job")
            await bed.advance(by: .milliseconds(100))
            try await waiting.release()
            #expect(bed.now == start + .milliseconds(100))
        }
    }

    @Test("A name that was free when it was looked at, and went to somebody else, is waited for without asking")
    func takenAfterLook() async throws {
        try await whileTold { bed, node in
            node.inject(.delayReply(.milliseconds(100)), into: [.acquire], times: 1)
            node.inject(.delayReply(.milliseconds(50)), into: [.inspect], times: 1)
            let (asked, looked) = (node.requestCount(.acquire), node.requestCount(.inspect))
            async let waiting = bed.locks.acquire("job")
            await node.waitForRequests(.acquire, count: asked + 1)
            node.expire("job")
            await bed.advance(by: .milliseconds(100))
            #expect(node.requestCount(.inspect) == looked + 1)
            node.hold("job", for: .seconds(60))
            // It is told of what came after the look, asks, and has nothing to do then.
            await bed.advance(by: .seconds(20))
            #expect(node.requestCount(.acquire) == asked + 2 && node.requestCount(.inspect) == looked + 1)
            let released = bed.now
            node.expire("job")
            try await waiting.release()
            #expect(bed.now == released && node.requestCount(.acquire) == asked + 3)
        }
    }

    @Test("A look that nobody answers is followed by a try, and that one is told")
    func lookInVain() async throws {
        try await whileTold { bed, node in
            node.inject(.hang, into: [.inspect], times: 1)
            let asked = node.requestCount(.acquire)
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(10))
            #expect(node.requestCount(.acquire) == asked + 2)
            let released = bed.now
            node.expire("job")
            try await waiting.release()
            #expect(bed.now == released)
        }
    }

    @Test("A flushed lock is taken at once")
    func emptied() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            bed.nodes[0].withRedis { redis, _ in redis.flush() }
            try await waiting.release()
            #expect(bed.nodes[0].requestCount(.acquire) == 3)
        }
    }

    @Test("A lock that is broken by this very client is taken at once")
    func broken() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            let start = bed.now
            #expect(try await bed.locks.breakLock("job"))
            try await waiting.release()
            #expect(bed.now == start)
        }
    }

    @Test("A quorum is asked when a majority may be free, and not before")
    func quorum() async throws {
        try await LockTestBed.with(nodes: 5) { bed in
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            let asked = bed.nodes.map { $0.requestCount(.acquire) }
            for node in bed.nodes[..<2] { node.expire("job") }
            await bed.advance(by: .seconds(5))
            #expect(bed.nodes.map { $0.requestCount(.acquire) } == asked)
            bed.nodes[2].expire("job")
            await bed.advance(by: .milliseconds(1))
            #expect(bed.nodes.map { $0.requestCount(.acquire) } == asked.map { $0 + 1 })
            try await waiting.release()
        }
    }

    @Test("A quorum of which a minority is silent, or tells nothing, is waited for all the same")
    func quorumWithAbsences() async throws {
        try await LockTestBed.with(nodes: 5) { bed in
            bed.nodes[3].tellsOfChanges = false
            bed.nodes[4].inject(.unreachable)
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            let asked = bed.nodes[0].requestCount(.acquire)
            await bed.advance(by: .seconds(5))
            #expect(bed.nodes[0].requestCount(.acquire) == asked)
            for node in bed.nodes { node.expire("job") }
            await bed.advance(by: .milliseconds(1))
            try await waiting.release()
            #expect(bed.nodes[0].requestCount(.acquire) == asked + 1)
        }
    }

    @Test("A lock that becomes free on a node that announces nothing is found all the same")
    func quorumWithoutAWord() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].tellsOfChanges = false
            bed.hold("job", for: .seconds(600))
            async let waiting = bed.locks.acquire("job", wait: .upTo(.seconds(600)))
            await bed.advance(by: .seconds(1))
            let asked = bed.nodes[0].requestCount(.acquire)
            await bed.advance(by: .seconds(10))
            #expect(bed.nodes[0].requestCount(.acquire) == asked)
            for node in bed.nodes[1...] { node.expire("job") }
            await bed.advance(by: .seconds(1))
            #expect(bed.nodes[2].isHeld("job"))
            try await waiting.release()
        }
    }

    @Test("A node that was away when the name was asked for is asked when it is back")
    func quorumWithAReturn() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[0].hold("job", for: .seconds(600))
            bed.nodes[1].isDurable = true
            bed.nodes[1].inject(.unreachable)
            async let waiting = bed.locks.acquire("job", wait: .upTo(.seconds(600)))
            await bed.advance(by: .seconds(20))
            bed.nodes[1].heal()
            bed.nodes[1].restart()
            await bed.advance(by: .seconds(1))
            #expect(bed.nodes[1].isHeld("job") && bed.nodes[2].isHeld("job"))
            try await waiting.release()
        }
    }

    @Test("A thousand tasks that wait for names of others ask nothing, and leave at once when they are cancelled")
    func many() async throws {
        try await LockTestBed.with { bed in
            let names = (0..<100).map { "job:\($0)" }
            for name in names { bed.hold(name, for: .seconds(60)) }
            let tasks = (0..<1000).map { index in
                Task(executorPreference: bed.executor) { try await bed.locks.withLock(names[index % 100]) { _ in } }
            }
            await bed.advance(by: .seconds(1))
            let asked = bed.nodes[0].requestCount(.acquire)
            #expect(asked == 200)
            await bed.advance(by: .seconds(20))
            #expect(bed.nodes[0].requestCount(.acquire) == asked)
            let start = bed.now
            // Who stood behind those that leave is told in their place.
            for task in tasks[..<900] { task.cancel() }
            for task in tasks[..<900] { await #expect(throws: CancellationError.self) { try await task.value } }
            #expect(bed.nodes[0].requestCount(.acquire) == asked)
            bed.nodes[0].expire(names[0])
            try await tasks[900].value
            #expect(bed.nodes[0].requestCount(.acquire) == asked + 1)
            for task in tasks[901...] { task.cancel() }
            for task in tasks[901...] { await #expect(throws: CancellationError.self) { try await task.value } }
            #expect(bed.now == start)
        }
    }
}
