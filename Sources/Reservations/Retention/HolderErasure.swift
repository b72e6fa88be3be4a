/// The result of erasing a buyer with ``ReservationService/eraseHolder(_:)``.
public struct HolderErasure: Sendable, Hashable {
    /// The random name that has replaced the holder's id in their reservations.
    public let pseudonym: String
    /// The number of reservations that the holder had. It is 0 if the holder is unknown or was already erased.
    public let reservations: Int
}

/// The result of ``OrderStore/erase(holder:pseudonym:)``, which only authors of stores need.
public enum ErasureOutcome: Sendable, Hashable {
    /// The holder's id was removed. The value is the number of reservations that have the pseudonym.
    case erased(reservations: Int)
    /// Nothing was changed, because the holder has this many live holds and this many requests in waiting lines.
    case active(holds: Int, waiting: Int)
}

/// Replaces a holder by a pseudonym.
struct HolderEraser {
    static let pseudonymPrefix: String = "erased-"

    let caller: StoreCaller

    func erase(_ holder: String) async throws(ReservationError) -> HolderErasure {
        let limits = caller.configuration.limits
        try limits.check(holder: holder, key: nil)
        let store = try caller.store(as: (any OrderStore).self)
        // The pseudonym is chosen once, so that a retry after a lost response counts the same reservations.
        let digits = (0..<24).map { _ in String(Int.random(in: 0..<16), radix: 16) }.joined()
        let pseudonym = String((Self.pseudonymPrefix + digits).prefix(limits.textLength))
        return try await caller.withDeadline("erase", isLimited: false) { () async throws(ReservationError) in
            let start = caller.clock.now
            var retry = caller.makeRetry()
            let outcome = try await retry.call(refusal: \.refusal) { () async throws(StoreError) in
                try await store.erase(holder: holder, pseudonym: pseudonym)
            }
            switch outcome {
            case .erased(let reservations):
                caller.telemetry.done("erase", since: start)
                return HolderErasure(pseudonym: pseudonym, reservations: reservations)
            case .active where retry.wasInDoubt: throw retry.inconclusive(because: "The holder is active now.")
            case .active(let holds, let waiting):
                throw ReservationError(
                    .holderActive(holds: holds, waiting: waiting),
                    "The holder is still active (live holds: \(holds), waiting requests: \(waiting)). "
                        + "Cancel them or wait until they end, and then erase again.", attempts: retry.attempts)
            }
        }
    }
}

extension ErasureOutcome {
    fileprivate var refusal: Refusal? { if case .active = self { Refusal() } else { nil } }
}
