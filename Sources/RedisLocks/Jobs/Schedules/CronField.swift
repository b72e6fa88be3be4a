/// One field of a crontab line.
struct CronField: Sendable, CustomStringConvertible {
    struct Kind {
        static let minute: Kind = Kind(title: "minute", range: 0...59)
        static let hour: Kind = Kind(title: "hour", range: 0...23)
        static let day: Kind = Kind(title: "day of month", range: 1...31)
        static let month: Kind = Kind(
            title: "month", range: 1...12,
            names: [
                "january", "february", "march", "april", "may", "june", "july", "august", "september", "october",
                "november", "december",
            ])
        static let weekday: Kind = Kind(
            title: "day of week", range: 0...7,
            names: ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"], endsAtStart: true)

        let title: String
        let range: ClosedRange<Int>
        var names: [String] = []
        /// Whether the last value is the same as the first, as Sunday is both 0 and 7.
        var endsAtStart: Bool = false

        var count: Int { range.count - (endsAtStart ? 1 : 0) }
    }

    /// In ascending order. Sunday is 0.
    let values: [Int]
    /// Like cron, this goes by the first character, so it also holds for `*/2`.
    let isWildcard: Bool
    let isComplete: Bool

    var description: String { isComplete ? "*" : values.map(String.init).joined(separator: ",") }

    init(_ typed: Substring, _ kind: Kind) throws(CronLine.Failure) {
        let text: String = String(typed.lowercased().map { $0 == "?" ? "*" : $0 })
        var found: Set<Int> = []
        do {
            for item in text.split(separator: ",", omittingEmptySubsequences: false) {
                found.formUnion(try Self.values(of: item, kind))
            }
        } catch {
            throw CronLine.Failure(reason: "the \(kind.title) \(LockName.quoted(String(typed))); \(error.reason)")
        }
        if kind.endsAtStart, found.remove(kind.range.upperBound) != nil { found.insert(kind.range.lowerBound) }
        values = found.sorted()
        isWildcard = text.hasPrefix("*")
        isComplete = values.count == kind.count
    }

    private static func values(of item: Substring, _ kind: Kind) throws(CronLine.Failure) -> StrideThrough<Int> {
        let parts: [Substring] = item.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let range: ClosedRange<Int> = try range(parts[0], hasStep: parts.count == 2, kind)
        // Cron would take `*/90` for every hour, which nobody means by it.
        guard let step = parts.count == 2 ? number(parts[1]) : 1, (1...kind.count).contains(step) else {
            throw CronLine.Failure(reason: "use a step from 1 to \(kind.count), or `.every` for a fixed period")
        }
        return stride(from: range.lowerBound, through: range.upperBound, by: step)
    }

    private static func range(_ text: Substring, hasStep: Bool, _ kind: Kind) throws(CronLine.Failure) -> ClosedRange<
        Int
    > {
        if text == "*" { return kind.range }
        let ends: [Substring] = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        let first: Int = try value(ends[0], kind)
        guard ends.count == 2 else { return first...(hasStep ? kind.range.upperBound : first) }
        let last: Int = try value(ends[1], kind)
        if first <= last { return first...last }
        if kind.endsAtStart, last == kind.range.lowerBound { return first...kind.range.upperBound }
        throw CronLine.Failure(reason: "a range cannot run backwards, so write two ranges with a comma between them")
    }

    private static func value(_ text: Substring, _ kind: Kind) throws(CronLine.Failure) -> Int {
        let named: Int? = kind.names.firstIndex { $0 == text || $0.prefix(3) == text }
        if let named { return kind.range.lowerBound + named }
        if let value = number(text), kind.range.contains(value) { return value }
        if text == "l", kind.range == Kind.day.range {
            throw CronLine.Failure(reason: "use `.monthly(day: 31, …)`, which runs on the last day of every month")
        }
        let names: String = kind.names.first.map { " or names such as `\($0.prefix(3))`" } ?? ""
        throw CronLine.Failure(
            reason: "use \(kind.range.lowerBound) to \(kind.range.upperBound)\(names), with `*`, `,`, `-` and `/`")
    }

    /// `Int` alone would accept a sign.
    private static func number(_ text: Substring) -> Int? { text.allSatisfy(\.isNumber) ? Int(text) : nil }
}
