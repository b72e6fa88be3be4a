/// What one request, and one holder, may ask for. Everything beyond is refused with a sentence.
public struct ReservationLimits: Sendable, Hashable {
    /// How many lines a request may have, before they are merged: 1 ... 1,000. Default 50.
    public var linesPerRequest = 50
    /// How many of one bucket: 1 ... 1,000,000. Default 1,000.
    public var quantityPerLine = 1_000
    /// How many reservations one holder may hold unconfirmed at the same time: at least 1; `nil` for no limit. Default 10.
    ///
    /// Without a limit one caller can hold everything and pay for nothing. Counted in the transaction that makes the next.
    public var liveHoldsPerHolder: Int? = 10
    /// The shortest hold that may be asked for: at least 1 s. Default 10 s.
    public var minimumHold: Duration = .seconds(10)
    /// The longest hold that may be asked for, and the longest step of an extension: at most 30 days. Default 1 h.
    public var maximumHold: Duration = .seconds(3600)
    /// How long a hold may last with all its extensions: at least ``maximumHold``. Default 2 h.
    public var maximumTotalHold: Duration = .seconds(7200)
    /// The longest holder's name and idempotency key, in bytes of UTF-8: 16 ... 1,024. Default 256.
    public var textLength = 256

    /// The defaults.
    public init() {}

    func check() throws(ReservationError) {
        try require((1...1_000).contains(linesPerRequest), "`linesPerRequest` must be from 1 to 1,000.")
        try require((1...1_000_000).contains(quantityPerLine), "`quantityPerLine` must be from 1 to 1,000,000.")
        try require((liveHoldsPerHolder ?? 1) >= 1, "`liveHoldsPerHolder` must be at least 1, or nil.")
        try require(minimumHold >= .seconds(1), "`minimumHold` must be at least 1 s.")
        try require(maximumHold >= minimumHold, "`maximumHold` must not be shorter than `minimumHold`.")
        try require(maximumHold <= .seconds(30 * 86_400), "`maximumHold` must be at most 30 days.")
        try require(maximumTotalHold >= maximumHold, "`maximumTotalHold` must not be shorter than `maximumHold`.")
        try require(maximumTotalHold <= .seconds(366 * 86_400), "`maximumTotalHold` must be at most a year.")
        try require((16...1_024).contains(textLength), "`textLength` must be from 16 to 1,024.")
    }

    private func require(_ condition: Bool, _ sentence: String) throws(ReservationError) {
        guard condition else { throw .invalid("/limits", sentence) }
    }
}

/// Checks of what callers send.
extension ReservationLimits {
    func check(holder: String, key: String?) throws(ReservationError) {
        try check(holder, "/holder", Wording("The holder", korean: "예약자"))
        if let key { try check(key: key) }
    }

    func check(actor: String, key: String? = nil) throws(ReservationError) {
        try check(actor, "/actor", Wording("The actor", korean: "담당자"))
        if let key { try check(key: key) }
    }

    private func check(key: String) throws(ReservationError) {
        try check(key, "/key", Wording("The idempotency key", korean: "요청 번호"))
    }

    func check(reference: String) throws(ReservationError) {
        try check(reference, "/reference", Wording("The reference", korean: "주문 번호"))
    }

    func check(item: String) throws(ReservationError) {
        if let flaw = Bucket.counted(item).flaw { throw .invalid("/item", flaw) }
    }

    func check(_ text: String, _ pointer: String, _ name: Wording) throws(ReservationError) {
        let limit = textLength
        guard !text.isEmpty, text.utf8.count <= limit else {
            throw .invalid(
                pointer,
                name.appending(
                    " must have from 1 to \(limit) bytes.", korean: " 항목은 1바이트부터 \(limit)바이트까지 가능합니다."))
        }
        guard !text.unicodeScalars.contains(where: { $0.value < 0x20 || $0.value == 0x7F }) else {
            throw .invalid(
                pointer, name.appending(" has a control character.", korean: " 항목에 제어 문자를 쓸 수 없습니다."))
        }
    }

    func check(hold ttl: Duration) throws(ReservationError) {
        guard ttl >= minimumHold, ttl <= maximumHold else {
            throw .invalid(
                "/ttl",
                "The hold is \(ttl); it must be from \(minimumHold) to \(maximumHold).",
                korean: "예약 시간은 \(KoreanSentences.text(minimumHold))부터 "
                    + "\(KoreanSentences.text(maximumHold))까지 가능합니다.")
        }
    }
}
