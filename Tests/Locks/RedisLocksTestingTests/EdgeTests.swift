import Reactor
import RedisLocksTesting
import Testing

@testable import RedisLocks

@Suite("Edges of waiting and ending", .timeLimit(.minutes(5)))
struct EdgeTests {
    @Test("A lease that ended with its client says so when it is released")
    func releaseAfterShutdown() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job")
            await bed.shutdown()
            #expect(await code { try lease.checkValid() } == .leaseLost(.shutdown))
            #expect(await code { try await lease.release() } == .leaseLost(.shutdown))
            #expect(await code { try await lease.release() } == .notHeld)
        }
    }

    @Test("Shutdown asks for nothing on behalf of waiters that it turns away")
    func shutdownStartsNoAttempts() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job")
            let codes = Recorder<LockError.Code?>()
            await withTaskGroup(of: Void.self) { group in
                for _ in 0..<20 {
                    group.addTask { codes.record(await code { try await bed.locks.acquire("job") }) }
                }
                await bed.nodes[0].waitForRequests(.acquire)
                await bed.settle()
                await bed.shutdown()
            }
            #expect(codes.all == Array(repeating: .closed, count: 20))
            #expect(bed.nodes[0].requestCount(.acquire) == 1)
        }
    }

    @Test("A wait on a server that accepts and says nothing ends with its budget, the first connection's time included")
    func silentServer() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.hang)
            let start = bed.now
            let result = await code {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.milliseconds(100))) }
            }
            #expect(result == .quorumUnreachable)
            // connectTimeout once, and the node timeout of one request and its repetition.
            #expect(bed.now - start <= .seconds(3))
        }
    }

    @Test(
        "Whoever stands behind a waiter that cannot reach the server is told so, not that the lock is held",
        arguments: [(Fault.unreachable, true), (.unreachable, false), (.hang, true), (.hang, false)], [1000, 2000])
    func unreachableForAll(_ fault: (Fault, isConnected: Bool), milliseconds: Int) async throws {
        try await LockTestBed.with { bed in
            if fault.isConnected { try await bed.locks.connect() }
            bed.nodes[0].inject(fault.0)
            let codes = Recorder<LockError.Code?>()
            let start = bed.now
            try await bed.advanceUntilDone {
                await withTaskGroup(of: Void.self) { group in
                    for _ in 0..<20 {
                        group.addTask {
                            let wait = Wait.upTo(.milliseconds(milliseconds))
                            codes.record(await code { try await bed.locks.acquire("job", wait: wait) })
                        }
                    }
                }
            }
            #expect(codes.all == Array(repeating: .quorumUnreachable, count: 20))
            #expect(bed.now - start < .seconds(4))
        }
    }

    @Test("A request that timed out long ago does not make a server unreachable")
    func silenceLongAgo() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].inject(.hang, into: [.acquire], times: 2)
            let silence = await code {
                try await bed.advanceUntilDone { try await bed.locks.acquireIfAvailable("job") }
            }
            #expect(silence == .quorumUnreachable)
            await bed.advance(by: .seconds(3600))
            try await expectBusy(bed)
        }
    }

    @Test("What a server says of one name does not make it unreachable for others")
    func refusalOfOneName() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            bed.nodes[0].inject(.refuse("WRONGTYPE no string"), into: [.acquire], times: 1)
            #expect(await code { try await bed.locks.acquire("hash") } == .misconfigured)
            try await expectBusy(bed)
        }
    }

    @Test("Whoever stands behind one that waits for a holder is not told of what another name's request met")
    func silenceWhileOthersWait() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(3600))
            let waiting = Task(executorPreference: bed.executor) {
                await code { try await bed.locks.acquire("job", wait: .upTo(.seconds(600))) }
            }
            await bed.nodes[0].waitForRequests(.acquire)
            // Until the server tells of changes: then nothing is asked any more.
            await bed.advance(by: .milliseconds(100))
            bed.nodes[0].inject(.hang, into: [.acquire], times: 2)
            let silence = await code { try await bed.advanceUntilDone { try await bed.locks.acquireIfAvailable("x") } }
            #expect(silence == .quorumUnreachable)
            await bed.advance(by: .seconds(1))
            let lease = try await bed.locks.acquireIfAvailable("job")
            #expect(lease == nil)
            waiting.cancel()
            #expect(await waiting.value == .cancelled)
        }
    }

    /// Of two tasks that ask at once for a lock that is free, one gets it, and the other is told that it is taken.
    private func expectBusy(_ bed: LockTestBed) async throws {
        let asked = bed.nodes[0].requestCount(.acquire)
        bed.nodes[0].inject(.delayReply(.milliseconds(10)), into: [.acquire], times: 1)
        async let first = bed.locks.acquireIfAvailable("job")
        await bed.nodes[0].waitForRequests(.acquire, count: asked + 1)
        let second = try await bed.locks.acquireIfAvailable("job")
        #expect(second == nil)
        await bed.advance(by: .milliseconds(10))
        try await #require(first).release()
    }

    @Test("A task that is cancelled before it asks sends nothing")
    func cancelledBefore() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            let task = Task(executorPreference: bed.executor) {
                await waitForCancellation()
                return await code { try await bed.locks.acquire("job") }
            }
            task.cancel()
            #expect(await task.value == .cancelled)
            #expect(bed.nodes[0].requestCount(.acquire) == 0)
            #expect(bed.nodes[0].fence(of: "job") == nil)
        }
    }

    @Test("A release without a connection is sent when there is one again, although nobody waits for it any more")
    func releaseLeftBehind() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job")
            bed.nodes[0].inject(.unreachable, into: [.release], times: 1)
            #expect(await code { try await bed.advanceUntilDone { try await lease.release() } } == .releaseUnconfirmed)
            await bed.settle()
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("A maximum hold of one ttl ends the lease at the ttl, for that reason", arguments: [10.0, 10.01, 15])
    func shortMaximumHold(seconds: Double) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumHold = .seconds(seconds)
        try await LockTestBed.with(configuration: configuration) { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            let end = bed.now + .seconds(seconds)
            await bed.advance(to: end - .microseconds(1))
            #expect(lease.isValid)
            await bed.advance(by: .microseconds(1))
            #expect(await lease.lost() == .maximumHold)
            #expect(await code { try await lease.release() } == .leaseLost(.maximumHold))
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("A renewal that is under way when the lease is released changes nothing")
    func releaseDuringRenewal() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(9))
            bed.nodes[0].inject(.delayReply(.milliseconds(400)), into: [.extend], times: 1)
            let renewals = bed.nodes[0].requestCount(.extend)
            while bed.nodes[0].requestCount(.extend) == renewals { await bed.advance(by: .milliseconds(100)) }
            #expect(
                try await bed.advanceUntilDone {
                    try await lease.release(); return !lease.isValid
                })
            await bed.advance(by: .seconds(20))
            #expect(!bed.nodes[0].isHeld("job"))
            #expect(bed.nodes[0].requestCount(.extend) == renewals + 1)
        }
    }

    @Test("Shutdown while requests are under way ends each of them, and leaves no key")
    func shutdownUnderWay() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            let held = try await bed.locks.acquire("held")
            bed.nodes[0].inject(.delayReply(.milliseconds(300)))
            async let acquiring = code { try await bed.locks.acquire("new") }
            async let releasing = code { try await held.release() }
            await bed.nodes[0].waitForRequests(.acquire, count: 2)
            await bed.nodes[0].waitForRequests(.release)
            await bed.shutdown()
            #expect(await acquiring == .closed)
            #expect(await releasing == nil)
            #expect(!bed.nodes[0].isHeld("new") && !bed.nodes[0].isHeld("held"))
        }
    }

    @Test("A client keeps nothing of the task that made it")
    func inheritsNothing() async throws {
        final class Context: Sendable {
            @TaskLocal static var current: Context?
        }
        weak var context: Context?
        let locks = try Context.$current.withValue(Context()) {
            context = Context.current
            return try RedisLocks(.node("redis://127.0.0.1:1"))
        }
        #expect(context == nil)
        await locks.shutdown()
    }

    @Test("Limits beyond every bound are refused, not trapped on")
    func hugeNumbers() {
        let huge: [(inout RedisLocks.Configuration) -> Void] = [
            { $0.maximumWaiters = .max },
            { $0.maximumWaiters = .min },
            { $0.maximumNamesPerLock = .max },
            { $0.ttl = .seconds(Int64.max) },
            { $0.ttl = .seconds(Int64.min) },
            { $0.maximumTTL = .seconds(Int64.max) },
            { $0.maximumHold = .seconds(Int64.max) },
            { $0.minimumValidity = .seconds(Int64.max) },
            { $0.nodeTimeout = .seconds(Int64.max) },
            { $0.earlyWarning = .seconds(Int64.max) },
            { $0.earlyWarning = .seconds(Int64.min) },
            { $0.connectTimeout = .seconds(Int64.max) },
            { $0.shutdownGrace = .seconds(Int64.max) },
            { $0.driftFactor = .infinity },
            { $0.driftFactor = .nan },
        ]
        for (index, change) in huge.enumerated() {
            var configuration = RedisLocks.Configuration()
            change(&configuration)
            let error = #expect(throws: LockError.self, "\(index)") {
                try RedisLocks(.node("redis://127.0.0.1:1"), configuration: configuration)
            }
            #expect(error?.code == .misconfigured)
        }
    }

    @Test("Durations beyond every bound are refused or cut per lock, too")
    func hugeDurations() async throws {
        try await LockTestBed.with { bed in
            for ttl: Duration in [.seconds(Int64.max), .seconds(Int64.min), .zero, .nanoseconds(1)] {
                #expect(await code { try await bed.locks.acquire("job", ttl: ttl) } == .misconfigured)
            }
            for wait: Duration in [.seconds(Int64.max), .seconds(Int64.min)] {
                try await bed.locks.withLock("job", wait: .upTo(wait)) { _ in }
            }
            #expect(await code { try await bed.locks.acquire([String]()) } == .misconfigured)
            #expect(await code { try await bed.locks.status(of: "") } == .misconfigured)
            let same = try await bed.locks.acquire(["a", "a"])
            #expect(same.names == ["a"])
            try await same.release()
        }
    }

    @Test("A lease that was once seen expired stays lost, although an answer that came in time is booked after that")
    func noResurrection() {
        let start = Instant.now
        let state = LeaseState(names: [], token: 1, deadline: start + .seconds(1))
        #expect(state.status(at: start) == .held)
        #expect(state.status(at: start + .seconds(1)) == .lost(.expired))
        #expect(!state.extend(to: start + .seconds(2)))
        #expect(state.status(at: start + .seconds(1)) == .lost(.expired))
    }

    @Test("A lease that its holder has seen expire is not written to a node that lacks it")
    func noRepairAfterExpiry() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let lease = try await bed.locks.acquire("job")
            await bed.settle()
            bed.nodes[0].expire("job")
            let asked = bed.nodes[0].requestCount(.acquire)
            // As a thread does whose clock reading comes between the nodes' answers and their booking.
            _ = lease.state.status(at: lease.state.deadline)
            await bed.advance(by: .seconds(4))
            #expect(!lease.isValid && bed.nodes[0].requestCount(.acquire) == asked)
            await #expect(throws: LockError.self) { try await lease.release() }
        }
    }

    @Test("A node that is away shows in what is counted, although every lock is granted without it")
    func absentMinority() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            try await bed.locks.connect()
            bed.nodes[2].inject(.hang)
            for expected in [NodeReport.Outcome.notNeeded, .timedOut] {
                let lease = try await bed.locks.acquire("job", wait: .upTo(.zero))
                #expect(lease.handle.grant.nodes[2].report.outcome == expected)
                await bed.advance(by: .seconds(1))
                try await lease.release()
            }
        }
    }
}
