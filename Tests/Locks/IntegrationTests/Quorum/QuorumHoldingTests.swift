import RedisLocks
import RedisLocksTesting
import Synchronization
import TestSupport
import Testing

#if canImport(Glibc)
    import Glibc
#endif

/// Rows 18, 42, 43 and 47 of the fault matrix: holding, releasing and waiting for leases.
@Suite("Quorum faults: holding and waiting", .timeLimit(.minutes(5)))
struct QuorumHoldingTests {
    @Test("Tokens are raised at all nodes, with the restart guard and without it", arguments: [true, false])
    func raisedTokens(isGuarded: Bool) async throws {
        let configuration = RedisLocks.Configuration.patient.with { if !isGuarded { $0.restartGuard = .unsafeOff } }
        try await withNodes(configuration: configuration) { quorum, locks in
            let lease = try await locks.acquire("x")
            let seen = lease.fencingToken + 5_000_000
            await lease.raiseTokens(above: seen)
            #expect(try quorum.tokens(of: "x").allSatisfy { $0 > seen })
            try await lease.release()
            let next = try await locks.acquire("x")
            #expect(next.fencingToken > seen)
            try await next.release()
        }
    }

    @Test(
        "Row 18: if the client's machine sleeps past the ttl, the lease is invalid as soon as the machine wakes",
        arguments: [1, 3])
    func suspended(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let lease = try await bed.locks.acquire("x", ttl: .seconds(10))
            await bed.advance(by: .seconds(5))
            #expect(lease.isValid)
            await bed.standStill(for: .seconds(60))
            #expect(!lease.isValid)
            #expect(await lease.lost() == .expired)
        }
    }

    @Test(
        "Row 42: a lease is lost if the replies to its renewal arrive after the deadline, although the nodes extended it"
    )
    func lateExtensionInRealTime() async throws {
        // Renewal starts after a third of the ttl. The rest is a margin for a machine that stalls.
        try await withNodes(.init(isProxied: true), configuration: .short(.seconds(5))) { quorum, locks in
            for proxy in quorum.proxies { proxy.set(.replies, .extend, .hold) }
            let lease = try await locks.acquire("x")
            let deadline = lease.deadline
            #expect(await lease.lost() == .expired)
            #expect(ContinuousClock.now >= deadline && lease.deadline == deadline)
            for proxy in quorum.proxies { try await proxy.waitForReplies(.extend, count: 1) }
            for proxy in quorum.proxies { proxy.heal() }
            #expect(!lease.isValid, "a lost lease stays lost")
            let error = await #expect(throws: LockError.self) { try await lease.release() }
            #expect(error?.code == .leaseLost(.expired))
        }
    }

    @Test("Row 43: neither a release by a former owner nor a second release affects the next holder")
    func foreignRelease() async throws {
        try await withNodes { quorum, locks in
            let lease = try await locks.acquire("x")
            try await quorum.waitUntilHeld("x", by: [0, 1, 2])
            try await quorum.withClient { others in
                #expect(try await others.breakLock("x"))
                let next = try await others.acquire("x")
                let error = await #expect(throws: LockError.self) { try await lease.release() }
                #expect(error?.code == .leaseLost(.taken))
                let again = await #expect(throws: LockError.self) { try await lease.release() }
                #expect(again?.code == .notHeld)
                try await quorum.waitUntilHeld("x", by: [0, 1, 2])
                try await next.release()
            }
        }
    }

    @Test("Row 47: cancelling an acquire while its requests are in flight leaves no key")
    func cancelledInAcquire() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            for proxy in quorum.proxies { proxy.set(.requests, .acquire, .hold) }
            let task = Task { try await locks.acquire("x") }
            for proxy in quorum.proxies { try await proxy.waitForHeld(.requests, count: 1) }
            task.cancel()
            try await expectCancelled(task)
            for proxy in quorum.proxies { proxy.heal() }
            for proxy in quorum.proxies { try await proxy.waitForReplies(.release, count: 1) }
            #expect(try quorum.holders(of: "x") == [])
        }
    }

    @Test("Row 47: cancelling an acquire during its second round, which proposes a greater token, leaves no key")
    func cancelledInSecondRound() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            try quorum.setTokens(of: "x", to: [farAhead + 9, farAhead, farAhead])
            let first = try #require(quorum.proxies[1].seen.requests.last).number + 1
            quorum.proxies[1].set(.requests) { $0.script == .acquire && $0.number > first ? .hold : .pass }
            quorum.proxies[2].set(.replies, .acquire, .hold)
            let task = Task { try await locks.acquire("x") }
            try await quorum.proxies[1].waitForHeld(.requests, count: 1)
            task.cancel()
            try await expectCancelled(task)
            for proxy in quorum.proxies { proxy.heal() }
            for proxy in quorum.proxies { try await proxy.waitForReplies(.release, count: 1) }
            #expect(try quorum.holders(of: "x") == [])
            let next = try await locks.acquire("x")
            #expect(next.fencingToken >= farAhead + 10)
            try await next.release()
        }
    }

    @Test("Row 47: cancelling a waiter, during or between its attempts, does not affect the holder and leaves no key")
    func cancelledInBackOff() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            try await quorum.withClient(isDirect: true) { others in
                let lease = try await others.acquire("x")
                try await quorum.waitUntilHeld("x", by: [0, 1, 2])
                let task = Task { try await locks.acquire("x", wait: .patient) }
                for proxy in quorum.proxies { try await proxy.waitForReplies(.acquire, count: 2) }
                task.cancel()
                try await expectCancelled(task)
                #expect(lease.isValid)
                try await quorum.waitUntilHeld("x", by: [0, 1, 2])
                try await lease.release()
            }
            try await quorum.waitUntilFree("x")
        }
    }

    @Test("Row 47: cancelling a task in the process's own queue does not block the waiters behind it")
    func cancelledInLine() async throws {
        try await withNodes { quorum, locks in
            let lease = try await locks.acquire("x")
            let first = Task { try await locks.acquire("x", wait: .patient) }
            let second = Task { try await locks.acquire("x", wait: .patient) }
            first.cancel()
            try await expectCancelled(first)
            try await lease.release()
            try await second.value.release()
            try await quorum.waitUntilFree("x")
        }
    }

    @Test("Row 47: cancelling a task during the body ends the body, and releases the lock")
    func cancelledInBody() async throws {
        try await withNodes { quorum, locks in
            let (started, start) = AsyncStream.makeStream(of: Void.self)
            let task = Task {
                try await locks.withLock("x") { _ in
                    start.yield()
                    await untilCancelled()
                    try Task.checkCancellation()
                }
            }
            for await _ in started { break }
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
            try await quorum.waitUntilFree("x")
        }
    }

    @Test("Row 47: a release completes even if its task is cancelled while the requests are in flight")
    func cancelledInRelease() async throws {
        try await withNodes(.init(isProxied: true)) { quorum, locks in
            let lease = try await locks.acquire("x")
            for proxy in quorum.proxies { proxy.set(.requests, .release, .hold) }
            let task = Task { try await lease.release() }
            for proxy in quorum.proxies { try await proxy.waitForHeld(.requests, count: 1) }
            task.cancel()
            for proxy in quorum.proxies { proxy.heal() }
            try await task.value
            try await quorum.waitUntilFree("x")
        }
    }

    private func expectCancelled(_ task: Task<Lease, any Error>) async throws {
        let error = await #expect(throws: LockError.self) { try await task.value }
        #expect(error?.code == .cancelled)
    }

    #if os(Linux)
        @Test(
            "Row 48: without free file descriptors the nodes are unreachable, and the client recovers once there are some"
        )
        func noDescriptorsInRealTime() async {
            await #expect(processExitsWith: .success) {
                try await RedisTestQuorum.with { quorum in
                    let configuration = RedisLocks.Configuration.short(.seconds(3), maximumTTL: .seconds(60))
                    try await quorum.withClient(configuration) { locks in
                        _ = try await locks.initializeNodes()
                        try await locks.acquire("x").release()
                        // From here on no socket can be created. Open connections survive, except those that the
                        // servers close below.
                        for server in quorum.servers { try server.command("PING") }
                        areSocketsGone.store(true, ordering: .relaxed)
                        for server in quorum.servers {
                            try server.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
                        }
                        // The first requests may fail because their connections were closed, before any socket is
                        // requested.
                        try await waitUntil("a socket is refused") {
                            let error = try await refusal(locks)
                            #expect(error.code == .quorumUnreachable, "\(error)")
                            return refusedSockets.load(ordering: .relaxed) > 0
                        }
                        areSocketsGone.store(false, ordering: .relaxed)
                        try await locks.acquire("x", wait: .patient).release()
                    }
                }
            }
        }
    #endif
}

#if os(Linux)
    private let areSocketsGone = Atomic(false)
    private let refusedSockets = Atomic(0)

    private typealias MakeSocket = @convention(c) (CInt, CInt, CInt) -> CInt
    /// The C library's `socket`, which is the next definition after ours (`RTLD_NEXT`).
    private let makeSocket = unsafeBitCast(
        dlsym(UnsafeMutableRawPointer(bitPattern: -1), "socket"), to: MakeSocket.self)

    /// Overrides the C library's `socket` for the whole process, through a linker flag in the package manifest. A real
    /// limit on descriptors would also hit the runtime's thread pool, which sometimes opens a file, and traps if it
    /// cannot.
    @_cdecl("socket")
    func socketUnlessNoneIsLeft(_ domain: CInt, _ type: CInt, _ protocol: CInt) -> CInt {
        guard areSocketsGone.load(ordering: .relaxed) else { return makeSocket(domain, type, `protocol`) }
        refusedSockets.add(1, ordering: .relaxed)
        errno = EMFILE
        return -1
    }
#endif
