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
    /// The occurrence is recorded only when the body returns without having been cancelled. By default, the other
    /// callers wait for the lock in the meantime. A `jobService` also tries again itself, but `runOnce` does not.
    case untilDone
}

/// The result of `runOnce`, which tells you whether this call has run the job.
///
/// ```swift
/// let outcome = try await locks.runOnce("report", every: .seconds(3600)) { _ in "42 orders" }
/// switch outcome {
/// case .ran(let report): print(report)
/// case .alreadyDone: print("This period's run is already recorded")
/// case .runningElsewhere: print("The job's lock is taken")
/// }
/// ```
public enum RunOutcome<Result> {
    /// This call ran the body, which returned the associated value.
    case ran(Result)
    /// The body did not run, because this occurrence or a later one is already recorded.
    ///
    /// With ``RunGuarantee/atMostOnce``, the recorded run may have failed.
    case alreadyDone
    /// The body did not run, because someone else held the job's lock for the whole wait.
    ///
    /// That holder may be running an earlier occurrence. If every caller gets this outcome, the occurrence is skipped.
    case runningElsewhere
}

extension RunOutcome: Sendable where Result: Sendable {}
extension RunOutcome: Equatable where Result: Equatable {}
