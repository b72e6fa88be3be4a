import Logging
import Reactor

/// One call of `runOnce`. The job's lock keeps runs apart, and its record keeps them from repeating.
final class PeriodicJob: JobCaller {
    private static let longestPeriod: Duration = .seconds(366 * 86_400)

    private let client: LockClient
    private let occurrence: Occurrence
    /// `nil` if the caller has named the occurrence.
    private let period: Duration?
    private let guarantee: RunGuarantee
    private let ttl: Duration?
    private let store: JobRecordStore
    /// What was read under the lock, if the occurrence is recorded.
    private var records: JobRecords?

    /// `instant` is in ms since 1970, and may be ahead of the server's clock by the period, or else by a day.
    init(
        _ name: String, instant: Int64, period: Duration? = nil, guarantee: RunGuarantee, ttl: Duration?,
        in client: LockClient
    ) throws(LockError) {
        guard instant >= 0 else {
            throw LockError(
                .misconfigured, "`occurrence` of \([name].quoted) is \(instant); use milliseconds since 1970.",
                names: [name])
        }
        let terms: LockTerms = try client.request([name], ttl: ttl, wait: nil, hasBody: true).terms
        self.client = client
        self.period = period.map { .milliseconds($0.milliseconds) }
        self.guarantee = guarantee
        self.ttl = ttl
        occurrence = Occurrence(name: terms.names[0], instant: instant, period: period?.milliseconds ?? 86_400_000)
        store = JobRecordStore(
            client: client, name: occurrence.name, times: terms.times, retention: occurrence.retention)
    }

    /// Chooses the occurrence whose period contains the current time on the caller's clock.
    convenience init(
        _ name: String, period: Duration, offset: Duration, guarantee: RunGuarantee, ttl: Duration?,
        in client: LockClient
    ) throws(LockError) {
        try Self.check(period, of: name)
        let now: Int64 = client.clock.wallTime
        let length: Int64 = period.milliseconds
        let start: Int64 = now - (now - offset.milliseconds % length) % length
        try self.init(name, instant: start, period: period, guarantee: guarantee, ttl: ttl, in: client)
    }

    static func check(_ duration: Duration, called subject: String = "period", of name: String) throws(LockError) {
        guard !(.seconds(1)...longestPeriod).contains(duration) else { return }
        throw LockError(
            .misconfigured,
            "The \(subject) of \([name].quoted) is \(duration.inSeconds); it must be from 1 s to 366 days.",
            names: [name])
    }

    func run<Result>(_ body: LockBody.Closure<Result>, wait: Wait?, isolation: isolated (any Actor)?) async throws
        -> RunOutcome<Result>
    {
        // A job that names no wait must not be skipped because of a pause.
        let waitsOutPauses: Bool = wait == nil
        let wait: Wait? = wait ?? (guarantee == .untilDone ? .milliseconds(occurrence.period) : nil)
        var request: LockRequest = try client.request([occurrence.name.string], ttl: ttl, wait: wait, hasBody: true)
        request.waitsOutPauses = waitsOutPauses
        if wait == nil { request.waitOnlyForServers() }
        let lease: Lease
        do {
            lease = try await client.acquire(request)
        } catch {
            guard error.code == .waitTimedOut else { throw error.asUntyped }
            await readSkip(afterWaiting: wait?.budget ?? .zero).report(to: client)
            return .runningElsewhere
        }
        // On the test bed, `runOnce` must retry without the virtual clock advancing.
        let run = JobRun(occurrence, period: period, store: store, clock: .system)
        if period != nil { run.nextRun = occurrence.instant + occurrence.period }
        switch try await run.perform(body, for: self, under: lease, of: request, isolation: isolation) {
        case .ran(let value, _): return .ran(value)
        case .tooEarly: throw run.leadError
        case .skipped:
            skip(records, afterWaiting: nil).report(to: client)
            return .alreadyDone
        }
    }

    private func skip(_ records: JobRecords?, afterWaiting wait: Duration?) -> SkippedRun {
        SkippedRun(
            name: occurrence.name.string, occurrence: occurrence.instant, period: period, wait: wait,
            lastRun: records?.lastRun, lastAttempt: records?.lastAttempt, isNamedByCaller: period == nil)
    }

    private nonisolated(nonsending) func readSkip(afterWaiting wait: Duration) async -> SkippedRun {
        let first: SkippedRun = skip(try? await store.read(), afterWaiting: wait)
        guard first.seemsToBeRunning, let attempt = first.lastAttempt, await store.hasLostLock(attempt) else {
            return first
        }
        // The run may have ended in the meantime.
        var second: SkippedRun = skip(try? await store.read(), afterWaiting: wait)
        second.isAttemptCutOff = second.lastAttempt == attempt
        return second
    }

    // MARK: Under the lock

    nonisolated(nonsending) func admission(under lease: Lease) async throws(LockError) -> JobRun.Admission? {
        JobRun.Admission(guarantee: guarantee)
    }

    nonisolated(nonsending) func reviewRecordedRun(under lease: Lease) async throws(LockError) {
        records = try? await store.read()
    }

    func runEnded(failure: JobRun.Failure?) -> JobAccount? {
        if guarantee == .untilDone, case .returnedAfterCancellation = failure {
            warn(
                "A run was cancelled, and is still due. Its body has returned, and may have succeeded, so check its work"
            )
        }
        return nil
    }

    func endWasNotRecorded(_ error: LockError) {}

    private func warn(_ message: Logger.Message) {
        client.observer.log(.warning, message, ["names": [.string(occurrence.name.string)]])
    }
}
