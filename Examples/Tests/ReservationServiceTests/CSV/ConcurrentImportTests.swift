import Reservations
import Testing

@testable import ReservationServiceKit

@Suite("An import beside another one, or after a lost response", .timeLimit(.minutes(5)))
struct ConcurrentImportTests {
    /// Imports `other` after `text` has been compared with the store, and before it is written.
    private func load(_ text: String, meanwhile other: String, into shop: TestShop) async throws {
        var pending: String? = other
        _ = try await StockImport(StockFile(Array(text.utf8)), into: shop.store).run(beforeWriting: {
            if let file = pending.take() { try await shop.load(file) }
        })
    }

    @Test("Importing a new name keeps the limit and the opening time that a concurrent import has just set")
    func terms() async throws {
        let shop = try await TestShop("item,capacity\nshirt,10")
        try await load(
            "item,capacity,name\nshirt,10,Shirt", meanwhile: "item,capacity,limit,opens\nshirt,10,2,2099-01-01T10:00Z",
            into: shop)
        let terms = try #require(try await shop.service.inventory.items().first?.terms)
        #expect(terms.attributes["name"] == "Shirt" && terms.limitPerBuyer == 2 && terms.window.opensAt != nil)
    }

    @Test("Importing a new seat position keeps the rank that a concurrent import has just set")
    func layout() async throws {
        let shop = try await TestShop("item,row,seat,position\nhall,A,1,1")
        try await load("item,row,seat,position\nhall,A,1,5", meanwhile: "item,row,seat,rank\nhall,A,1,7", into: shop)
        let location = try await shop.service.inventory.seats(of: "hall").first?.location
        #expect(location?.position == 5 && location?.rank == 7)
    }

    @Test("The report lists the changes even if the store has already applied them, as after a lost response")
    func report() async throws {
        let shop = try await TestShop("item,capacity\nshirt,10")
        let report = try await StockImport(StockFile(Array("item,capacity\nshirt,12".utf8)), into: shop.store).run(
            beforeWriting: {
                try await shop.service.inventory.set([StockLevel(.counted("shirt"), capacity: 12)], actor: "x")
            })
        #expect(report == ["shirt", "  capacity: 10 -> 12", "Imported. Capacities: 0 new, 1 changed, 0 unchanged."])
    }
}
