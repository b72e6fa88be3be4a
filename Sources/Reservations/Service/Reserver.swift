/// Sends claims to the store through their strategies, and turns the outcomes into reservations or errors.
final class Reserver: Sendable {
    typealias Decision = (outcome: ClaimOutcome, attempts: Int)

    let soldOut: SoldOutCheck
    let alternatives: SeatAlternatives
    private let caller: StoreCaller
    /// `nil` for a store that takes no batches.
    private let commit: (claims: GroupCommit<StrategyKey, Claim, StrategyResult>, store: any BatchingStore)?

    /// Compares strategies by identity, because only claims with the same strategy instance may share a batch.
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
                work: { key, members, mode in
                    let batch = ClaimBatch(
                        members: members, store: store, clock: caller.clock, mode: mode, stallTime: stallTime)
                    return await key.strategy.attempt(batch)
                })
            return (claims, store)
        }
    }

    var waitingCount: Int { commit?.claims.waitingCount ?? 0 }
    var turns: TurnPolicy? { commit?.claims.turns }

    /// Holds a claim's cart with a strategy that has no waiting line.
    func reserve(_ claim: Claim, by strategy: Strategy) async throws(ReservationError) -> Reservation {
        let start = caller.clock.now
        let decision = try await decide(claim, by: strategy)
        return try await answer(decision.outcome, to: claim, by: strategy, attempts: decision.attempts, since: start)
    }

    /// Asks the store until the claim's outcome is final.
    func decide(_ claim: Claim, by strategy: Strategy) async throws(ReservationError) -> Decision {
        // If the read finds the outcome or reports an error, the claim is not sent.
        let readsFirst = strategy.readsFirst || soldOut.expectsShortage(of: claim.cart)
        if readsFirst, let result = await earlyResult(of: claim, by: strategy) {
            switch result.outcome {
            case .success(let outcome): return (outcome, 1)
            case .failure(let error): throw ReservationError(error, attempts: result.attempts)
            }
        }
        let start = caller.clock.now
        // A custom strategy does its own retries when the store is busy. A retry after a lost response is safe, because
        // the store recognizes the claim's id.
        var retry = caller.makeRetry(maximumTries: strategy.builtIn?.maximumTries ?? 1)
        let result = await retry.claim { grouping in
            let result = await send(claim, by: strategy, grouping)
            if result.answer.wasLockedOut(under: strategy), let outcome = await storedOutcome(of: claim) {
                return GroupedAttempt(answer: StrategyResult(.success(outcome), attempts: 1).following(result.answer))
            }
            guard case .success(.key(.inProgress)) = result.outcome, await leaveLine(claim) else { return result }
            var second = await send(claim, by: strategy, grouping)
            second.answer = second.answer.following(result.answer)
            return second
        }
        caller.telemetry.claimed(claim, result, by: strategy, since: start)
        if let error = result.error, error.code == .busy {
            caller.telemetry.blocked(claim.cart.buckets, by: strategy, error.message)
        }
        let outcome = try result.outcome.mapError(retry.explain).get()
        if retry.wasInDoubt, outcome.refusal != nil {
            // An earlier attempt may have succeeded, and an erasure of the holder may then have deleted its key.
            let made: Reservation? = try await retry.call { () async throws(StoreError) in
                try await caller.store.reservation(claim.id, holder: nil)
            }
            if made != nil { throw retry.inconclusive(because: "Its reservation \(claim.id) exists.") }
        }
        soldOut.note(outcome)
        return (outcome, result.attempts)
    }

    /// Answers a request as a repetition, or returns `nil` if its key is new.
    ///
    /// - Parameter probe: a claim with the request's key, for a bucket that does not exist.
    func replay(_ probe: Claim) async throws(ReservationError) -> Reservation? {
        let start = caller.clock.now
        return try await caller.withDeadline("reserve", isTraced: false) { [self] () async throws(ReservationError) in
            let outcome: ClaimOutcome? = try await caller.withRetry { () async throws(StoreError) in
                try await caller.store.hasRequest(probe.name) ? caller.store.claim(probe, by: .atomic) : nil
            }
            guard let outcome, outcome.refusal == nil else { return nil }
            return try await answer(outcome, to: probe, by: caller.configuration.strategy, attempts: 1, since: start)
        }
    }

    /// Answers a request that the present settings refuse: it may have been accepted under earlier ones.
    func replay(_ probe: Claim, orThrow refusal: ReservationError) async throws(ReservationError) -> Reservation {
        do {
            if let reservation = try await replay(probe) { return reservation }
        } catch {
            guard error.code == .idempotencyKeyReused else { throw error }
        }
        throw refusal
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
            // The same id shows that this very call has made the reservation, in an attempt whose response was lost.
            if reservation.id.purchase != claim.id.purchase {
                let last: Reservation = try await caller.latest(after: reservation)
                guard last.isLive else { throw .ended(reservation, as: last) }
            }
            caller.telemetry.replayed("reserve", by: strategy, since: start)
        }
        return reservation
    }

    /// Tries to answer the claim without its strategy, as sold out or as a repetition. Returns `nil` if it must be sent.
    func earlyResult(of claim: Claim, by strategy: Strategy) async -> StrategyResult? {
        let start = caller.clock.now
        let result: StrategyResult
        do throws(StoreError) {
            let preview: ClaimPreview = try await soldOut.preview(claim)
            let isReplayed: Bool = preview.isKeyUsed && strategy.mayNeedRedis
            let outcome: ClaimOutcome? =
                await isReplayed ? storedOutcome(of: claim) : ClaimOutcome(final: preview.shortages)
            guard let outcome else { return nil }
            result = StrategyResult(.success(outcome), attempts: 1)
        } catch {
            result = StrategyResult(error)
        }
        caller.telemetry.claimed(claim, result, by: strategy, since: start)
        return result
    }

    /// The outcome that the store has for the claim's key, or `nil` if it has none or fails. This locks no bucket.
    func storedOutcome(of claim: Claim) async -> ClaimOutcome? {
        guard (try? await caller.store.hasRequest(claim.name)) == true else { return nil }
        let probe: Claim = claim.with(Cart(probing: claim.cart.buckets[0].item))
        let outcome: ClaimOutcome? = try? await caller.store.claim(probe, by: .atomic)
        switch outcome {
        case .replayed?, .key(.reused)?: return outcome
        default: return nil
        }
    }

    /// Returns the reservation in a claim's outcome, or throws the error for the buyer. All strategies share this
    /// mapping.
    ///
    /// - Parameter seats: the requested seats, which are not offered as alternatives.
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
        switch strategy.implementation {
        case .builtIn(let builtIn): await send(claim, by: builtIn, grouping)
        case .custom(let custom): GroupedAttempt(answer: await custom.claim(claim, in: caller.store))
        case .queued: preconditionFailure("A claim for a waiting line was sent to the store directly.")
        }
    }

    private func send(
        _ claim: Claim, by builtIn: any BuiltInStrategy, _ grouping: Grouping
    ) async -> GroupedAttempt<StrategyResult> {
        guard let commit else {
            return GroupedAttempt(answer: await builtIn.attemptAlone(claim, in: caller.store, on: caller.clock))
        }
        if grouping == .alone {
            // The claim may have been left out because its holder is locked. Wait for that lock before taking the key
            // or a lease.
            do throws(StoreError) {
                try await commit.store.awaitHolder(claim.holder, timeout: builtIn.lockTimeout)
            } catch {
                return GroupedAttempt(answer: StrategyResult(error))
            }
            let stallTime = caller.configuration.stallTime
            return GroupedAttempt(
                answer: await builtIn.attemptAlone(claim, in: caller.store, on: caller.clock, stallTime: stallTime))
        }
        return await commit.claims.submit(
            claim, as: StrategyKey(strategy: builtIn), grouping: grouping, mixesItems: builtIn.mixesItems)
    }

    /// Withdraws the request from a waiting line that its item had under another configuration. If no process serves
    /// that line any more, the key would otherwise stay in use forever. If the request has just been decided, the next
    /// claim finds its result.
    ///
    /// - Returns: whether the request had been queued.
    private func leaveLine(_ claim: Claim) async -> Bool {
        // If the withdrawal fails, the key is still in use, and the caller is told to retry.
        (try? await (caller.store as? any QueueingReservationStore)?.withdraw(claim.name, asker: nil)) != nil
    }
}

extension StrategyResult {
    /// Whether a lock kept the claim from the store's check of its key.
    fileprivate func wasLockedOut(under strategy: Strategy) -> Bool {
        guard let error, error.effect == .none else { return false }
        guard attempts == 0 else { return error.code == .busy }
        let mayBeFromRedis: Bool = strategy.builtIn == nil || strategy.mayNeedRedis && error.detail == .exhausted
        return mayBeFromRedis && [.busy, .unavailable, .misconfigured].contains(error.code)
    }
}
