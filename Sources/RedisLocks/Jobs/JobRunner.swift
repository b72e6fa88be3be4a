#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Carries out what a job's state machine decides.
final class JobRunner {
    private struct TooEarly: Error, CustomStringConvertible {
        let description: String
    }

    private let service: RedisLocks.JobService
    private let bookkeeper: JobBookkeeper
    private var machine: JobStateMachine
    /// Changes only when the body starts. Until then, a record whose response was lost still counts as our own.
    private var runID: OwnerID = PeriodicJob.makeRunID()
    /// What the last review has read.
    private var records: JobRecords?

    private var loop: ServiceLoop { service.loop }
    private var now: Int64 { loop.client.clock.wallTime }
    var longestPause: Duration { machine.longestPause(at: now) }

    init(_ service: RedisLocks.JobService, _ bookkeeper: JobBookkeeper) {
        self.service = service
        self.bookkeeper = bookkeeper
        machine = JobStateMachine(service.terms)
    }

    func step() async throws {
        switch machine.next(at: now) {
        case .pause(let duration): await loop.pause(for: duration)
        case .lock(let wait): try await attempt(machine.occurrence, waiting: wait)
        }
    }

    private func attempt(_ occurrence: Int64, waiting wait: Duration) async throws {
        let job: PeriodicJob = service.periodicJob(for: occurrence)
        // An error of the records is thrown after the scope. Inside, it would count as an error of the body.
        var last: Result<JobStateMachine.Step, LockError> = .success(.release)
        let start: Int64 = now
        var timeout: LockError?
        _ = try await loop.hold(service.lock.request(wait: .upTo(wait), hasBody: true)) {
            timeout = $0
        } _: { lease in
            do throws(LockError) {
                last = .success(try await prepare(job, under: lease))
            } catch {
                last = .failure(error)
            }
            guard case .success(.run) = last else { return }
            let (hasSucceeded, end) = try await job.attempt(
                runBody, service.terms.guarantee, under: lease, service.keys.times)
            // The records come first, because they decide whether the run is repeated.
            if hasSucceeded { await bookkeeper.close(success: end, under: lease) }
        }
        if let timeout { bookkeeper.lockWasHeld(by: await holder(after: timeout), since: start) }
        switch try last.get() {
        case .skip: reportSkip(of: job, occurrence)
        case .tooEarly:
            throw TooEarly(
                description:
                    "The run of \(Date(milliseconds: occurrence).ISO8601Format()) is more than "
                    + "\(JobTerms.maximumLead.inSeconds) ahead of the server's clock; synchronize the clocks.")
        default: break
        }
    }

    /// A waiter does not ask Redis for a lock that its own client holds, so its error has no name then.
    private nonisolated(nonsending) func holder(after timeout: LockError) async -> String? {
        let isOwn: Bool = await loop.client.engine.lease(of: service.keys.name) != nil
        return isOwn ? loop.client.configuration.holderName : timeout.holderName
    }

    /// Takes the steps that need Redis, and returns the first other one.
    private nonisolated(nonsending) func prepare(_ job: PeriodicJob, under lease: Lease) async throws(LockError)
        -> JobStateMachine.Step
    {
        var step: JobStateMachine.Step = machine.locked(at: now)
        while true {
            switch step {
            case .ask(let isRecording):
                let verdict: Result<Occurrence.Verdict, LockError> = await job.verdict(
                    recordingAs: isRecording ? runID : nil, lease, service.keys.times)
                step = machine.answered(try verdict.get())
            case .openAccount:
                try await bookkeeper.open(machine.occurrence, under: lease)
                step = machine.openedAccount()
            case .review:
                let read: JobRecords = try await bookkeeper.settle(under: lease)
                records = read
                step = machine.reviewed(read)
            case .run, .skip, .tooEarly, .release: return step
            }
        }
    }

    /// Returns whether the run has succeeded, and reports it at once if it has not.
    private nonisolated(nonsending) func runBody(under lease: Lease) async throws -> Bool {
        let occurrence: Int64 = machine.occurrence
        runID = PeriodicJob.makeRunID()
        bookkeeper.runStarted(under: lease)
        var thrown: (any Error)?
        do {
            try await service.body(lease, Date(milliseconds: occurrence))
        } catch {
            thrown = error
        }
        // A body that was cancelled may have returned early.
        let hasSucceeded: Bool = thrown == nil && !Task.isCancelled
        machine.runEnded(hasSucceeded: hasSucceeded)
        guard !hasSucceeded else { return true }
        await bookkeeper.close(occurrence, error: thrown, under: lease)
        if let thrown { throw thrown }
        return false
    }

    private func reportSkip(of job: PeriodicJob, _ occurrence: Int64) {
        var skip: SkippedRun = SkippedRun(
            name: loop.name, occurrence: occurrence, period: service.terms.timetable.period, wait: nil,
            lastRun: records?.lastRun, lastAttempt: records?.lastAttempt)
        if let account = records?.account, account.occurrence == occurrence {
            skip.wasRunByOtherSchedule = service.terms.hasOtherSchedule(than: account)
        }
        job.report(skip)
    }
}
