import RedisLocks

/// Finds the nights that are over in every time zone.
///
/// A night lasts until noon of the next day. In the last time zone, UTC-12, that is midnight in UTC, so the first night that can
/// still be booked is yesterday's by UTC.
package struct PastNights {
    /// The first night that is not over. It is empty if no night counts as over.
    package let firstOpen: String

    /// - Parameter time: seconds since 1970, or `nil` to allow all nights.
    package init(at time: Double?) {
        firstOpen = time.map { CivilDate(number: Int64(($0 / 86_400).rounded(.down)) - 1).text } ?? ""
    }

    func contains(_ bucket: Bucket) -> Bool { bucket.kind == .night && bucket.night < firstOpen }

    /// The error for a request that adds these lines, or `nil` if none of them is over.
    func refusal(of lines: [Line]) -> ReservationError? {
        guard let night = lines.first(where: { contains($0.bucket) })?.bucket.night else { return nil }
        return .invalid(
            "/lines", "The night of \(night) is over. Choose a later date.",
            korean: "\(night) 숙박은 이미 지났습니다. 이후 날짜를 선택해 주세요.")
    }
}
