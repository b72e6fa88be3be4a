import Reservations
import SuiteSupport
import Testing

@testable import ReservationServiceKit

@Suite("Compatibility of the CSV files with released versions", .timeLimit(.minutes(5)))
struct ReleasedColumnTests {
    @Test("The import still accepts every released column")
    func imported() throws {
        let titles = StockColumn.allCases.map(\.rawValue).filter { title in
            // Layout columns are recognized only together with seats and rows.
            let others = ["item", "capacity", "seat", "row"].filter { $0 != title }
            return StockHeader([title] + others).ignored.isEmpty
        }
        try Released.expect("import", of: "csv.txt", in: titles.map { "import \($0)" })
    }

    @Test("The stock export still has every released column in its position")
    func exportedStock() async throws {
        let shop = try await TestShop("item,section,row,seat,opens\ngala,Stalls,A,1,2040-01-01T10:00:00Z")
        let titles = try await shop.exportedStock(isVerbatim: true).prefix { !$0.isNewline }.split(separator: ",")
        try Released.expect("stock", of: "csv.txt", in: zip(titles, 1...).map { "stock \($0) \($1)" })
    }

    @Test("The reservation export still has every released column in its position")
    func exported() async throws {
        let orders = try ReservationService(store: InMemoryReservationStore()).orders
        var text = ""
        try await ReservationExport(orders: orders, query: .init(), isVerbatim: true).write { text += $0 }
        let titles = text.prefix { !$0.isNewline }.split(separator: ",")
        try Released.expect("export", of: "csv.txt", in: zip(titles, 1...).map { "export \($0) \($1)" })
    }
}
