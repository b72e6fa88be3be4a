import Hummingbird
@_spi(ReservationService) import Reservations

extension Problem {
    /// - Parameters:
    ///   - catalogue: Supplies the item titles that buyers see.
    ///   - reservation: The error's reservation as the caller may see it.
    package init(_ error: ReservationError, _ catalogue: Catalogue, reservation: JSON? = nil) {
        let isChanged: Bool = error.heldSuccessor != nil
        self.init(
            code: error.code.name, status: isChanged ? .conflict : HTTPResponse.Status(code: error.httpStatus),
            isRetryable: error.isRetryable,
            retryAfter: error.retryAfter, members: Self.members(of: error) + [("reservation", reservation)]
        ) { language in error.sentence(in: language) { catalogue.title(of: $0, in: language) } }
        // A client that retries by itself would never apply the payment to the new hold, and the sale would be lost.
        sendsRetryAfter = !isChanged
    }

    private static func members(of error: ReservationError) -> [(String, JSON?)] {
        switch error.code {
        case .outOfStock(let shortfalls): outOfStock(shortfalls)
        case .seatUnavailable(let conflicts, let yours, let alternatives):
            [("conflicts", conflicts.json), ("yours", yours.json), ("alternatives", alternatives.json)]
        case .unknownBucket(let bucket): [("bucket", bucket.json)]
        case .busy:
            [("attempts", .int(error.attempts)), ("heldSuccessor", error.heldSuccessor.map { .string("\($0)") })]
        case .holdExpired(let time): [("state", .string("expired")), ("resolvedAt", .time(time))]
        case .alreadyConfirmed(let time): [("state", .string("confirmed")), ("resolvedAt", .time(time))]
        case .alreadyCancelled(let time): [("state", .string("cancelled")), ("resolvedAt", .time(time))]
        case .alreadyReturned(let time): [("state", .string("returned")), ("resolvedAt", .time(time))]
        case .alreadyChanged(let id): [("replacedBy", .string("\(id)"))]
        case .holderActive(let holds, let waiting): [("holds", .int(holds)), ("waiting", .int(waiting))]
        case .itemClosed(let item): [("item", .string(item))]
        case .itemNotOpen(let item, let opensAt): [("item", .string(item)), ("opensAt", .time(opensAt))]
        case .noSeatsTogether(let item, let requested, let largestBlock, let available):
            [
                ("item", .string(item)), ("requested", .int(requested)), ("largestBlock", .int(largestBlock)),
                ("available", .int(available)),
            ]
        case .buyerLimit(let item, let limit, let current):
            [("item", .string(item)), ("limit", .int(limit)), ("current", .int(current))]
        case .extensionLimit(let deadline): [("hardDeadline", .time(deadline))]
        case .queueFull(let waiting): [("waiting", .int(waiting))]
        case .holdLimit(let limit, let current), .queueLimit(let limit, let current):
            [("limit", .int(limit)), ("current", .int(current))]
        case .capacityBelowCommitments(let bucket, let committed):
            [("bucket", bucket.json), ("committed", .int(committed))]
        case .invalidRequest(let flaws): [("errors", errors(flaws.map { (pointer($0), $0.detail) }))]
        default: []
        }
    }

    /// Makes the pointers of an invalid request refer to another list than `/lines`. Any other error stays as it is.
    ///
    /// - Parameter move: gets what follows `/lines`, and returns the new pointer.
    static func repointing(_ error: ReservationError, _ move: (String) -> String) -> any Error {
        guard case .invalidRequest(let flaws) = error.code else { return error }
        let moved: [(pointer: String, detail: String)] = flaws.map { flaw in
            let old: String = pointer(flaw)
            return (old.hasPrefix("/lines") ? move(String(old.trimmingPrefix("/lines"))) : old, flaw.detail)
        }
        return Problem(
            code: error.code.name, status: .unprocessableContent, isRetryable: false,
            members: [("errors", errors(moved))]
        ) { language in error.sentence(in: language) }
    }

    /// In this API a line has no `bucket` member.
    private static func pointer(_ flaw: ReservationError.Flaw) -> String {
        flaw.pointer.hasSuffix("/bucket") ? String(flaw.pointer.dropLast("/bucket".count)) : flaw.pointer
    }

    private static func outOfStock(_ shortfalls: [ReservationError.Shortfall]) -> [(String, JSON?)] {
        // One short line refuses the whole cart. The top-level numbers are those of the line with the largest
        // shortfall.
        let worst = shortfalls.min { $0.available - $0.requested < $1.available - $1.requested }
        let lines = shortfalls.map { short in
            JSON.members(
                short.bucket.members + [
                    ("requested", .int(short.requested)), ("available", .int(short.available)),
                    ("heldByOthers", .int(short.heldByOthers)), ("heldByYou", .int(short.heldByHolder)),
                    ("nextReleaseAt", short.nextReleaseAt.map(JSON.time)),
                    ("nextReleaseInSeconds", short.nextReleaseIn.map { .int($0.wholeSecondsUp) }),
                ])
        }
        return [
            ("requested", worst.map { .int($0.requested) }), ("available", worst.map { .int($0.available) }),
            ("heldByOthers", worst.map { .int($0.heldByOthers) }), ("heldByYou", worst.map { .int($0.heldByHolder) }),
            ("nextReleaseAt", worst?.nextReleaseAt.map(JSON.time)),
            ("nextReleaseInSeconds", worst?.nextReleaseIn.map { .int($0.wholeSecondsUp) }), ("lines", .array(lines)),
        ]
    }

    static func errors(_ flaws: [(pointer: String, detail: String)]) -> JSON {
        .array(flaws.map { .object([("pointer", .string($0.pointer)), ("detail", .string($0.detail))]) })
    }

    /// The problem for a buyer who tries to confirm or return when only the backend may.
    static var leftToBackend: Problem {
        Problem(code: Own.forbidden.rawValue, status: .forbidden, isRetryable: false) { language in
            language == .korean ? "예약 확정과 반품은 판매처에서 처리합니다." : "Only the shop can confirm or return a reservation."
        }
    }

    /// The problem for a visitor who tries to hold units when only the backend may.
    static var holdsLeftToBackend: Problem {
        Problem(code: Own.forbidden.rawValue, status: .forbidden, isRetryable: false) { language in
            language == .korean ? "예약은 판매처에서 처리합니다." : "Only the shop can make, change or extend a reservation."
        }
    }

    /// The problem for a visitor who adds to a hold that lasts longer than a visitor's may.
    static var extendedByBackend: Problem {
        Problem(code: Own.forbidden.rawValue, status: .forbidden, isRetryable: false) { language in
            language == .korean
                ? "예약 시간이 연장된 장바구니에는 더 담을 수 없습니다. 주문을 마치거나 장바구니를 비워 주세요."
                : "Nothing can be added to a cart that is held for this long. Please finish your order, or empty the cart."
        }
    }

    /// The problem for a buyer who tries to exchange. Only the shop knows whether the new units cost the same.
    static var exchangeLeftToBackend: Problem {
        Problem(code: Own.forbidden.rawValue, status: .forbidden, isRetryable: false) { language in
            language == .korean ? "교환은 판매처에서 처리합니다." : "Only the shop can exchange a reservation."
        }
    }

    /// The problem for a buyer who tries to take returned units out of the stock.
    static var writeOffLeftToBackend: Problem {
        Problem(code: Own.forbidden.rawValue, status: .forbidden, isRetryable: false) { language in
            language == .korean ? "반품 상품의 폐기는 판매처에서 처리합니다." : "Only the shop can write returned units off."
        }
    }

    /// An invalid request that this service detects itself, rather than the library.
    static func invalid(_ pointer: String, _ detail: String) -> Problem {
        Problem(
            code: "invalid-request", status: .unprocessableContent, isRetryable: false,
            members: [("errors", errors([(pointer, detail)]))]
        ) { language in
            language == .korean ? "요청 내용이 올바르지 않습니다: \(pointer)" : "The request is invalid: \(detail)"
        }
    }
}

extension ReservationError {
    /// Converts the error of a read that went directly to the store.
    init(reading error: StoreError) {
        if error.code == .misconfigured {
            self.init(error, attempts: 0)
        } else {
            self.init(.unavailable, error.message, retryAfter: .seconds(1))
        }
    }
}

extension Bucket {
    /// The JSON members that identify the bucket in the API.
    package var members: [(String, JSON?)] {
        [
            ("item", .string(item)), ("seat", kind == .seat ? .string(label) : nil),
            ("night", kind == .night ? .string(night) : nil),
        ]
    }

    package var json: JSON { .members(members) }
}

extension [Bucket] {
    package var json: JSON { .array(map(\.json)) }
}
