#if os(Linux)
    import RedisLocks
    import TestSupport
    import Testing

    /// The time limit is long because these tests make tens of thousands of sequential script calls.
    @Suite("The ticket queue: conformance of the in-memory server, and the longest queue", .timeLimit(.minutes(10)))
    struct QueueConformanceTests {
        /// The random steps must produce each of these outcomes, or that outcome is never compared.
        private static let outcomes: Set<String> = [
            "take granted", "take queued", "take shut out", "take held", "take quarantined", "take WRONGTYPE",
            "take wakes",
            "try granted", "try queued", "try shut out", "try held", "try wakes", "renew extended", "renew notOurs",
            "renew wakes",
            "leave 0", "leave 1", "leave wakes", "yield 0", "yield wakes", "plain granted", "plain held",
            "plain heldByTickets",
            "read nobody", "read one", "read several", "read leader", "occurrence due", "occurrence done",
            "occurrence tooEarly",
        ]

        @Test(
            "Random steps give the same replies, wake-ups and keys on the in-memory server as on a real one",
            arguments: ConformanceGenerator.Mode.allCases)
        func randomSteps(mode: ConformanceGenerator.Mode) async throws {
            let seen = try await QueueServer.with { server in
                let comparison = try QueueComparison(server, mode: mode)
                for seed: UInt64 in 1...3 { try comparison.run(seed: seed, steps: 1000) }
                let seen = comparison.seen
                // Also tries the commit's seed. Its outcomes do not count towards the coverage check.
                try comparison.run(seed: TestSeed.value &+ 3, steps: 500)
                return seen
            }
            #expect(Self.outcomes.subtracting(seen) == [])
            #expect(seen.contains("take passed") == (mode == .lanes))
        }

        @Test("Reclaims among random steps give the same replies and keys on both servers")
        func reclaims() async throws {
            let seen = try await QueueServer.with { server in
                let comparison = try QueueComparison(server, mode: .sequence)
                try comparison.run(seed: 1, steps: 1500, hasReclaims: true)
                try comparison.run(seed: 2, after: .expired, steps: 100, hasReclaims: true)
                let seen = comparison.seen
                try comparison.run(seed: TestSeed.value, steps: 500, hasReclaims: true)
                return seen
            }
            for kind in ["reclaim", "plain reclaim"] {
                #expect(seen.isSuperset(of: ["\(kind) extended", "\(kind) notOurs"]))
            }
        }

        @Test(
            "The in-memory and real servers defer the same work if more than a batch of tickets is admitted, dead, expired or broken",
            arguments: ConformanceGenerator.Mode.allCases)
        func crowds(mode: ConformanceGenerator.Mode) async throws {
            let seen = try await QueueServer.with { server in
                let comparison = try QueueComparison(server, mode: mode)
                for (seed, crowd) in zip((mode == .lanes ? UInt64(1) : 5)..., QueueStepGenerator.Crowd.allCases) {
                    try comparison.run(seed: seed, after: crowd, steps: 25)
                }
                return comparison.seen
            }
            #expect(seen.isSuperset(of: ["take unfinished", "leave wakes"]))
        }

        @Test(
            "A queue takes 10,000 waiters and refuses the next, and if all expire at once, each call cleans up at most one batch"
        )
        func longestQueue() async throws {
            let last = try QueueCaller(ttl: 60_000)
            let server = try await QueueServer.with { server in
                for _ in 0..<LockTicket.mostWaiting { try server.execute(QueueCaller().take) }
                return server
            }
            // A waiter that is already queued keeps its place when the queue is full.
            for _ in 0..<2 {
                let (response, commands) = try count(last.take, on: server)
                #expect(response.queuePlace?.position == 10_000)
                #expect(commands < 40)
            }
            try await RedisLocks.with(.node(server.redis.url), configuration: .patient) { locks in
                let error = await #expect(throws: LockError.self) {
                    _ = try await locks.acquire("x", as: .shared, wait: .patient)
                }
                #expect(error?.code == .overloaded)
                #expect(try await locks.acquireIfAvailable("x", as: .fair) == nil)
                let status = try await locks.status(of: "x")
                #expect(status.queueLength == 10_000)
            }

            try server.advance(microseconds: 1_001_000)
            for _ in 0..<LockTicket.mostWaiting / LockTicket.batch {
                let (response, commands) = try count(last.take, on: server)
                try #require(response.queuePlace?.nextExpiry == 0)
                try #require(commands < 5 * LockTicket.batch + 40)
            }
            #expect(try server.execute(last.take).grantedToken != nil)
            try server.execute(last.leave)
            #expect(try server.redis.command("KEYS", "*:fence") == Keyspace.unprefixed.sequenceKey)
            #expect(try server.redis.command("EXISTS", "x") == "0")
        }

        @Test(
            "A ticket that has its name to itself takes the short ways in and out",
            arguments: [LockTicket(), LockTicket(limit: 8)])
        func shortWays(ticket: LockTicket) async throws {
            let server = try await QueueServer.started()
            let caller = try QueueCaller(ticket)
            // The first grant also creates the sequence of tokens.
            for request in [caller.take, caller.leave] { try server.execute(request) }
            let (entry, exit) = (try count(caller.take, on: server), try count(caller.leave, on: server))
            #expect(entry.0.grantedToken != nil && exit.0 == .reply(.released(1)))
            #expect(entry.commands <= 18)
            #expect(exit.commands <= 9)
        }

        private func count(_ request: NodeRequest, on server: QueueServer) throws -> (NodeResponse, commands: Int) {
            try server.redis.command("CONFIG", "RESETSTAT")
            return (try server.execute(request), try server.redis.commands().values.reduce(0, +))
        }
    }
#endif
