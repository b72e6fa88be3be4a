#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Takes a scheduled job from one occurrence to the next. Its times are in ms since 1970, on the client's wall clock.
final class JobRunner {
    /// The occurrence that is next, for as long as the clock stays between `planned` and `deadline`.
    private struct Plan {
        let planned: Int64
        let instant: Int64
        let deadline: Int64

        /// Chooses the first occurrence after `earliest` that may still start at `now`.
        init(_ service: RedisLocks.JobService, at now: Int64, after earliest: Int64 = 0) {
            let lateness: Int64 = service.startingDeadline.milliseconds
            var candidate: Int64 = service.schedule.instant(after: max(now - lateness, earliest))
            while service.schedule.instant(after: candidate) <= now {
                candidate = service.schedule.instant(after: candidate)
            }
            planned = now
            instant = candidate
            deadline = min(candidate + lateness, service.schedule.instant(after: candidate))
        }
    }

    private struct TooEarly: Error, CustomStringConvertible {
        let description: String
    }

    /// A greater lead would let one fast clock suppress many runs.
    private static let maximumLead: Duration = .seconds(5)

    private let service: RedisLocks.JobService
    private var plan: Plan
    /// Changes only when the body starts. Until then, a record whose response was lost still counts as our own.
    private var runID: OwnerID = PeriodicJob.makeRunID()
    /// The occurrence for which a record with that id has been sent.
    private var recorded: Int64?

    private var loop: ServiceLoop { service.loop }
    private var now: Int64 { loop.client.clock.wallTime }

    init(_ service: RedisLocks.JobService) {
        self.service = service
        plan = Plan(service, at: service.loop.client.clock.wallTime)
    }

    /// A back-off must neither delay the next occurrence nor outlast the deadline of this one.
    var longestPause: Duration { .milliseconds(now < plan.instant ? 0 : max((plan.deadline - now) / 2, 100)) }

    func step() async throws {
        let now: Int64 = now
        if now < plan.planned || now >= plan.deadline {
            if now >= plan.deadline { try await reportIfMissed() }
            plan = Plan(service, at: now)
        } else if now < plan.instant {
            await loop.pause(for: min(.milliseconds(plan.instant - now), ServiceLoop.longestWait))
        } else {
            try await attempt(waiting: min(.milliseconds(plan.deadline - now), ServiceLoop.longestWait))
        }
    }

    private func attempt(waiting wait: Duration) async throws {
        let job: PeriodicJob = try makeJob()
        // An error of the record is thrown after the scope. Inside, it would count as an error of the body.
        var verdict: Result<Occurrence.Verdict, LockError>?
        _ = try await loop.hold(service.lock.request(wait: .upTo(wait), hasBody: true)) { lease in
            guard (plan.instant..<plan.deadline).contains(now) else { return }
            verdict = await ask(job, under: lease)
            guard case .success(.due) = verdict else { return }
            try await job.attempt(runBody, service.guarantee, under: lease, service.times)
        }
        switch try verdict?.get() {
        case .done:
            // The process that has the record may not know it, and may stop before it starts the run.
            guard await lastAttempt(of: job)?.occurrence ?? 0 >= plan.instant else {
                return await loop.pause(for: min(wait, longestPause))
            }
            await job.reportSkip(afterWaiting: nil, service.times)
            moveOn()
        case .tooEarly:
            throw TooEarly(
                description:
                    "The run of \(scheduled.ISO8601Format()) is more than \(Self.maximumLead.inSeconds) ahead of the "
                    + "server's clock; synchronize the clocks.")
        case .due, nil: break
        }
    }

    private nonisolated(nonsending) func ask(_ job: PeriodicJob, under lease: Lease) async -> Result<
        Occurrence.Verdict, LockError
    > {
        // Read first. If two processes each had their record on some of the nodes, both would count the run as done.
        if recorded != plan.instant {
            let verdict: Result<Occurrence.Verdict, LockError> = await job.verdict(
                recordingAs: nil, lease, service.times)
            guard service.guarantee == .atMostOnce, case .success(.due) = verdict else { return verdict }
            recorded = plan.instant
        }
        return await job.verdict(recordingAs: runID, lease, service.times)
    }

    private nonisolated(nonsending) func runBody(under lease: Lease) async throws {
        let scheduled: Date = scheduled
        runID = PeriodicJob.makeRunID()
        if service.guarantee == .atMostOnce { moveOn() }
        try await service.body(lease, scheduled)
        if service.guarantee == .untilDone, !Task.isCancelled { moveOn() }
    }

    private var scheduled: Date { Date(timeIntervalSince1970: Double(plan.instant) / 1000) }

    private func moveOn() { plan = Plan(service, at: plan.instant, after: plan.instant) }

    private func makeJob() throws(LockError) -> PeriodicJob {
        try PeriodicJob(
            loop.name, instant: plan.instant, period: service.schedule.period, maximumLead: Self.maximumLead,
            in: loop.client)
    }

    private func lastAttempt(of job: PeriodicJob) async -> RunAttempt? {
        await job.readSkip(afterWaiting: nil, service.times).lastAttempt
    }

    private func hasRunElsewhere(_ job: PeriodicJob) async -> Bool {
        guard let attempt = await lastAttempt(of: job) else { return false }
        // After a later run, Redis no longer knows what became of this one.
        guard attempt.occurrence == plan.instant else { return attempt.occurrence > plan.instant }
        switch attempt.result {
        case .succeeded: return true
        case .failed: return service.guarantee == .atMostOnce
        case .unfinished: return await !job.hasLostLock(attempt, service.times)
        }
    }

    private func reportIfMissed() async throws(LockError) {
        guard try await !hasRunElsewhere(makeJob()) else { return }
        LockMetrics.missedRuns(ofService: loop.name).increment()
        loop.logger.error(
            "A scheduled job has missed its deadline, unless its status shows that another process has run it",
            metadata: [
                "service": "\(loop.name)", "scheduled": "\(scheduled.ISO8601Format())", "occurrence": "\(plan.instant)",
            ])
    }
}
