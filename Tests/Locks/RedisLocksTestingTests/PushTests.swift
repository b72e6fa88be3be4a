import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Waiting with change notifications", .timeLimit(.minutes(5)))
struct PushTests {
    @Test("A waiter sends no requests while the lock is held, and a release wakes it at once")
    func release() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            let asked = bed.nodes[0].requestCount(.acquire)
            #expect(asked == 2, "expected one refused acquire and one that registers the name")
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

    @Test("A waiter retries a millisecond after the expiry time that the node reported, without needing a notification")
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

    @Test(
        "A holder's renewal causes one request, however many tasks of this process are waiting",
        arguments: [2_000, 3_333, 5_000])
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

    @Test("A release at the time when a renewal was due causes one immediate acquire")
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

    @Test("If a holder dies after a renewal, the waiter retries when the renewed key expires and not before")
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

    @Test("A process renews 300 leases in about ten batches, so that each batch wakes waiters only once")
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

    @Test("A notification for a name without waiters is ignored")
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

    @Test("A waiter polls while the server sends no notifications, and stops polling when the server sends them")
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
            node.isDurable = true
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            node.restart()
            await bed.advance(by: .seconds(1))
            let asked = node.requestCount(.acquire)
            #expect(asked > 2, "expected one acquire when notifications resume, and possibly some polls before that")
            await bed.advance(by: .seconds(10))
            #expect(node.requestCount(.acquire) == asked)
            node.expire("job")
            try await waiting.release()
            #expect(node.requestCount(.acquire) == asked + 1)
        }
    }

    /// Runs `body` while a task waits for another name, so that the node's notifications are already on.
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

    @Test("If notifications are already on, a refused waiter registers the name with a read instead of another acquire")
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

    @Test("A lock that is released before the waiter's registering read is acquired at once")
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

    @Test("A waiter does not poll if the lock is free at its registering read but another owner takes it first")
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
            // The waiter is notified of the change after its read, tries once, and then stays idle.
            await bed.advance(by: .seconds(20))
            #expect(node.requestCount(.acquire) == asked + 2 && node.requestCount(.inspect) == looked + 1)
            let released = bed.now
            node.expire("job")
            try await waiting.release()
            #expect(bed.now == released && node.requestCount(.acquire) == asked + 3)
        }
    }

    @Test(
        "If the registering read goes unanswered, the waiter tries to acquire again and is then notified of the release"
    )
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

    @Test("A waiter acquires the lock at once after a flush")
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

    @Test("A waiter acquires the lock at once after its own client breaks it")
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

    @Test("A waiter retries only once the lock may be free on a majority of the nodes")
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

    @Test("A waiter does not poll if only a minority of the nodes is unreachable or sends no notifications")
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

    @Test("A waiter gets the lock if its majority depends on a node that sends no notifications")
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

    @Test("A waiter retries a node that was unreachable once the node is back")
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

    @Test("A thousand tasks that wait for locks held elsewhere do not poll, and return at once when cancelled")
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
            // The next waiters take over the registrations of the cancelled ones.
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
