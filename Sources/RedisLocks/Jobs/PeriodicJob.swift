import Logging
import Reactor

/// One call of `runOnce`. The job's lock keeps runs apart, and its record keeps them from repeating.
final class PeriodicJob: JobCaller {
    private static let longestPeriod: Duration = .seconds(366 * 86_400)
    /// How early a timer may fire, in ms.
    private static let earliness: Int64 = 5_000

    private let client: LockClient
    private let occurrence: Occurrence
    /// `nil` if the caller has named the occurrence.
    private let period: Duration?
    private let guarantee: RunGuarantee
    private let ttl: Duration?
    private let run: JobRun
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
        let store = JobRecordStore(
            client: client, name: occurrence.name, times: terms.times, retention: occurrence.retention)
        // On the test bed, `runOnce` must retry without the virtual clock advancing.
        run = JobRun(occurrence, period: self.period, store: store, clock: .system)
        run.isInterruptedByShutdown = guarantee == .untilDone
        if period != nil { run.nextRun = instant + occurrence.period }
    }

    /// Chooses the occurrence whose period contains the current time on the caller's clock. A call just before a
    /// period belongs to that period, because its timer has fired early.
    convenience init(
        _ name: String, period: Duration, offset: Duration, guarantee: RunGuarantee, ttl: Duration?,
        in client: LockClient
    ) throws(LockError) {
        try Self.check(period, of: name)
        let length: Int64 = period.milliseconds
        let time: Int64 = client.clock.wallTime + min(Self.earliness, length / 10)
        let start: Int64 = time - (time - offset.milliseconds % length) % length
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
        try await waitForPeriod()
        let skip: SkippedRun
        switch try await acquire(wait: wait) {
        case .held(let reason): skip = reason
        case .granted(let lease, let request):
            switch try await run.perform(body, for: self, under: lease, of: request, isolation: isolation) {
            case .ran(let value, _): return .ran(value)
            case .tooEarly: throw run.leadError
            case .skipped: skip = inquiry.skip(records, afterWaiting: nil)
            }
        }
        skip.report(to: client)
        return skip.outcome(for: guarantee)
    }

    // MARK: Waiting

    private enum Acquisition {
        case granted(Lease, LockRequest)
        case held(SkippedRun)
    }

    private var inquiry: SkipInquiry { SkipInquiry(store: run.store, occurrence: occurrence.instant, period: period) }

    private nonisolated(nonsending) func waitForPeriod() async throws {
        let left: Int64 = occurrence.instant - client.clock.wallTime
        guard period != nil, left > 0, !client.hasShutDown else { return }
        try await client.clock.sleep(for: .milliseconds(left))
    }

    private nonisolated(nonsending) func acquire(wait: Wait?) async throws -> Acquisition {
        if let wait { return try await acquire(request(wait: wait)) }
        var request: LockRequest = try patientRequest()
        if guarantee == .untilDone { return try await acquire(request) }
        request.waitOnlyForServers()
        let first: Acquisition = try await acquire(request)
        guard case .held(let skip) = first, skip.isDue else { return first }
        request = try patientRequest()
        if let lease = try await inquiry.acquireWhileDue(request) { return .granted(lease, request) }
        return .held(await inquiry.read(afterWaiting: request.longestWait))
    }

    private nonisolated(nonsending) func acquire(_ request: LockRequest) async throws -> Acquisition {
        do {
            return .granted(try await client.acquire(request), request)
        } catch {
            guard error.code == .waitTimedOut else { throw error.asUntyped }
            return .held(await inquiry.read(afterWaiting: request.budgetEnd - request.started))
        }
    }

    private func request(wait: Wait?) throws(LockError) -> LockRequest {
        try client.request([occurrence.name.string], ttl: ttl, wait: wait, hasBody: true)
    }

    /// The request of a call that names no wait, which must not be skipped because of a pause.
    private func patientRequest() throws(LockError) -> LockRequest {
        var request: LockRequest = try request(wait: guarantee == .untilDone ? .milliseconds(occurrence.period) : nil)
        request.waitsOutPauses = true
        return request
    }

    // MARK: Under the lock

    nonisolated(nonsending) func admission(under lease: Lease) async throws(LockError) -> JobRun.Admission? {
        JobRun.Admission(guarantee: guarantee)
    }

    nonisolated(nonsending) func reviewRecordedRun(under lease: Lease) async throws(LockError) {
        records = try await run.records(under: lease)
    }

    func runEnded(failure: JobRun.Failure?) -> JobAccount? {
        switch failure {
        case .returnedAfterCancellation where guarantee == .untilDone:
            warn(
                "A run was cancelled, and is still due. Its body has returned, and may have succeeded, so check its work"
            )
        case .returnedDuringShutdown: warn("A run has returned during a graceful shutdown, so it is still due")
        default: break
        }
        return nil
    }

    func endWasNotRecorded(_ error: LockError) {
        // A missing permission would be logged after every run, and leaves no unfinished attempt behind.
        guard guarantee == .atMostOnce, error.code != .misconfigured else { return }
        warn("A run has succeeded, but its end was not recorded, so it will look cut off", error: error)
    }

    private func warn(_ message: Logger.Message, error: LockError? = nil) {
        var metadata: Logger.Metadata = ["names": [.string(occurrence.name.string)]]
        metadata["error"] = error.map { "\($0)" }
        client.observer.log(.warning, message, metadata)
    }
}
