#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Turns the result of a confirmation into a verdict that no later attempt can contradict.
struct PaymentJudge {
    /// What the store says about one hold.
    private enum Finding {
        case verdict(PaymentVerdict)
        case replaced(by: ReservationID)
    }

    private static let longestAdvice: Int = 5

    let service: ReservationService
    let reference: String
    /// The hold that the payment is for.
    let id: ReservationID
    let holder: String
    let actor: String

    private var caller: StoreCaller { service.caller }
    private var resolver: Resolver { service.resolver }

    /// Sells only the hold that the caller has named. A hold and its successors are one purchase, so the last of them decides.
    func verdict() async throws(ReservationError) -> PaymentVerdict {
        let start: ContinuousClock.Instant = caller.clock.now
        let refusal: ReservationError
        switch try await sell(id) {
        case .success(let verdict): return verdict
        case .failure(let error): refusal = error
        }
        var last: ReservationID = id
        while true {
            switch try await refuse(last, mayBeHeld: last != id) {
            case .replaced(let next): last = try await lastHold(from: next)
            case .verdict(let verdict):
                caller.telemetry.refused("confirm", refusal, since: start)
                return verdict
            }
        }
    }

    /// Skips the holds that have been replaced, if the store can read orders.
    private func lastHold(from hold: ReservationID) async throws(ReservationError) -> ReservationID {
        guard caller.store is any OrderStore else { return hold }
        let order: Order = try await caller.order(of: hold, holder: holder)
        return (order.purchase ?? order.current).id
    }

    /// Decides by an order's last hold. Returns `nil` if that has been replaced since it was read.
    func verdict(on last: Reservation, isAccepted: Bool) async throws(ReservationError) -> PaymentVerdict? {
        let start: ContinuousClock.Instant = caller.clock.now
        if isAccepted, case .success(let verdict) = try await sell(last.id, known: last) { return verdict }
        let isDeclined: Bool = !isAccepted && last.state == .held
        guard case .verdict(let verdict) = try await refuse(last.id, mayBeHeld: isDeclined) else { return nil }
        switch verdict {
        case .sold, .returned: caller.telemetry.replayed("confirm", since: start)
        case .refused, .alreadySold:
            caller.telemetry.refused("confirm", Self.refusal(for: verdict, of: last), since: start)
        }
        return verdict
    }

    /// Returns a refusal as a failure, and throws every other error.
    private func sell(_ hold: ReservationID, known: Reservation? = nil) async throws(ReservationError) -> Result<
        PaymentVerdict, ReservationError
    > {
        // A store that cannot refuse must not sell either.
        _ = try caller.store(as: (any PaymentStore).self)
        let sale: Reservation
        do {
            sale = try await resolver.resolve(
                .confirm, hold, holder: holder, key: reference, actor: actor, countsSeats: true, known: known)
        } catch {
            guard Self.isRefusal(error) else { throw error }
            return .failure(error)
        }
        return .success(try await bought(sale))
    }

    /// The error under which the metrics count a verdict, as they would count a refused confirmation.
    private static func refusal(for verdict: PaymentVerdict, of hold: Reservation) -> ReservationError {
        if case .alreadySold(let sale) = verdict { return .conflict(sale, "confirm", attempts: 1) }
        return .conflict(hold.with(hold.state == .cancelled ? .cancelled : .expired, at: nil), "confirm", attempts: 1)
    }

    private static func isRefusal(_ error: ReservationError) -> Bool {
        switch error.code {
        case .holdExpired, .alreadyConfirmed, .alreadyCancelled, .alreadyReturned, .alreadyChanged: true
        case .outOfStock, .itemClosed, .buyerLimit: !error.isRetryable
        default: false
        }
    }

    /// Another attempt may have sold the hold since we last saw it, so only the store's answer counts.
    private func refuse(_ hold: ReservationID, mayBeHeld: Bool) async throws(ReservationError) -> Finding {
        let store: any PaymentStore = try caller.store(as: (any PaymentStore).self)
        let refusal = PaymentRefusal(reference: reference, id: hold, holder: holder)
        let isChanged: Bool = hold.purchase != id.purchase
        let found: Reservation
        switch try await caller.withRetry({ () async throws(StoreError) in try await store.refuse(refusal) }) {
        case .refused: return .verdict(.refused(isChanged ? .changed : .expired))
        case .notFound: throw .notFound(attempts: 1)
        case .notExpired(let reservation): found = reservation
        }
        switch found.storedState {
        case .cancelled, .replaced:
            if let next = found.replacedBy { return .replaced(by: next) }
            return .verdict(.refused(isChanged ? .changed : .cancelled))
        case .confirmed, .returned:
            if found.reference?.hasSameBytes(as: reference) == true { return .verdict(try await bought(found)) }
            return .verdict(.alreadySold(try await caller.latest(after: found)))
        case .held where mayBeHeld: throw stillHeld(found)
        case .held, .expired:
            throw ReservationError(
                .busy,
                "The store has found the hold expired, and then live again. Check its clock, and repeat the call.",
                retryAfter: RetryAdvice.busy(attempts: 1))
        }
    }

    /// The advice is short, because the buyer may change the cart again, to one that the payment covers.
    private func stillHeld(_ hold: Reservation) -> ReservationError {
        let remaining: Double = hold.expiresAt.timeIntervalSince(caller.storeTime)
        let seconds: Int = min(max(Int(remaining.rounded(.up)), 1), Self.longestAdvice)
        var error: ReservationError = ReservationError(
            .busy,
            "The order is still held as \(hold.id), and the payment was not accepted for those lines, so there is no verdict "
                + "yet. Do not refund, but ask again in \(seconds) s.",
            retryAfter: .seconds(seconds))
        error.heldSuccessor = hold.id
        return error
    }

    private func bought(_ sale: Reservation) async throws(ReservationError) -> PaymentVerdict {
        let current: Reservation = try await caller.latest(after: sale)
        return current.state == .confirmed ? .sold(current) : .returned
    }
}
