import Dispatch
import Reactor
import Synchronization
import Testing

@testable import RedisLocks

@Suite("When a task hears of its lock", .timeLimit(.minutes(5)))
struct TellingTests {
    @Test(
        "Not before all is written that was sent with it: whoever hears of a release, or has given up, may end the process"
    )
    func behindWrites() async throws {
        try await withLocks { server, locks in
            let witness = Witness(locks.engine.runtime.reactor)
            try await withTaskExecutorPreference(witness) {
                for _ in 0..<50 {
                    try await locks.withLock("x", release: .pipelined) { _ in }
                    let lease = try await locks.acquire("x")
                    let waiting = Task(executorPreference: witness) {
                        _ = try await locks.acquire("x", wait: .upTo(.seconds(600)))
                    }
                    waiting.cancel()
                    await #expect(throws: LockError.self) { try await waiting.value }
                    try await lease.release()
                }
            }
            // Each task that is made. One whose answer is there at once is not suspended.
            #expect(witness.seen.resumed >= 50)
            #expect(witness.seen.early == 0)
        }
    }
}

/// Runs tasks on the global pool, and counts how often one was resumed while the Reactor had its turn: it writes at the end of that.
private final class Witness: TaskExecutor {
    private let reactor: Reactor
    private let counts = Mutex((resumed: 0, early: 0))
    var seen: (resumed: Int, early: Int) { counts.withLock { $0 } }

    init(_ reactor: Reactor) { self.reactor = reactor }

    func enqueue(_ job: consuming ExecutorJob) {
        let isEarly = reactor.isOnReactor
        counts.withLock { counts in
            counts.resumed += 1
            if isEarly { counts.early += 1 }
        }
        let job = UnownedJob(job)
        DispatchQueue.global().async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
