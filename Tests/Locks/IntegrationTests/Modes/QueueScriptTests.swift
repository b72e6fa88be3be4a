#if os(Linux)
    import TestSupport
    import Testing

    @testable import RedisLocks

    @Suite("The queue script: duplicate requests, late requests, and owners that die", .timeLimit(.minutes(5)))
    struct QueueScriptTests {
        private let server: QueueServer

        init() async throws { server = try await QueueServer.started() }

        @Test("A repeated take keeps its place and uses no second permit, and a repeated leave frees no second permit")
        func repeated() throws {
            let permit = LockTicket(limit: 2)
            let (first, second) = (try QueueCaller(permit), try QueueCaller(permit))
            let (third, fourth) = (try QueueCaller(permit), try QueueCaller(permit))
            let tokens = try [first, first, second].map(grant)
            #expect(tokens[0] < tokens[1] && tokens[1] < tokens[2])
            #expect(try [third, fourth, third].map(position) == [1, 2, 1])
            #expect(try server.execute(first.leave) == .reply(.released(1)))
            #expect(try server.execute(first.leave) == .reply(.released(0)))
            #expect(try position(fourth) == 1)
            #expect(try grant(third) > tokens[2])
        }

        @Test("During a pause, tickets keep their order, nobody is admitted, and no token is issued")
        func pause() throws {
            let term = Term(id: try server.redis.term(), pauseEnd: server.now.milliseconds + 3000)
            let callers = try (1...3).map { (number: Int64) in
                var caller = try QueueCaller().with { $0.number = number }
                caller.request.term = term
                return caller
            }
            for remaining in stride(from: Int64(3000), to: 0, by: -750) {
                for caller in callers.reversed() {
                    #expect(try server.execute(caller.take) == .reply(.quarantined(remaining: remaining)))
                    // A leave does not check the pause, so it admits the first ticket that has asked again.
                    guard remaining == 3000, caller.request.kind.ticket?.number == 2 else { continue }
                    try server.execute(callers[2].take)
                    try server.execute(caller.leave)
                }
                try server.advance(microseconds: 750_000)
            }
            #expect(try server.redis.command("EXISTS", "x", Keyspace.unprefixed.sequenceKey) == "0")
            #expect(try [callers[2], callers[1]].map(position) == [2, 1])
            try grant(callers[0])
        }

        @Test("A take that arrives after its own leave does not affect the holder, and expires after its ttl")
        func takeAfterLeave() throws {
            let (late, next) = (try QueueCaller(), try QueueCaller())
            try grant(late)
            try server.execute(late.leave)
            try grant(next)
            #expect(try position(late) == 1)
            #expect(try server.execute(next.leave) == .reply(.released(1)))
            // The late ticket is admitted now, but an admission is not a lease.
            #expect(try server.execute(late.renew) == .reply(.notOurs))
            try server.advance(microseconds: 1_002_000)
            #expect(try server.redis.command("KEYS", "*") == Keyspace.unprefixed.sequenceKey)
        }

        @Test("A ticket that yields lets an older ticket in, and stays ahead of a younger one")
        func yielding() throws {
            let callers = try (1...3).map { (number: Int64) in try QueueCaller().with { $0.number = number } }
            try grant(callers[1])
            #expect(try [callers[0], callers[2]].map(position) == [1, 2])
            try server.execute(callers[1].giveWay)
            #expect(try server.execute(callers[1].renew) == .reply(.notOurs))
            try grant(callers[0])
            #expect(try position(callers[2]) == 2)
        }

        @Test("A late yield, leave or take from an earlier attempt does not undo the grant of a later attempt")
        func lateRequests() throws {
            let early = try QueueCaller()
            let (later, rival) = (early.with { $0.attempt += 1 }, try QueueCaller().with { $0.number = 1 })
            try grant(early)
            let token = try grant(later)
            for request in [early.giveWay, early.leave, early.take, early.tryOnce] {
                try server.execute(request)
                #expect(try position(rival) == 1)
                #expect(try server.execute(later.read).queue?.holders.map(\.fencingToken) == [token])
                #expect(try server.execute(later.renew) == .reply(.extended))
            }
        }

        @Test("A renewal with another attempt number does not extend the lease", arguments: [1, 3] as [Int64])
        func otherAttempt(attempt: Int64) throws {
            let holder = try QueueCaller().with { $0.attempt = 2 }
            try grant(holder)
            try server.advance(microseconds: 400_000)
            #expect(try server.execute(holder.with { $0.attempt = attempt }.renew) == .reply(.notOurs))
            #expect(try server.execute(holder.read).queue?.holders.map(\.remaining) == [.milliseconds(600)])
        }

        @Test(
            "A waiter that dies between its admission and its take never holds the lock, and delays the next by its remaining ttl"
        )
        func deathAfterAdmission() throws {
            let (holder, dying, next) = (try QueueCaller(), try QueueCaller(channel: "dying"), try QueueCaller())
            try server.tellSubscriber("SUBSCRIBE", "dying")
            let token = try grant(holder)
            #expect(try [dying, next].map(position) == [1, 2])
            try server.advance(microseconds: 400_000)
            try server.execute(holder.leave)
            #expect(try server.publications() == [dying.wakeUp])
            try server.tellSubscriber("UNSUBSCRIBE", "dying")
            #expect(try server.execute(next.read).queue == LockStatus.Queue(holders: [], admitted: 1, waiting: 1))
            #expect(try server.execute(next.take).queuePlace?.nextExpiry == 601)
            try server.advance(microseconds: 600_000)
            #expect(try position(next) == 1)
            try server.advance(microseconds: 1000)
            #expect(try grant(next) > token)
        }

        @Test(
            "Dead waiters cause no delay, or one ttl in total if a pattern subscriber makes them look alive",
            arguments: [false, true])
        func deadWaiters(lookAlive: Bool) throws {
            let (holder, next) = (try QueueCaller(), try QueueCaller(ttl: 5000))
            let dead = try (1...20).map { try QueueCaller(channel: "dead:\($0)") }
            if lookAlive { try server.tellSubscriber("PSUBSCRIBE", "*") }
            try grant(holder)
            #expect(try (dead + [next]).map(position) == Array(1...21))
            try server.execute(holder.leave)
            if lookAlive {
                #expect(try server.publications() == [dead[0].wakeUp])
                #expect(try position(next) == 20)
                try server.advance(microseconds: 1_001_000)
            }
            try grant(next)
            try server.execute(next.leave)
            #expect(try server.redis.command("KEYS", "*") == Keyspace.unprefixed.sequenceKey)
        }

        @Test(
            "If more than a batch of waiters is dead, a release wakes the last waiter, which removes the remaining dead ones"
        )
        func manyDeadWaiters() throws {
            let (holder, last) = (try QueueCaller(), try QueueCaller(channel: "last"))
            try server.tellSubscriber("SUBSCRIBE", "last")
            try grant(holder)
            for _ in 1...150 { try server.execute(QueueCaller(channel: "dead").take) }
            #expect(try position(last) == 151)
            try server.execute(holder.leave)
            #expect(try server.publications() == [last.wakeUp])
            try grant(last)
        }

        @Test("A ticket that has yielded keeps its place only while its owner is alive")
        func deadAfterYield() throws {
            let (first, next) = (try QueueCaller(channel: "first"), try QueueCaller())
            try server.tellSubscriber("SUBSCRIBE", "first")
            try grant(first)
            try server.execute(first.giveWay)
            #expect(try position(next) == 2)
            #expect(try server.publications() == [])
            try server.tellSubscriber("UNSUBSCRIBE", "first")
            try grant(next)
        }

        @Test("If a node refused a leader's token, it shows that token to observers only after the lease is renewed")
        func refusedToken() throws {
            var candidate = try QueueCaller(LockTicket(role: .candidate))
            candidate.request.top = 7
            try server.execute(candidate.take)
            #expect(try server.execute(candidate.read).queue?.holders == [])
            try server.execute(candidate.renew)
            #expect(try server.execute(candidate.read).queue?.holders.map(\.fencingToken) == [7])
        }

        @Test("A node that is out of memory stores no ticket with a token that it refuses")
        func refusedTokenWithoutMemory() throws {
            var caller = try QueueCaller()
            caller.request.top = 7
            // The first request creates the lanes.
            for request in [caller.take, caller.leave] { try server.execute(request) }
            try server.redis.command("CONFIG", "SET", "maxmemory", "1")
            #expect(try server.execute(caller.take).failure != nil)
            #expect(try server.redis.command("EXISTS", "x") == "0")
        }

        @discardableResult
        private func grant(_ caller: QueueCaller) throws -> Int64 {
            let response = try server.execute(caller.take)
            return try #require(response.grantedToken, "\(response)")
        }

        private func position(_ caller: QueueCaller) throws -> Int {
            let response = try server.execute(caller.take)
            return try #require(response.queuePlace, "\(response)").position
        }
    }
#endif
