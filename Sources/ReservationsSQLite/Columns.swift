import GRDB
import Reservations

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension Date {
    init(milliseconds: Int64) {
        self.init(timeIntervalSince1970: Double(milliseconds) / 1_000)
    }

    /// Exact for times that the store has made. Times beyond some 3,000 years, from a wrong clock or a change by hand,
    /// are clamped, so that sums cannot overflow.
    var milliseconds: Int64 {
        let exact = (timeIntervalSince1970 * 1_000).rounded(.toNearestOrEven)
        let longest = Double(Duration.longestMilliseconds)
        return Int64(exact.isNaN ? 0 : min(max(exact, -longest), longest))
    }
}

extension Duration {
    /// Rounded, and clamped to ``longestMilliseconds``.
    var milliseconds: Int64 {
        let (seconds, attoseconds) = components
        let (whole, isBeyond) = seconds.multipliedReportingOverflow(by: 1_000)
        guard !isBeyond, (-Self.longestMilliseconds...Self.longestMilliseconds).contains(whole) else {
            return seconds < 0 ? -Self.longestMilliseconds : Self.longestMilliseconds
        }
        return whole + (attoseconds + (attoseconds < 0 ? -1 : 1) * 500_000_000_000_000) / 1_000_000_000_000_000
    }

    /// Some 3,000 years, so that sums with a time are no overflow.
    static let longestMilliseconds: Int64 = 100_000_000_000_000
}

extension Row {
    func date(_ index: Int) throws -> Date { Date(milliseconds: try decode(atIndex: index)) }

    func optionalDate(_ index: Int) throws -> Date? {
        try decode(Int64?.self, atIndex: index).map(Date.init(milliseconds:))
    }

    /// One of the words of an enumeration. The schema allows no others.
    func decode<Word: RawRepresentable<String>>(_ type: Word.Type, _ index: Int) throws -> Word {
        guard let word = Word(rawValue: try decode(atIndex: index)) else {
            throw StoreError(
                .misconfigured,
                "The database has a value that this version of the library does not know. If a newer one wrote it, update this one."
            )
        }
        return word
    }
}

extension Bucket {
    /// From four columns: item, kind, label, night.
    init(_ row: Row, at index: Int) throws {
        let item = try row.decode(String.self, atIndex: index)
        switch try row.decode(Bucket.Kind.self, index + 1) {
        case .counted: self = .counted(item)
        case .seat: self = .seat(item, try row.decode(atIndex: index + 2))
        case .night: self = .night(item, try row.decode(atIndex: index + 3))
        }
    }
}

extension BucketState {
    /// From the columns of ``SQL/bucketColumns``.
    init(_ row: Row) throws {
        self.init(
            bucket: try Bucket(row, at: 0), capacity: try row.decode(atIndex: 4), held: try row.decode(atIndex: 5),
            sold: try row.decode(atIndex: 6), version: try row.decode(atIndex: 7), fence: try row.decode(atIndex: 8))
    }
}
