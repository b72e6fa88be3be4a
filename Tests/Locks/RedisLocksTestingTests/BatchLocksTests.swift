import Testing

@testable import RedisLocks
@testable import RedisLocksTesting

@Suite("BatchLocks", .timeLimit(.minutes(5)))
struct BatchLocksTests {
    private func client(_ bed: LockTestBed) throws -> BatchLocks { BatchLocks(try bed.makeClient(), ttl: .seconds(5)) }

    private func isGranted(
        _ names: [String], _ locks: BatchLocks, wait: Wait = .zero, waitsForBlocked: Bool = false
    ) async -> Bool {
        (try? await locks.withLock(names, wait: wait, waitsForBlocked: waitsForBlocked) { _ in }) != nil
    }

    @Test(
        "A waiting set of names keeps other batches from taking its free name, but not an ordinary lock call",
        arguments: [1, 3])
    func keeps(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let cart = try client(bed)
            bed.hold("a", for: .milliseconds(50))
            bed.hold("b", for: .milliseconds(300))
            async let granted = isGranted(["a", "b"], cart, wait: .seconds(5))
            await bed.advance(by: .milliseconds(200))
            #expect(try await !isGranted(["a"], client(bed)))
            #expect(try await bed.locks.withLockIfAvailable("a") { _ in true } == true)
            await bed.advance(by: .milliseconds(200))
            #expect(await granted)
            #expect(try await isGranted(["a"], client(bed)))
        }
    }

    @Test("A set that waits for a blocked name gives up its other names after one round", arguments: [1, 3])
    func blocked(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let cart = try client(bed)
            bed.hold("a", for: .milliseconds(50))
            bed.hold("b", for: .seconds(3))
            async let first = isGranted(["a", "b"], cart, wait: .seconds(5), waitsForBlocked: true)
            await bed.advance(by: .milliseconds(700))
            async let second = isGranted(["a", "b"], cart, wait: .seconds(5), waitsForBlocked: true)
            await bed.advance(by: .milliseconds(20))
            #expect(await cart.indicesOfBlocked(["a", "b"]) == [1])
            #expect(await isGranted(["a"], cart))
            #expect(try await isGranted(["a"], client(bed)))
            await bed.advance(by: .seconds(3))
            #expect(await [first, second] == [true, true])
            #expect(await cart.indicesOfBlocked(["a", "b"]) == [])
        }
    }

    @Test("A set at the end of its wait takes a free name, even if the name is kept for another set")
    func shortWait() async throws {
        try await LockTestBed.with { bed in
            let carts = try [client(bed), client(bed)]
            bed.hold("a", for: .milliseconds(50))
            bed.hold("b", for: .milliseconds(500))
            async let patient = isGranted(["a", "b"], carts[0], wait: .seconds(5))
            await bed.advance(by: .milliseconds(100))
            async let hasty = isGranted(["a", "c"], carts[1], wait: .milliseconds(100), waitsForBlocked: true)
            await bed.advance(by: .seconds(1))
            #expect(await [patient, hasty] == [true, true])
        }
    }

    @Test("A set that waits for a key without an expiry gives up exactly at the end of its wait")
    func foreignKey() async throws {
        try await LockTestBed.with { bed in
            let cart = try client(bed)
            let start = bed.now
            bed.hold("b")
            let end = try await bed.advanceUntilDone {
                await isGranted(["a", "b"], cart, wait: .seconds(5), waitsForBlocked: true) ? nil : bed.now
            }
            #expect(end == start + .seconds(5))
        }
    }

    @Test("`takeTurn` does not wait a second time for a process that got the turn during the first wait and then died")
    func killedDuringWait() async throws {
        try await LockTestBed.with { bed in
            let locks = try client(bed)
            let dying = try client(bed)
            bed.hold("turn", for: .milliseconds(100))
            async let kept = dying.takeTurn("turn", wait: .seconds(1))
            await bed.advance(by: .milliseconds(50))
            #expect(try await bed.advanceUntilDone { await locks.takeTurn("turn", wait: .milliseconds(600)) } == nil)
            let start = bed.now
            #expect(try await bed.advanceUntilDone { await locks.takeTurn("turn", wait: .seconds(3)) } == nil)
            #expect(bed.now == start)
            await dying.release(kept)
        }
    }

    @Test("BatchLocks waits only once for the turn and once for the 128 names that a killed process holds")
    func killed() async throws {
        try await LockTestBed.with { bed in
            let locks = try client(bed)
            let names = (0..<128).map { "item \($0)" }
            for name in names + ["turn"] { bed.hold(name, for: .seconds(5)) }
            #expect(try await bed.advanceUntilDone { await locks.takeTurn("turn", wait: .milliseconds(600)) } == nil)
            #expect(try await !bed.advanceUntilDone { await isGranted(names, locks, wait: .seconds(60)) })
            // The clock stands still, so these calls do not wait.
            #expect(await locks.takeTurn("turn", wait: .seconds(60)) == nil)
            #expect(await locks.indicesOfBlocked(["free"] + names) == Array(1...128))
            await bed.advance(by: .seconds(5))
            try await #require(await locks.takeTurn("turn", wait: .zero)).release()
            #expect(await isGranted(names, locks))
            await #expect(throws: LockError.self) { try await bed.locks.acquire(names) }
        }
    }

    @Test("A lock that ignores the pause is never handed to an ordinary waiter")
    func handOff() async throws {
        try await LockTestBed.with { bed in
            let batchLocks = BatchLocks(bed.locks, ttl: .seconds(10))
            try await bed.locks.connect()
            bed.nodes[0].forgetEverything()
            // The second of two consecutive leases has spare tokens.
            let first = try #require(await batchLocks.takeTurn("x", wait: .zero))
            async let second = batchLocks.takeTurn("x", wait: .seconds(1))
            await bed.settle()
            let waiter = Task(executorPreference: bed.executor) {
                await code { try await bed.locks.acquire("x", wait: .seconds(1)) }
            }
            await bed.settle()
            try await first.release()
            try await #require(await second).release()
            let refusal = try await bed.advanceUntilDone { await waiter.value }
            #expect(refusal == .quorumUnreachable)
        }
    }

    @Test("A client reconnects quickly while it asks for a lock that ignores the pause", arguments: [false, true])
    func reconnection(ignoresPause: Bool) async throws {
        try await LockTestBed.with { bed in
            let configuration = RedisLocks.Configuration()
            let rules = try #require(PauseRules(configuration))
            let terms = try configuration.terms(names: [LockName("x")], ttl: nil, nodes: 1)
            let request = AcquireRequest(terms.with(ignoresPause: ignoresPause), owner: OwnerID(bytes: []))
            bed.nodes[0].inject(.unreachable)
            let isUrgent = await bed.locks.engine.withNodes { _, done in
                let server = InMemoryRestartableServer(bed.nodes[0])
                let node = RestartAwareNode(
                    bed.nodes[0].connect(), server, primary: nil, rules: rules, configuration: configuration,
                    timers: bed.time)
                node.send(.acquire(request), deadline: bed.time.now) { _, _ in }
                done(server.isUrgent())
            }
            #expect(isUrgent == ignoresPause)
            await bed.advance(by: .zero)
        }
    }

    @Test("A lock that ignores the pause is not reclaimed")
    func exempt() async throws {
        try await LockTestBed.with { bed in
            let lease = try #require(await BatchLocks(bed.locks, ttl: .seconds(10)).takeTurn("x", wait: .zero))
            bed.nodes[0].forgetEverything()
            #expect(await lease.lost() == .taken)
        }
    }
}
