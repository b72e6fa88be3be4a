import ReservationServiceKit
import Reservations
import Testing

@Suite("Importing an export of stock that has been sold or closed", .timeLimit(.minutes(5)))
struct StockExportTests {
    private let shop: TestShop

    init() async throws {
        shop = try await TestShop("item,row,seat,capacity\nshirt,,,5\ngala,A,1,\ngala,A,2,")
        try await shop.buy(2, of: "shirt")
        let hold = try await shop.service.reserve([Line(.seat("gala", "1"))], for: "bob", key: "click")
        _ = try await shop.service.confirm(hold.id, for: "bob")
        try await shop.service.inventory.close("gala", actor: "test")
    }

    @Test("Another store refuses the sold rows, but takes the file as a template and keeps its closed items closed")
    func anotherStore() async throws {
        let (export, copy) = (try await shop.exportedStock(), try await TestShop())
        let causes = try await copy.causes(export)
        #expect(causes.count == 2 && causes.allSatisfy { $0.hasSuffix("pass --column sold=") }, "\(causes)")
        let rehearsal = try await copy.load(export, columns: [.sold: ""], dryRun: true)
        #expect(try await copy.store.items(after: nil, limit: 9).isEmpty)
        let report = try await copy.load(export, columns: [.sold: ""])
        #expect(report.dropLast() == rehearsal.dropLast() && report.last?.contains("3 new") == true, "\(report)")
        let totals = try await copy.service.inventory.totals(of: ["gala", "shirt"])
        #expect(totals.map(\.isClosed) == [true, false] && totals.map(\.available) == [2, 5])
    }

    @Test("The same store takes an edited export after further sales, and neither closes nor reopens an item")
    func sameStore() async throws {
        let export = try await shop.exportedStock()
        try await shop.buy(1, of: "shirt")
        try await shop.service.inventory.reopen("gala", actor: "test")
        let report = try await shop.load(export.replacing("shirt,,,,5", with: "shirt,,,,9"))
        #expect(report.contains { $0.hasPrefix("  stays open") }, "\(report)")
        let totals = try await shop.service.inventory.totals(of: ["gala", "shirt"])
        #expect(totals.map(\.isClosed) == [false, false] && totals.map(\.available) == [1, 6])
    }

    @Test("In another shop's file, the columns sold and closed are ignored")
    func otherShop() async throws {
        let other = try await TestShop("item,on_hand,sold,closed\ncap,5,3,yes")
        try await other.buy(5, of: "cap")
        #expect(try await other.service.inventory.totals(of: ["cap"]).map(\.sold) == [5])
    }

    @Test("The demonstration's stock under the same id does not hide the sales, nor lend a program's item its name")
    func besideDemo() async throws {
        let (program, copy) = (try await TestShop(), try await TestShop())
        try await program.service.restock(.counted("poster"), by: 5, actor: "program", key: "k")
        try await program.buy(2, of: "poster")
        let export = try await program.exportedStock()
        #expect(export.contains("poster,,,,5,,,2,"))
        try await Catalogue.demo.stock(copy.service)
        #expect(try await copy.causes(export)[0].hasPrefix("row 2, column sold"))
    }
}
