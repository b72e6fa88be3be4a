/// Makes holds: from a claim to the buyer's answer.
final class Reserver: Sendable {
    typealias Decision = (outcome: ClaimOutcome, attempts: Int)

    let soldOut: SoldOutCheck
    let alternatives: SeatAlternatives
    private let caller: StoreCaller
    /// `nil` for a store that takes no batches.
    private let commit: (claims: GroupCommit<StrategyKey, Claim, StrategyResult>, store: any BatchingStore)?

    /// Only the claims of one instance share a batch.
    private struct StrategyKey: Hashable {
        let strategy: any BuiltInStrategy

        static func == (left: Self, right: Self) -> Bool { left.strategy === right.strategy }
        func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(strategy)) }
    }

    init(caller: StoreCaller) {
        let stallTime = caller.configuration.stallTime
        self.caller = caller
        soldOut = SoldOutCheck(store: caller.store, stallTime: stallTime)
        alternatives = SeatAlternatives(store: caller.store, stallTime: stallTime)
        commit = (caller.store as? any BatchingStore).map { store in
            let claims = GroupCommit<StrategyKey, Claim, StrategyResult>(
                store: store, stallTime: stallTime, buckets: { $0.cart.buckets },
                maximumBuckets: { $0.strategy.maximumBatchBuckets },
                mayTakeTurns: { $0.strategy.mayTakeTurns(in: store) },
                work: { key, members, mode in
                    let batch = ClaimBatch(members: members, store: store, mode: mode, stallTime: stallTime)
                    return await key.strategy.attempt(batch)
                })
            return (claims, store)
        }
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
        let start = ContinuousClock.now
        // A user's strategy repeats by itself what was busy. After a lost answer, the claim's id finds what was done.
        var retry = caller.makeRetry(maximumTries: strategy.builtIn?.maximumTries ?? 1)
        let result = await retry.claim { grouping in
            let result = await send(claim, by: strategy, grouping)
            guard case .success(.key(.inProgress)) = result.outcome, await leaveLine(claim) else { return result }
            var second = await send(claim, by: strategy, grouping)
            second.answer = second.answer.following(result.answer)
            return second
        }
        caller.telemetry.claimed(claim, result, by: strategy, since: start)
        let outcome = try result.outcome.mapError(retry.explain).get()
        if retry.wasInDoubt, outcome.refusal != nil {
            // An erasure of the holder forgets the key.
            let made: Reservation? = try await retry.call { () async throws(StoreError) in
                try await caller.store.reservation(claim.id, holder: nil)
            }
            if made != nil { throw retry.inconclusive(because: "Its reservation \(claim.id) exists.") }
        }
        soldOut.note(outcome)
        return (outcome, result.attempts)
    }

    /// Answers a request that the present settings refuse: it may have been accepted under earlier ones.
    ///
    /// - Parameter probe: has the request's key, and a bucket that does not exist.
    func replay(_ probe: Claim, orThrow refusal: ReservationError) async throws(ReservationError) -> Reservation {
        let start = ContinuousClock.now
        let outcome = try await caller.query("reserve", isTraced: false) {
            [caller] () async throws(StoreError) -> ClaimOutcome? in
            try await caller.store.hasRequest(probe.name) ? caller.store.claim(probe, by: .atomic) : nil
        }
        guard let outcome else { throw refusal }
        switch outcome {
        case .replayed, .key(.inProgress):
            let strategy = caller.configuration.strategy
            return try await answer(outcome, to: probe, by: strategy, attempts: 1, since: start)
        default: throw refusal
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

    private func send(
        _ claim: Claim, by strategy: Strategy, _ grouping: Grouping
    ) async -> GroupedAttempt<StrategyResult> {
        guard let builtIn = strategy.builtIn else {
            return GroupedAttempt(answer: await strategy.implementation.claim(claim, in: caller.store))
        }
        guard let commit, commit.store.maximumBatchSize > 1 else {
            return GroupedAttempt(answer: await builtIn.attemptAlone(claim, in: caller.store))
        }
        if grouping == .alone {
            // Its holder may be why it was left out. It waits for that before it takes its key or a lease.
            do throws(StoreError) {
                try await commit.store.awaitHolder(claim.holder, timeout: builtIn.lockTimeout)
            } catch {
                return GroupedAttempt(answer: StrategyResult(error))
            }
            let stallTime = caller.configuration.stallTime
            return GroupedAttempt(answer: await builtIn.attemptAlone(claim, in: caller.store, stallTime: stallTime))
        }
        return await commit.claims.submit(
            claim, as: StrategyKey(strategy: builtIn), grouping: grouping, mixesItems: builtIn.mixesItems)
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
