import RedisLocks

/// The nights from an arrival up to a departure.
struct Stay {
    static let maximumNights: Int = 1_000

    /// The dates on which the nights begin.
    let nights: [String]

    /// Fails unless the departure is from one to ``maximumNights`` nights after the arrival.
    init?(from arrival: CivilDate, to departure: CivilDate) {
        let dates: [CivilDate] = Array(
            sequence(first: arrival, next: \.next).prefix(Self.maximumNights + 1).prefix { $0 != departure })
        guard (1...Self.maximumNights).contains(dates.count) else { return nil }
        nights = dates.map(\.text)
    }

    init(of item: String, arrival: String, departure: String) throws(ReservationError) {
        if let flaw = Bucket.night(item, arrival).flaw { throw .invalid("/arrival", flaw) }
        if let flaw = Bucket.night(item, departure).flaw { throw .invalid("/departure", flaw) }
        guard let first = CivilDate(arrival), let last = CivilDate(departure),
            let stay = Stay(from: first, to: last)
        else { throw .invalid("/departure", Self.flaw(arrival: arrival, departure: departure)) }
        self = stay
    }

    /// Stands for an impossible stay in place of a night, so that the cart's refusal can name both dates.
    static func interval(arrival: String, departure: String) -> String { "\(arrival)/\(departure)" }

    /// `nil` unless the text is the interval of an impossible stay.
    static func flaw(ofInterval text: String) -> Wording? {
        let dates: [CivilDate?] = text.split(separator: "/", maxSplits: 1).map { CivilDate(String($0)) }
        guard dates.count == 2, let arrival = dates[0], let departure = dates[1] else { return nil }
        guard Stay(from: arrival, to: departure) == nil else { return nil }
        return flaw(arrival: arrival.text, departure: departure.text)
    }

    private static func flaw(arrival: String, departure: String) -> Wording {
        Wording(
            "The departure on \(departure) must be from 1 to 1,000 nights after the arrival on \(arrival).",
            korean: "퇴실일(\(departure))은 입실일(\(arrival))로부터 1박에서 1,000박 사이여야 합니다.")
    }
}
