#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// When an item is on sale, by the store's clock. Stores keep these times to the millisecond.
///
/// Outside of it nobody gets further units. Holds that exist can still be confirmed, extended, reduced and ended.
public struct SaleWindow: Sendable, Hashable, Codable {
    /// The first instant of the sale; `nil` if it has always been open.
    public var opensAt: Date?
    /// The first instant after the sale; `nil` if it never closes.
    public var closesAt: Date?

    /// Makes a window. Without arguments, the item is always on sale.
    public init(opensAt: Date? = nil, closesAt: Date? = nil) {
        self.opensAt = opensAt
        self.closesAt = closesAt
    }

    /// Whether the item is on sale at that time.
    public func contains(_ time: Date) -> Bool { time >= opensAt ?? time && !hasClosed(at: time) }

    package func hasClosed(at time: Date) -> Bool { closesAt.map { time >= $0 } ?? false }

    /// Completes "The sale of an item ..."; `nil` if the window can be stored.
    package var flaw: String? {
        let years: Range<TimeInterval> = 0..<7_258_118_400
        guard [opensAt, closesAt].allSatisfy({ years.contains($0?.timeIntervalSince1970 ?? 0) }) else {
            return "must open and close in the years 1970 to 2199"
        }
        guard let opensAt, let closesAt, closesAt.timeIntervalSince(opensAt) < 0.001 else { return nil }
        return "must open before it closes"
    }
}
