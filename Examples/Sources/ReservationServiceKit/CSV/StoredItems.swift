import Reservations

/// The items that a store has, without their buckets.
struct StoredItems {
    /// All that have buckets, sorted.
    private(set) var ids: [String] = []
    /// Those that have terms, or were ever closed.
    let states: [String: ItemState]

    init(_ store: any ReservationStore, _ service: ReservationService) async throws {
        states = Dictionary(try await service.inventory.items().map { ($0.terms.item, $0) }) { first, _ in first }
        while case let page = try await store.items(after: ids.last, limit: 1_000), !page.isEmpty { ids += page }
    }
}

extension ItemTerms {
    /// `nil` for an item that was never imported.
    var kind: Bucket.Kind? {
        get { attributes["kind"].flatMap(Bucket.Kind.init(rawValue:)) }
        set { attributes["kind"] = newValue?.rawValue }
    }

    /// One of ``StockRow/termColumns``.
    subscript(column: StockColumn) -> String? {
        get { column == .limit ? limitPerBuyer.map { String($0) } : attributes[column.rawValue] }
        set {
            if column == .limit {
                limitPerBuyer = newValue.flatMap { Int($0) }
            } else {
                attributes[column.rawValue] = newValue
            }
        }
    }
}
