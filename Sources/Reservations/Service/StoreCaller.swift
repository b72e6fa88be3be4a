import Reactor

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Runs the calls of the public API against the store, with their deadlines and retries.
final class StoreCaller: Sendable {
    let store: any ReservationStore
    let configuration: ReservationService.Configuration
    let telemetry: Telemetry
    let clock: RuntimeClock
    private let reaper: Reaper
    private let timer: DeadlineTimer
    /// `nil` for a store without orders.
    let orderReader: OrderReader?

    init(store: any ReservationStore, configuration: ReservationService.Configuration, telemetry: Telemetry) {
        self.store = store
        self.configuration = configuration
        self.telemetry = telemetry
        clock = .of(store)
        timer = DeadlineTimer(clock: clock)
        reaper = Reaper(store: store, telemetry: telemetry, stallTime: configuration.stallTime)
        orderReader = (store as? any OrderStore).map { OrderReader(store: $0, stallTime: configuration.stallTime) }
    }

    var waitingReaders: Int { orderReader?.waitingCount ?? 0 }

    /// The store's time of day, as far as this process knows it.
    var storeTime: Date {
        (store as? any DatedStore)?.date ?? Date(timeIntervalSince1970: Double(clock.wallTime) / 1_000)
    }

    var pastNights: PastNights {
        PastNights(at: configuration.allowsPastNights ? nil : storeTime.timeIntervalSince1970)
    }

    /// Runs a call of the public API under one deadline and one span, and logs and counts its error.
    ///
    /// - Parameters:
    ///   - wait: the strategy's longest configured wait for a row, a lock or a turn, or `nil` if that is unknown.
    ///   - isLimited: `false` for work that grows with the store.
    ///   - isTraced: `false` for polling, which would fill a tracer with spans.
    func withDeadline<Value: Sendable>(
        _ operation: String, by strategy: Strategy? = nil, wait: Duration? = .zero, isLimited: Bool = true,
        isTraced: Bool = true, _ body: @escaping @Sendable () async throws(ReservationError) -> Value
    ) async throws(ReservationError) -> Value {
        let start = clock.now
        let limit: Duration? = timeLimit(wait: wait)
        func run() async throws(ReservationError) -> Value {
            guard isLimited, let limit else { return try await body() }
            let grace: Duration = configuration.fixedTimers.deadlineGrace
            return try await Deadline.run(within: limit, grace: grace, on: timer, body)
        }
        do throws(ReservationError) {
            return isTraced ? try await telemetry.trace(operation, by: strategy, run) : try await run()
        } catch {
            telemetry.refused(operation, error, by: strategy, since: start)
            throw error
        }
    }

    /// Ends a call that keeps asking the application's closure again. No single deadline covers such a call.
    func requireTimeForAnotherRound(since start: ContinuousClock.Instant, wait: Duration = .zero)
        throws(ReservationError)
    {
        guard let limit = timeLimit(wait: wait), clock.now - start >= limit else { return }
        throw ReservationError(
            .busy,
            "Another request was faster each time that your closure ran, and the call has exceeded its `timeout` of \(limit). "
                + "Nothing was changed. Repeat it with the same arguments.", retryAfter: RetryAdvice.busy(attempts: 1))
    }

    private func timeLimit(wait: Duration?) -> Duration? {
        let usual = max(.seconds(20), configuration.settlingPatience, store.settlingTime)
        return configuration.timeout ?? wait.map { max($0, usual) + .seconds(10) }
    }

    /// Creates a retry loop for a request that may be refused, or whose attempts are reported.
    func makeRetry(maximumTries: Int = 5) -> Retry {
        let limits = RetryPolicy.Limits(
            maximumTries: maximumTries, maximumRounds: 5, settlingTime: store.settlingTime,
            maximumSettlingWait: configuration.settlingPatience)
        return Retry(limits: limits, clock: clock, reaper: reaper)
    }

    /// Whether a request with this key has had an effect, or has been in a waiting line.
    func isKnown(_ request: RequestKey) async throws(ReservationError) -> Bool {
        try await withRetry { () async throws(StoreError) in try await store.hasRequest(request.name) }
    }

    /// Calls the store, and again if it was busy or the answer got lost. So `body` must be safe to repeat.
    func withRetry<Answer>(_ body: () async throws(StoreError) -> Answer) async throws(ReservationError) -> Answer {
        var retry = makeRetry()
        return try await retry.call(body)
    }

    /// Runs a call of the public API that consists of one request to the store, with a deadline and retries.
    func query<Answer: Sendable>(
        _ operation: String, isLimited: Bool = true, isTraced: Bool = true,
        _ body: @escaping @Sendable () async throws(StoreError) -> Answer
    ) async throws(ReservationError) -> Answer {
        try await withDeadline(operation, isLimited: isLimited, isTraced: isTraced) {
            () async throws(ReservationError) in
            try await self.withRetry(body)
        }
    }

    /// Casts the store to the protocol of an optional feature, and throws if it does not conform.
    func store<Store>(as type: Store.Type) throws(ReservationError) -> Store {
        guard let store = store as? Store else { throw Self.missingConformance(to: type) }
        return store
    }

    func requireOrderReader() throws(ReservationError) -> OrderReader {
        guard let orderReader else { throw Self.missingConformance(to: (any OrderStore).self) }
        return orderReader
    }

    private static func missingConformance(to type: Any.Type) -> ReservationError {
        ReservationError(
            .misconfigured,
            "This call needs a store that conforms to `\(type)`. If you wrap the store, the wrapper must conform too.")
    }

    /// Reads one reservation. Anybody's when `holder` is `nil`.
    func reservation(_ id: ReservationID, holder: String?) async throws(ReservationError) -> Reservation? {
        try await withRetry { () async throws(StoreError) in try await store.reservation(id, holder: holder) }
    }

    /// The reservation that a late confirmation made in place of an expired hold; `nil` if there is none.
    func successor(of hold: Reservation) async throws(ReservationError) -> Reservation? {
        guard hold.state == .expired else { return nil }
        return try await reservation(hold.id.replacement, holder: hold.holder)
    }

    /// Reads the order of any of its ids. Anybody's when `holder` is `nil`.
    func order(of id: ReservationID, holder: String?) async throws(ReservationError) -> Order {
        let reader: OrderReader = try requireOrderReader()
        let found: Order? = try await withRetry { () async throws(StoreError) in try await reader.order(of: id) }
        guard let found, found.current.belongs(to: holder) else { throw .notFound(attempts: 1) }
        return found
    }

    /// Returns the last reservation of this one's order. It reads nothing if this one cannot have a successor.
    func last(after reservation: Reservation) async throws(StoreError) -> Reservation {
        var last: Reservation = reservation
        while let next = last.link.next {
            if let orderReader { return try await orderReader.order(of: last.id)?.current ?? last }
            guard let found = try await store.reservation(next, holder: nil) else { break }
            last = found
        }
        return last
    }

    /// Like ``last(after:)``, with retries.
    func latest(after reservation: Reservation) async throws(ReservationError) -> Reservation {
        try await withRetry { () async throws(StoreError) in try await last(after: reservation) }
    }
}
