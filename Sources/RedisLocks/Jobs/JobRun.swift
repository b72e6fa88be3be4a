import Logging
import Reactor

/// The sequence in which any caller runs one occurrence of a job. The order of its writes is the guarantee:
///
/// 1. The account comes first, so a record that is ahead of it was written by somebody who keeps no account.
/// 2. With `.atMostOnce`, the occurrence is recorded.
/// 3. The attempt is written as unfinished, and the body runs.
/// 4. After a success, `.untilDone` records the occurrence. The attempt's end and the account follow.
final class JobRun {
    struct Admission {
        /// When the occurrence is recorded; `nil` if no record may change.
        let guarantee: RunGuarantee?
        var account: JobAccount?
        /// Whether to remove the occurrence's record first, so that its writer does not start a run, too.
        var replacesRecord: Bool = false
    }

    enum Failure {
        case threw(any Error)
        // In both cases, the body may have done all its work, or may have returned early.
        case returnedAfterCancellation
        case returnedDuringShutdown
    }

    enum Outcome<Value> {
        /// The body has returned.
        case ran(Value, failure: Failure?)
        case skipped
        case tooEarly
    }

    private enum Start {
        case run(recordedAs: RunGuarantee?)
        case skip
        case tooEarly
    }

    let store: JobRecordStore
    let occurrence: Occurrence
    /// `nil` for a calendar schedule, or if the caller has named the occurrence.
    let period: Duration?
    /// The time for which the lock must be free again, in ms since 1970.
    var nextRun: Int64?
    /// Whether the body may run although the occurrence is recorded.
    var isRepetition: Bool = false
    /// Whether a body that returns during a graceful shutdown counts as stopped early, because it can be repeated.
    var isInterruptedByShutdown: Bool = false
    /// Whether a record was sent, and the body has not started. If its response was lost, perform this run again,
    /// because only its id can claim that record.
    private(set) var isRecordPending: Bool = false
    /// Times the pauses between requests.
    private let clock: RuntimeClock
    private let id: OwnerID

    private var client: LockClient { store.client }

    init(_ occurrence: Occurrence, period: Duration?, store: JobRecordStore, clock: RuntimeClock) {
        var generator = SystemEntropy()
        self.occurrence = occurrence
        self.period = period
        self.store = store
        self.clock = clock
        id = OwnerID(using: &generator)
    }

    /// Runs the sequence under a lease that was granted for `request`, and releases it.
    func perform<Value>(
        _ body: LockBody.Closure<Value>, for caller: some JobCaller, under lease: Lease, of request: LockRequest,
        isolation: isolated (any Actor)?
    ) async throws -> Outcome<Value> {
        let scope = LeaseScope(client: client, request: request, mode: .confirmed, granted: lease)
        // An error of the records is thrown after the scope. Inside, it would count as an error of the body.
        let result: Result<Outcome<Value>, LockError> = try await scope.run(isolation: isolation) { lease in
            let start: Start
            do throws(LockError) {
                start = try await begin(for: caller, under: lease)
            } catch {
                return .failure(error)
            }
            switch start {
            case .run(let guarantee): return .success(try await run(body, guarantee, for: caller, under: lease))
            case .skip: return .success(.skipped)
            case .tooEarly: return .success(.tooEarly)
            }
        }
        return try result.get()
    }

    // MARK: Before the body

    private nonisolated(nonsending) func begin(for caller: some JobCaller, under lease: Lease)
        async throws(LockError) -> Start
    {
        // Read first. If two processes each had their record on some of the nodes, both would count the run as done.
        let first: Occurrence.Verdict = try await verdict(recording: isRecordPending, under: lease)
        if let stop = try await stop(after: first, for: caller, under: lease) { return stop }
        if isRecordPending { return .run(recordedAs: .atMostOnce) }
        guard let admission = try await caller.admission(under: lease) else { return .skip }
        await store.write(admission.account, under: lease)
        guard admission.guarantee == .atMostOnce else { return .run(recordedAs: admission.guarantee) }
        if admission.replacesRecord { try await store.forgetRun(of: occurrence.instant) }
        isRecordPending = true
        let second: Occurrence.Verdict = try await verdict(recording: true, under: lease)
        return try await stop(after: second, for: caller, under: lease) ?? .run(recordedAs: .atMostOnce)
    }

    /// Returns `nil` if the verdict lets the run go on.
    private nonisolated(nonsending) func stop(
        after verdict: Occurrence.Verdict, for caller: some JobCaller, under lease: Lease
    ) async throws(LockError) -> Start? {
        switch verdict {
        case .due: return nil
        case .done where isRepetition: return nil
        case .done:
            try await caller.reviewRecordedRun(under: lease)
            return .skip
        case .tooEarly: return .tooEarly
        }
    }

    nonisolated(nonsending) func verdict(recording: Bool, endsRun: Bool = false, under lease: Lease)
        async throws(LockError) -> Occurrence.Verdict
    {
        var occurrence: Occurrence = occurrence
        occurrence.runID = recording ? id : nil
        return try await retrying(under: lease) { [store, occurrence] () throws(LockError) in
            try await store.verdict(on: occurrence, endsRun: endsRun)
        }
    }

    /// Reads the job's records with the patience of the run's own requests.
    nonisolated(nonsending) func records(under lease: Lease) async throws(LockError) -> JobRecords {
        try await retrying(under: lease) { [store] () throws(LockError) in try await store.read() }
    }

    /// Retries while the lease lasts, for at most one ttl.
    private nonisolated(nonsending) func retrying<Answer: Sendable>(
        under lease: Lease, _ request: @Sendable () async throws(LockError) -> Answer
    ) async throws(LockError) -> Answer {
        var generator = SystemEntropy()
        var failures: Int = 0
        var paused: Duration = .zero
        while true {
            do {
                return try await request()
            } catch {
                guard error.isTransient, lease.isValid, paused < store.times.ttl, !Task.isCancelled else { throw error }
            }
            failures += 1
            let pause: Duration = BackOff.nodes.delay(failures: failures, using: &generator)
            paused += pause
            try? await clock.sleep(for: pause)
        }
    }

    // MARK: The body and its end

    private nonisolated(nonsending) func run<Value>(
        _ body: LockBody.Closure<Value>, _ guarantee: RunGuarantee?, for caller: some JobCaller, under lease: Lease
    ) async throws -> Outcome<Value> {
        try lease.checkValid()
        guard let guarantee else { return .ran(try await lease.raisingTokensAtRefusal(body), failure: interruption) }
        let attempt = RunAttempt(
            occurrence: occurrence.instant, period: period, started: client.clock.wallTime, result: .unfinished,
            holderName: client.configuration.holderName)
        // A failure of this write stops no run, because the attempt never decides whether a run is due.
        await store.write(attempt, under: lease)
        try lease.checkValid()
        isRecordPending = false
        let value: Value
        do {
            value = try await lease.raisingTokensAtRefusal(body)
        } catch {
            await record(.threw(error), of: attempt, for: caller, under: lease)
            throw error
        }
        guard let failure = interruption else {
            await recordSuccess(of: attempt, guarantee, for: caller, under: lease)
            return .ran(value, failure: nil)
        }
        await record(failure, of: attempt, for: caller, under: lease)
        return .ran(value, failure: failure)
    }

    /// Why a body that has just returned may have stopped early.
    private var interruption: Failure? {
        if Task.isCancelled { return .returnedAfterCancellation }
        return isInterruptedByShutdown && Task.isShuttingDownGracefully ? .returnedDuringShutdown : nil
    }

    /// The account comes first, so that no other process reports the failure again.
    private nonisolated(nonsending) func record(
        _ failure: Failure, of attempt: RunAttempt, for caller: some JobCaller, under lease: Lease
    ) async {
        var attempt: RunAttempt = attempt
        attempt.result = .failed
        await store.write(caller.runEnded(failure: failure), under: lease)
        await store.write(attempt, under: lease)
    }

    /// A failure is only reported. The work is done, and an error would invite the caller to repeat it.
    private nonisolated(nonsending) func recordSuccess(
        of attempt: RunAttempt, _ guarantee: RunGuarantee, for caller: some JobCaller, under lease: Lease
    ) async {
        var attempt: RunAttempt = attempt
        attempt.result = .succeeded
        let writer = SuccessWriter(attempt, to: store, under: lease, before: nextRun, clock: clock)
        if guarantee == .untilDone { await recordOccurrence(under: lease) }
        let firstError: LockError? = await store.write(attempt, under: lease)
        let account: JobAccount? = caller.runEnded(failure: nil)
        let wasStopping: Bool = client.isCallerStopping
        if let error = await writer.repeatWrite(after: firstError) {
            caller.endWasNotRecorded(error)
            // A shutdown that has ended the repetitions must not wait for one more write.
            if !wasStopping, client.isCallerStopping { return }
        }
        // The attempt is proof enough, so the account is worth neither a warning nor the lease.
        guard lease.remaining > store.times.nodeTimeout else { return }
        await store.write(account, under: lease, logsFailure: false)
    }

    private nonisolated(nonsending) func recordOccurrence(under lease: Lease) async {
        do {
            if try await verdict(recording: true, endsRun: true, under: lease) == .tooEarly { throw leadError }
        } catch {
            client.observer.serviceLogger.warning(
                "A run was not recorded, and may be repeated. It has succeeded, but Redis must record that in the rest of its lease",
                metadata: ["names": [.string(lease.name)], "error": "\(error)"])
        }
    }

    /// The error for an occurrence that is too far ahead of the server's clock.
    var leadError: LockError {
        let name: String = occurrence.name.string
        let subject: String = period == nil ? "`occurrence`" : "The occurrence"
        return LockError(
            .misconfigured,
            "\(subject) \(occurrence.instant) of \([name].quoted) is more than "
                + "\(Duration.milliseconds(occurrence.maximumLead).inSeconds) ahead of the server's clock, and would suppress all runs "
                + "until then; check this machine's clock, and that the occurrence is in milliseconds.",
            names: [name])
    }
}
