/// Finds, ends, extends and changes reservations: from the store's outcome to the caller's answer. Its callers set the deadline.
final class Resolver: Sendable {
    /// The raw values are labels of metrics.
    enum Operation: String {
        case confirm, cancel, `return`, extend, change, exchange
        case partialReturn = "partial-return"
        case editCart = "edit-cart"
        case editSale = "edit-sale"

        var promisesHold: Bool { self == .extend || self == .change }
        var editsSale: Bool { [.return, .partialReturn, .exchange, .editSale].contains(self) }

        init(_ kind: Resolution.Kind) {
            switch kind {
            case .confirm: self = .confirm
            case .cancel: self = .cancel
            case .return: self = .return
            }
        }
    }

    private let caller: StoreCaller
    private let alternatives: SeatAlternatives
    /// `nil` for a store that takes no batches.
    private let batcher: ResolutionBatcher?

    init(caller: StoreCaller, alternatives: SeatAlternatives, turnsOfOthers: @escaping TurnsOfOthers) {
        self.caller = caller
        self.alternatives = alternatives
        batcher = (caller.store as? any BatchingStore).map {
            ResolutionBatcher(store: $0, stallTime: caller.configuration.stallTime, turnsOfOthers: turnsOfOthers)
        }
    }

    var waitingCount: Int { batcher?.waitingCount ?? 0 }
    var turns: TurnPolicy? { batcher?.turns }

    /// The reservation, or the one that a late confirmation made in its place. Anybody's when `holder` is `nil`.
    func find(_ id: ReservationID, holder: String?) async throws(ReservationError) -> Reservation? {
        guard let found = try await caller.reservation(id, holder: holder) else { return nil }
        return try await caller.successor(of: found) ?? found
    }

    func existing(_ id: ReservationID, holder: String?) async throws(ReservationError) -> Reservation {
        guard let found = try await find(id, holder: holder) else { throw .notFound(attempts: 1) }
        return found
    }

    /// With `countsSeats`, taken seats are reported as `outOfStock`, which says whether and when they may come free.
    ///
    /// - Parameters:
    ///   - known: the reservation, if the caller has just read it.
    ///   - followsOrder: whether to go on with the order's last reservation if this one has been replaced.
    func resolve(
        _ kind: Resolution.Kind, _ id: ReservationID, holder: String, key: String?, actor: String,
        countsSeats: Bool = false, known: Reservation? = nil, followsOrder: Bool = false
    ) async throws(ReservationError) -> Reservation {
        let builder = RequestBuilder(configuration: caller.configuration)
        let request: RequestName? =
            kind == .return
            ? builder.resolution(kind, of: id, holder: holder, key: key, actor: actor).request?.name : nil
        return try await decide(
            Operation(kind), on: id, seats: [], hasKey: key != nil, payment: kind == .confirm ? key : nil,
            countsSeats: countsSeats, followsOrder: followsOrder, onlyRepeating: request
        ) { (id, grouping) -> GroupedAttempt<ResolutionBatcher.Answer> in
            let resolution = builder.resolution(kind, of: id, holder: holder, key: key, actor: actor)
            // A batch overwrites this with its own size.
            CallSpan.current?.record(batchSize: 1)
            let buckets: [Bucket]? = known?.state == .held && known?.id == id ? known?.lines.map(\.bucket) : nil
            if let batcher { return await batcher.resolve(resolution, buckets: buckets, grouping: grouping) }
            return await .alone { () async throws(StoreError) in try await caller.store.resolve(resolution) }
        }
    }

    /// - Parameter followsOrder: whether to go on with the order's last reservation if this one has been replaced.
    func extend(_ change: HoldExtension, followsOrder: Bool) async throws(ReservationError) -> Reservation {
        try await decide(
            .extend, on: change.id, seats: [], hasKey: change.request != nil, followsOrder: followsOrder,
            onlyRepeating: nil
        ) { id, _ in
            await Result { () async throws(StoreError) in
                try await caller.store.extend(
                    HoldExtension(id: id, holder: change.holder, ttl: change.ttl, request: change.request))
            }
        }
    }

    /// - Parameters:
    ///   - seats: those that a change asks for. Alternatives are offered for them.
    ///   - kept: the lines that a change begins with, for the sentence of its refusal.
    func edit<Try: Attempt>(
        _ operation: Operation, on id: ReservationID, seats: [Bucket], kept: [Line],
        _ attempt: (ReservationID, Grouping) async -> Try
    ) async throws(ReservationError) -> Reservation where Try.Outcome == ResolutionOutcome {
        do {
            return try await decide(operation, on: id, seats: seats, hasKey: true, onlyRepeating: nil, attempt)
        } catch {
            throw error.keeping(kept)
        }
    }

    /// - Parameter request: if given, a reservation that another request has ended in the same way is a conflict, not a
    ///   repetition. Otherwise two returns of the same units would both be refunded.
    private func decide<Try: Attempt>(
        _ operation: Operation, on id: ReservationID, seats: [Bucket], hasKey: Bool, payment: String? = nil,
        countsSeats: Bool = false, followsOrder: Bool = false, onlyRepeating request: RequestName?,
        _ attempt: (ReservationID, Grouping) async -> Try
    ) async throws(ReservationError) -> Reservation where Try.Outcome == ResolutionOutcome {
        let start = caller.clock.now
        var retry = caller.makeRetry()
        func send(_ id: ReservationID) async throws(ReservationError) -> ResolutionOutcome {
            let result = await retry.run(refusal: \.refusal) { await attempt(id, $0) }
            return try result.mapError(retry.explain).get()
        }
        var outcome = try await send(id)
        // A copy of `retry` reads, so that a failure keeps the doubt about earlier attempts.
        func read(_ id: ReservationID, holder: String?) async throws(ReservationError) -> Reservation? {
            var reader: Retry = retry
            return try await reader.call { () async throws(StoreError) in
                try await caller.store.reservation(id, holder: holder)
            }
        }
        func last(after reservation: Reservation) async throws(ReservationError) -> Reservation {
            var reader: Retry = retry
            return try await reader.call { () async throws(StoreError) in try await caller.last(after: reservation) }
        }
        while followsOrder, case .conflict(let found) = outcome {
            let present: Reservation = try await last(after: found)
            guard present.id != found.id else { break }
            outcome = try await send(present.id)
        }
        // The hold may have been replaced by a late confirmation whose answer got lost: go on with the new one.
        if !followsOrder, case .conflict(let found) = outcome, found.state == .expired,
            let successor = try await read(found.id.replacement, holder: found.holder)
        {
            outcome = try await send(successor.id)
        }
        if case .repeated(let found) = outcome, let request {
            let isKnown = try await retry.call { () async throws(StoreError) in
                try await caller.store.hasRequest(request)
            }
            if !isKnown { outcome = .conflict(found) }
        }
        if retry.wasInDoubt, outcome.refusal != nil {
            // An erasure forgets the holder's keys, and hides the reservation from that holder.
            if let found = try await read(id, holder: nil), found.holder.hasPrefix(HolderEraser.pseudonymPrefix) {
                guard let payment, found.reference == payment else {
                    throw retry.inconclusive(
                        because: "The holder is erased, so an operator must look the reservation up.")
                }
                outcome = .repeated(found)
            }
            if !hasKey, case .conflict(let found) = outcome, Self.mayFollow(operation, found) {
                throw retry.inconclusive(because: "The reservation is \(found.state) now.")
            }
        }
        let attempts = retry.attempts
        switch outcome {
        case .done(let reservation):
            caller.telemetry.resolved(operation.rawValue, reservation, since: start)
            return reservation
        // After a lost answer, this request may have extended the hold to its hard deadline itself: that is a success.
        case .extensionLimit(let reservation) where retry.wasInDoubt, .repeated(let reservation):
            let checksOrder: Bool = operation.promisesHold && !retry.wasInDoubt
            let present: Reservation = checksOrder || followsOrder ? try await last(after: reservation) : reservation
            let isKept: Bool = operation == .extend ? present.state == .held : present.isLive
            if checksOrder, !isKept { throw .ended(reservation, as: present) }
            caller.telemetry.replayed(operation.rawValue, since: start)
            return followsOrder ? present : reservation
        case .conflict(let reservation): throw .conflict(reservation, operation.rawValue, attempts: attempts)
        case .extensionLimit(let reservation):
            throw ReservationError(
                .extensionLimit(hardDeadline: reservation.hardDeadline),
                "Reservation \(reservation.id) cannot be extended, because it is already held until its hard deadline.",
                attempts: attempts)
        case .short(let shortages):
            let others = seats.isEmpty ? [] : await alternatives.find(for: shortages, asked: seats)
            throw .shortage(shortages, alternatives: others, countsSeats: countsSeats, attempts: attempts)
        case .notFound: throw .notFound(attempts: attempts)
        case .key(let problem): throw .keyProblem(problem, attempts: attempts)
        }
    }

    /// Whether the reservation can have reached its state after that operation, without a key, has succeeded.
    private static func mayFollow(_ operation: Operation, _ found: Reservation) -> Bool {
        operation == .extend || (operation == .confirm && found.storedState == .returned && found.reference == nil)
    }
}
