import Reactor
import TestSupport
import Testing

@testable import RedisLocks
@testable import RedisLocksTesting

@Suite("Contention on a quorum", .timeLimit(.minutes(5)))
struct QuorumContentionTests {
    @Test("If another owner holds some nodes, an attempt does not wait for a node that is known to be down")
    func rivalAndAbsence() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.hang)
            try await bed.locks.acquire("other").release()
            await bed.advance(by: .seconds(1))
            bed.nodes[1].hold("job", for: .milliseconds(5))
            let start = bed.now
            let lease = try await bed.advanceUntilDone { try await bed.locks.acquire("job") }
            // A request to the hung node takes 500 ms to fail, and nobody could get the lock in that time.
            #expect(bed.now - start < .milliseconds(100))
            try await lease.release()
        }
    }

    @Test("An attempt waits for a node again once that node has recovered")
    func absenceEnds() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.hang, into: [.acquire], times: 1)
            try await bed.locks.acquire("other").release()
            await bed.advance(by: .seconds(1))
            // The node answers this request.
            try await bed.locks.acquire("other").release()
            bed.nodes[2].inject(.delayReply(.milliseconds(100)), into: [.acquire], times: 1)
            bed.nodes[1].hold("job", for: nil)
            let start = bed.now
            let lease = try await bed.advanceUntilDone { try await bed.locks.acquire("job") }
            #expect(bed.now - start == .milliseconds(100) && bed.nodes[0].requestCount(.acquire) == 3)
            try await lease.release()
        }
    }

    @Test("A node that was down is not sent a release for every attempt that it missed")
    func noFloodAfterAbsence() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.loading)
            for node in bed.nodes[..<2] { node.hold("taken") }
            for _ in 0..<100 {
                try await bed.locks.acquire("job").release()
                let lease = try await bed.locks.acquireIfAvailable("taken")
                #expect(lease == nil)
            }
            bed.nodes[2].heal()
            await bed.advance(by: .seconds(1))
            #expect(bed.nodes[0].requestCount(.release) >= 100)
            #expect(bed.nodes[2].requestCount(.release) <= 2)
        }
    }

    @Test(
        "A release reports a lost lease if one of three nodes never had the lock and another has lost it",
        arguments: [true, false])
    func lostWithoutMinority(isKnownToBeBack: Bool) async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.loading, into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job")
            if isKnownToBeBack { try await bed.locks.acquire("other").release() }
            bed.nodes[1].expire("job")
            let error = await #expect(throws: LockError.self) { try await lease.release() }
            #expect(error?.code == .leaseLost(.taken))
            #expect(bed.nodes.map { $0.requestCount(.release) } == (isKnownToBeBack ? [2, 2, 1] : [1, 1, 1]))
        }
    }

    @Test("An unconfirmed release blames the silent node, not a node that was down earlier and has answered")
    func blameForRelease() async throws {
        try await LockTestBed.with(nodes: 5) { bed in
            bed.nodes[4].inject(.loading, into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job")
            bed.nodes[2].expire("job")
            bed.nodes[3].inject(.hang, into: [.release])
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await lease.release() }
            }
            #expect(error?.code == .releaseUnconfirmed)
            #expect(error?.nodes.map(\.outcome) == [.notNeeded, .notNeeded, .notNeeded, .timedOut, .notNeeded])
            #expect(bed.nodes[4].requestCount(.release) == 1)
        }
    }

    @Test(
        "A release asks a node that was down at once if its reply can prove a loss, without waiting for a silent node")
    func asksInTime() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[0].inject(.loading, into: [.acquire], times: 1)
            let lease = try await bed.locks.acquire("job")
            bed.nodes[1].inject(.hang, into: [.release])
            bed.nodes[2].expire("job")
            let start = bed.now
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await lease.release() }
            }
            #expect(error?.code == .leaseLost(.taken))
            #expect(bed.now == start)
        }
    }

    @Test(
        "A grant from a node that was considered down is released after the attempt fails",
        arguments: [Fault.delayReply(.milliseconds(100)), .delayReply(.seconds(1)), .applyThenLoseReply])
    func lateGrantAfterAbsence(_ fault: Fault) async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].inject(.loading, into: [.acquire], times: 1)
            try await bed.locks.acquire("other").release()
            bed.nodes[2].inject(fault, into: [.acquire], times: 1)
            for node in bed.nodes[..<2] { node.hold("job") }
            let lease = try await bed.advanceUntilDone { try await bed.locks.acquireIfAvailable("job") }
            #expect(lease == nil)
            await bed.advance(by: .seconds(2))
            #expect(bed.nodes[2].fence(of: "job") != nil, "the node must have granted the lock")
            #expect(!bed.nodes[2].isHeld("job"))
        }
    }

    @Test("After a split vote nobody holds the lock, so even a request that may not wait tries again")
    func splitIsNoHolder() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            for node in bed.nodes[1...] { node.hold("job") }
            async let asking = bed.locks.acquireIfAvailable("job")
            await bed.nodes[2].waitForRequests(.acquire)
            await bed.settle()
            for node in bed.nodes[1...] { node.expire("job") }
            await bed.advance(by: .milliseconds(1))
            let lease = try await asking
            try await #require(lease).release()
        }
    }

    @Test("A request that may not wait fails at once if all nodes are held, and after a few tries if a majority is")
    func heldIsHeld() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.hold("job")
            let whileHeld = try await bed.locks.acquireIfAvailable("job")
            #expect(whileHeld == nil)
            #expect(bed.nodes.map { $0.requestCount(.acquire) } == [1, 1, 1])
            bed.nodes[0].expire("job")
            let whileMostlyHeld = try await bed.advanceUntilDone { try await bed.locks.acquireIfAvailable("job") }
            #expect(whileMostlyHeld == nil)
            #expect(bed.nodes.map { $0.requestCount(.acquire) } == [7, 7, 7])
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    /// A distant node, which delays both requests and replies.
    private final class FarNode: LockNode {
        let near: any LockNode
        let time: ManualTime
        let (there, back): (Duration, Duration)

        init(_ near: any LockNode, _ time: ManualTime, there: Duration, back: Duration) {
            (self.near, self.time, self.there, self.back) = (near, time, there, back)
        }

        var label: String { near.label }
        var isDurable: Bool { near.isDurable }
        var onEvent: ((NodeEvent) -> Void)?

        private func after(_ delay: Duration, _ action: @escaping () -> Void) {
            _ = time.schedule(at: time.now + delay, action)
        }

        func send(
            _ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse, ClockReading?) -> Void
        ) {
            after(there) { [self] in
                near.send(request, deadline: deadline) { response, reading in
                    self.after(self.back) { completion(response, reading) }
                }
            }
        }

        func close(deadline: Instant, completion: @escaping () -> Void) {
            after(there) { [near] in near.close(deadline: deadline, completion: completion) }
        }
    }

    /// Each process is the first to reach a different node. That node's reply arrives first or last, depending on
    /// `delay`.
    @Test(
        "Of three processes that ask at one instant, and cannot wait, exactly one gets the lock",
        arguments: [Duration.zero, .microseconds(500)], [1, 2, 3, 4, 5])
    func simultaneousStart(delay: Duration, seed: Int) async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let configuration = bed.locks.client.configuration
            let engines = (0..<3).map { client in
                let runtime = LockRuntime(
                    reactor: bed.time.reactor, timers: bed.time,
                    makeGenerator: { SeededGenerator(seed: UInt64(seed * 3 + client)) }
                ) {
                    bed.nodes.enumerated().map { index, server in
                        let isNext = index == client
                        return FarNode(
                            server.connect(), bed.time, there: .microseconds(isNext ? 100 : 300),
                            back: isNext ? delay : .zero)
                    }
                }
                return LockEngine(runtime: runtime, configuration: configuration) { _ in }
            }
            let terms = try configuration.terms(names: [LockName("job")], ttl: nil, nodes: 3)
            let granted = try await bed.advanceUntilDone {
                await withTaskGroup(of: Bool.self) { group in
                    for engine in engines {
                        group.addTask {
                            let request = engine.request(terms, wait: .zero, hasBody: false)
                            let result = await withCheckedContinuation { answer in
                                engine.acquire(request) { answer.resume(returning: $0) }
                            }
                            guard case .granted = result else { return false }
                            return true
                        }
                    }
                    return await group.reduce(0) { $0 + ($1 ? 1 : 0) }
                }
            }
            #expect(granted == 1)
            try await bed.advanceUntilDone { for engine in engines { await engine.close() } }
        }
    }
}
