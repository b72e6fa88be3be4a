extension ReservationError {
    /// A language in which an error can be explained to a buyer.
    public enum Language: String, Hashable, Sendable, CaseIterable {
        /// English, with the language tag `en`.
        case english = "en"
        /// Korean, with the language tag `ko`.
        case korean = "ko"

        /// Creates the language that a BCP 47 tag names, or English if that language is not supported.
        ///
        /// - Parameter tag: A single language tag, such as `ko-KR`. Only the part before the first `-` or `_` is used,
        ///   and case is ignored.
        public init(tag: String) {
            let primary = tag.lowercased().prefix { $0 != "-" && $0 != "_" }
            self = Language(rawValue: String(primary)) ?? .english
        }
    }

    /// Returns an explanation of the error that you can show to a buyer.
    ///
    /// The text says what happened, with the relevant numbers, and what the buyer can do next. The error's other
    /// members are meant for programs and operators. In particular, ``message`` is always in English and may mention
    /// internals.
    ///
    /// - Parameter language: The buyer's language.
    /// - Returns: One or more sentences of plain text, which refer to items by their names.
    public func sentence(in language: Language) -> String {
        switch language {
        case .english: EnglishSentences.sentence(for: self)
        case .korean: KoreanSentences.sentence(for: self)
        }
    }

    /// Returns an explanation of the error for a buyer, in the language that a BCP 47 tag names.
    ///
    /// - Parameter tag: A single language tag, such as `ko-KR`. If ``Language`` does not have that language, the text
    ///   is in English.
    /// - Returns: One or more sentences of plain text, which refer to items by their names.
    public func sentence(in tag: String) -> String {
        sentence(in: Language(tag: tag))
    }

    fileprivate func describe(_ shortfalls: [Shortfall], by sentence: (Shortfall, _ kept: Int) -> String) -> String {
        zip(shortfalls, keptUnits + shortfalls.map { _ in 0 }).map(sentence).joined(separator: " ")
    }
}

extension Duration {
    /// The duration in whole seconds, rounded up so that a buyer who waits this long does not retry too early.
    var wholeSeconds: Int {
        let (seconds, attoseconds) = components
        return Int(clamping: seconds).addingClamped(attoseconds > 0 ? 1 : 0)
    }
}

enum EnglishSentences {
    static func sentence(for error: ReservationError) -> String {
        switch error.code {
        case .outOfStock(let shortfalls): error.describe(shortfalls, by: sentence)
        case .seatUnavailable(let conflicts, let yours, let alternatives): seats(conflicts, yours, alternatives)
        case .unknownBucket(let bucket): "We do not offer \(name(bucket))."
        case .busy where error.heldSuccessor != nil:
            "The payment does not match this order, so it was not applied. Please check your current reservation."
        case .busy: "Many people are booking right now. Nothing was changed. Please try again\(after(error))."
        case .unavailable:
            "We cannot take reservations right now because part of our system is unavailable. Nothing was changed. "
                + "Please try again\(after(error))."
        case .outcomeUnknown:
            "We do not know whether your request went through. Please send the same request again\(after(error)), or "
                + "check your reservations first."
        case .holdExpired: "This reservation has expired and was released. Please reserve again."
        case .alreadyConfirmed: "This reservation is already confirmed."
        case .alreadyCancelled: "This reservation has already been cancelled."
        case .alreadyReturned: "This reservation has already been returned."
        case .notConfirmed: "This reservation is not confirmed, so it cannot be returned or exchanged."
        case .extensionLimit: "This reservation cannot be extended any further. Please confirm it before it expires."
        case .alreadyChanged: "This reservation has been changed in the meantime. Please check your reservations."
        case .itemClosed(let item): "\"\(item)\" is no longer on sale."
        case .itemNotOpen(let item, _): "\"\(item)\" is not on sale yet. Please come back\(after(error))."
        case .noSeatsTogether(_, _, _, 0): "There are no free seats left."
        case .noSeatsTogether(_, let requested, let largest, let available):
            "We could not find \(requested) seats together. The largest block has \(largest), and the total number of free seats is \(available)."
        case .buyerLimit(let item, let limit, let current):
            "\"\(item)\" is limited to \(limit) per buyer."
                + (current > 0 ? " Your reservations already include \(current), confirmed or not." : "")
        case .holderActive: "This buyer still has a hold or a waiting request, and cannot be erased until it ends."
        case .notFound: "There is no such reservation."
        case .idempotencyKeyReused where error.isAlreadyMade:
            "This change was already made before the payment. Please check your order."
        case .idempotencyKeyReused: "This request was already sent with different details. Please start again."
        case .idempotencyInProgress: "Your request is still being processed. Please check again\(after(error))."
        case .holdLimit(let limit, let current):
            "You have \(current) unconfirmed reservation\(current == 1 ? "" : "s"), and the limit is \(limit). Please "
                + "confirm or cancel one first."
        case .queueFull(let waiting):
            "The waiting line is full, with \(waiting) ahead of you. Nothing was changed. Please try again\(after(error))."
        case .lineClosed:
            "The waiting line is not open right now. Nothing was changed. Please try again\(after(error))."
        case .queueLimit(let limit, let current):
            "You already have \(current) request\(current == 1 ? "" : "s") waiting, and the limit is \(limit)."
        case .withdrawn: "You left the line before it was your turn. Nothing was reserved."
        case .turnMissed: "Your turn came while you were away, so we served the next person. Please line up again."
        case .capacityBelowCommitments(let bucket, 0):
            "You cannot remove more of \(name(bucket)) than there is in stock."
        case .capacityBelowCommitments(let bucket, let committed):
            "The stock of \(name(bucket)) cannot go below \(committed), because that many are held or sold."
        case .invalidRequest(let flaws): "This request is invalid. " + flaws.map(\.detail).joined(separator: " ")
        case .cancelled: "The request was cancelled. Nothing was changed."
        case .closed: "We are not taking reservations right now. Please try again later."
        case .misconfigured, .failed: "Something is wrong on our side. Nothing was changed. Please try again later."
        }
    }

    private static func sentence(for shortfall: ReservationError.Shortfall, kept: Int) -> String {
        let bucket = name(shortfall.bucket)
        var parts: [String] = []
        if kept > 0 {
            let rest: String = shortfall.available > 0 ? "only \(shortfall.available) more" : "no more"
            parts.append(
                "You asked for \(kept + shortfall.requested) of \(bucket) instead of \(kept), but you can have \(rest) right now."
            )
        } else if shortfall.available > 0 {
            parts.append("You asked for \(shortfall.requested) of \(bucket); \(shortfall.available) left.")
        } else if shortfall.heldByOthers > 0 || shortfall.heldByHolder > 0 {
            parts.append("You asked for \(shortfall.requested) of \(bucket); none are available right now.")
        } else {
            parts.append("You asked for \(shortfall.requested) of \(bucket); it is sold out.")
        }
        if shortfall.heldByHolder > 0 { parts.append("You are already holding \(shortfall.heldByHolder).") }
        if shortfall.heldByOthers > 0 {
            let release = shortfall.nextReleaseIn.map { ". The first hold expires in \(text($0))" } ?? ""
            parts.append("Others are holding \(shortfall.heldByOthers), which may become free\(release).")
        }
        return parts.joined(separator: " ")
    }

    private static func seats(_ conflicts: [Bucket], _ yours: [Bucket], _ alternatives: [Bucket]) -> String {
        let taken = conflicts.filter { !yours.contains($0) }
        var parts: [String] = []
        if !taken.isEmpty {
            parts.append("\(taken.count == 1 ? "This seat is" : "These seats are") taken: \(labels(taken)).")
        }
        if !yours.isEmpty { parts.append("You are already holding \(labels(yours)).") }
        parts.append(
            alternatives.isEmpty
                ? "Please choose again." : "Available nearby: \(labels(alternatives)). Please choose again.")
        return parts.joined(separator: " ")
    }

    private static func labels(_ seats: [Bucket]) -> String { seats.map(\.label).joined(separator: ", ") }

    private static func name(_ bucket: Bucket) -> String {
        switch bucket.kind {
        case .counted: "\"\(bucket.item)\""
        case .seat: "seat \(bucket.label) of \"\(bucket.item)\""
        case .night: "\"\(bucket.item)\" on the night of \(bucket.night)"
        }
    }

    private static func after(_ error: ReservationError) -> String {
        error.retryAfter.map { " in \(text($0))" } ?? ""
    }

    static func text(_ duration: Duration) -> String {
        let seconds = max(1, duration.wholeSeconds)
        if seconds >= 3 * 86_400 { return "\(seconds / 86_400) days" }
        return hoursAndLess(seconds)
    }

    /// Does not round, so that a value never looks like the limit that it breaks.
    static func exactText(_ duration: Duration) -> String {
        let seconds: Int = duration.wholeSeconds
        guard seconds > 0, duration == .seconds(seconds) else { return "\(duration)" }
        guard seconds >= 2 * 86_400 else { return hoursAndLess(seconds) }
        return ["\(seconds / 86_400) days", hoursAndLess(seconds % 86_400)].filter { !$0.isEmpty }.joined(
            separator: " ")
    }

    private static func hoursAndLess(_ seconds: Int) -> String {
        let parts = [(seconds / 3_600, "h"), (seconds % 3_600 / 60, "min"), (seconds % 60, "s")]
        return parts.filter { $0.0 > 0 }.map { "\($0.0) \($0.1)" }.joined(separator: " ")
    }
}

/// Names are quoted and followed by a noun, because a Korean particle directly after a name would depend on its last
/// sound.
enum KoreanSentences {
    static func sentence(for error: ReservationError) -> String {
        switch error.code {
        case .outOfStock(let shortfalls): error.describe(shortfalls, by: sentence)
        case .seatUnavailable(let conflicts, let yours, let alternatives): seats(conflicts, yours, alternatives)
        case .unknownBucket(let bucket): "\(name(bucket)) 상품을 찾을 수 없습니다."
        case .busy where error.heldSuccessor != nil: "결제 내용이 예약과 달라 결제가 적용되지 않았습니다. 현재 예약 내역을 확인해 주세요."
        case .busy: "지금 예약이 몰리고 있습니다. 변경된 내용은 없습니다. \(after(error))다시 시도해 주세요."
        case .unavailable:
            "시스템 일부에 연결할 수 없어 지금은 예약을 처리할 수 없습니다. 변경된 내용은 없습니다. \(after(error))다시 시도해 주세요."
        case .outcomeUnknown:
            "요청이 처리되었는지 확인하지 못했습니다. \(after(error))같은 요청을 다시 보내시거나 먼저 예약 내역을 확인해 주세요."
        case .holdExpired: "예약 확정 시간이 지나 예약이 해제되었습니다. 다시 예약해 주세요."
        case .alreadyConfirmed: "이미 확정된 예약입니다."
        case .alreadyCancelled: "이미 취소된 예약입니다."
        case .alreadyReturned: "이미 반환된 예약입니다."
        case .notConfirmed: "아직 확정되지 않은 예약이라 반환하거나 교환할 수 없습니다."
        case .extensionLimit: "예약 시간을 더 연장할 수 없습니다. 시간 안에 확정해 주세요."
        case .alreadyChanged: "이미 변경된 예약입니다. 예약 내역을 다시 확인해 주세요."
        case .itemClosed(let item): "'\(item)' 상품은 판매가 종료되었습니다."
        case .itemNotOpen(let item, _): "'\(item)' 상품은 아직 판매 전입니다. \(after(error))다시 시도해 주세요."
        case .noSeatsTogether(_, _, _, 0): "남은 좌석이 없습니다."
        case .noSeatsTogether(_, let requested, let largest, let available):
            "붙어 있는 \(requested)석이 없습니다. 남은 \(available)석 중 최대 \(largest)석이 붙어 있습니다."
        case .buyerLimit(let item, let limit, let current):
            "'\(item)' 상품은 1인당 \(limit)개까지 예약할 수 있습니다." + (current > 0 ? " 확정 전인 예약을 포함해 이미 \(current)개가 있습니다." : "")
        case .holderActive: "진행 중인 예약이나 대기 요청이 끝난 뒤에 구매자 정보를 삭제할 수 있습니다."
        case .notFound: "해당 예약을 찾을 수 없습니다."
        case .idempotencyKeyReused where error.isAlreadyMade: "이 변경은 결제 전에 이미 반영되었습니다. 주문 내역을 확인해 주세요."
        case .idempotencyKeyReused: "같은 요청 번호가 다른 내용으로 이미 사용되었습니다. 처음부터 다시 진행해 주세요."
        case .idempotencyInProgress: "요청을 처리하고 있습니다. \(after(error))다시 확인해 주세요."
        case .holdLimit(let limit, let current):
            "확정하지 않은 예약이 \(current)건 있습니다. 최대 \(limit)건까지 가능하니 먼저 확정하거나 취소해 주세요."
        case .queueFull(let waiting):
            "앞에 \(waiting)명이 기다리고 있어 대기열이 너무 깁니다. 변경된 내용은 없습니다. \(after(error))다시 시도해 주세요."
        case .lineClosed: "지금은 대기열이 열려 있지 않습니다. 변경된 내용은 없습니다. \(after(error))다시 시도해 주세요."
        case .queueLimit(let limit, let current):
            "이미 \(current)건이 대기 중입니다. 동시에 최대 \(limit)건까지 대기할 수 있습니다."
        case .withdrawn: "차례가 오기 전에 대기열에서 나오셨습니다. 예약된 내용은 없습니다."
        case .turnMissed: "차례가 되었을 때 자리에 계시지 않아 다음 분께 넘어갔습니다. 다시 줄을 서 주세요."
        case .capacityBelowCommitments(let bucket, 0): "\(name(bucket)) 수량이 그만큼 남아 있지 않아 줄일 수 없습니다."
        case .capacityBelowCommitments(let bucket, let committed):
            "\(name(bucket)) 수량 중 \(committed)개가 예약 또는 판매되어 그보다 줄일 수 없습니다."
        case .invalidRequest(let flaws): flaws.map(\.korean).joined(separator: " ")
        case .cancelled: "요청이 취소되었습니다. 변경된 내용은 없습니다."
        case .closed: "지금은 예약을 받지 않습니다. 잠시 후 다시 시도해 주세요."
        case .misconfigured, .failed: "서비스에 문제가 생겼습니다. 변경된 내용은 없습니다. 잠시 후 다시 시도해 주세요."
        }
    }

    private static func sentence(for shortfall: ReservationError.Shortfall, kept: Int) -> String {
        var parts: [String] = []
        let request = "\(name(shortfall.bucket)) \(shortfall.requested)개를 요청하셨으나"
        if kept > 0 {
            let rest: String = shortfall.available > 0 ? "\(shortfall.available)개만 더 예약할 수 있습니다" : "더 예약할 수 없습니다"
            parts.append("\(name(shortfall.bucket)) \(kept)개를 \(kept + shortfall.requested)개로 늘리려 하셨으나 지금은 \(rest).")
        } else if shortfall.available > 0 {
            parts.append("\(request) \(shortfall.available)개만 남아 있습니다.")
        } else if shortfall.heldByOthers > 0 || shortfall.heldByHolder > 0 {
            parts.append("\(request) 지금 비어 있는 수량이 없습니다.")
        } else {
            parts.append("\(request) 모두 판매되었습니다.")
        }
        if shortfall.heldByHolder > 0 { parts.append("고객님이 이미 \(shortfall.heldByHolder)개를 예약 중이십니다.") }
        if shortfall.heldByOthers > 0 {
            let release = shortfall.nextReleaseIn.map { "빠르면 \(text($0)) 뒤에 " } ?? ""
            parts.append("다른 고객이 예약 중인 \(shortfall.heldByOthers)개가 \(release)풀릴 수 있습니다.")
        }
        return parts.joined(separator: " ")
    }

    private static func seats(_ conflicts: [Bucket], _ yours: [Bucket], _ alternatives: [Bucket]) -> String {
        let taken = conflicts.filter { !yours.contains($0) }
        var parts: [String] = []
        if !taken.isEmpty { parts.append("이미 예약된 좌석입니다: \(labels(taken)).") }
        if !yours.isEmpty { parts.append("고객님이 이미 예약 중인 좌석입니다: \(labels(yours)).") }
        if !alternatives.isEmpty { parts.append("가까운 빈 좌석: \(labels(alternatives)).") }
        parts.append("다른 좌석을 선택해 주세요.")
        return parts.joined(separator: " ")
    }

    private static func labels(_ seats: [Bucket]) -> String { seats.map(\.label).joined(separator: ", ") }

    private static func name(_ bucket: Bucket) -> String {
        switch bucket.kind {
        case .counted: "'\(bucket.item)'"
        case .seat: "'\(bucket.item)' \(bucket.label) 좌석"
        case .night: "'\(bucket.item)' \(bucket.night) 숙박"
        }
    }

    private static func after(_ error: ReservationError) -> String {
        error.retryAfter.map { "\(text($0)) 뒤에 " } ?? ""
    }

    static func text(_ duration: Duration) -> String {
        let seconds = max(1, duration.wholeSeconds)
        if seconds >= 3 * 86_400 { return "\(seconds / 86_400)일" }
        let parts = [(seconds / 3_600, "시간"), (seconds % 3_600 / 60, "분"), (seconds % 60, "초")]
        return parts.filter { $0.0 > 0 }.map { "\($0.0)\($0.1)" }.joined(separator: " ")
    }
}
