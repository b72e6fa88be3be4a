/// A duration as people type it: seconds, or numbers with units.
package enum DurationArgument {
    /// The reason why a text is not a valid duration.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    /// Longer durations are assumed to be mistakes. Within this limit, the arithmetic below cannot overflow.
    package static let maximumHours = 10_000

    /// The units from largest to smallest, which is the order in which they must be written.
    private static let units: [(names: [String], milliseconds: Int128)] = [
        (["w", "week", "weeks"], 604_800_000), (["d", "day", "days"], 86_400_000), (["h", "hour", "hours"], 3_600_000),
        (["m", "min"], 60_000), (["s", "sec"], 1000), (["ms"], 1),
    ]

    /// Parses `5`, `0.5s`, `500 ms` or `1m30s`, ignoring case. A fraction may have up to nine digits.
    package static func parse(_ text: String) throws(Failure) -> Duration {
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
            (rest, allowed) = (rest[part.range.upperBound...], units[(unit + 1)...])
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

extension Duration {
    /// Whole milliseconds, rounded down.
    package var wholeMilliseconds: Int64 {
        let (seconds, attoseconds) = components
        return seconds * 1000 + attoseconds / 1_000_000_000_000_000
    }

    /// A human-readable form, such as `12 ms`, `1.25 s` or `3 min 20 s`.
    package var forPeople: String {
        let milliseconds = wholeMilliseconds
        if milliseconds < 1000 { return "\(milliseconds) ms" }
        if milliseconds >= 120_000 {
            let seconds = milliseconds / 1000
            return seconds % 60 == 0 ? "\(seconds / 60) min" : "\(seconds / 60) min \(seconds % 60) s"
        }
        var digits = String(milliseconds % 1000 + 1000).dropFirst()
        while digits.last == "0" { digits.removeLast() }
        return digits.isEmpty ? "\(milliseconds / 1000) s" : "\(milliseconds / 1000).\(digits) s"
    }
}
