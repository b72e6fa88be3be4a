import HistoryChecking

#if os(Linux)
    import RedisLocks
    import RedisLocksTesting
    import TestSupport
    import Testing

    /// Rows 14 to 17 of the fault matrix: the wall clocks by which nodes expire keys jump or run fast.
    @Suite("Quorum faults: the nodes' clocks", .timeLimit(.minutes(5)))
    struct QuorumClockTests {
        static let nodes = RedisTestQuorum.Options(hasClocks: true)

        @Test(
            "Row 14: if one clock of three jumps a minute ahead, that node expires the lock, but its vote does not count"
        )
        func oneJumps() async throws {
            try await withNodes(Self.nodes) { quorum, locks in
                let lease = try await locks.acquire("x")
                try await quorum.waitUntilHeld("x", by: [0, 1, 2])
                try await quorum.withReadyClient { others in
                    try await quorum.jumpClocks([0], by: .seconds(60) + .seconds(5))
                    let error = try await refusal(others)
                    #expect(error.code == .waitTimedOut, "the other nodes still hold the lock: \(error)")
                    // The error names only the skew that is certain, and slow replies make that smaller.
                    #expect(error.skews.allSatisfy { $0 > .seconds(30) && $0 < .seconds(70) })
                    #expect(lease.isValid)
                }
                try await quorum.waitUntilHeld("x", by: [1, 2])
                try await lease.release()
            }
        }

        @Test(
            "Row 14: a node whose clock is a minute ahead does not count towards a majority, and the error reports its skew"
        )
        func skewedVote() async throws {
            try await withNodes(.init(isProxied: true, hasClocks: true)) { quorum, locks in
                try await quorum.jumpClocks([0], by: .seconds(60))
                quorum.proxies[2].set(.requests, .acquire, .cut)
                let error = try await refusal(locks)
                #expect(error.code == .quorumUnreachable)
                #expect(error.skews.count == 1)
                #expect(error.description.contains("clock is off"), "\(error)")
            }
        }

        @Test(
            "Row 14: if the only node's clock jumps past the ttl, two clients hold the lock, but tokens keep increasing"
        )
        func onlyNodeJumps() async throws {
            let configuration = RedisLocks.Configuration.patient
            try await withNodes(.init(count: 1, hasClocks: true), configuration: configuration) { quorum, locks in
                let lease = try await locks.acquire("x")
                try await quorum.jumpClocks([0], by: .seconds(61))
                let node = LockNodes.node(quorum.urls[0])
                try await RedisLocks.with(node, configuration: configuration) { others in
                    let second = try await others.acquire("x", wait: .once)
                    #expect(lease.isValid && second.isValid)
                    #expect(second.fencingToken > lease.fencingToken)
                    try await second.release()
                }
            }
        }

        @Test(
            "Row 15: if a node's clock goes back two minutes, its keys live longer, and a recently ended quarantine resumes"
        )
        func backwards() async throws {
            try await withNodes(.init(isProxied: true, hasClocks: true)) { quorum, locks in
                // Makes the node appear to have booted 100 s ago.
                let server = quorum.servers[0]
                let now = try #require(Int(server.command("TIME").split(separator: "\n").first ?? ""))
                try server.command("HSET", "redis-locks:boot", "since", "\((now - 100) * 1000)")
                let lease = try await locks.acquire("x")
                try await quorum.waitUntilHeld("x", by: [0, 1, 2])
                try await quorum.jumpClocks([0], by: .seconds(-120))
                let left = try #require(Int(server.command("PTTL", "x")))
                #expect(left > 120_000 && left <= 180_000)
                try await lease.release()
                quorum.proxies[1].set(.requests, .acquire, .cut)
                try await quorum.withClient { others in
                    let error = try await refusal(others, "y")
                    #expect(error.code == .quorumUnreachable)
                    #expect(error.quarantines.count == 1)
                    #expect(error.quarantines.allSatisfy { $0 > .zero && $0 <= .milliseconds(62_600) })
                }
            }
        }

        @Test(
            "Row 16: if most clocks jump past the ttl, the lock is granted twice, but the store refuses the first holder's token"
        )
        func majorityJumps() async throws {
            try await withNodes(Self.nodes) { quorum, locks in
                let recorder = HistoryRecorder()
                let store = FencedStore(recorder: recorder)
                let first = recorder.begin(client: "a", names: ["x"])
                let lease = try await locks.acquire("x")
                recorder.granted(first, lease)
                store.claim("a", first, lease)
                // Otherwise a slow node might grant the lock only after its clock has jumped.
                try await quorum.waitUntilHeld("x", by: [0, 1, 2])
                try await quorum.jumpClocks([0, 1], by: .seconds(61))
                try await quorum.withReadyClient { others in
                    let second = recorder.begin(client: "b", names: ["x"])
                    let late = try await others.acquire("x", wait: .once)
                    recorder.granted(second, late)
                    #expect(lease.isValid && late.isValid)
                    #expect(late.fencingToken > lease.fencingToken)
                    #expect(store.claim("b", second, late))
                    #expect(!store.write("a", first, lease), "the store must refuse the stale token")
                    #expect(store.write("b", second, late))
                    recorder.releaseInvoked(second)
                    try await late.release()
                }
                #expect(recorder.history.check(inside: false) == [])
                #expect(!recorder.history.check(inside: true).isEmpty, "this fault must break mutual exclusion")
            }
        }

        @Test(
            "Row 16: if most clocks jump by less than the ttl during a hold, the next renewal ends the lease with `clockStepped`"
        )
        func stepDuringHoldInRealTime() async throws {
            try await withNodes(Self.nodes, configuration: .short(.seconds(6))) { quorum, locks in
                let lease = try await locks.acquire("x")
                try await quorum.waitUntilHeld("x", by: [0, 1, 2])
                try await quorum.jumpClocks([0, 1], by: .milliseconds(500))
                #expect(await lease.lost() == .clockStepped)
            }
        }

        @Test(
            "Row 17: a clock that runs 8 % fast is safe with a drift factor of 0.09, but not with 0.01",
            arguments: [0.09, 0.01])
        func fastClockInRealTime(driftFactor: Double) async throws {
            let isSafe = driftFactor > 0.08
            // A longer ttl puts the deadline and the expiry further apart, so that a slow machine cannot confuse them.
            let configuration = RedisLocks.Configuration.short(.seconds(isSafe ? 4 : 60)).with {
                $0.driftFactor = driftFactor
            }
            let nodes = RedisTestQuorum.Options(count: 1, isProxied: true, hasClocks: true)
            try await withNodes(nodes, configuration: configuration) { quorum, locks in
                try quorum.clocks[0].setRate(0.08)
                quorum.proxies[0].set(.requests, .extend, .drop)
                let lease = try await locks.acquire("x")
                // Finds bounds for the time at which the key expires. A slow reply gives wide bounds, so the loop asks
                // again.
                var (earliest, latest) = (lease.deadline - .seconds(60), lease.deadline + .seconds(60))
                while latest - earliest > .milliseconds(20) {
                    let before = ContinuousClock.now
                    let left = try #require(Int(quorum.servers[0].command("PTTL", "x")))
                    try #require(left > 0)
                    earliest = max(earliest, before + .milliseconds(left) / 1.08)
                    latest = min(latest, .now + .milliseconds(left + 1) / 1.08)
                }
                guard isSafe else {
                    #expect(lease.deadline > latest, "the key should expire while the lease is still valid")
                    return
                }
                #expect(lease.deadline <= earliest)
                try await RedisLocks.with(.node(quorum.directURLs[0]), configuration: configuration) { others in
                    let next = try await others.acquire("x", wait: .patient)
                    #expect(!lease.isValid)
                    #expect(next.fencingToken > lease.fencingToken)
                    try await next.release()
                }
            }
        }
    }
#endif
