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

    private var loop: ServiceLoop { service.loop }
    private var now: Int64 { loop.client.engine.runtime.wallClock() }

    init(_ service: RedisLocks.JobService) {
        self.service = service
        plan = Plan(service, at: service.loop.client.engine.runtime.wallClock())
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
            verdict = await job.verdict(
                recordingAs: service.guarantee == .atMostOnce ? runID : nil, lease, service.times)
            guard case .success(.due) = verdict else { return }
            try await job.attempt(runBody, service.guarantee, under: lease, service.times)
        }
        switch try verdict?.get() {
        case .done:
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

    private func reportIfMissed() async throws(LockError) {
        if let attempt = try await makeJob().readSkip(afterWaiting: nil, service.times).lastAttempt {
            let counts: Bool = service.guarantee == .atMostOnce || attempt.result != .failed
            // After a later run, Redis no longer knows what became of this one.
            if attempt.occurrence > plan.instant || attempt.occurrence == plan.instant && counts { return }
        }
        LockMetrics.missedRuns(ofService: loop.name).increment()
        loop.client.observer.log(
            .error, "A scheduled job has missed its deadline",
            ["service": "\(loop.name)", "scheduled": "\(scheduled.ISO8601Format())", "occurrence": "\(plan.instant)"])
    }
}
