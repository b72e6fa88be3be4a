import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Faults", .timeLimit(.minutes(5)))
struct FaultTests {
    @Test("An acquire whose reply is lost is retried with the same owner value and gets the lock")
    func lostAcquireReply() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.applyThenLoseReply, into: [.acquire], times: 1)
            async let pending = bed.locks.acquire("job")
            await bed.nodes[0].waitForRequests(.acquire)
            let granted = try #require(bed.nodes[0].fence(of: "job"))
            let lease = try await pending
            #expect(bed.nodes[0].requestCount(.acquire) == 2)
            #expect(lease.fencingToken >= granted)
            #expect(bed.nodes[0].fence(of: "job") == lease.fencingToken)
            try await lease.release()
        }
    }

    @Test("An acquire that is lost before the server executes it is retried")
    func lostAcquire() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.loseReply, into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job")
            #expect(bed.nodes[0].requestCount(.acquire) == 2)
            try await lease.release()
        }
    }

    @Test("After a retry, a lease's validity counts from the request that was answered")
    func validityAfterRetry() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.hang, into: [.acquire], times: 1)
            let start = bed.now
            let lease = try await bed.advanceUntilDone { try await bed.locks.acquire("job", ttl: .seconds(10)) }
            #expect(bed.now == start + .milliseconds(500))
            #expect(lease.deadline == bed.now + .milliseconds(9898))
            try await lease.release()
        }
    }

    @Test("An abandoned attempt leaves no lock on a paused server after the server resumes")
    func pausedServer() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].pause()
            let result = await code {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(3))) }
            }
            #expect(result == .quorumUnreachable)
            #expect(bed.nodes[0].fence(of: "job") == nil)
            bed.nodes[0].resume()
            await bed.settle()
            #expect(bed.nodes[0].fence(of: "job") != nil, "the server must have executed the queued requests")
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("An acquire retries while the server is out of memory, and its error quotes the server")
    func outOfMemory() async throws {
        let line = "OOM command not allowed when used memory > 'maxmemory'."
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.refuse(line), into: [.acquire])
            do {
                _ = try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(1))) }
                Issue.record("nothing was thrown")
            } catch let error as LockError {
                #expect(error.code == .quorumUnreachable)
                #expect(error.nodes.map(\.outcome) == [.refused(line)])
            }
            #expect(bed.nodes[0].requestCount(.acquire) > 1)
            bed.nodes[0].heal()
            let hasRun = try await bed.locks.withLock("job") { _ in true }
            #expect(hasRun)
        }
    }

    @Test(
        "An authentication or permission error fails an acquire at once as misconfigured",
        arguments: ["NOAUTH", "WRONGPASS", "NOPERM"])
    func misconfigured(word: String) async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.refuse("\(word) said the server"))
            let start = bed.now
            #expect(await code { try await bed.locks.acquire("job") } == .misconfigured)
            #expect(bed.now == start)
        }
    }

    @Test("Tokens keep increasing after a server has lost its data, even if the clock has not moved")
    func tokensAfterRestart() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.restartGuard = .unsafeOff
        try await LockTestBed.with(configuration: configuration) { bed in
            var tokens: [Int64] = []
            for turn in 0..<6 {
                if turn == 3 { bed.nodes[0].forgetEverything() }
                let lease = try await bed.locks.acquire("job")
                tokens.append(lease.fencingToken)
                try await lease.release()
            }
            #expect(tokens == tokens.sorted() && Set(tokens).count == 6)
        }
    }

    @Test("A corrupt token sequence fails an acquire as misconfigured")
    func corruptSequence() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].withRedis { redis, _ in
                redis.set(
                    Array(Keyspace.unprefixed.sequenceKey.utf8), to: InMemoryRedis.Entry(.string(Array("abc".utf8))))
            }
            #expect(await code { try await bed.locks.acquire("job") } == .misconfigured)
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("An acquire on an unreachable server fails with quorumUnreachable when its wait ends")
    func unreachable() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.unreachable)
            let result = await code {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(2))) }
            }
            #expect(result == .quorumUnreachable)
        }
    }

    @Test(
        "A client's first acquire may exceed its wait by the time needed to connect", arguments: [0, 100, 1500])
    func firstRequest(milliseconds: Int) async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.hang)
            let start = bed.now
            let result = await code {
                try await bed.advanceUntilDone {
                    try await bed.locks.acquire("job", wait: .upTo(.milliseconds(milliseconds)))
                }
            }
            #expect(result == .quorumUnreachable)
            // The extra second covers one request and its retry, each with one node timeout.
            #expect(bed.now - start <= max(.milliseconds(milliseconds), .seconds(2)) + .seconds(1))
        }
    }

    @Test("`status` reads a lock without taking it, and `breakLock` frees the lock but keeps its last token")
    func operators() async throws {
        try await LockTestBed.with { bed in
            #expect(try await bed.locks.status(of: "job").isHeld == false)
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            let status = try await bed.locks.status(of: "job")
            #expect(status.nodes.map(\.state) == [.held(remaining: .seconds(10))])
            #expect(status.nodes.map(\.fence) == [lease.fencingToken])
            #expect(try await bed.locks.breakLock("job"))
            #expect(try await !bed.locks.breakLock("job"))
            #expect(bed.nodes[0].fence(of: "job") == lease.fencingToken)
            #expect(await code { try await lease.release() } == .leaseLost(.taken))
        }
    }
}

@Suite("Faults of several nodes", .timeLimit(.minutes(5)))
struct QuorumFaultTests {
    @Test(
        "A lock is granted while one of three nodes is silent, and that node's late grant is released with the others")
    func oneSilent() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            try await bed.locks.connect()
            bed.nodes[2].pause()
            let lease = try await bed.locks.acquire("job")
            #expect(!bed.nodes[2].isHeld("job"))
            bed.nodes[2].resume()
            await bed.settle()
            #expect(bed.nodes[2].isHeld("job"))
            #expect(bed.nodes.map { $0.fence(of: "job") } == Array(repeating: lease.fencingToken, count: 3))
            try await lease.release()
            await bed.settle()
            #expect(bed.nodes.allSatisfy { !$0.isHeld("job") })
        }
    }

    @Test("An acquire that cannot reach a majority leaves no lock on any node")
    func twoDown() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[1].inject(.unreachable)
            bed.nodes[2].inject(.hang)
            let result = await code {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(2))) }
            }
            #expect(result == .quorumUnreachable)
            await bed.settle()
            #expect(bed.nodes.allSatisfy { !$0.isHeld("job") })
        }
    }

    @Test("An acquire brings the nodes' diverged tokens to the same value")
    func divergedTokens() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            try await bed.locks.acquire("other").release()
            let ahead: Int64 = 4_000_000_000_000_000
            for (index, node) in bed.nodes.enumerated() { try node.raise("job", to: ahead + Int64(index)) }
            let lease = try await bed.locks.acquire("job")
            #expect(lease.fencingToken == ahead + 2, "the token only needs to exceed those of two nodes")
            #expect(bed.nodes.map { $0.fence(of: "job") } == [ahead + 2, ahead + 2, ahead + 2])
            try await lease.release()
        }
    }

    @Test("A lease survives data loss on one of three nodes, and is lost when a second node loses its data")
    func nodesForget() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let lease = try await bed.locks.acquire("job")
            bed.nodes[0].forgetEverything()
            await bed.advance(by: .seconds(30))
            #expect(lease.isValid)
            bed.nodes[1].forgetEverything()
            await bed.advance(by: .seconds(4))
            #expect(await lease.lost() == .taken)
        }
    }
}
