/// A duration as people type it: seconds, or numbers with units.
@_spi(Redislock)
public enum DurationArgument {
    /// The reason why a text is not a valid duration.
    public struct Failure: Error, CustomStringConvertible {
        /// What to write instead.
        public let description: String
    }

    /// Longer durations are assumed to be mistakes. Within this limit, the arithmetic below cannot overflow.
    private static let maximumHours: Int = 10_000

    /// The units from largest to smallest, which is the order in which they must be written.
    private static let units: [(names: [String], milliseconds: Int128)] = [
        (["w", "week", "weeks"], 604_800_000), (["d", "day", "days"], 86_400_000), (["h", "hour", "hours"], 3_600_000),
        (["m", "min"], 60_000), (["s", "sec"], 1000), (["ms"], 1),
    ]

    /// Parses `5`, `0.5s`, `500 ms` or `1m30s`, ignoring case. A fraction may have up to nine digits.
    public static func parse(_ text: String) throws(Failure) -> Duration {
        var rest = text.lowercased()[...].trimmed
        // A bare number means seconds, as in flock and sleep.
        if rest.wholeMatch(of: #/[0-9.]+/#) != nil { rest += "s" }
        var nanoseconds: Int128 = 0
        var allowed = units[...]
        repeat {
            guard let part = rest.prefixMatch(of: #/([0-9]{0,20})(?:\.([0-9]{1,9}))?\s*([a-z]+)\s*/#),
                let billionths = billionths(part.1, part.2),
                let unit = allowed.firstIndex(where: { $0.names.contains(String(part.3)) })
            else { throw Failure(description: "write a duration as 5 (seconds), 0.5s, 500ms, 2m, 1m30s, 1h or 1d") }
            nanoseconds += billionths * units[unit].milliseconds / 1000
            rest = rest[part.range.upperBound...]
            allowed = units[(unit + 1)...]
        } while !rest.isEmpty
        guard nanoseconds <= Int128(maximumHours) * 3_600_000_000_000 else {
            throw Failure(description: "a duration must be at most \(maximumHours)h")
        }
        return .nanoseconds(Int64(nanoseconds))
    }

    private static func billionths(_ whole: Substring, _ fraction: Substring?) -> Int128? {
        let fraction = fraction ?? ""
        guard !whole.isEmpty || !fraction.isEmpty else { return nil }
        return Int128(String(whole) + String(fraction) + String(repeating: "0", count: 9 - fraction.count))
    }
}
