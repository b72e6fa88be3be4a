/// The limits on what one request, and one holder, may ask for.
///
/// Set them in ``ReservationService/Configuration/limits``. A request that exceeds a limit fails with
/// ``ReservationError/Code/invalidRequest(_:)``, unless the property names another error. The service's initializer
/// throws the same error if a limit is outside its own range.
public struct ReservationLimits: Sendable, Hashable {
    /// The maximum number of lines in a request, from 1 to 1,000. The default is 50.
    ///
    /// Lines are counted before those for the same bucket are merged.
    public var linesPerRequest = 50
    /// The maximum number of units of one bucket in a request, from 1 to 1,000,000. The default is 1,000.
    public var quantityPerLine = 1_000
    /// The maximum number of unconfirmed reservations that one holder may have at the same time. The default is 10.
    ///
    /// The value must be at least 1, or `nil` for no limit. Without a limit, one caller can hold the entire stock and
    /// pay for nothing.
    ///
    /// A request beyond the limit fails with ``ReservationError/Code/holdLimit(limit:current:)``. The store counts the
    /// holds in the same transaction that creates the next one, and does not count expired holds.
    public var liveHoldsPerHolder: Int? = 10
    /// The shortest `ttl` that a request may ask for. It must be at least 1 second, and the default is 10 seconds.
    public var minimumHold: Duration = .seconds(10)
    /// The longest `ttl` that a new hold or one extension may ask for.
    ///
    /// It must be between ``minimumHold`` and 30 days. The default is 1 hour.
    public var maximumHold: Duration = .seconds(3600)
    /// The longest time that a hold may last, including all its extensions.
    ///
    /// It must be between ``maximumHold`` and 366 days. The default is 2 hours. An extension ends at this limit at the
    /// latest, and a further one fails with ``ReservationError/Code/extensionLimit(hardDeadline:)``.
    public var maximumTotalHold: Duration = .seconds(7200)
    /// The maximum length of a holder, an idempotency key, a reference, an actor or a reason, in bytes of UTF-8.
    ///
    /// It must be from 16 to 1,024. The default is 256.
    public var textLength = 256

    /// Creates limits with the default values.
    public init() {}

    /// The most permissive limits, which accept every request that any valid limits accept.
    @_spi(ReservationService) public static var widest: ReservationLimits {
        var limits = ReservationLimits()
        limits.linesPerRequest = 1_000
        limits.quantityPerLine = 1_000_000
        limits.minimumHold = .seconds(1)
        limits.maximumHold = .seconds(30 * 86_400)
        limits.textLength = 1_024
        return limits
    }

    /// Builds a request, falling back to ``widest`` if these limits refuse it. In that case, the caller must throw
    /// `refusal` unless the request repeats one that was accepted earlier.
    func build<Request>(
        _ build: (ReservationLimits) throws(ReservationError) -> Request
    ) throws(ReservationError) -> (request: Request, refusal: ReservationError?) {
        do {
            return (try build(self), nil)
        } catch {
            guard let request = try? build(.widest) else { throw error }
            return (request, error)
        }
    }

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

    func check(payment: String) throws(ReservationError) {
        try check(payment, "/key", Wording("The payment's id", korean: "결제 번호"))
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
            let text: (Duration) -> String = EnglishSentences.exactText
            throw .invalid(
                "/ttl",
                "The hold's duration is \(text(ttl)); it must be from \(text(minimumHold)) (`minimumHold`) to "
                    + "\(text(maximumHold)) (`maximumHold`).",
                korean: "예약 시간은 \(KoreanSentences.text(minimumHold))부터 "
                    + "\(KoreanSentences.text(maximumHold))까지 가능합니다.")
        }
    }
}
