import Logging
@_spi(Redislock) import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// One invocation of `redislock run`, which acquires the lock, runs the command while watching the lease, and releases
/// the lock.
package final class RunSession: Sendable {
    package struct Request: Sendable {
        package var nodes: NodeSet
        package var key: String
        package var mode: RunMode
        package var ttl: Duration
        package var wait: Duration
        package var grace: Duration
        /// `nil`: the lock is renewed for as long as the command runs.
        package var maximumHold: Duration?
        /// The lock is kept for at least this long, even if the command ends sooner.
        package var minimumHold: Duration
        /// The status with which to exit silently if another client holds the lock. With `nil`, that is an error.
        package var conflictStatus: ExitStatus?
        package var command: CommandLineBytes
        /// The name that other clients see while the lock is held.
        package var holderName: String?
        /// Whether a pause of the servers lengthens the wait.
        package var waitsOutPauses: Bool = false
        package var share: LockShare = .whole

        package init(
            nodes: NodeSet, key: String, mode: RunMode, ttl: Duration, wait: Duration, grace: Duration,
            maximumHold: Duration?,
            minimumHold: Duration, conflictStatus: ExitStatus?, command: CommandLineBytes
        ) {
            self.nodes = nodes
            self.key = key
            self.mode = mode
            self.ttl = ttl
            self.wait = wait
            self.grace = grace
            self.maximumHold = maximumHold
            self.minimumHold = minimumHold
            self.conflictStatus = conflictStatus
            self.command = command
        }
    }

    private enum Message: Sendable {
        case acquired(Grant)
        case event(Supervision.Event)
    }

    private let request: Request
    private let logger: Logger
    private let watchdog: Watchdog
    /// For the thread that receives signals.
    private let started: OutlinedMutex<Command?> = OutlinedMutex(nil)
    private var enclosing: EnclosingLocks { EnclosingLocks(keyPrefix: request.nodes.keyPrefix) }
    private let messages: AsyncStream<Message>
    private let inbox: AsyncStream<Message>.Continuation

    package init(_ request: Request, logger: Logger) {
        self.request = request
        self.logger = logger
        watchdog = Watchdog(grace: request.grace)
        (messages, inbox) = AsyncStream.makeStream()
    }

    /// Handles a signal that this process has received. You can call it from any thread.
    package func receive(signal: Int32, fromTerminal: Bool) {
        // Look now, because the command is not reaped before this call returns.
        if signal == SIGHUP, let command = started.withLock({ $0 }), command.ignoresHangup {
            logger.info("The command ignores HUP, so that signal is no request to stop.")
            command.send(signal)
            return
        }
        inbox.yield(.event(.signal(signal, fromTerminal: fromTerminal)))
    }

    /// Runs the whole session. Returns the exit status and an optional message for stderr.
    package func run() async -> (status: ExitStatus, sentence: String?) {
        Command.adoptOrphans()
        let locks: RedisLocks
        do {
            locks = try RedisLocks(request.nodes.lockNodes, configuration: configuration, logger: logger)
        } catch {
            let failure = Failure(error)
            return (failure.status, failure.sentence)
        }
        let result = await hold(locks, terminal: Terminal())
        await locks.shutdown()
        return result
    }

    private var configuration: RedisLocks.Configuration {
        var configuration = request.nodes.configuration(ttl: request.ttl)
        configuration.wait = .lasting(request.wait)
        configuration.maximumHold = request.maximumHold
        configuration.expiryGrace = request.grace
        configuration.holderName = request.holderName
        configuration.waitsOutPauses = request.waitsOutPauses
        configuration.onPause = BackgroundLog.warn(ofPause:)
        // Nothing else shows that a job has not run, so even --quiet keeps this warning.
        if Console.isQuiet { configuration.onUnexplainedSkip = { BackgroundLog.complain(Failure.oneLine($0)) } }
        return configuration
    }

    private var grace: GracePeriod { GracePeriod(request.grace, in: configuration) }

    private func hold(_ locks: RedisLocks, terminal: Terminal?) async -> (status: ExitStatus, sentence: String?) {
        await withTaskGroup(of: Void.self) { group in
            var machine = Supervision()
            var acquiredAt = ContinuousClock.now
            var grant: Grant?
            var command: Command?
            group.addTask { await self.acquire(locks) }

            for await message in messages {
                let event: Supervision.Event
                switch message {
                case .acquired(let acquired): (grant, event, acquiredAt) = (acquired, .acquired, .now)
                case .event(let other): event = other
                }
                for action in machine.handle(event) {
                    switch action {
                    case .stopAcquiring:
                        logger.info("Interrupted while waiting for the lock.")
                        group.cancelAll()
                    case .start:
                        guard let lease = grant?.lease else { preconditionFailure("started without a lease") }
                        if let warning = grace.warning { BackgroundLog.warn(warning) }
                        command = start(lease)
                        group.addTask { await self.watch(lease) }
                        group.addTask { await self.followEvents(of: lease) }
                    case .send(let signal):
                        logger.info("Sending a signal to the command.", metadata: ["signal": "\(signal)"])
                        command?.send(signal)
                        if Supervision.asksForEnd(signal) { command?.forgetKeyPress(olderThan: request.grace / 2) }
                    case .noteKeyPress(let signal):
                        command?.noteKeyPress(signal)
                        logger.info("A key press has signalled the command and its child processes.")
                    case .endAll:
                        guard let command, let lease = grant?.lease else {
                            preconditionFailure("to be ended without a start")
                        }
                        logger.info("Terminating the command and its child processes.")
                        if !command.askToEnd(), case .leaseLost = event {
                            BackgroundLog.complain(
                                "the lock on \(request.key) was lost, but the command runs as another user and "
                                    + "cannot be terminated; it is still running without the lock")
                        }
                        group.addTask { await self.waitForEnd(of: command, under: lease) }
                    case .askOthers(let isHeld):
                        command?.askOthersToEnd(patience: isHeld ? nil : request.grace / 2)
                    case .finish(.notAcquired(let failure)) where failure.lacksHolder && request.conflictStatus == nil:
                        group.cancelAll()
                        return (failure.status, failure.sentence + (await holders(in: locks)))
                    case .finish(let outcome):
                        watchdog.dismiss()
                        tellOfTerminated(command?.terminatedCount ?? 0)
                        var isKept = false
                        if case .ended = outcome, !machine.isToldToEnd, let lease = grant?.lease {
                            isKept = await linger(with: lease, until: acquiredAt + request.minimumHold)
                        }
                        let loss = grant?.lease.loss
                        // A command that was asked to end may exit with 0 without having finished its work.
                        let isDone = outcome == .ended(.exited(0)) && !machine.isToldToEnd
                        let notReleased = await release(grant, isDone: isDone)
                        group.cancelAll()
                        // Losing the lease after the command has finished, as at the maximum hold, is not an error.
                        let result = report(
                            outcome, isKept && notReleased?.code.leaseLossReason != nil ? nil : notReleased, loss: loss)
                        if result.status == .leaseLost { terminal?.restore() }
                        if case .interrupted = outcome, grant != nil, request.mode.guarantee == .atMostOnce {
                            BackgroundLog.complain(
                                "the run of \(request.key) counts as failed, because it was already recorded; use redislock forget to repeat it"
                            )
                        }
                        guard result.status == .success, request.mode.guarantee != nil,
                            let signal = machine.endingSignal
                        else { return result }
                        return interruptedRun(by: signal)
                    }
                }
            }
            preconditionFailure("the stream of events ended before the command")
        }
    }

    private func acquire(_ locks: RedisLocks) async {
        let start = ContinuousClock.now
        await enclosing.warnOfDeadlock(on: request.key, share: request.share, asking: locks)
        await request.mode.acquire(request.key, from: locks, logger: logger) { answer in
            switch answer {
            case .success(let grant):
                logger.info(
                    "Acquired the lock.",
                    metadata: [
                        "key": "\(request.key)", "token": "\(grant.lease.fencingToken)",
                        "waited": "\((ContinuousClock.now - start).forPeople)",
                    ])
                inbox.yield(.acquired(grant))
            case .failure(let failure):
                inbox.yield(.event(.notAcquired(failure)))
            }
        }
    }

    private func start(_ lease: Lease) -> Command {
        let held = enclosing.variable(adding: request.key, holderName: request.holderName ?? "", share: request.share)
        watchdog.kill(noLaterThan: grace.latestKill(after: lease.deadline))
        let command = Command(request.command, variables: Self.variables(for: lease) + [held], watchdog: watchdog)
        started.withLock { $0 = command }
        command.start(
            remaining: { lease.remaining },
            onEnd: { [inbox, logger] end in
                logger.info("The command has ended.", metadata: ["end": "\(end)"])
                inbox.yield(.event(.ended(end)))
            },
            onFailure: { [inbox] error in inbox.yield(.event(.notStarted(error))) }
        )
        return command
    }

    private static func variables(for lease: Lease) -> [String] {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        let milliseconds = Int64(now.tv_sec) * 1000 + Int64(now.tv_nsec) / 1_000_000
        return [
            "REDISLOCK_KEY=\(lease.name)",
            "REDISLOCK_FENCING_TOKEN=\(lease.fencingToken)",
            "REDISLOCK_DEADLINE=\(milliseconds + lease.remaining.wholeMilliseconds)",
        ]
    }

    private func watch(_ lease: Lease) async {
        if let reason = await lease.lost() { inbox.yield(.event(.leaseLost(reason))) }
    }

    private func waitForEnd(of command: Command, under lease: Lease) async {
        let stopper = CommandStopper(command: command, lease: lease, grace: grace)
        guard let haveAllEnded = try? await stopper.waitForEnd() else { return }
        if !haveAllEnded { logger.error("A child process of the command cannot be terminated.") }
        inbox.yield(.event(.noneLeft))
    }

    /// Names the lock's holders, for appending to a refusal. The text is empty if no holder has a name.
    private func holders(in locks: RedisLocks) async -> String {
        // A status request cannot be cancelled, and an unresponsive node must not delay the refusal for long.
        let (answers, answer) = AsyncStream<[String]>.makeStream()
        Task { answer.yield((try? await locks.status(of: request.key))?.holderNames ?? []) }
        Task {
            await OwnThread.shared.sleep(for: request.nodes.nodeTimeout ?? .milliseconds(500))
            answer.yield([])
        }
        let names = await answers.first { _ in true } ?? []
        return names.isEmpty ? "" : " (held by \(Printable.summary(of: names)))"
    }

    private func followEvents(of lease: Lease) async {
        for await event in lease.events {
            switch event {
            case .renewed:
                watchdog.kill(noLaterThan: grace.latestKill(after: lease.deadline))
                logger.info("Renewed the lease.", metadata: ["remaining": "\(lease.remaining.forPeople)"])
            case .atRisk(let remaining):
                logger.info("The lease ends soon.", metadata: ["remaining": "\(remaining.forPeople)"])
            case .lost(let reason):
                logger.info("The lease is lost.", metadata: ["reason": "\(reason)"])
            }
        }
    }

    /// Keeps the lock after the command has ended, until `end`, a termination signal, or the loss of the lock. Returns
    /// `false` immediately if `end` has passed or the lease is invalid.
    private func linger(with lease: Lease, until end: ContinuousClock.Instant) async -> Bool {
        guard ContinuousClock.now < end, lease.isValid else { return false }
        logger.info("The command has ended; the lock is kept.", metadata: ["for": "\((end - .now).forPeople)"])
        await withTaskGroup(of: Void.self) { group in
            group.addTask { try? await Task.sleep(until: end, clock: .continuous) }
            group.addTask { [messages] in
                for await case .event(let event) in messages {
                    switch event {
                    case .signal(let signal, _) where Supervision.asksForEnd(signal): return
                    case .leaseLost: return
                    default: continue
                    }
                }
            }
            await group.next()
            group.cancelAll()
        }
        return true
    }

    /// Releases the lock. Returns the error if that fails.
    private func release(_ grant: Grant?, isDone: Bool) async -> LockError? {
        guard let grant else { return nil }
        do {
            try await grant.release(isDone)
            logger.info("Released the lock.")
            return nil
        } catch {
            return error
        }
    }

    /// A scheduler repeats a job only if its status is not 0. The signal is not raised, because the command has handled it.
    private func interruptedRun(by signal: Int32) -> (status: ExitStatus, sentence: String?) {
        let state: String = request.mode.guarantee == .untilDone ? "is still due" : "counts as failed"
        return (
            ExitStatus(code: 128 + signal),
            "the run of \(request.key) \(state), because signal \(signal) asked the command to end before it exited with 0"
        )
    }

    private func tellOfTerminated(_ count: Int) {
        guard count > 0 else { return }
        BackgroundLog.complain("terminated \(count) process\(count == 1 ? "" : "es") that the command had started")
    }

    private func report(
        _ outcome: Supervision.Outcome,
        _ notReleased: LockError?,
        loss: LockError?
    ) -> (status: ExitStatus, sentence: String?) {
        func lost(_ reason: LeaseLossReason, _ end: CommandEnd) -> (status: ExitStatus, sentence: String?) {
            let answers = (loss?.nodes ?? []).filter { $0.outcome != .notNeeded }.map(\.description)
            let cause = answers.isEmpty ? "" : " (\(answers.joined(separator: "; ")))"
            let sentence = "the lease on \(request.key) was lost: \(reason)\(cause); the command \(end)"
            return (.leaseLost, Failure(.leaseLost, sentence).sentence)
        }
        switch outcome {
        case .notAcquired(let failure):
            if failure.status == .notObtained, let status = request.conflictStatus { return (status, nil) }
            return (failure.status, failure.sentence)
        case .interrupted(let signal):
            return (.signalled(signal), "interrupted by signal \(signal) before the command was started")
        case .notStarted(let error):
            let status: ExitStatus = error == ENOENT ? .notFound : .notExecutable
            let sentence = "cannot run \(request.command.program): \(String(cString: strerror(error)))"
            return (status, Failure(status, sentence).sentence)
        case .leaseLost(let reason, let end):
            return lost(reason, end)
        case .leaseLostBeforeStart:
            return (.leaseLost, "the lease on \(request.key) was lost before the command could be started")
        case .ended(let end):
            guard let notReleased else { return (end.status, end == .unseen ? "the command \(end)" : nil) }
            if let reason = notReleased.code.leaseLossReason { return lost(reason, end) }
            let sentence = "the lock was not released, and will expire by itself: \(notReleased.description)"
            return (end.status, Failure(end.status, sentence).sentence)
        }
    }
}
