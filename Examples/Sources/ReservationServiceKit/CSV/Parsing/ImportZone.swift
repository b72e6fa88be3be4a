import Foundation
@_spi(ReservationService) import RedisLocks

/// The time zone of a file's times that have no offset.
package struct ImportZone: Sendable {
    let name: String
    /// The seconds by which the zone is ahead of UTC at an instant.
    private let offset: @Sendable (Date) -> TimeInterval

    /// Takes `Asia/Seoul`, `UTC` or `+09:00`. Abbreviations are refused, because `EST` has no summer time and `IST` means three
    /// zones.
    package init(_ name: String) throws(ImportRefusal) {
        self.name = name
        if let fixed = Self.offset(CellText.folded(name)) {
            offset = { _ in fixed }
            return
        }
        guard name.contains("/") else {
            throw ImportRefusal("Write a zone such as Europe/Berlin or UTC, or an offset such as +09:00.")
        }
        do {
            let file = try ZoneFile(named: name)
            offset = { TimeInterval(file.offset(at: Int64($0.timeIntervalSince1970))) }
        } catch {
            throw ImportRefusal("You have named the time zone \(CellText.quoted(name)), \(error.reason).")
        }
    }

    /// The offsets with which a local time exists, the greatest first. A skipped time has none, and a repeated one has two.
    func offsets(of local: Date) -> [TimeInterval] {
        // The clocks change at most once around a day.
        Set([offset(local - 86_400), offset(local + 86_400)]).filter { offset(local - $0) == $0 }.sorted(by: >)
    }

    /// Reads `z`, `utc`, `+09:00`, `-0500` or `gmt+1` as seconds.
    static func offset(_ text: String) -> TimeInterval? {
        if ["z", "utc", "gmt"].contains(text) { return 0 }
        guard
            let (_, sign, hours, minutes) = text.wholeMatch(
                of: #/(?:utc|gmt)? ?([-+])([0-9]{1,2}?)(?::?([0-5][0-9]))?/#)?.output,
            let hour = Double(hours), hour <= 14
        else { return nil }
        return (sign == "-" ? -60 : 60) * (hour * 60 + (minutes.flatMap { Double($0) } ?? 0))
    }
}
