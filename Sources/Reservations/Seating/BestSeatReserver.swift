import Reactor
import RedisLocks

/// Holds the best seats: it chooses a block, makes an ordinary claim of it, and chooses again if somebody else was faster.
final class BestSeatReserver: Sendable {
    private static let maximumTries: Int = 24
    /// The cache is limited because buyers can send arbitrary names. An evicted hall is read again when it is needed.
    private static let maximumHalls: Int = 256

    private let caller: StoreCaller
    private let reserver: Reserver
    private let halls: OutlinedMutex<[Bucket: Hall]> = OutlinedMutex([:])
    /// A caller never joins a read that has already begun, so a refusal was true at some moment during its call.
    private let batcher: Batcher<Hall, BestSeats, Result<Hall.Choice, StoreError>>

    init(caller: StoreCaller, reserver: Reserver) {
        self.caller = caller
        self.reserver = reserver
        batcher = Batcher(clock: caller.clock) { _ in
            BatchLimits(stallTime: caller.configuration.stallTime)
        } work: { hall, members, _ in
            await hall.choose(for: members)
        }
    }

    /// - Parameter probe: a claim with the request's holder, durations and key, for a seat that does not exist.
    func reserve(_ request: BestSeats, as probe: Claim, by strategy: Strategy) async throws(ReservationError)
        -> Reservation
    {
        let start = caller.clock.now
        let hall = self.hall(of: request.item, in: try caller.store(as: (any SeatingStore).self))
        var attempts = 0
        for round in 1...Self.maximumTries {
            // Repeatedly losing the race suggests that the cached hall has missed a change.
            if round.isMultiple(of: 6) { hall.invalidate() }
            switch try await choose(request, in: hall) {
            case .seats(let labels):
                let decision = try await claim(labels, in: hall, as: probe, by: strategy)
                attempts += decision.attempts
                guard !decision.outcome.isLostRace else { continue }
                return try await reserver.answer(
                    decision.outcome, to: probe, by: strategy, attempts: attempts, since: start)
            case .claimed:
                // The calls that have chosen the last seats may be waiting for Redis, and a repetition need not.
                if round == Self.maximumTries, let outcome = await reserver.storedOutcome(of: probe) {
                    return try await reserver.answer(
                        outcome, to: probe, by: strategy, attempts: attempts + 1, since: start)
                }
                guard await BackOff.calls.wait(failures: round, on: caller.clock) else {
                    throw ReservationError(.cancelledBeforeSending, attempts: attempts)
                }
            case .refused(let error):
                // Check the key after the seats, because an earlier call with this key may have taken the last block.
                let decision = try await reserver.decide(probe, by: .atomic)
                if case .short = decision.outcome { throw error }
                return try await reserver.answer(
                    decision.outcome, to: probe, by: strategy, attempts: attempts + 1, since: start)
            }
        }
        throw .busy(attempts: max(attempts, 1), strategy: strategy.name)
    }

    private func hall(of item: String, in store: any SeatingStore) -> Hall {
        halls.withLock { halls in
            if let known = halls[.counted(item)] { return known }
            if halls.count >= Self.maximumHalls, let other = halls.keys.randomElement() { halls[other] = nil }
            let hall = Hall(item, in: store)
            halls[.counted(item)] = hall
            return hall
        }
    }

    private func choose(_ request: BestSeats, in hall: Hall) async throws(ReservationError) -> Hall.Choice {
        try await caller.withRetry { () async throws(StoreError) in
            try await (batcher.submit(request, key: hall) ?? .failure(.cancelledBeforeSending)).get()
        }
    }

    private func claim(_ labels: [String], in hall: Hall, as probe: Claim, by strategy: Strategy)
        async throws(ReservationError)
        -> Reserver.Decision
    {
        let item = probe.cart.lines[0].bucket.item
        let claim = probe.with(Cart(trusted: labels.map { Line(.seat(item, $0)) }))
        var taken: [String] = []
        var isConflict = false
        var isOffSale = false
        defer { hall.release(labels, taken: taken, isConflict: isConflict, isOffSale: isOffSale) }
        let decision = try await reserver.decide(claim, by: strategy)
        isConflict = decision.outcome.isLostRace
        if case .held = decision.outcome { taken = labels }
        if case .short(let shortages) = decision.outcome {
            taken = isConflict ? shortages.map(\.bucket.label) : []
            isOffSale = shortages.contains { $0.restriction == .closed }
        }
        return decision
    }
}

extension ClaimOutcome {
    /// Whether another buyer was faster, so that a claim for other seats may succeed.
    fileprivate var isLostRace: Bool {
        switch self {
        case .short(let shortages): shortages.allSatisfy { $0.restriction == nil }
        case .versionConflict, .staleFence: true
        case .held, .replayed, .holdLimit, .key: false
        }
    }
}
