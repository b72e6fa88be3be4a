#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The period in which an item is on sale.
///
/// ```swift
/// let window = SaleWindow(opensAt: opening, closesAt: opening + 86_400)
/// try await service.inventory.set(terms: [ItemTerms("concert", window: window)], actor: "box office")
/// ```
///
/// Before the window opens, requests for more units throw ``ReservationError/Code/itemNotOpen(_:opensAt:)``. After it
/// has closed, they throw ``ReservationError/Code/itemClosed(_:)``. You can still confirm, extend, reduce and cancel
/// existing holds.
///
/// The store's clock decides, and stores keep the times to the millisecond. Both times must be in the years 1970 to
/// 2199, and the window must open before it closes.
public struct SaleWindow: Sendable, Hashable, Codable {
    /// The first instant of the sale, or `nil` if the sale has no opening time.
    public var opensAt: Date?
    /// The first instant after the sale, or `nil` if the sale has no closing time.
    public var closesAt: Date?

    /// Creates a window. Without arguments, the item is always on sale.
    ///
    /// - Parameters:
    ///   - opensAt: the first instant of the sale, or `nil` for no opening time.
    ///   - closesAt: the first instant after the sale, or `nil` for no closing time.
    public init(opensAt: Date? = nil, closesAt: Date? = nil) {
        self.opensAt = opensAt
        self.closesAt = closesAt
    }

    /// Checks whether a time is within the window.
    ///
    /// - Parameter time: the time to check.
    /// - Returns: `true` if the time is at or after ``opensAt``, and before ``closesAt``. A bound that is `nil`
    ///   excludes no time.
    public func contains(_ time: Date) -> Bool { time >= opensAt ?? time && !hasClosed(at: time) }

    package func hasClosed(at time: Date) -> Bool { closesAt.map { time >= $0 } ?? false }

    /// What is wrong with the window, as the end of the sentence "The sale of an item ...", or `nil` if it is valid.
    package var flaw: String? {
        let years: Range<TimeInterval> = 0..<7_258_118_400
        guard [opensAt, closesAt].allSatisfy({ years.contains($0?.timeIntervalSince1970 ?? 0) }) else {
            return "must open and close in the years 1970 to 2199"
        }
        guard let opensAt, let closesAt, closesAt.timeIntervalSince(opensAt) < 0.001 else { return nil }
        return "must open before it closes"
    }
}
