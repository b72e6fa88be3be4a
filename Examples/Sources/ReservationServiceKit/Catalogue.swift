import Foundation
import Reservations

/// The items on offer, with their names and their strategies.
package struct Catalogue: Sendable {
    package struct Item: Sendable {
        package let id: String
        package let kind: Bucket.Kind
        package let english: String
        package let korean: String
        /// `nil` for the service's default.
        package var strategy: StrategyName?
        /// The initial stock, which is used if the item has never been stocked.
        package let stock: [(bucket: Bucket, capacity: Int)]
        /// `false` for an imported item, even if it has the id of a demo item.
        package fileprivate(set) var isDemo = true
        package fileprivate(set) var isClosed = false
        /// How many units one buyer may have.
        package fileprivate(set) var limit: Int?
        package fileprivate(set) var window: SaleWindow = SaleWindow()
        /// Whether another item has the same title, as the sizes of a shirt do.
        fileprivate var sharesTitle = false

        package init(
            _ id: String, _ kind: Bucket.Kind, english: String, korean: String, strategy: StrategyName? = nil,
            stock: [(bucket: Bucket, capacity: Int)]
        ) {
            self.id = id
            self.kind = kind
            self.english = english
            self.korean = korean
            self.strategy = strategy
            self.stock = stock
        }

        /// Fails for terms that were not written by an import.
        fileprivate init?(imported terms: ItemTerms) {
            guard let kind = terms.kind else { return nil }
            let name = terms.attributes["name"] ?? terms.item
            let strategy = terms.attributes["strategy"].flatMap(StrategyName.init(rawValue:))
            self.init(terms.item, kind, english: name, korean: name, strategy: strategy, stock: [])
            isDemo = false
        }

        package func title(in language: ReservationError.Language) -> String {
            switch language {
            case .english: english
            case .korean: korean
            }
        }

        /// The title, with the id if the title alone could mean another item.
        func label(in language: ReservationError.Language) -> String {
            sharesTitle ? "\(title(in: language)) (\(id))" : title(in: language)
        }
    }

    /// Who has put the first stock into the store.
    enum Origin: Sendable {
        case nobody, demo, other

        init(firstEntry: LedgerEntry?) {
            self = firstEntry.map { $0.actor == Catalogue.demoActor ? .demo : .other } ?? .nobody
        }
    }

    package private(set) var items: [Item]
    /// `false` for a real store, which has an import or was first stocked by another program.
    package private(set) var isDemo: Bool = true
    private(set) var origin: Origin = .nobody
    private let indices: [String: Int]

    package init(items: [Item]) {
        self.items = items
        indices = Dictionary(zip(items.map(\.id), items.indices)) { first, _ in first }
        let byTitle = Dictionary(grouping: items.indices) { CellText.likeness(items[$0].english) }
        for index in byTitle.values.filter({ $0.count > 1 }).joined() where items[index].english != items[index].id {
            self.items[index].sharesTitle = true
        }
    }

    /// The items that were imported into a store, or the demo's items if the store is not real.
    init(stored: [ItemState], origin: Origin, settings: ServiceSettings) {
        let imported = stored.compactMap { Item(imported: $0.terms) }
        // Without --demo, the first stock of an empty store makes it real, so it never lists the demo's items.
        let isDemo: Bool = imported.isEmpty && (origin == .demo || origin == .nobody && settings.stocksCatalogue)
        self.init(items: isDemo ? Self.demo.items : imported)
        self.isDemo = isDemo
        self.origin = origin
        for state in stored {
            guard let index = indices[state.terms.item] else { continue }
            items[index].isClosed = state.isClosed
            items[index].limit = state.terms.limitPerBuyer
            items[index].window = state.terms.window
        }
        for (id, strategy) in settings.itemStrategies {
            if let index = indices[id] { items[index].strategy = strategy }
        }
    }

    var openItems: [Item] { items.filter { !$0.isClosed } }

    package func item(_ id: String) -> Item? { indices[id].map { items[$0] } }

    /// Whether a caller may take new units of an item. The shop itself may also sell unlisted items, such as house
    /// seats, but not the demo's stock, whose sale an import ends.
    func offers(_ id: String, toVisitor: Bool) -> Bool {
        guard item(id) == nil else { return true }
        return !toVisitor && (origin != .demo || Self.demo.item(id) == nil)
    }

    /// The title that buyers see, or `nil` for an unknown item.
    package func title(of id: String, in language: ReservationError.Language) -> String? {
        item(id)?.label(in: language)
    }

    /// The ledger has the demonstration's stock under this name.
    package static let demoActor: String = "catalogue"

    /// A theatre, a small hall, a counted item, a hotel, and one sale for each strategy, so that they can be compared.
    package static let demo: Catalogue = {
        let seats = "ABCDEFGH".flatMap { row in (1...12).map { Bucket.seat("concert", "\(row)\($0)") } }
        let nights = Line.stay("harbour-room", arrival: String(Date.now.ISO8601Format().prefix(10)), nights: 14).map(
            \.bucket)
        let shown = [
            Item(DemoTheatre.id, .seat, english: "The Magic Flute", korean: "마술피리", stock: []),
            Item(
                "concert", .seat, english: "An evening of strings", korean: "현악의 밤",
                stock: seats.map { ($0, 1) }),
            Item(
                "poster", .counted, english: "Signed poster", korean: "사인 포스터",
                stock: [(.counted("poster"), 24)]),
            Item(
                "harbour-room", .night, english: "Harbour room", korean: "항구가 보이는 객실", strategy: .pessimistic,
                stock: nights.map { ($0, 4) }),
        ]
        let drops = StrategyName.allCases.map { strategy in
            let id = "drop-\(strategy.rawValue)"
            return Item(
                id, .counted, english: "Drop, \(strategy.rawValue)", korean: "한정 판매, \(strategy.rawValue)",
                strategy: strategy, stock: [(.counted(id), 0)])
        }
        return Catalogue(items: shown + drops)
    }()

    /// Stocks the demo's buckets that have never been stocked. Several processes may call this, because it uses
    /// idempotency keys.
    package func stock(_ service: ReservationService) async throws {
        for item in items where item.isDemo {
            let known = Set(try await service.availability(of: item.id).map(\.bucket))
            for (bucket, capacity) in item.stock where !known.contains(bucket) {
                try await service.restock(bucket, by: capacity, actor: Self.demoActor, key: "first-stock-\(bucket)")
            }
        }
    }
}

/// The strategies by name.
package enum StrategyName: String, Sendable, CaseIterable {
    case locked, atomic, optimistic, pessimistic, queued
}
