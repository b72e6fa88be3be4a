import Reservations

/// The items that a store has, without their buckets.
struct StoredItems {
    /// The sorted ids of all items that have buckets.
    private(set) var ids: [String] = []
    /// The items that have terms, or that were ever closed.
    let states: [String: ItemState]
    private let store: any ReservationStore

    init(_ store: any ReservationStore, _ service: ReservationService) async throws {
        self.store = store
        states = Dictionary(try await service.inventory.items().map { ($0.terms.item, $0) }) { first, _ in first }
        while case let page = try await store.items(after: ids.last, limit: 1_000), !page.isEmpty { ids += page }
    }

    /// The buckets that the demonstration has stocked, unless an import has taken the item over. The ledger tells them
    /// from those of a program that uses the same id.
    func demoBuckets(of id: String) async throws -> Set<Bucket> {
        guard states[id]?.terms.kind == nil, Catalogue.demo.item(id) != nil else { return [] }
        var buckets: Set<Bucket> = []
        var after: Int64 = 0
        while case let page = try await store.ledger(ofItem: id, after: after, limit: 10_000), let last = page.last {
            buckets.formUnion(page.filter { $0.kind == .stock && $0.actor == Catalogue.demoActor }.map(\.bucket))
            after = last.sequence
        }
        return buckets
    }
}

extension ItemTerms {
    /// `nil` for an item that was never imported.
    var kind: Bucket.Kind? {
        get { attributes["kind"].flatMap(Bucket.Kind.init(rawValue:)) }
        set { attributes["kind"] = newValue?.rawValue }
    }

    /// The term for one of ``StockRow/termColumns``, as text.
    subscript(column: StockColumn) -> String? {
        get {
            switch column {
            case .limit: limitPerBuyer.map { String($0) }
            case .opens: window.opensAt.map(TimeReader.text)
            case .closes: window.closesAt.map(TimeReader.text)
            default: attributes[column.rawValue]
            }
        }
        set {
            switch column {
            case .limit: limitPerBuyer = newValue.flatMap { Int($0) }
            case .opens: window.opensAt = newValue.flatMap(TimeReader.date)
            case .closes: window.closesAt = newValue.flatMap(TimeReader.date)
            default: attributes[column.rawValue] = newValue
            }
        }
    }
}
