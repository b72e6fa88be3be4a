import Logging
import Metrics
import Reactor
import RedisLocks
import Tracing

/// Logs, metrics, spans and the application's observer. Log messages are constant. Their metadata has no holder and no
/// idempotency key, because those may identify a person.
final class Telemetry: Sendable {
    private static let warningInterval: Duration = .seconds(10)
    /// The calls of the sweeper and the feed, for which no buyer has asked.
    private static let ownOperations: Set<String> = ["sweep", "forget", "consume", "events"]

    let logger: Logger
    /// `nil` if the application has passed none.
    let givenLogger: Logger?
    private let observer: (any ReservationObserver)?
    private let clock: RuntimeClock
    private let metrics = ReservationMetrics()
    /// Looked up once, so that a call without a tracer pays only for this flag.
    private let isTracing: Bool = !(InstrumentationSystem.tracer is NoOpTracer)
    private let nextBlockedWarning: OutlinedMutex<ContinuousClock.Instant?> = OutlinedMutex(nil)
    private let nextFallbackWarning: OutlinedMutex<ContinuousClock.Instant?> = OutlinedMutex(nil)

    init(logger: Logger?, observer: (any ReservationObserver)?, clock: RuntimeClock) {
        self.clock = clock
        givenLogger = logger
        self.logger = logger ?? .warnings(label: "reservations")
        self.observer = observer
    }

    /// Runs a call of the public API in a span, if there is a tracer.
    func trace<Value>(
        _ operation: String, by strategy: Strategy? = nil, _ body: () async throws(ReservationError) -> Value
    ) async throws(ReservationError) -> Value {
        guard isTracing else { return try await body() }
        return try await CallSpan.run(operation, strategy: strategy?.name, body)
    }

    // MARK: Reserving

    func claimed(_ claim: Claim, _ result: StrategyResult, by strategy: Strategy, since start: ContinuousClock.Instant)
    {
        observer?.didClaim(claim, result: result, duration: clock.now - start)
        metrics.attempts(by: strategy.name).increment(by: result.attempts)
        fenced(staleFences: result.staleFences, fellBack: result.fellBack, by: strategy)
    }

    /// Reports what went wrong with the distributed lock of a claim or an edit, if anything did.
    func fenced(staleFences: Int, fellBack: Bool, by strategy: Strategy) {
        if staleFences > 0 {
            metrics.staleFences.increment(by: staleFences)
            logger.warning(
                "A row refused a stale fencing token, and was not changed: check for a lost lease, or a Redis that has lost its data",
                metadata: ["strategy": "\(strategy.name)", "refused": "\(staleFences)"])
        }
        if fellBack {
            metrics.fallbacks(of: strategy.name).increment()
            guard isDue(nextFallbackWarning) else { return }
            logger.warning(
                "Reserving without the distributed lock: it is not to be had",
                metadata: ["strategy": "\(strategy.name)"])
        }
    }

    private func isDue(_ warning: borrowing OutlinedMutex<ContinuousClock.Instant?>) -> Bool {
        warning.withLock { next in
            if let next, clock.now < next { return false }
            next = clock.now + Self.warningInterval
            return true
        }
    }

    /// Warns, at a limited rate, that a claim or an edit has waited in vain for its buckets.
    ///
    /// - Parameter reason: the error's message, which names the lock and its holder if they are known.
    func blocked(_ wanted: [Bucket], by strategy: Strategy, _ reason: String) {
        guard isDue(nextBlockedWarning) else { return }
        let buckets: Logger.MetadataValue = .array(wanted.map { "\($0)" })
        logger.warning(
            "Buyers get `busy`, because a bucket is blocked or the store is overloaded",
            metadata: ["buckets": buckets, "strategy": "\(strategy.name)", "reason": "\(reason)"])
    }

    func reserved(
        _ reservation: Reservation, by strategy: Strategy, attempts: Int, since start: ContinuousClock.Instant
    ) {
        CallSpan.current?.record(outcome: "held")
        metrics.outcome("reserve", "held", strategy: strategy.name).increment()
        recordTime("reserve", since: start)
        logger.debug(
            "Reserved",
            metadata: [
                "reservation": "\(reservation.id)", "lines": "\(reservation.lines.count)",
                "strategy": "\(strategy.name)", "attempts": "\(attempts)",
            ])
    }

    func replayed(_ operation: String, by strategy: Strategy? = nil, since start: ContinuousClock.Instant) {
        observer?.didReplay(operation: operation)
        CallSpan.current?.record(outcome: "replayed")
        metrics.outcome(operation, "replayed", strategy: strategy?.name ?? "").increment()
        recordTime(operation, since: start)
        logger.debug("Answered a repeated request", metadata: ["operation": "\(operation)"])
    }

    // MARK: Everything else

    func resolved(_ operation: String, _ reservation: Reservation, since start: ContinuousClock.Instant) {
        metrics.outcome(operation, "done").increment()
        recordTime(operation, since: start)
        logger.debug(
            "Reservation changed",
            metadata: [
                "operation": "\(operation)", "reservation": "\(reservation.id)",
                "state": "\(reservation.state.rawValue)",
            ])
    }

    func done(_ operation: String, since start: ContinuousClock.Instant) {
        metrics.outcome(operation, "done").increment()
        recordTime(operation, since: start)
    }

    func expired(_ count: Int) {
        guard count > 0 else { return }
        metrics.expired.increment(by: count)
        logger.debug("Holds expired", metadata: ["count": "\(count)"])
    }

    /// Records a request that ended with an error. Errors that buyers cause are logged at the debug level, and those
    /// that need an operator at higher levels.
    func refused(
        _ operation: String, _ error: ReservationError, by strategy: Strategy? = nil,
        since start: ContinuousClock.Instant
    ) {
        metrics.outcome(operation, error.outcome, strategy: strategy?.name ?? "").increment()
        recordTime(operation, since: start)
        logger.log(
            level: error.code.logLevel,
            Self.ownOperations.contains(operation) ? "A call to the store has failed" : "Reservation request refused",
            metadata: [
                "operation": "\(operation)", "code": "\(error.code.name)", "attempts": "\(error.attempts)",
                "error": "\(error.message)",
            ])
    }

    private func recordTime(_ operation: String, since start: ContinuousClock.Instant) {
        metrics.time(operation).recordNanoseconds((clock.now - start).nanoseconds)
    }
}

extension ReservationError.Code {
    fileprivate var logLevel: Logger.Level {
        switch self {
        case .misconfigured, .failed: .error
        case .outcomeUnknown, .unavailable: .warning
        case .busy: .info
        default: .debug
        }
    }
}
