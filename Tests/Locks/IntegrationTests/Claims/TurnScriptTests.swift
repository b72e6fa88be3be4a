#if os(Linux)
    import RedisLocksTesting
    import TestSupport
    import Testing

    @testable import RedisLocks

    @Suite("The script by which waiters take turns", .timeLimit(.minutes(5)))
    struct TurnScriptTests {
        private let server: QueueServer

        init() async throws { server = try await QueueServer.started() }

        private static func request(_ names: [String], by client: Int, age: Duration?, budget: Duration = .seconds(60))
            -> NodeRequest
        {
            var request = AcquireRequest(
                names: names.map { LockName(key: Array($0.utf8)) }, owner: .numbered(client), ttl: 1000)
            request.claim = age.map { WaiterClaim(client: Int64(client), age: $0, roundTrip: .zero, budget: budget) }
            return .acquire(request)
        }

        @discardableResult
        private func ask(_ client: Int, age milliseconds: Int?) throws -> NodeResponse {
            try server.execute(Self.request(["x"], by: client, age: milliseconds.map { .milliseconds($0) }))
        }

        @Test("A free name is kept for the oldest waiter")
        func oldestGoesNext() throws {
            try ask(0, age: nil)
            try ask(2, age: 10)
            #expect(try ask(4, age: 50) == .reply(.held(remaining: 1000)))
            #expect(try ask(2, age: 10) == .reply(.held(remaining: 1000)))
            try server.execute(.release("x", by: 0))
            #expect(try ask(2, age: 10) == .reply(.held(remaining: 10)))
            #expect(try ask(4, age: 50).token != nil)
            #expect(try server.redis.command("EXISTS", "{x}:x:{next}:fence") == "0")
        }

        private func quiet(of client: Int, age: Int = 0) throws -> Int32? {
            if case .reply(.held(_, let quiet, _)) = try ask(client, age: age) { quiet } else { nil }
        }

        /// Makes client 0 the holder and queues the others by number. Returns the waiters' quiet periods.
        private func lineUp(_ count: Int) throws -> [Int32?] {
            try ask(0, age: nil)
            return try (1...count).map { try quiet(of: $0, age: 5000 - $0) }
        }

        @Test("The first two waiters get no quiet period, and the others get one of at most a second")
        func ranks() throws {
            let periods = try lineUp(1100)
            #expect(periods.prefix(4) == [0, 0, 3000, 4500] && periods[100] == 150_000 && periods.last == 1_000_000)
        }

        @Test(
            "The quiet period follows the pace of the grants up to a limit, and ignores one long hold",
            arguments: [([4, 4, 4], 4), ([4, 900, 4], 4), ([50, 50, 50], 10)] as [([Int64], Int32)])
        func pace(holds: [Int64], expected: Int32) throws {
            _ = try lineUp(15)
            for (holder, hold) in ([0] + holds).enumerated() {
                try server.advance(microseconds: hold * 1000)
                try server.execute(.release("x", by: holder))
                try ask(holder + 1, age: 9000)
            }
            #expect(try quiet(of: 15) == 10 * expected * 750)
        }

        @Test(
            "A grant removes the waiters ahead of the winner, and the waiter list is deleted when empty, or else expires",
            arguments: [9, 10])
        func forgetting(winner: Int) throws {
            let key = "{x}:x:{waiters}:fence"
            _ = try lineUp(10)
            try server.advance(microseconds: 1_100_000)
            #expect(try ask(winner, age: 0).token != nil)
            #expect(try server.redis.command("ZRANK", key, "10") == (winner == 9 ? "1" : ""))
            #expect(try server.redis.command("PTTL", key) == (winner == 9 ? "2000" : "-2"))
        }

        @Test("Waiters that have timed out during a long hold do not add to a new waiter's quiet period")
        func alone() throws {
            try ask(0, age: nil)
            for client in 1...20 {
                try server.execute(Self.request(["x"], by: client, age: .zero, budget: .milliseconds(50)))
            }
            try server.advance(microseconds: 60_000)
            #expect(try quiet(of: 21) == 0)
        }

        @Test(
            "If the waiter list cannot be written, waiters get no quiet period and no error",
            arguments: ["SET {x}:x:{waiters}:fence text", "CONFIG SET maxmemory 1", "ACL SETUSER default -@sortedset"])
        func unusableList(trouble: String) throws {
            try ask(0, age: nil)
            _ = try server.redis.send(trouble.split(separator: " ").map(String.init))
            #expect(try (1...5).map { try quiet(of: $0) } == [0, 0, 0, 0, 0])
            try server.redis.command("CONFIG", "SET", "maxmemory", "0")
            try server.execute(.release("x", by: 0))
            #expect(try ask(1, age: 0).token != nil)
        }

        @Test("A claim is stored and read in the released format")
        func storedFormat() throws {
            let key = "{x}:x:{next}:fence"
            _ = try server.redis.command("SET", key, "4 1 10 0 01234567", "PX", "1000")
            #expect(try ask(2, age: 0) == .reply(.held(remaining: 10)))
            _ = try server.redis.command("SET", "x", "89abcdef89abcdef", "PX", "1000")
            try ask(4, age: 0)
            #expect(try server.redis.command("GET", key) == "4 1 10 1 89abcdef")
        }

        @Test("The first seven waiters behind a set that also waits for another name get no quiet period")
        func blockedSet() throws {
            try server.execute(Self.request(["x", "y"], by: 0, age: nil))
            try server.execute(Self.request(["x", "y"], by: 4, age: .seconds(9)))
            try server.execute(.release("x", by: 0))
            #expect(try (11...18).map { try quiet(of: $0) } == [0, 0, 0, 0, 0, 0, 0, 12_000])
        }

        @Test("A claimant that never returns delays the other waiters by one grace period, however often they ask")
        func deadClaimant() throws {
            try ask(0, age: nil)
            try ask(4, age: 900)
            try server.execute(.release("x", by: 0))
            for _ in 0...10 {
                #expect(try ask(2, age: 0).token == nil)
                try server.advance(microseconds: 1000)
            }
            #expect(try ask(2, age: 0).token != nil)
        }

        @Test(
            "If clients that ignore claims keep overtaking the claimant, only every eighth release is kept for the claimant"
        )
        func passed() throws {
            try ask(100, age: nil)
            try ask(4, age: 900)
            var kept: [Int] = []
            for pass in 0...17 {
                try server.execute(.release("x", by: 100 + pass))
                let claim = try server.redis.command("GET", "{x}:x:{next}:fence")
                if try ask(2, age: 0).token == nil { kept.append(pass) }
                try server.execute(.release("x", by: 2))
                #expect(try server.redis.command("GET", "{x}:x:{next}:fence") == claim)
                try ask(101 + pass, age: nil)
                try ask(4, age: 900)
            }
            #expect(kept == [0, 1, 8, 16])
        }

        @Test("The in-memory server gives the same replies and keeps the same claims as the real script")
        func conformance() async throws {
            let kinds = try await RedisTestServer.blocking { [server] in
                var model = InMemoryRedis(runID: Array(server.runID.utf8))
                var generator = SeededGenerator(seed: 3)
                var kinds: Set<String> = []
                for step in 0..<1500 {
                    let request = Self.randomRequest(using: &generator)
                    let real = try server.execute(request)
                    let ours = model.execute(request, at: server.now)
                    try #require(real == ours || real.token != nil && ours.token != nil, "step \(step): \(request)")
                    if case .reply(.held(let remaining, let quiet, _)) = real {
                        kinds.insert("\(remaining ?? 0 <= 10) \(quiet > 0)")
                    }
                    for key in ["{x}:x:{next}:fence", "{y}:y:{next}:fence"] {
                        let value = try model.get(Array(key.utf8), at: server.now).map { TestReply.text($0.text) }
                        try #require(try server.redis.send(["GET", key]) == value ?? .null, "step \(step): \(key)")
                    }
                    if generator.chance(20) {
                        try server.advance(microseconds: .random(in: 0...12_000, using: &generator))
                    }
                }
                return kinds
            }
            // The replies covered a held name and a name kept for a claimant, each with and without a quiet period.
            #expect(kinds.count == 4)
        }

        private static func randomRequest(using generator: inout SeededGenerator) -> NodeRequest {
            let client = Int.random(in: 1...(generator.chance(80) ? 4 : 16), using: &generator)
            let names = [["x"], ["x"], ["y"], ["x", "y"]][Int.random(in: 0..<4, using: &generator)]
            if generator.chance(45) { return .release(names[0], by: client) }
            let age = Duration.microseconds(Int.random(in: 0...200_000, using: &generator))
            if generator.chance(20), case .acquire(var keeping) = request(names, by: client, age: nil) {
                let time = Duration.milliseconds(generator.chance(50) ? 0 : 40)
                keeping.claim = WaiterClaim(client: Int64(client), age: age, keeping: time)
                return .acquire(keeping)
            }
            return request(
                names, by: client, age: generator.chance(25) ? nil : age,
                budget: generator.chance(20) ? .milliseconds(15) : .seconds(60))
        }
    }
#endif
