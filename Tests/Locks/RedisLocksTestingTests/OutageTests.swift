import RedisLocks
import RedisLocksTesting
import Testing

/// The expected behaviour is that of a real client whose servers were stopped.
@Suite("Outages", .timeLimit(.minutes(5)))
struct OutageTests {
    @Test("A release during an outage frees the lock when the outage ends, before the lock expires")
    func release() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(30))
            bed.nodes[0].inject(.unreachable)
            #expect(await code { try await bed.advanceUntilDone { try await lease.release() } } == .releaseUnconfirmed)
            await bed.advance(by: .seconds(5))
            #expect(bed.nodes[0].isHeld("job"))
            bed.nodes[0].heal()
            await bed.settle()
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("A request is sent once and succeeds if an outage ends before the request times out")
    func short() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].inject(.unreachable)
            async let asked = bed.locks.acquireIfAvailable("job")
            await bed.advance(by: .milliseconds(100))
            bed.nodes[0].heal()
            #expect(try await asked != nil)
            #expect(bed.nodes[0].requestCount(.acquire) == 1)
        }
    }

    @Test("A request fails with quorumUnreachable at its timeout if an outage lasts longer")
    func long() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].inject(.unreachable)
            let start = bed.now
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await bed.locks.acquireIfAvailable("job") }
            }
            #expect(error?.code == .quorumUnreachable)
            #expect(error?.nodes.map(\.outcome) == [.unreachable("no connection")])
            #expect(bed.now - start >= .milliseconds(500))
            bed.nodes[0].heal()
            await bed.settle()
            #expect(bed.nodes[0].fence(of: "job") == nil, "an abandoned request must not be sent later")
        }
    }

    @Test("A request that has waited for a connection is sent before a later request")
    func overtaking() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].inject(.unreachable, into: [.acquire], times: 1)
            async let first = bed.locks.acquireIfAvailable("a")
            await bed.nodes[0].waitForRequests(.acquire)
            let later = try #require(try await bed.locks.acquireIfAvailable("b"))
            let earlier = try await first
            // All names of a node share one sequence, so the tokens show the order of arrival.
            #expect(try #require(earlier).fencingToken < later.fencingToken)
        }
    }

    @Test("The client limits its retries when one server breaks every connection")
    func breaking() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[0].inject(.loseReply, into: [.acquire])
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job", wait: .upTo(.seconds(90)))
            await bed.advance(by: .seconds(10))
            #expect(bed.nodes[1].requestCount(.acquire) < 500)
            for node in bed.nodes { node.expire("job") }
            await bed.advance(by: .seconds(1))
            try await waiting.release()
        }
    }

    @Test("An acquire that waited for a connection does not reach the server after its own release")
    func order() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.unreachable, into: [.acquire])
            try await bed.locks.acquire("job").release()
            bed.nodes[2].heal()
            await bed.settle()
            #expect(!bed.nodes[2].isHeld("job"))
        }
    }

    @Test("A shutdown during an outage does not wait for the server")
    func shutdown() async throws {
        let bed = try LockTestBed()
        _ = try await bed.locks.acquire("job", ttl: .seconds(30))
        bed.nodes[0].inject(.unreachable)
        let start = bed.now
        await bed.shutdown()
        #expect(bed.now - start < .seconds(2))
        #expect(bed.time.pendingTimers == 0)
    }

    @Test("A paused server answers again after a restart", arguments: [true, false])
    func restartOfPaused(forgets: Bool) async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].pause()
            if forgets { bed.nodes[0].forgetEverything() } else { bed.nodes[0].restart() }
            let start = bed.now
            let status = try await bed.advanceUntilDone { try await bed.locks.status(of: "job") }
            #expect(status.nodes[0].state == .free)
            #expect(bed.now == start)
        }
    }
}
