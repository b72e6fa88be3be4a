#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Carries out what a job's state machine decides.
final class JobRunner: JobCaller {
    private struct TooEarly: Error, CustomStringConvertible {
        let description: String
    }

    private let service: RedisLocks.JobService
    private let bookkeeper: JobBookkeeper
    private var machine: JobStateMachine
    /// The last run that has had the lock.
    private var lastRun: JobRun?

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
        let request: LockRequest = try service.lock.request(wait: .upTo(wait), hasBody: true)
        guard let lease = try await acquire(request) else { return }
        guard machine.mayStart(at: now) else {
            _ = await lease.handle.release(.confirmed)
            return
        }
        let run: JobRun = run(of: occurrence)
        guard case .tooEarly = try await run.perform(runBody, for: self, under: lease, of: request, isolation: nil)
        else { return }
        throw TooEarly(
            description:
                "The run of \(Date(milliseconds: occurrence).ISO8601Format()) is more than "
                + "\(JobTerms.maximumLead.inSeconds) ahead of the server's clock; synchronize the clocks.")
    }

    /// Returns `nil` if somebody else keeps the lock, or the shutdown begins first.
    private func acquire(_ request: LockRequest) async throws -> Lease? {
        let start: Int64 = now
        do {
            return try await Standby(client: loop.client, request: request).acquire()
        } catch let timeout as LockError where timeout.code == .waitTimedOut {
            // A waiter does not ask Redis for a lock that its own client holds, so its error has no name then.
            let isOwn: Bool = await loop.client.engine.lease(of: service.store.name) != nil
            bookkeeper.lockWasHeld(by: isOwn ? loop.client.configuration.holderName : timeout.holderName, since: start)
            return nil
        }
    }

    private func run(of occurrence: Int64) -> JobRun {
        if let lastRun, lastRun.isRecordPending, lastRun.occurrence.instant == occurrence { return lastRun }
        let run: JobRun = service.makeRun(of: occurrence)
        run.nextRun = service.terms.timetable.instant(after: occurrence)
        lastRun = run
        return run
    }

    private nonisolated(nonsending) func runBody(under lease: Lease) async throws {
        bookkeeper.runStarted(under: lease)
        try await service.body(lease, Date(milliseconds: machine.occurrence))
    }

    // MARK: Under the lock

    nonisolated(nonsending) func admission(under lease: Lease) async throws(LockError) -> JobRun.Admission? {
        guard let account = try await bookkeeper.openingAccount(of: machine.occurrence, under: lease) else {
            machine.moveOn()
            return nil
        }
        return JobRun.Admission(guarantee: service.terms.guarantee, account: account)
    }

    nonisolated(nonsending) func reviewRecordedRun(under lease: Lease) async throws(LockError) {
        let occurrence: Int64 = machine.occurrence
        let records: JobRecords = try await bookkeeper.settle(under: lease)
        guard machine.reviewed(records) == .skip else { return }
        var skip = SkippedRun(
            name: loop.name, occurrence: occurrence, period: service.terms.timetable.period, wait: nil,
            records: records)
        if let account = records.account, account.occurrence == occurrence {
            skip.wasRunByOtherSchedule = service.terms.hasOtherSchedule(than: account)
        }
        skip.report(to: loop.client)
    }

    func runEnded(failure: JobRun.Failure?) -> JobAccount? {
        let occurrence: Int64 = machine.occurrence
        machine.runEnded(hasSucceeded: failure == nil)
        return bookkeeper.closingAccount(of: occurrence, failure: failure)
    }

    func endWasNotRecorded(_ error: LockError) {
        // A missing permission would be logged after every run, and does not keep the account from showing the success.
        guard let lastRun, error.code != .misconfigured else { return }
        bookkeeper.reporter.cannotRecordSuccess(of: lastRun.occurrence.instant, error)
    }
}
