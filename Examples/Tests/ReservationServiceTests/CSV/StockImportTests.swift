import ReservationServiceKit
import Reservations
import Testing

@Suite("Importing into a store that has stock")
struct StockImportTests {
    private static let stock = "item,name,seat,capacity,limit,strategy\ngala,Gala,1A,,4,Atomic\ngala,,1B\nshirt,,,5"

    private let store = InMemoryReservationStore()
    private let service: ReservationService

    init() async throws {
        service = try ReservationService(store: store)
        _ = try await load(Self.stock)
    }

    private func load(_ text: String, dryRun: Bool = false) async throws -> [String] {
        try await StockImport(StockFile(Array(text.utf8)), into: store).run(dryRun: dryRun)
    }

    private func causes(_ text: String) async throws -> [String] {
        try await #require(throws: ImportRefusal.self) { try await load(text) }.lines
    }

    @Test("Twice is as once")
    func twice() async throws {
        #expect(try await load(Self.stock) == ["Nothing to change. Capacities: 0 new, 0 changed, 3 unchanged."])
        #expect(try await service.ledger().count == 3)
    }

    @Test("A dry run reports what the import then does")
    func dryRun() async throws {
        let text = "item,capacity,limit\nshirt,7,2"
        let report = ["shirt", "  capacity: 5 -> 7", "  limit: (none) -> 2"]
        #expect(try await load(text, dryRun: true).starts(with: report))
        #expect(try await load(text).starts(with: report))
        #expect(try await service.allBuckets(of: "shirt").map(\.capacity) == [7])
    }

    @Test("A missing column keeps a term, an empty one removes it, and a closed item stays closed")
    func terms() async throws {
        try await service.inventory.close("gala", actor: "test")
        let report = try await load("item,seat,strategy\ngala,1C,")
        #expect(
            report == [
                "gala", "  adds 1 seat, capacity 1", "  strategy: atomic -> (none)",
                "  keeps 2 seats that the file does not list", "  stays closed: reopen it on the operator's page",
                "Imported. Capacities: 1 new, 0 changed, 0 unchanged.",
            ])
        let terms = ItemTerms("gala", limitPerBuyer: 4, attributes: ["kind": "seat", "name": "Gala"])
        #expect(try await service.inventory.items().first == ItemState(terms: terms, isClosed: true))
    }

    @Test("The demonstration's seats do not become seats of an import with its id")
    func overDemo() async throws {
        try await service.inventory.set(
            ["A1", "A2", "Own"].map { StockLevel(.seat("concert", $0), capacity: 1) }, actor: "test")
        #expect(try await load("item,seat\nconcert,A1").contains("  seat A2: 1 -> 0"))
        #expect(try await service.allBuckets(of: "concert").map(\.capacity) == [1, 0, 1])
    }

    @Test("Another kind or spelling than the store's is refused")
    func conflicts() async throws {
        #expect(
            try await causes("item,seat\ngala,1a\nshirt,1") == [
                "row 2, column seat: \"1a\" is \"1A\" in the store: spell it so",
                "row 3, column item: \"shirt\" has seats here and counted stock in the store: use another item",
            ])
        #expect(try await causes("item,seat\nGala,1A")[0].hasPrefix("row 2, column item: \"Gala\" is \"gala\""))
    }

    @Test("A capacity below what is held or sold refuses the whole file", arguments: [false, true])
    func commitments(isSold: Bool) async throws {
        let hold = try await service.reserve([Line(.counted("shirt"), quantity: 3)], for: "ann", key: "k")
        if isSold { _ = try await service.confirm(hold.id, for: "ann") }
        let lines = try await causes("item,capacity\ncap,9\nshirt,2")
        #expect(lines[0].hasPrefix("row 3, column capacity: 2 is below the 3"))
        #expect(try await store.items(after: nil, limit: 9) == ["gala", "shirt"])
    }
}
