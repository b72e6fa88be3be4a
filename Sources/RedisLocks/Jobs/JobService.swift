import ServiceLifecycle

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension RedisLocks {
    /// Creates a service that runs `body` on a schedule, each time in only one process of your fleet.
    ///
    /// ```swift
    /// let report = try locks.jobService("report", schedule: .daily(hour: 3, in: "Europe/Berlin")) { lease, _ in
    ///     try await save(fence: lease.fencingToken)
    /// }
    /// try await report.run()
    /// ```
    ///
    /// Each scheduled time is an *occurrence*. Until its deadline, the service keeps trying through outages, and waits
    /// while another run holds the lock. An occurrence that has not started by then is skipped. Errors of `body` do not
    /// end the service. With ``RunGuarantee/atMostOnce``, a new job with a calendar schedule skips an occurrence from
    /// before its first start.
    ///
    /// If an occurrence does not succeed, some process logs an error, at the latest when the next run starts. See
    /// `docs/locks/jobs.md#missed-runs`.
    ///
    /// An occurrence does not start while it is more than 5 s ahead of the server's clock. After a change of the
    /// schedule, see `docs/locks/jobs.md#changing-a-schedule`.
    ///
    /// - Parameters:
    ///   - name: the name of the job's lock and of its record. Give each schedule its own name.
    ///   - schedule: the times at which the job runs.
    ///   - guarantee: whether a run that fails is lost, or is repeated until the deadline.
    ///   - startingDeadline: how long after its time an occurrence may still start, from 1 s to 366 days. The deadline is
    ///     never after the next occurrence, and also ends the repetitions of ``RunGuarantee/untilDone``.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - maximumHold: the time after which a run is cancelled. If it is `nil`, ``Configuration/maximumHold`` applies,
    ///     which sets no limit by default.
    ///   - body: the job, which gets its lease and its scheduled time. A graceful shutdown waits for it. With
    ///     ``RunGuarantee/untilDone``, a body that returns during that shutdown leaves its run due.
    /// - Returns: the service, which you run in a `ServiceGroup` or a task.
    /// - Throws: ``LockError/Code/misconfigured`` if an argument is invalid, or the schedule's time zone cannot be read.
    public func jobService(
        _ name: String, schedule: JobSchedule, guarantee: RunGuarantee = .atMostOnce,
        startingDeadline: Duration = .seconds(3600), ttl: Duration? = nil, maximumHold: Duration? = nil,
        _ body: @escaping @Sendable (_ lease: Lease, _ scheduled: Date) async throws -> Void
    ) throws(LockError) -> JobService {
        let lock: NamedLock = lock(name, ttl: ttl, maximumHold: maximumHold)
        let times: LockTimes = try lock.request(wait: nil, hasBody: true).terms.times
        let timetable: Timetable = try schedule.timetable(ofJob: name)
        try PeriodicJob.check(startingDeadline, called: "starting deadline", of: name)
        let store = JobRecordStore(
            client: client, name: try LockName(name, under: client.prefix), times: times,
            retention: timetable.retention)
        return JobService(
            loop: ServiceLoop(client: client, name: name), lock: lock, store: store,
            terms: JobTerms(timetable: timetable, startingDeadline: startingDeadline, guarantee: guarantee), body: body)
    }

    /// A service that runs a job on a schedule.
    /// See ``RedisLocks/jobService(_:schedule:guarantee:startingDeadline:ttl:maximumHold:_:)``.
    public struct JobService: Service, CustomStringConvertible {
        let loop: ServiceLoop
        let lock: NamedLock
        let store: JobRecordStore
        let terms: JobTerms
        let body: @Sendable (Lease, Date) async throws -> Void

        /// The name under which a `ServiceGroup` logs this service.
        public var description: String { "JobService(\(loop.name))" }

        /// Returns the first scheduled time after `date`. The service also logs its next time when it starts.
        public func nextRun(after date: Date) -> Date {
            let limit: Double = Double(Timetable.times.upperBound)
            // A `Date` cannot hold every millisecond exactly, and may be just before the occurrence for which it stands.
            let time: Double = (date.timeIntervalSince1970 * 1000 + 0.01).rounded(.down)
            return Date(milliseconds: terms.timetable.instant(after: Int64(max(-limit, min(limit, time)))))
        }

        /// Runs the job on its schedule until a graceful shutdown, the task's cancellation or the client's shutdown.
        ///
        /// - Throws: ``LockError`` only for a setting that cannot work, such as a missing permission.
        public func run() async throws {
            let bookkeeper: JobBookkeeper = JobBookkeeper(self)
            defer { bookkeeper.serviceEnded() }
            try await withThrowingDiscardingTaskGroup { group in
                group.addTask { await bookkeeper.watch() }
                defer { group.cancelAll() }
                let runner: JobRunner = JobRunner(self, bookkeeper)
                try await loop.run(runner.step) { runner.longestPause }
            }
        }

        /// Runs an occurrence that has failed or was missed, with the job's own body, `ttl` and `maximumHold`.
        ///
        /// The service need not be running in this process. The call waits for a run that is in progress, for as long as
        /// that takes, or until a graceful shutdown. A success of the last lost occurrence ends the alert in all
        /// processes. If several occurrences were lost, repeat the oldest first.
        ///
        /// Scheduled runs wait for the lock meanwhile, and are lost if their deadline passes.
        ///
        /// - Parameters:
        ///   - occurrence: the scheduled time in milliseconds since 1970, as the log names it.
        ///   - force: whether to run the body even if Redis knows nothing of this occurrence, because the job has no record
        ///     or a later run has started. After a later run, the body runs at each call, and no record changes.
        /// - Returns: ``RunOutcome/ran(_:)``, or ``RunOutcome/alreadyDone`` if the records show that the occurrence has succeeded.
        /// - Throws: the body's error, any error of `withLock`, or a ``LockError`` with one of these codes:
        ///   - ``LockError/Code/misconfigured`` for a time in the future, and for one that neither the schedule nor the
        ///     records have. Without `force`, also if the job has no record, or a later run has started.
        ///   - ``LockError/Code/cancelled`` if a graceful shutdown has ended the wait, or if the body has returned but may
        ///     have stopped early. The message says which.
        @discardableResult
        public func repeatRun(occurrence: Int64, force: Bool = false) async throws -> RunOutcome<Void> {
            try await RunRepeater(self, occurrence: occurrence, purpose: .repetition(isForced: force)).run()
        }

        /// Records an occurrence as a success without running the body. For the last lost occurrence, that ends the alert.
        ///
        /// The service need not be running in this process. The call waits for a run that is in progress.
        ///
        /// - Parameter occurrence: the scheduled time in milliseconds since 1970, as the log names it.
        /// - Returns: ``RunOutcome/ran(_:)`` if the success is stored. The result is ``RunOutcome/alreadyDone``, and nothing changes,
        ///   if the occurrence has succeeded or a later run has started.
        /// - Throws: ``LockError/Code/misconfigured`` if the job has no record, for a time in the future, and for one that
        ///   neither the schedule nor the records have. It also throws any error of `withLock`, and ``LockError/Code/cancelled``
        ///   at a graceful shutdown. You can then call it again.
        @discardableResult
        public func dismissRun(occurrence: Int64) async throws -> RunOutcome<Void> {
            try await RunRepeater(self, occurrence: occurrence, purpose: .dismissal).run()
        }

        func makeRun(of instant: Int64) -> JobRun {
            let period: Duration? = terms.timetable.period
            let occurrence = Occurrence(
                name: store.name, instant: instant, period: period?.milliseconds ?? 86_400_000,
                maximumLead: JobTerms.maximumLead.milliseconds, retention: store.retention)
            let run = JobRun(occurrence, period: period, store: store, clock: loop.client.clock)
            run.isInterruptedByShutdown = terms.guarantee == .untilDone
            return run
        }
    }
}
