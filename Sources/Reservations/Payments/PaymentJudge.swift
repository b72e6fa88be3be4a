#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Turns the result of a confirmation into a verdict that no later attempt can contradict.
struct PaymentJudge {
    let caller: StoreCaller
    let resolver: Resolver
    let payment: PaymentRefusal

    func verdict() async throws(ReservationError) -> PaymentVerdict {
        let store: any PaymentStore = try caller.store(as: (any PaymentStore).self)
        let start: ContinuousClock.Instant = caller.clock.now
        let sale: Reservation
        do {
            sale = try await resolver.resolve(
                .confirm, payment.id, holder: payment.holder, key: payment.reference, actor: payment.holder,
                countsSeats: true)
        } catch {
            guard Self.isRefusal(error) else { throw error }
            let verdict: PaymentVerdict = try await refuse(in: store)
            caller.telemetry.refused("confirm", error, since: start)
            return verdict
        }
        return try await bought(sale)
    }

    private static func isRefusal(_ error: ReservationError) -> Bool {
        switch error.code {
        case .holdExpired, .alreadyConfirmed, .alreadyCancelled, .alreadyReturned, .alreadyChanged: true
        case .outOfStock, .itemClosed, .buyerLimit: !error.isRetryable
        default: false
        }
    }

    /// Another attempt may have sold the hold since our confirmation, so only the store's answer counts. A hold and its
    /// successors are one purchase, and the last of them decides.
    private func refuse(in store: any PaymentStore) async throws(ReservationError) -> PaymentVerdict {
        var last: PaymentRefusal = payment
        while true {
            let isChanged: Bool = last.id != payment.id
            let found: Reservation
            switch try await caller.withRetry({ () async throws(StoreError) in try await store.refuse(last) }) {
            case .refused: return .refused(isChanged ? .changed : .expired)
            case .notFound: throw .notFound(attempts: 1)
            case .notExpired(let reservation): found = reservation
            }
            switch found.storedState {
            case .cancelled, .replaced:
                guard let next = found.replacedBy else { return .refused(isChanged ? .changed : .cancelled) }
                last = PaymentRefusal(reference: payment.reference, id: next, holder: payment.holder)
            case .confirmed, .returned:
                if found.reference?.hasSameBytes(as: payment.reference) == true { return try await bought(found) }
                return .alreadySold(try await resolver.latest(after: found))
            case .held where isChanged: throw stillHeld(found)
            case .held, .expired:
                throw ReservationError(
                    .busy,
                    "The store has found the hold expired, and then live again. Check its clock, and repeat the call.",
                    retryAfter: RetryAdvice.busy(attempts: 1))
            }
        }
    }

    private func stillHeld(_ successor: Reservation) -> ReservationError {
        let remaining: Double = successor.expiresAt.timeIntervalSince(caller.storeTime)
        let seconds: Int = max(Int(remaining.rounded(.up)), 1)
        var error: ReservationError = ReservationError(
            .busy,
            "The hold was changed to \(successor.id), which this payment can still buy, so there is no verdict yet. "
                + "Apply the payment to that hold only if what was paid for the old hold covers it, and after `sold`, "
                + "refund the difference once. Otherwise ask again in \(seconds) s.",
            retryAfter: .seconds(seconds))
        error.heldSuccessor = successor.id
        return error
    }

    private func bought(_ sale: Reservation) async throws(ReservationError) -> PaymentVerdict {
        let current: Reservation = try await resolver.latest(after: sale)
        return current.state == .confirmed ? .sold(current) : .returned
    }
}
