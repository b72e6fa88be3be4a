/// What `runOnce` promises when a run fails or its process crashes.
public enum RunGuarantee: Sendable, Hashable {
    /// The occurrence is recorded before the body begins, so a run that fails is not repeated.
    case atMostOnce
    /// It is recorded when the body has returned. The other callers wait, and one takes over after a failure, so the body must
    /// be idempotent.
    case untilDone
}

/// What came of `runOnce`.
public enum RunOutcome<Result> {
    /// The body ran here, and returned this.
    case ran(Result)
    /// This occurrence, or a later one, is recorded.
    case alreadyDone
    /// Somebody else had the job's lock for as long as this caller waited, perhaps for an earlier occurrence.
    case runningElsewhere
}

extension RunOutcome: Sendable where Result: Sendable {}
extension RunOutcome: Equatable where Result: Equatable {}
