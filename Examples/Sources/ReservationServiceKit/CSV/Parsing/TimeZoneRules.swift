import Foundation

/// The offsets of a time zone from UTC.
package protocol TimeZoneRules: Sendable {
    var identifier: String { get }
    func secondsFromGMT(for date: Date) -> Int
}

extension TimeZone: TimeZoneRules {}

/// A time zone that uses the C library's rules, which the system keeps up to date. Foundation on Linux has its own,
/// older copy.
package struct SystemTimeZone: TimeZoneRules {
    package let identifier: String

    /// `nil` if the system does not have the zone.
    package init?(_ identifier: String) {
        let folder =
            ProcessInfo.processInfo.environment["TZDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/usr/share/zoneinfo"
        // The C library silently falls back to UTC if the name is not a zone file.
        guard identifier.contains("/"), identifier.first?.isLetter == true, !identifier.contains("."),
            FileManager.default.contents(atPath: "\(folder)/\(identifier)")?.starts(with: "TZif".utf8) == true
        else { return nil }
        self.identifier = identifier
    }

    /// Sets the time zone of the whole process, because the C library supports only one. Call this before any other
    /// thread reads the environment.
    package func activate() {
        setenv("TZ", ":\(identifier)", 1)
        tzset()
    }

    /// Valid only after ``activate()``.
    package func secondsFromGMT(for date: Date) -> Int {
        var time = time_t(date.timeIntervalSince1970)
        var parts = tm()
        localtime_r(&time, &parts)
        return parts.tm_gmtoff
    }
}
