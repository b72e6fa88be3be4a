import Reactor

/// Passes a job's records and runs to its auditor. The runner calls it, and it also watches in a task of its own, so
/// that a long run hides nothing.
final class JobBookkeeper: Sendable {
    let reporter: JobReporter
    private let service: RedisLocks.JobService
    private let auditor: OutlinedMutex<JobAuditor>
    private let ownRun: OutlinedMutex<(lease: Lease, start: Int64)?> = OutlinedMutex(nil)

    private var loop: ServiceLoop { service.loop }
    private var now: Int64 { loop.client.clock.wallTime }

    init(_ service: RedisLocks.JobService) {
        let now: Int64 = service.loop.client.clock.wallTime
        self.service = service
        reporter = JobReporter(service.loop, service.terms)
        auditor = OutlinedMutex(JobAuditor(service.terms, at: now))
        reporter.started(at: now)
    }

    func watch() async {
        while !loop.isOver {
            let pause: Duration = auditor.withLock { $0.timeUntilRead(at: now) }
            let untilGaugeChanges: Duration = reporter.recentFailure.refresh() ?? pause
            if pause > .zero {
                await loop.pause(for: min(pause, untilGaugeChanges, ServiceLoop.longestWait))
            } else if await needsLock() {
                // If somebody else has the lock, or it cannot be had, the next read tries again.
                _ = try? await loop.hold(service.lock.request(wait: .zero, hasBody: true)) {
                    try await settle(under: $0)
                }
            }
        }
    }

    func serviceEnded() { reporter.serviceEnded() }

    /// Reports what has gone wrong, and notes that in the account.
    @discardableResult
    func settle(under lease: Lease) async throws(LockError) -> JobRecords {
        let (records, review) = try await review(at: now, under: lease)
        await service.store.write(review.settlement, under: lease)
        return records
    }

    /// Reports what has gone wrong before, and returns the account of a run that is about to start. The result is `nil` if
    /// the occurrence needs no run.
    func openingAccount(of occurrence: Int64, under lease: Lease) async throws(LockError) -> JobAccount? {
        // The run has begun in time, even if its deadline has passed since.
        let start: Int64 = min(now, service.terms.deadline(of: occurrence) - 1)
        let records: JobRecords = try await review(at: start, under: lease).records
        let isCovered: Bool = auditor.withLock { $0.isCovered(occurrence, by: records) }
        if isCovered, let firstStart = records.firstStart {
            reporter.skipped(occurrence, before: firstStart)
            return nil
        }
        if let account = records.account, service.terms.hasOtherSchedule(than: account) {
            if isCovered {
                reporter.skipped(occurrence, coveredBy: account)
                return nil
            }
            reporter.scheduleChanged(from: account, before: occurrence)
        }
        let isFailing: Bool = auditor.withLock { $0.isFailing }
        return service.terms.account(of: occurrence, isFailing ? .recovering : .running)
    }

    func runStarted(under lease: Lease) { ownRun.withLock { $0 = (lease, now) } }

    /// Reports a failure, and returns the account of a run that has ended; `nil` if its occurrence is still due.
    func closingAccount(of occurrence: Int64, failure: JobRun.Failure?) -> JobAccount? {
        noteOwnRun(isEnding: true)
        switch failure {
        case nil: return audit { $0.runEnded(occurrence, failure: nil, at: now) }.settlement
        case .threw(let error): return closingAccount(of: occurrence, after: .threw, error: error)
        case .returnedAfterCancellation: return closingAccount(of: occurrence, after: .returnedAfterCancellation)
        case .returnedDuringShutdown: return closingAccount(of: occurrence, after: .returnedDuringShutdown)
        }
    }

    private func closingAccount(of occurrence: Int64, after kind: JobAuditor.Finding.Kind, error: (any Error)? = nil)
        -> JobAccount?
    {
        let review: JobAuditor.Review = audit(error: error) { $0.runEnded(occurrence, failure: kind, at: now) }
        if let settlement = review.settlement { return settlement }
        if kind == .returnedDuringShutdown {
            reporter.returnedDuringShutdown(occurrence)
        } else if Task.isCancelled {
            reporter.cancelled(occurrence, hasReturned: error == nil)
        }
        return nil
    }

    func lockWasHeld(by holder: String?, since start: Int64) {
        auditor.withLock { $0.lockWasHeld(by: holder, from: start, until: now) }
    }

    /// While the runner is busy, no failed wait tells the auditor that the lock is held.
    private func noteOwnRun(isEnding: Bool) {
        guard let run = ownRun.withLock({ isEnding ? $0.take() : $0 }), isEnding || run.lease.isValid else { return }
        lockWasHeld(by: loop.client.configuration.holderName, since: run.start)
    }

    private func needsLock() async -> Bool {
        let start: Int64 = now
        do {
            return try await review(at: start, under: nil).review.needsLock
        } catch {
            if !loop.isOver { audit(error: error) { JobAuditor.Review(findings: $0.readFailed(at: start)) } }
            return false
        }
    }

    private func review(at start: Int64, under lease: Lease?) async throws(LockError) -> (
        records: JobRecords, review: JobAuditor.Review
    ) {
        var records: JobRecords = try await service.store.read()
        if records.isEmpty, service.terms.beginsAtFirstStart {
            records.firstStart = try await service.store.firstStart(atLatest: auditor.withLock { $0.started })
        }
        let isLocked: Bool = lease?.isValid == true
        let settlement: JobAccount? = auditor.withLock { $0.assess(records, at: start, isLocked: isLocked).settlement }
        // Only a loss needs the server's clock.
        var lead: Int64 = 0
        if settlement?.outcome == .failed { lead = try await service.store.clockLead() }
        noteOwnRun(isEnding: false)
        return (records, audit { $0.review(records, at: start, isLocked: isLocked, clockLead: lead) })
    }

    /// Reports before anything is written, so that a crash can only repeat a report.
    @discardableResult
    private func audit(
        error: (any Error)? = nil, _ decide: (inout JobAuditor) -> JobAuditor.Review
    ) -> JobAuditor.Review {
        let (review, isFailing) = auditor.withLock { (decide(&$0), $0.isFailing) }
        reporter.report(review, isFailing: isFailing, error: error)
        return review
    }
}
