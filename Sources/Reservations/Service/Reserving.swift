/// One request to reserve that waits in no line, from its claim to its answer.
struct Reserving {
    let claim: Claim
    let strategy: Strategy
    let service: ReservationService

    func run() async throws(ReservationError) -> Reservation {
        let start = ContinuousClock.now
        // The strategy repeats what was busy: only a doubt is a reason for another round, which finds the first by the claim's id.
        let asked = try await service.rounds(repeatsBusy: false, unless: \.isRefusal, round)
        let reservation = try await service.reservation(
            from: asked.answer, seats: claim.cart.seats, strategy: strategy.name, attempts: asked.attempts)
        if case .held = asked.answer {
            service.observer.reserved(reservation, by: strategy, attempts: asked.attempts, since: start)
        } else {
            service.observer.replayed("reserve", by: strategy, since: start)
        }
        return reservation
    }

    /// Expired holds may still be counted: ends them and asks again, instead of waiting for the sweeper.
    private func round(_ attempts: inout Int) async -> Result<ClaimOutcome, StoreError> {
        if let result = await read() {
            attempts += result.attempts
            service.observer.claimed(result, by: strategy)
            return result.outcome
        }
        var looks = Looks()
        var hasLeftLine = false
        while true {
            let result = await strategy.implementation.claim(claim, in: service.store)
            attempts += result.attempts
            service.observer.claimed(result, by: strategy)
            guard case .success(let outcome) = result.outcome else { return result.outcome }
            service.reads.note(outcome)
            if outcome == .key(.inProgress), !hasLeftLine {
                hasLeftLine = await leaveLine()
                if hasLeftLine { continue }
            }
            guard case .short(let shortages) = outcome, await service.reaper.mayFindMore(shortages, &looks) else {
                return result.outcome
            }
        }
    }

    /// `nil` when the claim has to be made.
    private func read() async -> StrategyResult? {
        guard strategy.readsFirst || service.reads.expectsShortage(of: claim.cart) else { return nil }
        do throws(StoreError) {
            return try await service.reads.refusal(of: claim).map { StrategyResult(.success($0), attempts: 1) }
        } catch {
            return StrategyResult(.failure(error), attempts: error.attempts)
        }
    }

    /// The request may wait in a line that the item had under another configuration. Perhaps nobody serves that line any more, and
    /// the key would be in use for ever. So take the request out of it; if it had its turn just now, the next claim finds that.
    ///
    /// - Returns: whether it was in a line.
    private func leaveLine() async -> Bool {
        // After a failure the key is still in use, and the caller is told to come again.
        (try? await service.queueingStore?.withdraw(claim.name, asker: nil)) != nil
    }
}

extension ReservationService {
    /// What a claim's outcome is to its buyer, under every strategy.
    ///
    /// - Parameter seats: those of the request, which are no alternatives.
    func reservation(
        from outcome: ClaimOutcome, seats: [Bucket], strategy: String, attempts: Int
    ) async throws(ReservationError) -> Reservation {
        switch outcome {
        case .held(let reservation): return reservation
        case .replayed(let reservation): return try await successor(of: reservation) ?? reservation
        case .short(let shortages):
            throw .shortage(
                shortages, alternatives: await alternatives(to: shortages, asked: seats), attempts: attempts)
        case .holdLimit(let current): throw .holdLimit(configuration.limits.liveHoldsPerHolder, current, attempts)
        case .versionConflict, .staleFence: throw .busy(attempts: attempts, strategy: strategy)
        case .key(let problem): throw .keyProblem(problem, attempts: attempts)
        }
    }
}
