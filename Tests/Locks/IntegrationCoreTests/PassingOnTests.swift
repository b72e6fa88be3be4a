@testable import RedisLocks
import TestSupport
import Testing

@Suite("Passing leases on among many threads", .timeLimit(.minutes(5)))
struct PassingOnTests {
    /// What the tasks of a busy process do to a lock, all at once: each kind ends a row in its own way.
    private enum Manner: Int, CaseIterable {
        case body, lease, impatient, hasty, otherTerms, twoNames, cancelled, pipelined
    }

    @Test(
        "Tasks that come back, give up and want other things have the lock one at a time, with tokens that rise",
        arguments: [1, 3])
    func crowd(nodes: Int) async throws {
        let (tasks, turns) = (24, 80)
        try await withNodes(.init(count: nodes)) { _, locks in
            let visits = VisitLog()
            try await withThrowingTaskGroup { group in
                for task in 0..<tasks {
                    group.addTask {
                        for turn in 0..<turns {
                            // Mostly what passes the lease on; each of the others now and then.
                            let kind = (task * 31 + turn * 7) % 40
                            try await take(locks, Manner(rawValue: kind) ?? .body, visits)
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(visits.overlaps == 0)
            #expect(visits.tokens == visits.tokens.sorted() && Set(visits.tokens).count == visits.tokens.count)
            #expect(visits.tokens.count > tasks * turns / 2)
            #expect(locks.engine.waiterCount == 0)
            // Nothing is left behind that would keep others out.
            #expect(try await locks.withLockIfAvailable("job") { _ in true } == true)
        }
    }

    @Test("A task that was cancelled before its turn came does not run its body")
    func cancelledBefore() async throws {
        try await withLocks { _, locks in
            for _ in 0..<50 {
                let first = try await locks.acquire("job")
                let second = Task { try await locks.acquire("job") }
                try await waitUntil("the second waits") { locks.engine.waiterCount == 1 }
                let hasRun = Flag()
                let victim = Task { try await locks.withLock("job") { _ in hasRun.set() } }
                try await waitUntil("the third waits") { locks.engine.waiterCount == 2 }
                try await first.release()
                let lease = try await second.value
                victim.cancel()
                try await lease.release()
                await #expect(throws: CancellationError.self) { try await victim.value }
                #expect(!hasRun.isSet)
            }
        }
    }

    private func take(_ locks: RedisLocks, _ manner: Manner, _ visits: VisitLog) async throws {
        let visit: @Sendable (Lease) async -> Void = { lease in
            visits.enter(lease.fencingToken)
            await Task.yield()
            visits.leave()
        }
        switch manner {
        case .body: try await locks.withLock("job") { await visit($0) }
        case .pipelined: try await locks.withLock("job", release: .pipelined) { await visit($0) }
        case .otherTerms: try await locks.withLock("job", ttl: .seconds(59)) { await visit($0) }
        case .twoNames: try await locks.withLock(["other", "job"]) { await visit($0) }
        case .hasty: try await locks.withLockIfAvailable("job") { await visit($0) }
        case .lease:
            let lease = try await locks.acquire("job")
            await visit(lease)
            try await lease.release()
        case .impatient:
            do {
                try await locks.withLock("job", wait: .upTo(.milliseconds(1))) { await visit($0) }
            } catch let error as LockError {
                #expect(error.code == .waitTimedOut)
            }
        case .cancelled:
            let task = Task { try await locks.withLock("job") { await visit($0) } }
            await Task.yield()
            task.cancel()
            do { try await task.value } catch { #expect(error is CancellationError) }
        }
    }
}
