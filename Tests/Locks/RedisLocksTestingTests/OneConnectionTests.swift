import RedisLocks
import RedisLocksTesting
import Testing

/// A client has one connection to each server, so a fault in one request affects the requests around it.
@Suite("Requests that share one connection", .timeLimit(.minutes(5)))
struct OneConnectionTests {
    @Test("A request behind one with a late reply waits until the client replaces the connection")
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

    @Test("A short lease survives one late reply, because the client replaces the connection sooner")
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
        "A lost reply also fails the other outstanding requests on the connection",
        arguments: [Fault.loseReply, .applyThenLoseReply])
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

    @Test("After a lost connection, a waiter asks again, because the server has dropped its tracking")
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
        "A paused server executes its unread requests when it resumes, even though the client has given up on them",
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

    @Test("After NOSCRIPT, a script is sent again with its source")
    func unknownScript() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.refuse("NOSCRIPT No matching script. Please use EVAL."))
            try await bed.advanceUntilDone { try await bed.locks.acquire("job").release() }
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }
}
