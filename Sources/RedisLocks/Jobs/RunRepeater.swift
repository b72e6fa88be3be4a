#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Repeats or dismisses one occurrence of a job for an operator, as a ``RepetitionPlan`` decides.
final class RunRepeater: JobCaller {
    enum Purpose: Equatable {
        case repetition(isForced: Bool)
        case dismissal
    }

    private static let advice: String = "Pass the `occurrence` that the log names, which is in milliseconds since 1970."

    private let service: RedisLocks.JobService
    private let occurrence: Int64
    private let purpose: Purpose
    private var hasBodyReturned: Bool = false
    /// The account to write after a success.
    private var closingAccount: JobAccount?
    /// Why a dismissal is not stored.
    private var writeError: LockError?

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
        let (lease, request) = try await acquire()
        let run: JobRun = service.makeRun(of: occurrence)
        run.isRepetition = true
        if purpose == .dismissal { run.isInterruptedByShutdown = false }
        run.nextRun = service.terms.timetable.instant(after: client.clock.wallTime)
        let outcome: JobRun.Outcome<Void>
        do {
            outcome = try await run.perform(runBody, for: self, under: lease, of: request, isolation: nil)
        } catch let error as LockError where hasBodyReturned {
            throw LockError(error.code, "\(error.message) \(uncertainty)", names: error.names, nodes: error.nodes)
        }
        if let writeError { throw writeError }
        switch outcome {
        case .ran(_, failure: nil): return .ran(())
        case .ran(_, .returnedDuringShutdown): throw interruption("has ended during a graceful shutdown")
        case .ran: throw interruption("was cancelled")
        case .skipped: return .alreadyDone
        // The plan has the time of the fastest node, but a majority must agree.
        case .tooEarly: throw futureRefusal
        }
    }

    /// Waits for as long as somebody else has the lock, but not through a long outage or a graceful shutdown.
    private nonisolated(nonsending) func acquire() async throws -> (Lease, LockRequest) {
        while true {
            let request: LockRequest = try service.lock.request(wait: .upTo(ServiceLoop.longestWait), hasBody: true)
            do {
                if let lease = try await Standby(client: client, request: request).acquire() { return (lease, request) }
            } catch let error as LockError where error.code == .waitTimedOut {
                continue
            }
            throw interruption("has changed nothing, because a graceful shutdown has begun")
        }
    }

    private nonisolated(nonsending) func readPlan() async throws(LockError) -> RepetitionPlan {
        let records: JobRecords = try await service.store.read()
        let lead: Int64 = try await service.store.clockLead()
        // The lead is rounded up.
        let serverTime: Int64 = client.clock.wallTime - lead + 1
        return RepetitionPlan(
            occurrence: occurrence, records: records, terms: service.terms, serverTime: serverTime,
            isForced: purpose == .repetition(isForced: true))
    }

    private nonisolated(nonsending) func runBody(under lease: Lease) async throws {
        guard purpose != .dismissal else { return }
        try await service.body(lease, Date(milliseconds: occurrence))
        hasBodyReturned = true
    }

    // MARK: Under the lock

    nonisolated(nonsending) func admission(under lease: Lease) async throws(LockError) -> JobRun.Admission? {
        let plan: RepetitionPlan = try await readPlan()
        try check(plan)
        switch plan.decision {
        case .run(let guarantee):
            try lease.checkValid()
            JobReporter(service.loop, service.terms).report(plan.unreportedLosses)
            closingAccount = plan.closingAccount
            // A dismissal writes the last run first, so that it never shows a success while a service may still start the run.
            return JobRun.Admission(
                guarantee: purpose == .dismissal ? .atMostOnce : guarantee, account: plan.openingAccount,
                replacesRecord: plan.hasPendingStart)
        case .superseded where purpose != .dismissal: return JobRun.Admission(guarantee: nil)
        default: return nil
        }
    }

    /// The plan decides about a recorded run.
    nonisolated(nonsending) func reviewRecordedRun(under lease: Lease) async throws(LockError) {}

    func runEnded(failure: JobRun.Failure?) -> JobAccount? { failure == nil ? closingAccount : nil }

    func endWasNotRecorded(_ error: LockError) {
        guard purpose != .dismissal else {
            writeError = error
            return
        }
        service.loop.logger.warning(
            "A repeated run has succeeded, but its end was not recorded, so end its alert with `dismissRun`",
            metadata: ["service": "\(name)", "occurrence": "\(occurrence)", "error": "\(error)"])
    }

    // MARK: Errors

    private func check(_ plan: RepetitionPlan) throws(LockError) {
        switch plan.decision {
        case .inFuture: throw futureRefusal
        case .notScheduled: throw refusal("is no time of its schedule (\(service.terms.timetable)). \(Self.advice)")
        case .unknownJob: throw unknownJobRefusal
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

    private var unknownJobRefusal: LockError {
        let prefix: String =
            client.prefix.isEmpty ? "no key prefix" : "the key prefix \(LockName.quoted("\(client.prefix)"))"
        var message: String =
            "Redis has no record of a job \([name].quoted) with \(prefix). Check the name, the prefix and the servers."
        if purpose != .dismissal { message += " If they are right and the work is missing, pass `force: true`." }
        return LockError(.misconfigured, message, names: [name])
    }

    private func interruption(_ reason: String) -> LockError {
        let fact: String = "The call for the \(Self.describe(occurrence)) of \([name].quoted) \(reason)."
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
