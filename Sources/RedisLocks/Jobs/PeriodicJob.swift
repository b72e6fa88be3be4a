import Logging
import Reactor

/// One caller's attempt to run one occurrence of a job. The job's lock keeps runs apart; the record keeps them from repeating.
struct PeriodicJob {
    /// The end of a run whose body has returned.
    struct RunEnd {
        let attempt: RunAttempt
        let time: ContinuousClock.Instant
        /// Why the attempt is not recorded.
        let writeError: LockError?
    }

    private static let longestPeriod: Duration = .seconds(366 * 86_400)

    private let client: LockClient
    private let occurrence: Occurrence
    /// `nil` if the caller has named the occurrence.
    private let period: Duration?
    private let logger: Logger
    /// Times the pauses between requests.
    private let clock: RuntimeClock

    init(_ occurrence: Occurrence, period: Duration?, logger: Logger, clock: RuntimeClock, in client: LockClient) {
        self.client = client
        self.occurrence = occurrence
        self.period = period
        self.logger = logger
        self.clock = clock
    }

    /// For `runOnce`. `instant` is in ms since 1970, and may be ahead of the server's clock by the period, or else by a day.
    init(_ name: String, instant: Int64, period: Duration? = nil, in client: LockClient) throws(LockError) {
        guard instant >= 0 else {
            throw LockError(
                .misconfigured, "`occurrence` of \([name].quoted) is \(instant); use milliseconds since 1970.",
                names: [name])
        }
        let occurrence = Occurrence(
            name: try LockName(name, under: client.prefix), instant: instant, period: period?.milliseconds ?? 86_400_000
        )
        // On the test bed, `runOnce` must go on without the virtual clock advancing.
        self.init(
            occurrence, period: period.map { .milliseconds($0.milliseconds) }, logger: client.observer.logger,
            clock: .system, in: client)
    }

    /// Chooses the occurrence whose period contains the current time on the caller's clock.
    init(_ name: String, period: Duration, offset: Duration, in client: LockClient) throws(LockError) {
        try Self.check(period, of: name)
        let now = client.clock.wallTime
        let length = period.milliseconds
        try self.init(name, instant: now - (now - offset.milliseconds % length) % length, period: period, in: client)
    }

    static func check(_ duration: Duration, called subject: String = "period", of name: String) throws(LockError) {
        guard !(.seconds(1)...longestPeriod).contains(duration) else { return }
        throw LockError(
            .misconfigured,
            "The \(subject) of \([name].quoted) is \(duration.inSeconds); it must be from 1 s to 366 days.",
            names: [name])
    }

    static func makeRunID() -> OwnerID {
        var generator: SystemRandomNumberGenerator = SystemRandomNumberGenerator()
        return OwnerID(using: &generator)
    }

    func run<Result>(
        _ body: LockBody.Closure<Result>, _ guarantee: RunGuarantee, ttl: Duration?, wait: Wait?,
        isolation: isolated (any Actor)?
    ) async throws -> RunOutcome<Result> {
        // A job that names no wait must not be skipped because of a pause.
        let waitsOutPauses: Bool = wait == nil
        let wait: Wait? = wait ?? (guarantee == .untilDone ? .milliseconds(occurrence.period) : nil)
        var request: LockRequest = try client.request([occurrence.name.string], ttl: ttl, wait: wait, hasBody: true)
        request.waitsOutPauses = waitsOutPauses
        if wait == nil { request.waitOnlyForServers() }
        let scope = LeaseScope(client: client, request: request, mode: .confirmed, mayBeHeld: true)
        // This error is thrown after the scope. Inside, it would count as an error of the job, which has not run.
        var recordError: LockError?
        let outcome: RunOutcome<Result>? = try await scope.runIfGranted(isolation: isolation) { lease in
            do throws(LockError) {
                guard try await isDue(recording: guarantee == .atMostOnce, lease, request.terms.times) else {
                    return .alreadyDone
                }
            } catch {
                guard error.isTransient else { throw error }
                recordError = error
                return .alreadyDone
            }
            let (value, end) = try await attempt(body, guarantee, under: lease, request.terms.times)
            if guarantee == .untilDone, end.attempt.result == .failed {
                client.observer.log(
                    .warning,
                    "A run was cancelled, and is still due. Its body has returned, and may have succeeded, so check its work",
                    ["names": [.string(lease.name)]])
            }
            return .ran(value)
        }
        if let recordError { throw recordError }
        switch outcome {
        case .ran: break
        case .alreadyDone: await reportSkip(afterWaiting: nil, request.terms.times)
        case .runningElsewhere, nil: await reportSkip(afterWaiting: wait?.budget ?? .zero, request.terms.times)
        }
        return outcome ?? .runningElsewhere
    }

    nonisolated(nonsending) func attempt<Result>(
        _ body: LockBody.Closure<Result>, _ guarantee: RunGuarantee, under lease: Lease, _ times: LockTimes
    ) async throws -> (value: Result, end: RunEnd) {
        try lease.checkValid()
        var attempt = RunAttempt(
            occurrence: occurrence.instant, period: period, started: client.clock.wallTime,
            result: .unfinished, holderName: client.configuration.holderName)
        await record(attempt, under: lease, times)
        try lease.checkValid()
        let result: Result
        do {
            result = try await body(lease)
        } catch {
            attempt.result = .failed
            await record(attempt, under: lease, times)
            throw error
        }
        // A body that was cancelled may have returned early.
        attempt.result = Task.isCancelled ? .failed : .succeeded
        let time: ContinuousClock.Instant = client.clock.now
        if guarantee == .untilDone, attempt.result == .succeeded { await recordSuccess(lease, times) }
        let error: LockError? = await record(attempt, under: lease, times)
        return (result, RunEnd(attempt: attempt, time: time, writeError: error))
    }

    /// Records an attempt. A failure stops no run, because only reports need the record. It is written only under a
    /// valid lease, or it could overwrite the attempt of the next holder.
    @discardableResult
    private func record(_ attempt: RunAttempt, under lease: Lease, _ times: LockTimes) async -> LockError? {
        do {
            try lease.checkValid()
        } catch {
            return error
        }
        let keys = JobKeys(client: client, name: occurrence.name, times: times, retention: occurrence.retention)
        return await keys.write(attempt)
    }

    private func readSkip(afterWaiting wait: Duration?, _ times: LockTimes) async -> SkippedRun {
        // A run records its success before its end, so this order never finds an end without the success.
        let attempts = await askAll(.lastAttempt(occurrence.name, writing: nil), times)?.responses ?? []
        let runs = await askAll(.lastRun(occurrence.name, forgetting: nil), times)?.responses ?? []
        let run = LockStatus.Run.latest(of: runs.compactMap(\.lastRun))
        return SkippedRun(
            name: occurrence.name.string, occurrence: occurrence.instant, period: period, wait: wait, lastRun: run,
            lastAttempt: RunAttempt.latest(of: attempts.compactMap(\.lastAttempt), since: run),
            isNamedByCaller: period == nil)
    }

    /// Whether too many nodes show that no process with the attempt's holder name has the lock.
    private func hasLostLock(_ attempt: RunAttempt, _ times: LockTimes) async -> Bool {
        let holdings: [NodeResponse] =
            await askAll(.readHolder(occurrence.name, mayBeLarge: false), times)?.responses ?? []
        let queues: [NodeResponse] = await askAll(.readQueue(occurrence.name, isTracked: false), times)?.responses ?? []
        let denials: Int = zip(holdings, queues).count { holding, queue in
            switch holding.holding?.kind {
            case .plain(let name): name != attempt.holderName
            case .tickets: queue.queue?.holders.contains { $0.name == attempt.holderName } == false
            case nil: holding.failure == nil
            }
        }
        return client.quorum.isPrevented(by: denials)
    }

    private func reportSkip(afterWaiting wait: Duration?, _ times: LockTimes) async {
        var skip: SkippedRun = await readSkip(afterWaiting: wait, times)
        if wait != nil, skip.seemsToBeRunning, let attempt = skip.lastAttempt, await hasLostLock(attempt, times) {
            // The run may have ended in the meantime.
            skip = await readSkip(afterWaiting: wait, times)
            skip.isAttemptCutOff = skip.lastAttempt == attempt
        }
        report(skip)
    }

    func report(_ skip: SkippedRun) {
        guard let warning = skip.warning else { return }
        logger.warning(
            "A periodic job was skipped", metadata: ["names": [.string(skip.name)], "reason": "\(warning)"])
        client.configuration.onUnexplainedSkip?(warning)
    }

    /// Only logs a failure. The work is done, and an error would invite the caller to repeat it.
    private func recordSuccess(_ lease: Lease, _ times: LockTimes) async {
        do {
            _ = try await isDue(recording: true, lease, times)
        } catch {
            logger.warning(
                "A run was not recorded, and may be repeated. It has succeeded, but Redis must record that in the rest of its lease",
                metadata: ["names": [.string(lease.name)], "error": "\(error)"])
        }
    }

    private func isDue(recording: Bool, _ lease: Lease, _ times: LockTimes) async throws(LockError) -> Bool {
        let verdict: Occurrence.Verdict = try await verdict(
            recordingAs: recording ? Self.makeRunID() : nil, lease, times
        ).get()
        guard verdict == .tooEarly else { return verdict == .due }
        let name: String = occurrence.name.string
        let subject: String = period == nil ? "`occurrence`" : "The occurrence"
        throw LockError(
            .misconfigured,
            "\(subject) \(occurrence.instant) of \([name].quoted) is more than "
                + "\(Duration.milliseconds(occurrence.maximumLead).inSeconds) ahead of the server's clock, and would suppress all runs "
                + "until then; check this machine's clock, and that the occurrence is in milliseconds.",
            names: [name])
    }

    /// Retries while the lease lasts, for at most one ttl. All requests carry the same run id, because one may have succeeded but lost its
    /// answer.
    func verdict(recordingAs runID: OwnerID?, _ lease: Lease, _ times: LockTimes) async -> Result<
        Occurrence.Verdict, LockError
    > {
        var occurrence = occurrence
        var generator = SystemRandomNumberGenerator()
        occurrence.runID = runID
        var failures = 0
        var paused = Duration.zero
        while true {
            do {
                return .success(try await ask(occurrence, times))
            } catch {
                guard error.isTransient, lease.isValid, paused < times.ttl, !Task.isCancelled else {
                    return .failure(error)
                }
            }
            failures += 1
            let pause = BackOff.nodes.delay(failures: failures, using: &generator)
            paused += pause
            try? await clock.sleep(for: pause)
        }
    }

    /// An occurrence is due only if a majority says so and no node has it as done, because the others may have lost
    /// data.
    private func ask(_ occurrence: Occurrence, _ times: LockTimes) async throws(LockError) -> Occurrence.Verdict {
        let name = occurrence.name.string
        guard let answers = await askAll(.occurrence(occurrence), times) else {
            throw client.engine.shutdownCause.error(for: [name])
        }
        let labels = answers.labels
        let responses = answers.responses
        if responses.contains(.reply(.occurrence(.done))) { return .done }
        if client.quorum.isReached(by: responses.count { $0 == .reply(.occurrence(.due)) }) { return .due }
        if let error = LockError.tooFewAnswers(
            responses, of: labels, to: "keep the record of", name, under: client.prefix)
        {
            throw error
        }
        return .tooEarly
    }

    /// `nil` when the client is closing.
    private func askAll(_ request: NodeRequest, _ times: LockTimes) async -> NodePoll.Answers? {
        try? await NodePoll(client: client).ask(of: Array(client.quorum.nodes)) { [client] nodes, node, answer in
            nodes.send(request, to: node, deadline: client.now + nodes.timeout(at: node, times), completion: answer)
        }
    }
}
