import RedisLocks
import RedisLocksTesting
import Testing

/// A client has one connection to each server: what happens to one request happens to those around it.
@Suite("One connection", .timeLimit(.minutes(5)))
struct OneConnectionTests {
    @Test("What is sent behind a request with a late answer waits until the client gives the connection up")
    func lateAnswer() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].inject(.delayReply(.seconds(5)), into: [.acquire], times: 1)
            let start = bed.now
            async let first = code { try await bed.locks.acquireIfAvailable("a") }
            await bed.nodes[0].waitForRequests(.acquire)
            let lease = try await bed.advanceUntilDone { try await bed.locks.acquire("b", wait: .upTo(.seconds(10))) }
            #expect(bed.now - start >= .seconds(2))
            #expect(bed.now - start < .seconds(4))
            #expect(await first == .quorumUnreachable)
            try await lease.release()
        }
    }

    @Test("A short lease outlives one late answer, as the client gives the connection up sooner")
    func lateAnswerToShortLease() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(1))
            bed.nodes[0].inject(.delayReply(.seconds(5)), into: [.extend], times: 1)
            await bed.advance(by: .seconds(5))
            #expect(lease.isValid)
            try await lease.release()
        }
    }

    @Test(
        "A lost reply takes those with it that were still to come", arguments: [Fault.loseReply, .applyThenLoseReply])
    func lostReply(fault: Fault) async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].inject(.delayReply(.milliseconds(100)), into: [.inspect], times: 1)
            async let status = bed.locks.status(of: "a")
            await bed.nodes[0].waitForRequests(.inspect)
            bed.nodes[0].inject(fault, into: [.acquire], times: 1)
            try await bed.advanceUntilDone { try await bed.locks.acquire("b").release() }
            await bed.advance(by: .milliseconds(100))
            #expect(try await status.nodes.map(\.state) == [.unknown("the connection broke")])
        }
    }

    @Test("After a lost reply the server does not know any more whom to tell of a name, and is asked again")
    func lostNotifications() async throws {
        try await LockTestBed.with { bed in
            let node = bed.nodes[0]
            bed.hold("job", for: .seconds(60))
            async let waiting = bed.locks.acquire("job")
            await bed.advance(by: .seconds(1))
            let asked = node.requestCount(.acquire)
            node.inject(.loseReply, into: [.inspect], times: 1)
            _ = try await bed.locks.status(of: "other")
            await bed.advance(by: .seconds(1))
            #expect(node.requestCount(.acquire) > asked)
            node.expire("job")
            try await waiting.release()
        }
    }

    @Test(
        "What a server that stood still had not read is executed, although nobody waits for the answer",
        arguments: [Fault.applyThenLoseReply, .delayReply(.milliseconds(100))])
    func lateExecution(fault: Fault) async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].pause()
            bed.nodes[0].inject(fault, into: [.acquire])
            let result = await code { try await bed.advanceUntilDone { try await bed.locks.acquireIfAvailable("job") } }
            #expect(result == .quorumUnreachable)
            bed.nodes[0].resume()
            await bed.settle()
            #expect(bed.nodes[0].fence(of: "job") != nil)
            await bed.advance(by: .seconds(2))
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("A script that the server does not know any more is sent again with its source")
    func unknownScript() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.refuse("NOSCRIPT No matching script. Please use EVAL."))
            try await bed.advanceUntilDone { try await bed.locks.acquire("job").release() }
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }
}
