import Logging
import RedisLocks

/// The way in which `redislock run` takes its lock.
package enum RunMode: Sendable {
    case lock(LockMode)
    case once(PeriodicRun)
    case resume(LockHandle, wait: Duration)

    /// `nil` unless the command is a periodic job.
    var guarantee: RunGuarantee? {
        if case .once(let run) = self { run.guarantee } else { nil }
    }

    /// Calls `answer` once with the result. This method may not return until the grant has been released.
    func acquire(
        _ key: String, from locks: RedisLocks, logger: Logger, answer: @Sendable (Result<Grant, Failure>) -> Void
    ) async {
        let lease: Lease
        do {
            switch self {
            case .once(let run): return await run.acquire(key, from: locks, answer: answer)
            case .resume(let handle, let wait):
                lease = try await locks.acquire(key, resuming: handle, wait: .lasting(wait))
            case .lock(let mode):
                lease = try await locks.acquire(key, as: mode) { position in
                    logger.info("Waiting in the queue.", metadata: ["position": "\(position)"])
                }
            }
        } catch {
            return answer(.failure(Failure(error)))
        }
        answer(.success(Grant(lease: lease) { _ throws(LockError) in try await lease.release() }))
    }
}

/// A lease, and a closure that releases it.
struct Grant: Sendable {
    let lease: Lease
    let release: @Sendable (_ hasSucceeded: Bool) async throws(LockError) -> Void
}
