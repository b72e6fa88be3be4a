import Testing
import TestSupport

@testable import RedisLocks

/// Where a lone server's fencing tokens come from: a stream, whose ids only grow.
@Suite("Tokens of a lone server", .timeLimit(.minutes(5)))
struct SequenceTests {
    private static func token(_ locks: RedisLocks, _ names: [String] = ["x"]) async throws -> Int64 {
        let lease = try await locks.acquire(names)
        try await lease.release()
        return lease.fencingToken
    }

    @Test("They rise, also when the server forgets everything again and again", arguments: [["x"], ["x", "y"]])
    func forgotten(names: [String]) async throws {
        try await withLocks { server, locks in
            var tokens: [Int64] = []
            for round in 0..<300 {
                tokens.append(try await Self.token(locks, names))
                if round % 3 == 0 { try server.command("FLUSHALL") }
                if round % 3 == 1 { try server.command("DEL", Keyspace.unprefixed.sequenceKey) }
            }
            #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
        }
    }

    @Test("The stream is kept empty, which does not set it back")
    func trimmed() async throws {
        try await withLocks { server, locks in
            var (tokens, lengths): ([Int64], [Int]) = ([], [])
            for _ in 0..<100 {
                tokens.append(try await Self.token(locks))
                lengths.append(try #require(Int(server.send(["XLEN", Keyspace.unprefixed.sequenceKey]).description)))
            }
            #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
            #expect(lengths.allSatisfy { $0 == 0 })
            #expect(try server.lastToken() == tokens.last)
        }
    }

    /// Many rows of tokens in one millisecond bring the sequence ahead of the clock, from which a new one would begin.
    @Test("They rise when a server forgets that was ahead of its clock by some milliseconds")
    func aheadOfClock() async throws {
        try await withLocks { server, locks in
            guard case .array(let parts) = try server.send(["TIME"]) else { throw TestSupportError("no time") }
            let clock = parts.compactMap { Int64($0.description) }
            let ahead = clock[0] * 1000 + clock[1] / 1000 + 4
            try server.command("XADD", Keyspace.unprefixed.sequenceKey, "MAXLEN", "0", "\(ahead)-0", "", "")
            let before = try await Self.token(locks)
            try server.command("FLUSHALL")
            let after = try await Self.token(locks)
            #expect(after > before)
        }
    }

    /// As when the clock was set back: all ids are of one millisecond, which has only a thousand tokens.
    @Test("They rise where the clock is behind them")
    func clockBehind() async throws {
        try await withLocks { server, locks in
            let ahead = try await Self.token(locks) / 1000 + 3_600_000
            try server.command("XADD", Keyspace.unprefixed.sequenceKey, "MAXLEN", "0", "\(ahead)-5", "", "")
            var tokens: [Int64] = []
            for _ in 0..<1100 { tokens.append(try await Self.token(locks)) }
            #expect(tokens.first == ahead * 1000 + 6)
            #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
            #expect(tokens.last ?? 0 < (ahead + 2) * 1000)
        }
    }

    @Test("Those of one name are in order with those of sets, and of rows that are passed on")
    func mixed() async throws {
        try await withLocks { server, locks in
            try await RedisLocks.with(.node(server.url), configuration: .patient) { other in
                let visits = VisitLog()
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for task in 0..<12 {
                        group.addTask {
                            for _ in 0..<25 {
                                try await (task % 2 == 0 ? locks : other).withLock(task % 3 == 0 ? ["x", "y"] : ["x"]) {
                                    visits.enter($0.fencingToken)
                                    visits.leave()
                                }
                            }
                        }
                    }
                    try await group.waitForAll()
                }
                #expect(visits.overlaps == 0 && visits.tokens.count == 300)
                #expect(zip(visits.tokens, visits.tokens.dropFirst()).allSatisfy { $0 < $1 })
            }
        }
    }

    @Test("They are in order between clients with and without the restart guard")
    func guarded() async throws {
        try await withLocks { server, locks in
            let configuration = RedisLocks.Configuration.patient.with { $0.restartGuard = .on }
            try await RedisLocks.with(.node(server.url), configuration: configuration) { guarded in
                _ = try await guarded.initializeNodes(force: true)
                var tokens: [Int64] = []
                for round in 0..<400 { tokens.append(try await Self.token(round % 2 == 0 ? locks : guarded)) }
                #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
            }
        }
    }

    @Test("To find a name taken costs one request, and no token")
    func taken() async throws {
        try await withLocks { server, locks in
            _ = try await Self.token(locks)
            try server.command("SET", "held", "somebody else")
            let before = try server.commandCounts()
            for _ in 0..<5 { #expect(try await locks.acquireIfAvailable("held") == nil) }
            let after = try server.commandCounts()
            #expect(after["evalsha", default: 0] - before["evalsha", default: 0] == 5)
            #expect(after["xadd", default: 0] - before["xadd", default: 0] == 0)
            #expect(try server.command("GET", "held") == "somebody else")
        }
    }

    @Test("Who is cancelled before the refusal arrives does not take the name afterwards")
    func cancelledBeforeRefusal() async throws {
        try await withNodes(.init(count: 1, isProxied: true)) { quorum, locks in
            let (server, proxy) = (quorum.servers[0], quorum.proxies[0])
            try server.command("SET", "x", "somebody else")
            proxy.set(.replies, .acquire, .hold)
            let task = Task { try await locks.acquire("x") }
            try await proxy.waitForHeld(.replies, count: 1)
            task.cancel()
            let error = await #expect(throws: LockError.self) { try await task.value }
            #expect(error?.code == .cancelled)
            try server.command("DEL", "x")
            proxy.heal()
            await locks.shutdown()
            #expect(try server.command("EXISTS", "x") == "0")
            #expect(proxy.seen.requests(.acquire).count == 1)
        }
    }

    @Test("A cluster is known by either name of the field", arguments: ["redis_mode", "server_mode"])
    func cluster(field: String) {
        #expect(ServerFacts.parse([.bulk(Array("\(field):cluster\r\n".utf8))]).isCluster)
    }

    @Test("An id stands for a token, if it is one of the thousand of its millisecond")
    func ids() {
        func token(_ id: String) -> Int64? { ScriptReply.token(id: .bulk(Array(id.utf8))) }
        #expect(token("1797923069388-0") == 1_797_923_069_388_000)
        #expect(token("1797923069388-999") == 1_797_923_069_388_999)
        #expect(token("9007199254740-990") == 9_007_199_254_740_990)
        for id in [
            "1797923069388-1000", "9007199254740-991", "0-1", "1797923069388", "-5", "5-6-7", "x-1", "",
            "99999999999999999999-0", "18446744073709551615-18446744073709551615",
        ] {
            #expect(token(id) == nil, "\(id)")
        }
        #expect(ScriptReply.token(id: .null) == nil)
    }
}
