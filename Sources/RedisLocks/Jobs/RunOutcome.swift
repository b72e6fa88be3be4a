/// The choice of whether a job is repeated after a run has failed or its process has crashed.
///
/// ```swift
/// try await locks.runOnce("report", every: .seconds(3600), guarantee: .untilDone) { lease in
///     try await save(fence: lease.fencingToken)
/// }
/// ```
///
/// With either guarantee, a run may be repeated if Redis loses the job's record in a restart or a failover.
public enum RunGuarantee: Sendable, Hashable {
    /// A run that fails is not repeated, because the occurrence is recorded before the body begins.
    case atMostOnce
    /// Another caller takes over after a run has failed, so the body must be idempotent.
    ///
    /// The occurrence is recorded only when the body returns, and not if that is after a cancellation or during a
    /// graceful shutdown. By default, the other callers wait for the lock in the meantime. A `jobService` also tries
    /// again itself, but `runOnce` does not.
    case untilDone
}

/// The result of `runOnce`, which tells you whether this call has run the job.
///
/// ```swift
/// let outcome = try await locks.runOnce("report", every: .seconds(3600)) { _ in "42 orders" }
/// switch outcome {
/// case .ran(let report): print(report)
/// case .alreadyDone: print("This period's run is already recorded")
/// case .alreadyAttempted(let attempt): print("This period's run has not succeeded:", attempt.result)
/// case .runningElsewhere: print("The job's lock is taken")
/// }
/// ```
public enum RunOutcome<Result> {
    /// This call ran the body, which returned the associated value.
    case ran(Result)
    /// The body did not run, because this occurrence or a later one is already recorded.
    ///
    /// Nothing in the records shows that the run of this occurrence has failed.
    case alreadyDone
    /// The body did not run, because this occurrence has had its one run under ``RunGuarantee/atMostOnce``, and that
    /// run has recorded no success.
    ///
    /// The attempt's result is ``RunAttempt/Result/failed``, or ``RunAttempt/Result/unfinished`` if the run was cut off
    /// and may have succeeded. Check its work, and call ``RedisLocks/RedisLocks/forgetLastRun(of:wait:)`` to repeat it.
    case alreadyAttempted(RunAttempt)
    /// The body did not run, because someone else held the job's lock for the whole wait.
    ///
    /// That holder may be running an earlier occurrence. If every caller gets this outcome, the occurrence is skipped.
    case runningElsewhere
}

extension RunOutcome: Sendable where Result: Sendable {}
extension RunOutcome: Equatable where Result: Equatable {}
