import Foundation

/// Reads dates or times of day that match one of some patterns, in UTC. Punctuation and leading zeros do not matter.
struct DatePatterns {
    /// Words that say nothing about the value: weekdays, the endings of ordinals, and the Korean units.
    private static let fillers: Set<Substring> = Set(
        """
        st nd rd th of mon tue wed thu fri sat sun monday tuesday wednesday thursday friday saturday sunday \
        년 월 화 수 목 금 토 일 월요일 화요일 수요일 목요일 금요일 토요일 일요일
        """.split(separator: " "))

    private let formatters: [DateFormatter]

    /// - Parameter patterns: Their fields are separated by spaces.
    init(_ patterns: [String]) {
        formatters = patterns.map { pattern in
            let formatter = DateFormatter()
            formatter.locale = Locale(identifier: "en_US_POSIX")
            formatter.timeZone = .gmt
            formatter.dateFormat = pattern
            formatter.defaultDate = Date(timeIntervalSince1970: 0)
            formatter.twoDigitStartDate = DateColumn.years.lowerBound
            return formatter
        }
    }

    /// A formatter accepts more than its pattern, so it must also write the value as it was given.
    func readings(of text: String) -> some Sequence<Date> {
        let words: String = Self.words(of: text)
        return formatters.lazy.compactMap { formatter in
            formatter.date(from: words).flatMap { Self.words(of: formatter.string(from: $0)) == words ? $0 : nil }
        }
    }

    private static func words(of text: String) -> String {
        let spaced: [String] = zip(" " + text, text).map { $0.isNumber == $1.isNumber ? "\($1)" : " \($1)" }
        return spaced.joined().lowercased().split { !$0.isLetter && !$0.isNumber }.filter { !fillers.contains($0) }
            .map { Int($0).map(String.init) ?? ($0 == "sept" ? "sep" : String($0)) }.joined(separator: " ")
    }
}
