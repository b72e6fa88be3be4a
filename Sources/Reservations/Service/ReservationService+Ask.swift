extension ReservationService {
    /// A call of the public API: it has one deadline, and its error is logged and counted.
    ///
    /// - Parameters:
    ///   - wait: how long it was told to wait for one thing; `nil` if that is not known.
    ///   - isLimited: `false` for work that grows with the store.
    func call<Value: Sendable>(
        _ operation: String, by strategy: Strategy? = nil, wait: Duration? = .zero, isLimited: Bool = true,
        _ body: @escaping @Sendable () async throws(ReservationError) -> Value
    ) async throws(ReservationError) -> Value {
        let start = ContinuousClock.now
        let usual = max(.seconds(20), configuration.settlingPatience, store.settlingTime)
        let limit = configuration.timeout ?? wait.map { max($0, usual) + .seconds(10) }
        do throws(ReservationError) {
            guard isLimited, let limit else { return try await body() }
            return try await Deadline.run(within: limit, body)
        } catch {
            observer.refused(operation, error, by: strategy, since: start)
            throw error
        }
    }

    /// A call that asks the store one thing.
    func query<Answer: Sendable>(
        _ operation: String, isLimited: Bool = true, _ body: @escaping @Sendable () async throws(StoreError) -> Answer
    ) async throws(ReservationError) -> Answer {
        try await call(operation, isLimited: isLimited) { () async throws(ReservationError) in
            try await self.asking(body)
        }
    }

    func successor(of reservation: Reservation) async throws(ReservationError) -> Reservation? {
        try await asking { () async throws(StoreError) in try await store.successor(of: reservation) }
    }

    /// The store, for what not every store can do.
    func store<Store>(as type: Store.Type) throws(ReservationError) -> Store {
        guard let store = store as? Store else {
            throw ReservationError(
                .misconfigured, "The store, or a wrapper around it, must conform to `\(type)` for this.")
        }
        return store
    }

    /// What the store answered, and how it came to that.
    struct Asked<Answer> {
        let answer: Answer
        /// How often the store was asked.
        var attempts: Int
        /// Whether the effect of an earlier round was unknown.
        let wasInDoubt: Bool
    }

    /// Calls the store, and again if it was busy or the answer got lost. So `body` must be safe to repeat.
    func asking<Answer>(_ body: () async throws(StoreError) -> Answer) async throws(ReservationError) -> Answer {
        try await changing(unless: { _ in false }, body).answer
    }

    /// The same for calls that may be refused: returns a refusal only when it is final.
    func changing<Answer>(
        unless refuses: (Answer) -> Bool, _ body: () async throws(StoreError) -> Answer
    ) async throws(ReservationError) -> Asked<Answer> {
        try await rounds(repeatsBusy: true, unless: refuses) { await Doubt.round(&$0, body) }
    }

    /// See ``Doubt/ask(repeatsBusy:unless:_:)``.
    func rounds<Answer>(
        repeatsBusy: Bool, unless refuses: (Answer) -> Bool, _ round: (inout Int) async -> Result<Answer, StoreError>
    ) async throws(ReservationError) -> Asked<Answer> {
        var doubt = Doubt(settling: store.settlingTime, patience: configuration.settlingPatience, maximumRounds: 5)
        do throws(StoreError) {
            let answer = try await doubt.ask(repeatsBusy: repeatsBusy, unless: refuses, round)
            return Asked(answer: answer, attempts: doubt.attempts, wasInDoubt: doubt.hasBeen)
        } catch {
            throw ReservationError(error, attempts: doubt.attempts, doubt: doubt.remaining)
        }
    }
}
