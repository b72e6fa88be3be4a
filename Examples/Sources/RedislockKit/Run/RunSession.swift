import Logging
import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// One `redislock run`: acquires, runs the command beside the lease, releases.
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
        /// The lock is kept for so long, also when the command ends sooner.
        package var minimumHold: Duration
        /// What to answer, without a word, when somebody else holds the lock; `nil` for an error.
        package var conflictStatus: ExitStatus?
        package var command: CommandLineBytes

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
    private let messages: AsyncStream<Message>
    private let inbox: AsyncStream<Message>.Continuation

    package init(_ request: Request, logger: Logger) {
        self.request = request
        self.logger = logger
        (messages, inbox) = AsyncStream.makeStream()
    }

    /// Takes a signal that this process got, from any thread.
    package func receive(signal: Int32, fromTerminal: Bool) {
        inbox.yield(.event(.signal(signal, fromTerminal: fromTerminal)))
    }

    /// Runs to the end. The sentence, if any, is for stderr.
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
        configuration.wait = .upTo(request.wait)
        configuration.maximumHold = request.maximumHold
        return configuration
    }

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
                        command = start(lease)
                        group.addTask { await self.watch(lease) }
                        group.addTask { await self.logEvents(of: lease) }
                    case .send(let signal):
                        logger.info("Sending a signal to the command.", metadata: ["signal": "\(signal)"])
                        command?.send(signal)
                        if Supervision.asksForEnd(signal) { command?.forgetKeyPress(olderThan: request.grace / 2) }
                    case .noteKeyPress(let signal):
                        command?.noteKeyPress(signal)
                        logger.info("A key press has asked the command to end, and what it has started.")
                    case .endAll:
                        guard let command else { preconditionFailure("to be ended without a start") }
                        logger.info("Ending the command, and what it has started.")
                        if !command.askToEnd(), case .leaseLost = event {
                            BackgroundLog.complain(
                                "the lock on \(request.key) is lost, but the command runs as another user, and goes on")
                        }
                        group.addTask { await self.waitForEnd(of: command) }
                    case .askOthers(let isHeld):
                        command?.askOthersToEnd(patience: isHeld ? nil : request.grace / 2)
                    case .finish(let outcome):
                        var isKept = false
                        if case .ended = outcome, !machine.isToldToEnd, let lease = grant?.lease {
                            isKept = await linger(with: lease, until: acquiredAt + request.minimumHold)
                        }
                        // A command that was told to end may exit with 0 halfway.
                        let isDone = outcome == .ended(.exited(0)) && !machine.isToldToEnd
                        let notReleased = await release(grant, isDone: isDone)
                        group.cancelAll()
                        // What is lost when all is done, as at the end of the longest hold, costs nothing.
                        let result = report(
                            outcome, isKept && notReleased?.code.leaseLossReason != nil ? nil : notReleased)
                        if result.status == .leaseLost { terminal?.restore() }
                        return result
                    }
                }
            }
            preconditionFailure("the stream of events ended before the command")
        }
    }

    private func acquire(_ locks: RedisLocks) async {
        let start = ContinuousClock.now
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
        let command = Command(request.command, variables: Self.variables(for: lease))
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

    /// Waits until the command and all that it has started is gone, and kills it when the grace is over; what it has
    /// started is asked to end when half of that is. Looks again and again, for nobody tells about the end of processes
    /// that are not our children.
    private func waitForEnd(of command: Command) async {
        let start = ContinuousClock.now
        let (half, end) = (start + request.grace / 2, start + request.grace)
        var areOthersAsked = false
        var pause = Duration.milliseconds(50)
        var refusals = 0
        // What runs as another user (sudo) may refuse: the command itself is waited for all the same, the rest is not.
        while command.isRunning || (refusals < 5 && command.isAnythingLeft) {
            let now = ContinuousClock.now
            if now >= half, !areOthersAsked {
                command.askOthersToEnd()
                areOthersAsked = true
            }
            if now >= end {
                refusals = command.killAll() > 0 || command.isRunning ? 0 : refusals + 1
                pause = min(pause * 2, .seconds(1))
            }
            await OwnThread.shared.sleep(for: pause)
            if Task.isCancelled { return }
        }
        if refusals == 5 { logger.error("Something that the command has started cannot be ended.") }
        inbox.yield(.event(.noneLeft))
    }

    private func logEvents(of lease: Lease) async {
        for await event in lease.events {
            switch event {
            case .renewed:
                logger.info("Renewed the lease.", metadata: ["remaining": "\(lease.remaining.forPeople)"])
            case .atRisk(let remaining):
                logger.warning("The lease was not renewed in time.", metadata: ["remaining": "\(remaining.forPeople)"])
            case .lost(let reason):
                logger.error("The lease is lost.", metadata: ["reason": "\(reason)"])
            }
        }
    }

    /// Keeps the lock although the command has ended: until then, or until a signal asks for the end or the lock is lost.
    /// False, at once, when there is nothing to keep.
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

    /// Why the lock could not be released; `nil` when it was.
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

    private func report(
        _ outcome: Supervision.Outcome,
        _ notReleased: LockError?
    ) -> (status: ExitStatus, sentence: String?) {
        switch outcome {
        case .notAcquired(let failure):
            if failure.status == .notObtained, let status = request.conflictStatus { return (status, nil) }
            return (failure.status, failure.sentence)
        case .interrupted(let signal):
            return (.signalled(signal), "ended by signal \(signal) before the command was started")
        case .notStarted(let error):
            let status: ExitStatus = error == ENOENT ? .notFound : .notExecutable
            let sentence = "cannot run \(request.command.program): \(String(cString: strerror(error)))"
            return (status, Failure(status, sentence).sentence)
        case .leaseLost(let reason, let end):
            return (.leaseLost, "the lease on \(request.key) was lost: \(reason); the command \(end)")
        case .leaseLostBeforeStart:
            return (.leaseLost, "the lease on \(request.key) was over before the command could be started")
        case .ended(let end):
            guard let notReleased else { return (end.status, end == .unseen ? "the command \(end)" : nil) }
            if let reason = notReleased.code.leaseLossReason {
                return (.leaseLost, "the lease on \(request.key) was lost: \(reason); the command \(end)")
            }
            let sentence = "the lock was not released and expires by itself: \(notReleased.description)"
            return (end.status, Failure(end.status, sentence).sentence)
        }
    }
}
