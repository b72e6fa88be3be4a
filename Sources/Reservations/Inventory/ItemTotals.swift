/// The stock of an item, added up over all its seats or nights, as ``Inventory/totals(of:)`` returns it.
public struct ItemTotals: Sendable, Hashable, Codable {
    /// The name of the item.
    public let item: String
    /// The total number of units, including those that are held and sold.
    public let capacity: Int
    /// The number of held units. A hold that has expired may count until the next sweep.
    public let held: Int
    /// The number of sold units.
    public let sold: Int
    /// The period in which the item is on sale.
    public let window: SaleWindow
    /// Whether the item was closed with ``Inventory/close(_:actor:)``. The ``window`` does not affect this value.
    public let isClosed: Bool

    /// The free units of nights that are over. It is `nil` if there are none, so that other totals are encoded without it.
    var lapsed: Int?

    /// The number of units that are neither held nor sold, without those of nights that are over.
    public var available: Int { capacity - held - sold - (lapsed ?? 0) }

    /// Creates the totals of an item. Only authors of stores need this initializer.
    ///
    /// - Parameters:
    ///   - item: the name of the item.
    ///   - capacity: the sum of its buckets' capacities.
    ///   - held: the sum of their held units.
    ///   - sold: the sum of their sold units.
    ///   - window: the period in which the item is on sale.
    ///   - isClosed: whether the item is closed.
    public init(item: String, capacity: Int, held: Int, sold: Int, window: SaleWindow, isClosed: Bool) {
        self.item = item
        self.capacity = capacity
        self.held = held
        self.sold = sold
        self.window = window
        self.isClosed = isClosed
    }

    /// - Parameter units: the free units of nights that are over.
    package func excluding(_ units: Int) -> ItemTotals {
        var totals: ItemTotals = self
        totals.lapsed = units == 0 ? nil : units
        return totals
    }
}

/// The names from `first` to just before `end`, in the order of their bytes. Two bounds let a database use its index.
struct ItemRange {
    let first: String
    let end: String?

    init(prefix: String, after: String?, before: String?) {
        let precedes = { (left: String, right: String) in left.utf8.lexicographicallyPrecedes(right.utf8) }
        // No name has a control character, so none lies between `after` and this text.
        first = [prefix, after.map { $0 + "\u{1}" }].compactMap(\.self).max(by: precedes) ?? prefix
        end = [before, Self.end(of: prefix)].compactMap(\.self).min(by: precedes)
    }

    /// Returns the smallest text that sorts after all texts with this prefix. UTF-8 bytes sort in the same order as
    /// scalars.
    private static func end(of prefix: String) -> String? {
        var scalars = prefix.unicodeScalars
        while let last = scalars.popLast() {
            guard let next = Unicode.Scalar(last.value == 0xD7FF ? 0xE000 : last.value + 1) else { continue }
            scalars.append(next)
            return String(scalars)
        }
        return nil
    }
}
