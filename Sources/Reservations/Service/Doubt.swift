/// Asks the store in rounds, and tracks whether an earlier one may have taken effect, or still may, although its call failed.
///
/// Until that is known, a refusal is no answer. The store may say "sold out" to the second round while the first is
/// about to take the last unit, or "too many holds" because of the hold that the first has made. A refusal is final
/// only if it was asked for after all earlier rounds must have ended. A success is always final.
struct Doubt {
    /// See ``ReservationStore/settlingTime``.
    private let settling: Duration
    /// See ``ReservationService/Configuration/settlingPatience``.
    private let patience: Duration
    private let maximumRounds: Int
    private var endsAt: ContinuousClock.Instant?
    /// How often the database was asked. In one round, that may be several times.
    private(set) var attempts = 0

    init(settling: Duration = .zero, patience: Duration = .zero, maximumRounds: Int) {
        self.settling = min(max(settling, .zero), .seconds(86_400))
        (self.patience, self.maximumRounds) = (patience, maximumRounds)
    }

    /// Whether any round's effect was unknown.
    var hasBeen: Bool { endsAt != nil }

    /// How long the doubt still lasts.
    var remaining: Duration { endsAt.map { max($0 - .now, .zero) } ?? .zero }

    /// Returns an answer that is final, or throws an error whose effect is that of all rounds.
    ///
    /// - Parameter round: must be safe to repeat. Adds how often it has asked the database.
    mutating func ask<Answer>(
        repeatsBusy: Bool, unless refuses: (Answer) -> Bool, _ round: (inout Int) async -> Result<Answer, StoreError>
    ) async throws(StoreError) -> Answer {
        var rounds = 0
        while true {
            rounds += 1
            let asked = ContinuousClock.now
            switch await round(&attempts) {
            case .success(let answer):
                guard let endsAt, asked < endsAt, refuses(answer) else { return answer }
                guard rounds < maximumRounds, remaining <= patience,
                    (try? await Task.sleep(until: endsAt, clock: .continuous)) != nil
                else {
                    let message = "An earlier attempt, whose answer was lost, may still take effect."
                    throw StoreError(.unavailable, message, effect: .unknown, attempts: attempts)
                }
            case .failure(let error):
                // One that is known to have had no effect does not undo what an earlier round may have done.
                if error.effect == .unknown { endsAt = .now + settling }
                guard hasBeen || repeatsBusy && error.code == .busy, rounds < maximumRounds,
                    await RetryDelay().wait(after: rounds)
                else {
                    throw StoreError(error.code, error.message, effect: hasBeen ? .unknown : .none, attempts: attempts)
                }
            }
        }
    }

    /// A round that is one call of the store.
    static func round<Answer>(
        _ attempts: inout Int, _ body: () async throws(StoreError) -> Answer
    ) async -> Result<Answer, StoreError> {
        do throws(StoreError) {
            let answer = try await body()
            attempts += 1
            return .success(answer)
        } catch {
            attempts += error.attempts
            return .failure(error)
        }
    }
}

extension ClaimOutcome {
    /// Whether it says that nothing was done. An earlier round may still take effect after that.
    var isRefusal: Bool {
        switch self {
        case .short, .holdLimit, .versionConflict, .staleFence: true
        // With a key of another request, no round of ours had an effect. A key in progress claims no final outcome.
        case .held, .replayed, .key: false
        }
    }
}

extension ResolutionOutcome {
    var isRefusal: Bool {
        switch self {
        case .conflict, .short, .notFound: true
        // The hold already lasts until its hard deadline, so no earlier round can extend it further.
        case .done, .repeated, .key, .extensionLimit: false
        }
    }
}

extension StockOutcome {
    var isRefusal: Bool {
        switch self {
        // The request in progress may be our own first round.
        case .belowCommitments, .aboveMaximum, .key(.inProgress): true
        case .done, .replayed, .key(.reused): false
        }
    }
}

extension StockLevelOutcome {
    var isRefusal: Bool { if case .done = self { false } else { true } }
}
