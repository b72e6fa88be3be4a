import RedisLocks

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The part of `redislock status` that describes a periodic job's last run.
struct RunReport: Encodable, Sendable {
    let occurrence: Int64
    let forgotten: Bool

    init(_ run: LockStatus.Run) {
        occurrence = run.occurrence
        forgotten = run.isForgotten
    }

    var text: String {
        "last run: \(Self.describe(occurrence))\(forgotten ? ", forgotten, so it may run again" : "")"
    }

    /// Formats an occurrence both as a value for `--occurrence` and as a time.
    static func describe(_ occurrence: Int64) -> String { "occurrence \(occurrence) (\(time(occurrence)))" }

    static func time(_ milliseconds: Int64) -> String {
        Date(timeIntervalSince1970: Double(milliseconds / 1000)).formatted(.iso8601)
    }
}
