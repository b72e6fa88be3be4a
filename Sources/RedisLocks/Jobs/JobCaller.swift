/// What differs between `runOnce`, a job's service and a repetition by hand. ``JobRun`` calls it under the job's lock.
protocol JobCaller {
    /// Decides whether the body runs, and what is recorded before that. With `nil`, it does not run.
    nonisolated(nonsending) func admission(under lease: Lease) async throws(LockError) -> JobRun.Admission?

    /// The body does not run, because the occurrence is recorded.
    nonisolated(nonsending) func reviewRecordedRun(under lease: Lease) async throws(LockError)

    /// Returns the account to write, if any. `failure` is `nil` after a success.
    func runEnded(failure: JobRun.Failure?) -> JobAccount?

    /// The run has succeeded, but its attempt still shows no end.
    func endWasNotRecorded(_ error: LockError)
}
