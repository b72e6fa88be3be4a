/// Makes holds: from a claim to the buyer's answer.
final class Reserver: Sendable {
    typealias Decision = (outcome: ClaimOutcome, attempts: Int)

    let soldOut: SoldOutCheck
    let alternatives: SeatAlternatives
    private let caller: StoreCaller
    /// `nil` for a store that takes no batches.
    private let commit: (claims: GroupCommit<Claim, StrategyResult>, store: any BatchingStore)?

    init(caller: StoreCaller) {
        self.caller = caller
        soldOut = SoldOutCheck(store: caller.store)
        alternatives = SeatAlternatives(store: caller.store)
        commit = (caller.store as? any BatchingStore).map { (GroupCommit { $0.cart.buckets }, $0) }
    }

    var waitingCount: Int { commit?.claims.waitingCount ?? 0 }

    /// For a strategy without a waiting line.
    func reserve(_ claim: Claim, by strategy: Strategy) async throws(ReservationError) -> Reservation {
        let start = ContinuousClock.now
        let decision = try await decide(claim, by: strategy)
        return try await answer(decision.outcome, to: claim, by: strategy, attempts: decision.attempts, since: start)
    }

    /// Asks the store until the claim's outcome is final.
    func decide(_ claim: Claim, by strategy: Strategy) async throws(ReservationError) -> Decision {
        // A refusal that a read proves is final, and so is its error.
        let readsFirst = strategy.readsFirst || soldOut.expectsShortage(of: claim.cart)
        if readsFirst, let result = await readRefusal(of: claim, by: strategy) {
            switch result.outcome {
            case .success(let refusal): return (refusal, 1)
            case .failure(let error): throw ReservationError(error, attempts: result.attempts)
            }
        }
        var retry = caller.makeRetry()
        do throws(StoreError) {
            // The strategy repeats what was busy. A further round finds what the first has done by the claim's id.
            let outcome: ClaimOutcome = try await retry.run(repeatsBusy: false, refusal: \.refusal) { attempts in
                let outcome = await send(claim, by: strategy, &attempts)
                guard case .success(.key(.inProgress)) = outcome, await leaveLine(claim) else { return outcome }
                return await send(claim, by: strategy, &attempts)
            }
            return (outcome, retry.attempts)
        } catch {
            throw retry.explain(error)
        }
    }

    /// Turns a final outcome into the call's result, and reports a success.
    func answer(
        _ outcome: ClaimOutcome, to claim: Claim, by strategy: Strategy, attempts: Int,
        since start: ContinuousClock.Instant
    ) async throws(ReservationError) -> Reservation {
        let reservation = try await reservation(
            from: outcome, seats: claim.cart.seats, strategy: strategy.name, attempts: attempts)
        if case .held = outcome {
            caller.telemetry.reserved(reservation, by: strategy, attempts: attempts, since: start)
        } else {
            caller.telemetry.replayed("reserve", by: strategy, since: start)
        }
        return reservation
    }

    /// `nil` when the claim has to be made.
    func readRefusal(of claim: Claim, by strategy: Strategy) async -> StrategyResult? {
        let start = ContinuousClock.now
        guard let result = await soldOut.refusal(of: claim) else { return nil }
        caller.telemetry.claimed(claim, result, by: strategy, since: start)
        return result
    }

    /// What a claim's outcome is to its buyer, under every strategy.
    ///
    /// - Parameter seats: those of the request, which are no alternatives.
    func reservation(
        from outcome: ClaimOutcome, seats: [Bucket], strategy: String, attempts: Int
    ) async throws(ReservationError) -> Reservation {
        switch outcome {
        case .held(let reservation): return reservation
        case .replayed(let reservation): return try await caller.successor(of: reservation) ?? reservation
        case .short(let shortages):
            throw .shortage(
                shortages, alternatives: await alternatives.find(for: shortages, asked: seats), attempts: attempts)
        case .holdLimit(let current):
            throw .holdLimit(caller.configuration.limits.liveHoldsPerHolder, current, attempts)
        case .versionConflict, .staleFence: throw .busy(attempts: attempts, strategy: strategy)
        case .key(let problem): throw .keyProblem(problem, attempts: attempts)
        }
    }

    private func send(_ claim: Claim, by strategy: Strategy, _ attempts: inout Int) async -> Result<
        ClaimOutcome, StoreError
    > {
        let start = ContinuousClock.now
        let result: StrategyResult =
            if let batching = strategy.batching {
                await batching.claim(claim, in: caller.store, through: commit)
            } else {
                await strategy.implementation.claim(claim, in: caller.store)
            }
        attempts += result.attempts
        caller.telemetry.claimed(claim, result, by: strategy, since: start)
        if case .success(let outcome) = result.outcome { soldOut.note(outcome) }
        return result.outcome
    }

    /// The request may wait in a line that the item had under another configuration. Perhaps nobody serves that line any more, and
    /// the key would be in use for ever. So take the request out of it; if it had its turn just now, the next claim finds that.
    ///
    /// - Returns: whether it was in a line.
    private func leaveLine(_ claim: Claim) async -> Bool {
        // After a failure the key is still in use, and the caller is told to come again.
        (try? await (caller.store as? any QueueingReservationStore)?.withdraw(claim.name, asker: nil)) != nil
    }
}
