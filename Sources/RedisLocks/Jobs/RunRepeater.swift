#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Repeats or dismisses one occurrence of a job for an operator, as a ``RepetitionPlan`` decides.
final class RunRepeater {
    enum Purpose: Equatable {
        case repetition(isForced: Bool)
        case dismissal
    }

    private static let advice: String = "Pass the `occurrence` that the log names, which is in milliseconds since 1970."

    private let service: RedisLocks.JobService
    private let occurrence: Int64
    private let purpose: Purpose
    private var hasBodyReturned: Bool = false

    private var client: LockClient { service.loop.client }
    private var name: String { service.loop.name }

    init(_ service: RedisLocks.JobService, occurrence: Int64, purpose: Purpose) {
        self.service = service
        self.occurrence = occurrence
        self.purpose = purpose
    }

    func run() async throws -> RunOutcome<Void> {
        // A wrong argument need not wait for a long run. If the servers fail, the wait for the lock reports that.
        if let plan = try? await readPlan() { try check(plan) }
        // An error of the records is thrown after the scope. Inside, it would count as an error of the body.
        var outcome: Result<RunOutcome<Void>, LockError> = .success(.alreadyDone)
        let (lease, request) = try await acquire()
        do {
            try await service.loop.run(under: lease, of: request) { outcome = try await perform(under: $0) }
        } catch let error as LockError where hasBodyReturned {
            throw LockError(error.code, "\(error.message) \(uncertainty)", names: error.names, nodes: error.nodes)
        }
        return try outcome.get()
    }

    /// Waits for as long as somebody else has the lock, but not through a long outage.
    private nonisolated(nonsending) func acquire() async throws -> (Lease, LockRequest) {
        while true {
            let request: LockRequest = try service.lock.request(wait: .upTo(ServiceLoop.longestWait), hasBody: true)
            do {
                return (try await client.acquire(request), request)
            } catch {
                guard error.code == .waitTimedOut else { throw error.asUntyped }
            }
        }
    }

    private nonisolated(nonsending) func readPlan() async throws(LockError) -> RepetitionPlan {
        let records: JobRecords = try await service.keys.read()
        let lead: Int64 = try await service.keys.clockLead()
        // The lead is rounded up.
        let serverTime: Int64 = client.clock.wallTime - lead + 1
        return RepetitionPlan(occurrence: occurrence, records: records, terms: service.terms, serverTime: serverTime)
    }

    /// Throws only the errors of the body, and returns all others.
    private nonisolated(nonsending) func perform(under lease: Lease) async throws -> Result<RunOutcome<Void>, LockError>
    {
        let job: PeriodicJob = service.periodicJob(for: occurrence)
        let plan: RepetitionPlan
        let guarantee: RunGuarantee?
        do throws(LockError) {
            plan = try await readPlan()
            try check(plan)
            guarantee = recording(of: plan)
            if let guarantee { try await open(plan, job, guarantee, under: lease) }
        } catch {
            return .failure(error)
        }
        if let guarantee {
            let end: PeriodicJob.RunEnd = try await job.attempt(runBody, guarantee, under: lease, service.keys.times)
                .end
            guard end.attempt.result == .succeeded else { return .failure(cancellation) }
            return await close(plan, end, under: lease)
        }
        guard case .superseded = plan.decision, purpose != .dismissal else { return .success(.alreadyDone) }
        try lease.checkValid()
        try await runBody(under: lease)
        return Task.isCancelled ? .failure(cancellation) : .success(.ran(()))
    }

    /// `nil` if no record may change.
    private func recording(of plan: RepetitionPlan) -> RunGuarantee? {
        guard case .run(let guarantee) = plan.decision else { return nil }
        // A dismissal writes the last run first, so that it never shows a success while a service may still start the run.
        return purpose == .dismissal ? .atMostOnce : guarantee
    }

    private nonisolated(nonsending) func runBody(under lease: Lease) async throws {
        guard purpose != .dismissal else { return }
        try await service.body(lease, Date(milliseconds: occurrence))
        hasBodyReturned = true
    }

    // MARK: The records

    private nonisolated(nonsending) func open(
        _ plan: RepetitionPlan, _ job: PeriodicJob, _ guarantee: RunGuarantee, under lease: Lease
    ) async throws(LockError) {
        // The plan has the time of the fastest node, so a majority must agree.
        let verdict: Occurrence.Verdict = try await job.verdict(recordingAs: nil, lease, service.keys.times).get()
        guard verdict != .tooEarly else { throw futureRefusal }
        try lease.checkValid()
        JobReporter(service.loop, service.terms).report(plan.unreportedLosses)
        await write(plan.openingAccount, under: lease)
        guard guarantee == .atMostOnce else { return }
        if plan.hasPendingStart { try await service.keys.forgetRun(of: occurrence) }
        // The verdict is `done` for a run that has failed, whose record stays as it is.
        _ = try await job.verdict(recordingAs: PeriodicJob.makeRunID(), lease, service.keys.times).get()
    }

    private nonisolated(nonsending) func close(_ plan: RepetitionPlan, _ end: PeriodicJob.RunEnd, under lease: Lease)
        async -> Result<RunOutcome<Void>, LockError>
    {
        let nextRun: Int64 = service.terms.timetable.instant(after: client.clock.wallTime)
        let writer = SuccessWriter(service: service, end: end, lease: lease, nextRun: nextRun)
        if let error = await writer.repeatFailedWrite() {
            guard purpose != .dismissal else { return .failure(error) }
            // The work is done, and an error would invite the caller to repeat it.
            service.loop.logger.warning(
                "A repeated run has succeeded, but its end was not recorded, so end its alert with `dismissRun`",
                metadata: ["service": "\(name)", "occurrence": "\(occurrence)", "error": "\(error)"])
        }
        if lease.remaining > service.keys.times.nodeTimeout { await write(plan.closingAccount, under: lease) }
        return .success(.ran(()))
    }

    /// A failure stops nothing, because the attempt shows the same.
    private nonisolated(nonsending) func write(_ account: JobAccount?, under lease: Lease) async {
        guard var account else { return }
        account.token = lease.fencingToken
        _ = await service.keys.write(account)
    }

    // MARK: Errors

    private func check(_ plan: RepetitionPlan) throws(LockError) {
        switch plan.decision {
        case .inFuture: throw futureRefusal
        case .notScheduled: throw refusal("is no time of its schedule (\(service.terms.timetable)). \(Self.advice)")
        case .superseded(let later) where purpose == .repetition(isForced: false):
            throw refusal(
                "may have succeeded: Redis keeps only the last run, which is that of the later \(Self.describe(later)). "
                    + "Check its work. If that is missing, pass `force: true`, which runs the body and records nothing."
            )
        case .superseded, .succeeded, .run: break
        }
    }

    private func refusal(_ reason: String) -> LockError {
        LockError(.misconfigured, "The \(Self.describe(occurrence)) of \([name].quoted) \(reason)", names: [name])
    }

    private var futureRefusal: LockError { refusal("is in the future by the server's clock. \(Self.advice)") }

    private var cancellation: LockError {
        let fact: String = "The call for the \(Self.describe(occurrence)) of \([name].quoted) was cancelled."
        return LockError(.cancelled, hasBodyReturned ? "\(fact) \(uncertainty)" : fact, names: [name])
    }

    private var uncertainty: String {
        "The job's body has returned, and may have succeeded, so check its work before you repeat it."
    }

    private static func describe(_ occurrence: Int64) -> String {
        guard Timetable.times.contains(occurrence) else { return "occurrence \(occurrence)" }
        return "occurrence \(occurrence) (\(Date(milliseconds: occurrence).ISO8601Format()))"
    }
}
