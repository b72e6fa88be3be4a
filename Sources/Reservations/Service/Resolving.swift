/// One request that ends, extends or changes a reservation, from the store's outcome to its answer.
struct Resolving {
    let operation: String
    let service: ReservationService
    /// Those that a change asks for. Alternatives are offered for them.
    var seats: [Bucket] = []

    func run(
        _ id: ReservationID, _ body: @escaping @Sendable (ReservationID) async throws(StoreError) -> ResolutionOutcome
    ) async throws(ReservationError) -> Reservation {
        try await service.call(operation) { () async throws(ReservationError) in
            let start = ContinuousClock.now
            let ask = { (id: ReservationID) async throws(ReservationError) in
                try await service.changing(unless: \.isRefusal) { () async throws(StoreError) in try await body(id) }
            }
            var asked = try await ask(id)
            // Units may still be counted as held by expired holds: end those, then ask again.
            var looks = Looks()
            while case .short(let shortages) = asked.answer, await service.reaper.mayFindMore(shortages, &looks) {
                let before = asked.attempts
                asked = try await ask(id)
                asked.attempts += before
            }
            // The hold may have been replaced by a late confirmation whose answer got lost: go on with the new one.
            if case .conflict(let found) = asked.answer, let successor = try await service.successor(of: found) {
                asked = try await ask(successor.id)
            }
            return try await reservation(from: asked, since: start)
        }
    }

    private func reservation(
        from asked: ReservationService.Asked<ResolutionOutcome>, since start: ContinuousClock.Instant
    ) async throws(ReservationError) -> Reservation {
        switch asked.answer {
        case .done(let reservation):
            service.observer.resolved(operation, reservation, since: start)
            return reservation
        case .repeated(let reservation):
            service.observer.replayed(operation, since: start)
            return reservation
        case .conflict(let reservation): throw .conflict(reservation, operation, attempts: asked.attempts)
        case .extensionLimit(let reservation) where asked.wasInDoubt:
            // An earlier round of this request may have extended the hold to its hard deadline: that is a success.
            service.observer.replayed(operation, since: start)
            return reservation
        case .extensionLimit(let reservation):
            throw ReservationError(
                .extensionLimit(hardDeadline: reservation.hardDeadline),
                "Reservation \(reservation.id) is held for as long as it may be.",
                attempts: asked.attempts)
        case .short(let shortages):
            let alternatives = seats.isEmpty ? [] : await service.alternatives(to: shortages, asked: seats)
            throw .shortage(shortages, alternatives: alternatives, attempts: asked.attempts)
        case .notFound: throw .notFound(attempts: asked.attempts)
        case .key(let problem): throw .keyProblem(problem, attempts: asked.attempts)
        }
    }

}

extension ReservationStore {
    /// The reservation that a late confirmation made in place of an expired hold; `nil` if there is none.
    func successor(of hold: Reservation) async throws(StoreError) -> Reservation? {
        hold.state == .expired ? try await reservation(hold.id.replacement, holder: hold.holder) : nil
    }
}
