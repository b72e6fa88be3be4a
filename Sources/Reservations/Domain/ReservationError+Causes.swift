#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension Shortage {
    /// The shortage in the form in which it is reported to the buyer.
    var shortfall: ReservationError.Shortfall {
        // The request has already tried to release expired holds, so another transaction is ending any that remain.
        let overdue = max(0, (state?.held ?? 0) - heldByHolder - heldByOthers)
        let release = overdue > 0 ? asOf : nextReleaseAt
        return ReservationError.Shortfall(
            bucket: bucket, requested: requested, available: state?.available ?? 0,
            heldByOthers: heldByOthers + overdue, heldByHolder: heldByHolder, nextReleaseAt: release,
            nextReleaseIn: release.map { Duration(clampingSeconds: $0.timeIntervalSince(asOf)) })
    }
}

extension ReservationError {
    package static func invalid(
        _ pointer: String, _ detail: String, korean: String? = nil, attempts: Int = 0
    ) -> ReservationError {
        ReservationError(
            .invalidRequest([Flaw(pointer: pointer, detail: detail, korean: korean)]), detail, attempts: attempts)
    }

    static func invalid(_ pointer: String, _ wording: Wording) -> ReservationError {
        .invalid(pointer, wording.english, korean: wording.korean)
    }

    /// A guest has asked for nights, and knows nothing of lines.
    static func tooManyLines(_ lines: [Line], maximum: Int) -> ReservationError {
        let nights: Int = lines.count { $0.bucket.kind == .night }
        guard nights > 0 else {
            return .invalid(
                "/lines", "The request has \(lines.count) lines; at most \(maximum) are allowed.",
                korean: "한 번에 \(maximum)건까지 요청할 수 있는데 \(lines.count)건을 요청하셨습니다.")
        }
        // `Line.stay` cuts a longer stay off.
        let isCutOff: Bool = nights > Stay.maximumNights
        var asked = Wording("\(nights) \(nights == 1 ? "night" : "nights")", korean: "\(nights)박")
        if isCutOff { asked = Wording("more than 1,000 nights", korean: "1,000박 이상") }
        let roomTypes: Int = Set(lines.filter { $0.bucket.kind == .night }.map(\.bucket.item)).count
        if roomTypes > 1 {
            asked = Wording(
                "\(asked.english) in all for \(roomTypes) room types", korean: "객실 \(roomTypes)종류에 걸쳐 \(asked.korean)")
        }
        let others: Int = lines.count - nights
        if others > 0 {
            asked = asked.appending(
                " and \(others) other \(others == 1 ? "item" : "items")", korean: "과 다른 상품 \(others)건")
        }
        return .invalid(
            "/lines", "The request has \(asked.english); at most \(maximum) can be reserved at once.",
            korean: "한 번에 모두 \(maximum)건까지 예약할 수 있는데 \(asked.korean)을 요청하셨습니다.")
    }

    /// This refusal of a change or an exchange, whose shortfalls count only the units beyond those of `lines`.
    func keeping(_ lines: [Line]) -> ReservationError {
        guard case .outOfStock(let shortfalls) = code else { return self }
        var error: ReservationError = self
        error.keptUnits = shortfalls.map { shortfall in lines.first { $0.bucket == shortfall.bucket }?.quantity ?? 0 }
        return error
    }

    static func tooManyBuckets(_ count: Int, maximum: Int, strategy: String, areAdded: Bool = false) -> ReservationError
    {
        .invalid(
            "/lines",
            "\(areAdded ? "The edit adds" : "The cart has") \(count) different items, seats or nights; the strategy \"\(strategy)\" allows \(maximum) at most.",
            korean: "한 번에 예약할 수 있는 종류는 최대 \(maximum)가지인데 \(count)가지를 요청하셨습니다.")
    }

    static func busy(attempts: Int, strategy: String) -> ReservationError {
        ReservationError(
            .busy,
            "Too many concurrent requests: the strategy \"\(strategy)\" gave up after \(attempts) attempt(s). Retry later.",
            retryAfter: RetryAdvice.busy(attempts: attempts), attempts: attempts)
    }

    static func excess(_ bucket: Bucket, at pointer: String) -> ReservationError {
        .invalid(
            pointer, "You cannot give up more of \(bucket) than the reservation has.",
            korean: "'\(bucket)' 수량을 예약하신 것보다 많이 반환할 수 없습니다.")
    }

    static func hasLine(_ item: String) -> ReservationError {
        .invalid(
            "/lines", "'\(item)' has a waiting line: reserve it by itself.",
            korean: "'\(item)'은(는) 대기열로 판매되므로 따로 예약해 주세요.")
    }

    static func unknown(_ bucket: Bucket, attempts: Int) -> ReservationError {
        ReservationError(.unknownBucket(bucket), "\(bucket) has never been stocked.", attempts: attempts)
    }

    static func belowCommitments(_ bucket: Bucket, committed: Int, attempts: Int) -> ReservationError {
        ReservationError(
            .capacityBelowCommitments(bucket, committed: committed),
            "The capacity of \(bucket) cannot fall below \(committed), the number of units that are held or sold.",
            attempts: attempts)
    }

    private static func restricted(_ item: String, by restriction: ItemRestriction, attempts: Int) -> ReservationError {
        switch restriction {
        case .closed: ReservationError(.itemClosed(item), "The sale of \(item) is closed.", attempts: attempts)
        case .buyerLimit(let limit, let current):
            ReservationError(
                .buyerLimit(item: item, limit: limit, current: current),
                "The request would exceed the limit of \(limit) per buyer for \(item); this holder's holds and sales have \(current).",
                attempts: attempts)
        }
    }

    static func aboveMaximum(_ bucket: Bucket, at pointer: String = "/delta", attempts: Int = 0) -> ReservationError {
        .invalid(
            pointer, "The capacity of \(bucket) must be from 0 to \(bucket.maximumCapacity).",
            korean: "'\(bucket)' 수량은 0개부터 \(bucket.maximumCapacity)개까지 가능합니다.", attempts: attempts)
    }

    static func holdLimit(_ limit: Int?, _ current: Int, _ attempts: Int) -> ReservationError {
        let limit = limit ?? current
        return ReservationError(
            .holdLimit(limit: limit, current: current),
            "This holder has \(current) unconfirmed reservation(s), and the limit is \(limit). Confirm or cancel one first.",
            attempts: attempts)
    }

    static func queueFull(waiting: Int, serviceTime: Duration?) -> ReservationError {
        let drain = (serviceTime ?? .milliseconds(10)) * min(waiting, 1_000_000)
        return ReservationError(
            .queueFull(waiting: waiting),
            "The queue is too long: \(waiting) request(s) are already waiting. Retry later.",
            retryAfter: RetryAdvice.jittered(min(max(.seconds(1), drain), .seconds(3_600))))
    }

    /// - Parameter hasEnded: `true` if the waiting line has stopped, and `false` if it has not opened yet.
    static func lineClosed(hasEnded: Bool) -> ReservationError {
        ReservationError(
            .lineClosed,
            hasEnded
                ? "The waiting line has stopped in this process. Send the request to another process."
                : "The waiting line is not open yet in this process: its run() has not started, or cannot reach the store.",
            retryAfter: RetryAdvice.jittered(.seconds(1)))
    }

    /// The request is queued in a waiting line that this service lacks, because its configuration has changed or
    /// differs from that of other processes.
    static var lineElsewhere: ReservationError {
        ReservationError(
            .lineClosed,
            "The request is queued in a waiting line that this process does not have. Ask another process, or send the request again.",
            retryAfter: RetryAdvice.jittered(.seconds(1)))
    }

    static func queueLimit(limit: Int, current: Int) -> ReservationError {
        ReservationError(
            .queueLimit(limit: limit, current: current),
            "This holder has \(current) queued request(s), and the limit is \(limit). Wait for one, or withdraw it.")
    }

    static var stoppedWaiting: ReservationError {
        ReservationError(
            .cancelled, "The task was cancelled while it waited for its turn.",
            retryAfter: RetryAdvice.jittered(.seconds(1)))
    }

    static var withdrawn: ReservationError {
        ReservationError(.withdrawn, "The request was withdrawn from the queue before its turn came.")
    }

    static var turnMissed: ReservationError {
        ReservationError(
            .turnMissed, "The request was skipped, because no caller was waiting when its turn came. Send it again.")
    }

    static func notFound(attempts: Int) -> ReservationError {
        ReservationError(.notFound, "There is no such reservation.", attempts: attempts)
    }

    static func keyProblem(_ problem: KeyProblem, attempts: Int) -> ReservationError {
        switch problem {
        case .reused:
            ReservationError(
                .idempotencyKeyReused, "The idempotency key was already used for a different request. Use a new key.",
                attempts: attempts)
        case .inProgress:
            ReservationError(
                .idempotencyInProgress,
                "A request with this idempotency key is still in progress. Retry with the same key.",
                retryAfter: RetryAdvice.inProgress(), attempts: attempts)
        }
    }

    static func keyOfCart(of order: Order) -> ReservationError {
        var error = ReservationError(
            .idempotencyKeyReused,
            "This idempotency key has already edited the cart of order \(order.id), so the sale was left as it is.",
            attempts: 1)
        error.isAlreadyMade = true
        return error
    }

    /// - Parameters:
    ///   - shortages: at least one.
    ///   - alternatives: free seats, when seats are short.
    ///   - countsSeats: whether to report seats like counted stock.
    static func shortage(
        _ shortages: [Shortage], alternatives: [Bucket] = [], countsSeats: Bool = false, attempts: Int
    ) -> ReservationError {
        if let unknown = shortages.first(where: { $0.state == nil }) {
            return .unknown(unknown.bucket, attempts: attempts)
        }
        if let first = shortages.first, let opensAt = first.opensAt {
            return ReservationError(
                .itemNotOpen(first.bucket.item, opensAt: opensAt),
                "The sale of \(first.bucket.item) opens at \(opensAt.ISO8601Format()).",
                retryAfter: Duration(clampingSeconds: opensAt.timeIntervalSince(first.asOf)), attempts: attempts)
        }
        if let first = shortages.first, let restriction = first.restriction {
            return .restricted(first.bucket.item, by: restriction, attempts: attempts)
        }
        if !countsSeats, shortages.allSatisfy({ $0.bucket.kind == .seat }) {
            let taken = shortages.map(\.bucket)
            return ReservationError(
                .seatUnavailable(
                    conflicts: taken, yours: shortages.filter { $0.heldByHolder > 0 }.map(\.bucket),
                    alternatives: alternatives),
                "These seats are taken: " + taken.map(\.description).joined(separator: ", ") + ".", attempts: attempts)
        }
        let numbers = shortages.map(\.shortfall).map {
            "\($0.bucket): \($0.requested) requested, \($0.available) available, \($0.heldByOthers) held by others"
        }
        return ReservationError(
            .outOfStock(shortages.map(\.shortfall)), numbers.joined(separator: "; ") + ".",
            retryAfter: RetryAdvice.outOfStock(shortages), attempts: attempts)
    }

    /// - Parameter reservation: the reservation in its current state, which does not allow the operation.
    static func conflict(_ reservation: Reservation, _ operation: String, attempts: Int) -> ReservationError {
        if let next = reservation.replacedBy, reservation.state != .expired {
            return ReservationError(
                .alreadyChanged(to: next),
                "Reservation \(reservation.id) was replaced by reservation \(next), whose lines may differ. "
                    + "To act on the whole order as it is now, call \(orderCall(for: operation)).",
                attempts: attempts)
        }
        let time = reservation.resolvedAt ?? reservation.expiresAt
        let (code, message): (Code, String) =
            switch reservation.state {
            case .held: (.notConfirmed, "is not confirmed yet")
            case .confirmed: (.alreadyConfirmed(at: time), "is already confirmed")
            case .cancelled, .replaced: (.alreadyCancelled(at: time), "was already cancelled")
            case .expired: (.holdExpired(at: time), "was not confirmed in time")
            case .returned: (.alreadyReturned(at: time), "was already returned")
            }
        return ReservationError(
            code, "Reservation \(reservation.id) \(message), so the operation \"\(operation)\" is not possible.",
            attempts: attempts)
    }

    private static func orderCall(for operation: String) -> String {
        switch Resolver.Operation(rawValue: operation) {
        case .confirm: "`applyPayment` with a closure"
        case .cancel: "`orders.cancel`, or `cancelOrder` as staff"
        case .extend: "`extend`"
        case .change, .editCart: "`orders.editCart`"
        case .return, .partialReturn, .exchange, .editSale: "`orders.editSale`"
        case nil: "`orders.get`"
        }
    }

    /// Refuses a repeated request that promises a hold, because `last`, the end of its order, is not one.
    static func ended(_ repeated: Reservation, as last: Reservation) -> ReservationError {
        var error = ReservationError(
            conflict(last, "", attempts: 1).code,
            "The request with this idempotency key has already taken effect, for reservation \(repeated.id), and its order is "
                + "\(last.state.rawValue) now. For a new hold, use a new key.", attempts: 1)
        error.repeated = [repeated]
        return error
    }

    /// Converts a store's error.
    ///
    /// - Parameters:
    ///   - error: the error to convert.
    ///   - attempts: how often the database was asked.
    ///   - doubt: how much longer an attempt with an unknown outcome may still take effect.
    @_spi(ReservationService)
    public init(_ error: StoreError, attempts: Int, doubt: Duration = .zero) {
        if error.effect == .unknown {
            let wait = max(RetryAdvice.busy(attempts: attempts), RetryAdvice.jittered(doubt))
            self.init(.outcomeUnknown, error.message, retryAfter: wait, attempts: attempts)
            return
        }
        let (code, wait): (Code, Duration?) =
            switch error.code {
            case .busy: (.busy, RetryAdvice.busy(attempts: attempts))
            case .unavailable: (.unavailable, RetryAdvice.busy(attempts: attempts))
            case .cancelled: (.cancelled, RetryAdvice.jittered(.seconds(1)))
            case .closed: (.closed, RetryAdvice.jittered(.seconds(1)))
            case .misconfigured: (.misconfigured, error.isLoginOutage ? RetryAdvice.busy(attempts: attempts) : nil)
            case .refusedByConstraint, .failed: (.failed, nil)
            }
        self.init(code, error.message, retryAfter: wait, attempts: attempts)
        cause = error.cause
    }
}
