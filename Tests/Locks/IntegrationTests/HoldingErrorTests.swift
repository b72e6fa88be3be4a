import RedisLocksTesting
import TestSupport
import Testing

@testable import RedisLocks

/// Covers the manual's error table for renewals and releases.
@Suite("How a held lease handles errors", .timeLimit(.minutes(5)))
struct HoldingErrorTests {
    static let errorLines = [
        "MOVED 3999 127.0.0.1:6381", "CLUSTERDOWN down", "READONLY replica", "MASTERDOWN down", "LOADING loading",
        "BUSY busy", "NOREPLICAS none", "MISCONF disk", "OOM memory", "NOAUTH required", "NOPERM evalsha",
        "WRONGTYPE kind", "ERR max number of clients reached", "UNBLOCKED", "FANCY",
    ]

    @Test(
        "While renewals fail, the lease stays valid and the client keeps retrying until the deadline",
        arguments: errorLines.map(Fault.refuse) + [.hang, .unreachable, .loseReply, .applyThenLoseReply])
    func stands(fault: Fault) async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            let deadline = lease.deadline
            bed.nodes[0].inject(fault, into: [.extend])
            await bed.advance(to: deadline - .microseconds(1))
            #expect(lease.isValid)
            #expect(lease.deadline == deadline, "a failed renewal must not move the deadline")
            #expect(bed.nodes[0].requestCount(.extend) >= 3)
            await bed.advance(by: .microseconds(1))
            #expect(await lease.lost() == .expired)
        }
    }

    @Test(
        "A renewal that fails once is retried, and extends the lease",
        arguments: errorLines.map(Fault.refuse) + [.hang, .unreachable, .loseReply, .applyThenLoseReply])
    func recovers(fault: Fault) async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            let deadline = lease.deadline
            bed.nodes[0].inject(fault, into: [.extend], times: 1)
            await bed.advance(to: deadline - .seconds(1))
            #expect(lease.deadline > deadline)
            try await lease.release()
        }
    }

    @Test(
        "A renewal that gets an error or a broken reply over a socket is retried with the same owner value, and succeeds",
        arguments: [Ambiguity.errorReply("NOPERM no"), .errorReply("READONLY no"), .errorReply("LOADING no")]
            + Ambiguity.all.filter { !$0.testDescription.contains("timeout") })
    func recoversOnTheWire(_ ambiguity: Ambiguity) async throws {
        let node = try await withFakeNode(.fourSecondsPerRequest) { request, earlier in
            request.script == .extend && earlier == 0 ? ambiguity.answer : .healthy(request.script)
        } body: { _, locks in
            // Renewed after 5 s, and valid for 10 s more.
            let lease = try await locks.acquire("x", ttl: .seconds(15))
            #expect(await isRenewed(lease.events))
            #expect(lease.isValid)
            try await lease.release()
        }
        #expect(node.requests(.extend).count >= 2)
        #expect(Set(node.requests.map(\.owner)).count == 1)
    }

    @Test("A lease is lost at once if a renewal finds that the client no longer owns the lock")
    func taken() async throws {
        let node = try await withFakeNode(.reconnectingAtTimeout) { request, _ in
            request.script == .extend ? .notOurs : .healthy(request.script)
        } body: { _, locks in
            let lease = try await locks.acquire("x", ttl: .seconds(15))
            let deadline = lease.deadline
            #expect(await lease.lost() == .taken)
            #expect(lease.deadline == deadline)
        }
        // A renewal that times out in a stall is repeated, but on a new connection.
        let connections = node.requests(.extend).map(\.connection)
        #expect(!connections.isEmpty && Set(connections).count == connections.count)
    }

    @Test(
        "A release with ambiguous replies is retried twice before it throws, and once more in the background",
        arguments: Ambiguity.all)
    func ambiguousRelease(_ ambiguity: Ambiguity) async throws {
        // A retry waits for a new connection, and is not sent if connecting takes longer than the request timeout.
        let node = try await withFakeNode(ambiguity.configuration) { request, earlier in
            request.script == .release && earlier < 3 ? ambiguity.answer : .healthy(request.script)
        } body: { node, locks in
            let lease = try await locks.acquire("x")
            let error = try await #require(throws: LockError.self) { try await lease.release() }
            #expect(error.code == .releaseUnconfirmed)
            var releases = 0
            while releases < 4, await node.next(where: { $0.script == .release }) != nil { releases += 1 }
            #expect(releases == 4)
        }
        let releases = node.requests(.release)
        try #require(releases.count >= 4)
        // If the new connection is late, the fourth release is sent behind an incomplete reply. Its own reply is then
        // never read, so it is retried, too.
        let isUnheard = ambiguity.isHalfReply && releases[3].connection == releases[2].connection
        #expect(releases.count <= (isUnheard ? 5 : 4))
        #expect(Set(node.requests.map(\.owner)).count == 1)
    }

    @Test("A release succeeds if its first reply is lost and its retry finds nothing to delete")
    func releasedBefore() async throws {
        let node = try await withFakeNode { request, earlier in
            guard request.script == .release else { return .healthy(request.script) }
            return earlier == 0 ? .endOfFile : .released(0)
        } body: { _, locks in
            try await locks.acquire("x").release()
        }
        #expect(node.requests(.release).count == 2)
    }

    @Test(
        "A release that was certainly not applied throws at once, and is retried once in the background",
        arguments: [
            "LOADING no", "BUSY no", "MISCONF no", "NOREPLICAS no", "READONLY no", "NOPERM no", "CLUSTERDOWN no",
        ])
    func refusedRelease(line: String) async throws {
        let node = try await withFakeNode { request, earlier in
            request.script == .release && earlier == 0 ? .error(line) : .healthy(request.script)
        } body: { node, locks in
            let lease = try await locks.acquire("x")
            let error = try await #require(throws: LockError.self) { try await lease.release() }
            #expect(error.code == .releaseUnconfirmed)
            #expect("\(error)".contains(line.prefix { $0 != " " }))
            for _ in 0..<2 { #expect(await node.next { $0.script == .release } != nil) }
        }
        #expect(node.requests(.release).count == 2)
    }

    @Test("Cancelling a task ends its acquire at once, and releases whatever its request has acquired")
    func cancelled() async throws {
        let node = try await withFakeNode { request, _ in
            request.script == .acquire ? .late(FakeLockNode.Answer.acquired(5)) : .released(1)
        } body: { node, locks in
            let task = Task { try await locks.acquire("x", wait: .upTo(.seconds(3600))) }
            #expect(await node.next { $0.script == .acquire } != nil)
            task.cancel()
            let error = await #expect(throws: LockError.self) { _ = try await task.value }
            #expect(error?.code == .cancelled)
            #expect(await node.next { $0.script == .release } != nil)
        }
        #expect(Set(node.requests.map(\.owner)).count == 1)
    }

    @Test("Renewals come every third of the ttl, with a random jitter of up to 10 %")
    func jitter() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumHold = nil
        try await LockTestBed.with(configuration: configuration) { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(30))
            // Each deadline reveals when the request that set it began.
            var deadlines = [lease.deadline]
            while deadlines.count <= 100 {
                await bed.advance(by: .seconds(1))
                if lease.deadline != deadlines[deadlines.count - 1] { deadlines.append(lease.deadline) }
                try lease.checkValid()
            }
            let intervals = zip(deadlines, deadlines.dropFirst()).map { $1 - $0 }
            let slack = Duration.microseconds(1)
            #expect(intervals.allSatisfy { $0 >= .seconds(9) - slack && $0 <= .seconds(11) + slack })
            #expect(intervals.contains { $0 < .seconds(9.6) })
            #expect(intervals.contains { $0 > .seconds(10.4) })
            try await lease.release()
        }
    }

    @Test("The cleanup after a cancelled task does not keep the client on a connection that has gone silent")
    func silentAfterCleanUpInRealTime() async throws {
        _ = try await withFakeNode(.brisk) { request, earlier in
            if request.connection > 1 { return .healthy(request.script) }
            let isFirst = request.script == .acquire && earlier == 0
            return isFirst ? .late(FakeLockNode.Answer.acquired(5)) : .bytes("")
        } body: { node, locks in
            let task = Task { try await locks.acquire("x", ttl: .seconds(60)) }
            #expect(await node.next { $0.script == .acquire } != nil)
            task.cancel()
            _ = await task.result
            #expect(await node.next { $0.script == .release } != nil)
            try await locks.acquire("y", wait: .upTo(.seconds(20))).release()
        }
    }

    @Test(
        "If the master becomes a replica, a held lease expires at its deadline, and the next acquire's error says why")
    func demotedWhileHoldingInRealTime() async throws {
        try await withLocks(configuration: .short(.seconds(3))) { server, locks in
            let lease = try await locks.acquire("x")
            // Nothing listens on that port, so the replica keeps its data, and replies READONLY.
            #expect(try server.command("REPLICAOF", "127.0.0.1", "1") == "OK")
            #expect(await lease.lost() == .expired)
            let error = try await #require(throws: LockError.self) {
                _ = try await locks.acquire("x", wait: .upTo(.seconds(1)))
            }
            #expect(error.code == .quorumUnreachable)
            #expect("\(error)".contains("connect to the master"))
        }
    }
}

extension Ambiguity {
    static func errorReply(_ line: String) -> Ambiguity {
        Ambiguity(testDescription: line, answer: .error(line))
    }

    /// Whether the reply is incomplete, so that the client reads any later bytes as part of it.
    var isHalfReply: Bool { if case .bytes(let reply) = answer { reply.hasPrefix("$") } else { false } }
}
