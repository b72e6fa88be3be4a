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

    /// Another attempt may have sold the hold since our confirmation, so only the store's answer counts.
    private func refuse(in store: any PaymentStore) async throws(ReservationError) -> PaymentVerdict {
        switch try await caller.withRetry({ () async throws(StoreError) in try await store.refuse(payment) }) {
        case .refused: return .refused(.expired)
        case .notFound: throw .notFound(attempts: 1)
        case .notExpired(let found):
            switch found.state {
            case .cancelled: return .refused(found.replacedBy == nil ? .cancelled : .changed)
            case .confirmed, .returned:
                if found.reference?.hasSameBytes(as: payment.reference) == true { return try await bought(found) }
                return .alreadySold(try await resolver.latest(after: found))
            case .held, .expired:
                throw ReservationError(
                    .busy, "The store's clock was set back, so the hold is live again. Repeat the call.",
                    retryAfter: RetryAdvice.busy(attempts: 1))
            }
        }
    }

    private func bought(_ sale: Reservation) async throws(ReservationError) -> PaymentVerdict {
        let current: Reservation = try await resolver.latest(after: sale)
        return current.state == .confirmed ? .sold(current) : .returned
    }
}
