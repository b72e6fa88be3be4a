import Logging
import Metrics
import Reactor
import Tracing

/// Logs, metrics and spans. Called in the tasks of callers, or by a task of its own for what the engine reports; never on
/// the Reactor, for log handlers and metrics are the user's code.
final class LockObserver: Sendable {
    let logger: Logger
    /// For services and jobs, which also log what they do when all is well.
    let serviceLogger: Logger
    private let metrics = LockMetrics()
    /// Whether a tracer is installed. It is checked only once, because tracing is set up when a process starts.
    let isTracing: Bool = !(InstrumentationSystem.tracer is NoOpTracer)
    private let events: AsyncStream<EngineEvent>.Continuation
    private let reporter: Task<Void, Never>

    /// Events that are kept while the log handler is slow; older ones are dropped, but losses and reclaims still count.
    private static let backlog = 1024

    private final class DroppedEvents: Sendable {
        private typealias Counts = (losses: [LeaseLossReason: Int], reclaims: Int)

        private let counts: OutlinedMutex<Counts> = OutlinedMutex(([:], 0))

        func add(_ event: EngineEvent) {
            switch event {
            case .leaseLost(_, let reason): counts.withLock { $0.losses[reason, default: 0] += 1 }
            case .reclaimed: counts.withLock { $0.reclaims += 1 }
            default: break
            }
        }

        func move(to metrics: LockMetrics) {
            let taken: Counts = counts.withLock { counts in
                defer { counts = ([:], 0) }
                return counts
            }
            for (reason, count) in taken.losses { metrics.lost(reason).increment(by: count) }
            if taken.reclaims > 0 { metrics.reclaimed.increment(by: taken.reclaims) }
        }
    }

    private let dropped: DroppedEvents = DroppedEvents()

    init(logger given: Logger?) {
        serviceLogger = given ?? Logger(label: "redis-locks")
        logger = given ?? .warnings(label: "redis-locks")
        let (stream, continuation) = AsyncStream.makeStream(
            of: EngineEvent.self, bufferingPolicy: .bufferingNewest(Self.backlog))
        events = continuation
        // The task ends when the client calls `finish()`, and holds nothing that could keep the client alive. It is
        // detached so that it does not inherit the request context or the held locks of the client's creator.
        reporter = Task.detached { [logger, metrics, dropped] in
            var failovers = FailoverObserver(logger: logger)
            for await event in stream {
                if case .node(let node, let happening) = event { failovers.tell(happening, of: node) }
                Self.tell(event, logger, metrics)
                dropped.move(to: metrics)
            }
        }
    }

    func post(_ event: EngineEvent) {
        if case .dropped(let oldest) = events.yield(event) { dropped.add(oldest) }
    }

    func finish() {
        events.finish()
    }

    /// Call this after ``finish()``. It gives up on a log handler that is stuck, but not if the task is cancelled.
    func waitUntilLogged(within limit: Duration, on clock: RuntimeClock) async {
        let timeout: Task<Void, Never> = Task { try? await clock.sleep(for: limit) }
        Task { [reporter] in
            await reporter.value
            timeout.cancel()
        }
        await timeout.value
    }

    func log(_ level: Logger.Level, _ message: Logger.Message, _ metadata: Logger.Metadata) {
        logger.log(level: level, message, metadata: metadata)
    }

    /// Runs `acquire` in a span.
    func trace(_ request: LockRequest, _ acquire: () async -> AcquireResult) async -> AcquireResult {
        await withSpan("redis-locks acquire", ofKind: .client) { span in
            if span.isRecording {
                span.attributes["redis_locks.names"] = request.terms.nameStrings.joined(separator: ",")
            }
            let result = await acquire()
            guard span.isRecording else { return result }
            switch result {
            case .granted(let grant):
                span.attributes["redis_locks.fencing_token"] = grant.state.token
                span.attributes["redis_locks.attempts"] = grant.attempts
            case .failed(let error):
                span.recordError(error)
                span.setStatus(SpanStatus(code: .error, message: error.code.description))
            }
            return result
        }
    }

    @inline(never)  // Keeps the async frames of a waiting task small.
    func tell(_ result: AcquireResult, of request: LockRequest, on clock: any TimerScheduler) {
        if metrics.areCollected {
            metrics.acquireTime.recordNanoseconds(clock.now.nanoseconds(since: request.started))
        }
        let names = { Logger.MetadataValue.array(request.terms.names.map { .string($0.string) }) }
        switch result {
        case .granted(let grant):
            if metrics.areCollected { metrics.record(grant) }
            logger.debug(
                "Lock acquired",
                metadata: [
                    "names": names(), "fencing_token": "\(grant.state.token)",
                    "attempts": "\(grant.attempts)", "waited": "\(grant.waited.inSeconds)",
                ])
        case .failed(let error):
            metrics.record(error)
            logger.debug(
                "Lock not acquired",
                metadata: [
                    "names": names(), "code": "\(error.code)", "error": "\(error)",
                ])
        }
    }

    func released(_ names: [LockName], _ result: ReleaseResult, held: @autoclosure () -> Duration) {
        Self.tellRelease(names, result, held: held(), logger, metrics)
    }

    private static func tellRelease(
        _ names: [LockName], _ result: ReleaseResult, held: @autoclosure () -> Duration, _ logger: Logger,
        _ metrics: LockMetrics
    ) {
        if metrics.areCollected { metrics.record(result, held: held()) }
        switch result {
        case .released:
            logger.debug("Lock released", metadata: ["names": .array(names.map { .string($0.string) })])
        case .unknown(let nodes):
            logger.warning(
                "Lock release not confirmed: it expires by itself",
                metadata: [
                    "names": .array(names.map { .string($0.string) }), "nodes": .array(nodes.map { "\($0)" }),
                ])
        // The engine reports a lost lease itself, whenever it detects the loss.
        case .lost, .notHeld: break
        }
    }

    private static func tell(_ event: EngineEvent, _ logger: Logger, _ metrics: LockMetrics) {
        switch event {
        case .node(let node, .connected):
            logger.info("Lock node connected", metadata: ["node": "\(node)"])
        case .node(let node, .disconnected(let reason)):
            // Healthy servers and proxies close idle connections.
            logger.notice("Lock node disconnected", metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .node(let node, .unreachable(let reason)):
            logger.warning("Lock node cannot be reached", metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .node(let node, .refused(let reason)), .node(let node, .loginFailed(let reason)),
            .node(let node, .evicts(let reason)):
            logger.error("Lock node refused", metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .node(let node, .caveat(let caveat)):
            logger.notice("Lock node with a caveat", metadata: ["node": "\(node)", "caveat": "\(caveat)"])
        case .node(let node, .gap(let gap)):
            logger.warning("Lock node is not fully guarded", metadata: ["node": "\(node)", "reason": "\(gap)"])
        case .node(let node, .watchFailed(let reason)):
            metrics.watchFailed(at: node).increment()
            logger.notice(
                "Lock node sends no notifications: waiting tasks poll",
                metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .node(let node, .watchRecovered):
            logger.info("Lock node sends notifications again", metadata: ["node": "\(node)"])
        case .node(let node, .paused(let pause)):
            logger.warning(
                "Lock node grants no new locks for a while, because it may lack locks that are still held",
                metadata: [
                    "node": "\(node)", "remaining": "\(pause.remaining.inSeconds)", "reason": "\(pause.explanation)",
                ])
        case .pauseLeft(let node, let remaining): LockMetrics.pause(at: node, master: "").record(remaining.seconds)
        case .reclaimed: metrics.reclaimed.increment()
        case .node(_, .guardStatus), .node(_, .unconfirmed), .node(_, .reachedProcess), .node(_, .pauseRead): break
        case .node(let node, .movedToOtherCluster(let reason)):
            logger.warning("Lock node leads to another Cluster", metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .renewed(let names, let lag, let took):
            metrics.renewed.increment()
            metrics.renewalLag.recordNanoseconds(lag.nanoseconds)
            metrics.renewalTime.recordNanoseconds(took.nanoseconds)
            logger.trace("Lease renewed", metadata: ["names": .array(names.map { .string($0) })])
        case .renewalFailed(let names, let nodes, let times):
            // The nodes' outcomes are not counted, because those of successful renewals are not.
            metrics.renewalFailed.increment()
            // Only the first failure is a warning, because a lease near its deadline is retried many times a second.
            // A lost connection has its own warning, which need not be repeated for each lease.
            let isNews: Bool = times == 1 && !nodes.allSatisfy(\.outcome.isUnreachable)
            logger.log(
                level: isNews ? .warning : .debug, "Lease renewal failed; trying again until the deadline",
                metadata: ["names": .array(names.map { .string($0) }), "nodes": .array(nodes.map { "\($0)" })])
        case .toldInVain(let names):
            metrics.toldInVain.increment()
            logger.notice(
                "Waiting tasks are notified without a change: is a server's tracking-table-max-keys too small?",
                metadata: ["names": .array(names.map { .string($0) })])
        case .leaseLost(let names, let reason):
            metrics.lost(reason).increment()
            // The program has asked for the shutdown, and is warned if a holder does not react.
            logger.log(
                level: reason == .shutdown ? .notice : .warning, "Lease lost",
                metadata: ["names": .array(names.map { .string($0) }), "reason": "\(reason)"])
        case .leftToExpire(let names):
            logger.warning(
                "Locks are left to expire, because their holders have not released them within `shutdownGrace`",
                metadata: ["names": .array(names.prefix(16).map { .string($0) }), "count": "\(names.count)"])
        case .replanted(let names, let node):
            metrics.replanted(at: node).increment()
            logger.info(
                "Lease written again to a node that did not have it",
                metadata: ["names": .array(names.map { .string($0) }), "node": "\(node)"])
        case .clockStepped(let node, let step):
            metrics.clockStepped(at: node).increment()
            logger.warning(
                "A lock node's clock jumped, or this machine's did",
                metadata: ["node": "\(node)", "by": "\(step.inSeconds)"])
        case .released(let names, let result, let held): tellRelease(names, result, held: held, logger, metrics)
        case .leaseAbandoned(let names):
            // This is the only sign of a lease that was dropped while its work goes on.
            logger.warning(
                "A lease was dropped without release(), so the client releases it",
                metadata: ["names": .array(names.map { .string($0) })])
        }
    }
}

extension NodeReport.Outcome {
    fileprivate var isUnreachable: Bool { if case .unreachable = self { true } else { false } }
}
