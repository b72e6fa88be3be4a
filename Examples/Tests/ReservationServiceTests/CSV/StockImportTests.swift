import ReservationServiceKit
import Reservations
import Testing

@Suite("Importing into a store that has stock", .timeLimit(.minutes(5)))
struct StockImportTests {
    private static let stock = "item,name,seat,capacity,limit,strategy\ngala,Gala,1A,,4,Atomic\ngala,,1B\nshirt,,,5"

    private let shop: TestShop
    private var service: ReservationService { shop.service }

    init() async throws {
        shop = try await TestShop(Self.stock)
    }

    @Test("An import of capacities is idempotent")
    func twice() async throws {
        #expect(try await shop.load(Self.stock) == ["Nothing to change. Capacities: 0 new, 0 changed, 3 unchanged."])
        #expect(try await service.ledger(limit: 1_000).count == 3)
    }

    @Test("A dry run reports what the import then does")
    func dryRun() async throws {
        let text = "item,capacity,limit\nshirt,7,2"
        let report = ["shirt", "  capacity: 5 -> 7", "  limit: (none) -> 2"]
        #expect(try await shop.load(text, dryRun: true).starts(with: report))
        #expect(try await shop.load(text).starts(with: report))
        #expect(try await service.availability(of: "shirt").map(\.capacity) == [7])
    }

    @Test("A missing column keeps a term, an empty one removes it, and a closed item stays closed")
    func terms() async throws {
        try await service.inventory.close("gala", actor: "test")
        let report = try await shop.load("item,seat,strategy\ngala,1A,\ngala,1B,\ngala,1C,")
        #expect(
            report == [
                "gala", "  adds 1 seat, capacity 1", "  strategy: atomic -> (none)",
                "  stays closed: reopen it on the operator's page",
                "Imported. Capacities: 1 new, 0 changed, 2 unchanged.",
            ])
        let terms = ItemTerms("gala", limitPerBuyer: 4, attributes: ["kind": "seat", "name": "Gala"])
        #expect(try await service.inventory.items().first == ItemState(terms: terms, isClosed: true))
    }

    @Test(
        "A file that lists only a part of an item removes none of its terms",
        arguments: ["gala,,1A,,0,,", "gala,,1C,,,,", "room,,,2031-03-05,0,,"])
    func part(row: String) async throws {
        try await shop.load("item,name,night,capacity,limit\nroom,Room,2031-03-04,1,2\nroom,,2031-03-05,1,")
        let before = try await service.inventory.items()
        let report = try await shop.load("item,name,seat,night,capacity,limit,strategy\n\(row)")
        #expect(try await service.inventory.items() == before)
        #expect(report.contains { $0.hasPrefix("  keeps its name, limit") }, "\(report)")
    }

    @Test(
        "One refusal lists all mistakes in the header, quotes, cells and spellings, and conflicts with sales and holds")
    func allCauses() async throws {
        try await shop.load("item,capacity\ncap,5\nhat,5\nbag,5")
        try await shop.buy(3, of: "shirt")
        for item in ["cap", "hat", "bag"] { try await shop.buy(3, of: item, confirms: false) }
        let causes = try await shop.causes(
            "item,capacity,on_hand,limt\n12\" lp,1\nGala,x\nshirt,2\ncap,2,,1\nhat,2\nbag,,2\n7\" lp,1")
        #expect(causes.map { String($0.prefix(5)) } == [1, 2, 3, 3, 4, 5, 6, 7, 8].map { "row \($0)" }, "\(causes)")
    }

    @Test("Importing an item with the demonstration's id withdraws only the unlisted stock of the demonstration")
    func overDemo() async throws {
        let demo = [Bucket.seat("concert", "A1"), .seat("concert", "A2"), .night("harbour-room", "2091-05-01")]
        try await service.inventory.set(demo.map { StockLevel($0, capacity: 1) }, actor: Catalogue.demoActor)
        try await service.inventory.set([StockLevel(.seat("concert", "A3"), capacity: 1)], actor: "program")
        let report = try await shop.load("item,seat,night,capacity\nconcert,A1,,\nharbour-room,,2091-06-01,2")
        #expect(report.contains("  seat A2: 1 -> 0"))
        #expect(try await service.availability(of: "concert").map(\.capacity) == [1, 0, 1])
        #expect(try await service.availability(of: "harbour-room").map(\.capacity) == [0, 2])
    }

    @Test("An item or seat whose kind or spelling differs from the stored one is refused")
    func conflicts() async throws {
        let causes = try await shop.causes("item,seat\ngala,1a\nshirt,1")
        #expect(
            causes[0].hasPrefix("row 2, column seat: \"1a\" looks like another spelling of \"1A\" in the store: format")
        )
        #expect(
            causes[1] == "row 3, column item: \"shirt\" has seats in this file, but counted stock in the store: use a "
                + "different item id"
        )
        #expect(
            try await shop.causes("item,seat\nGala,1A")[0].hasPrefix(
                "row 2, column item: \"Gala\" looks like another spelling of \"gala\""))
    }

    @Test("A capacity below what is held or sold refuses the whole file", arguments: [false, true])
    func commitments(isSold: Bool) async throws {
        let hold = try await service.reserve([Line(.counted("shirt"), quantity: 3)], for: "ann", key: "k")
        if isSold { _ = try await service.confirm(hold.id, for: "ann") }
        let lines = try await shop.causes("item,capacity\ncap,9\nshirt,2")
        #expect(lines[0].hasPrefix("row 3, column capacity: 2 is below the 3"))
        #expect(try await shop.store.items(after: nil, limit: 9) == ["gala", "shirt"])
    }
}
