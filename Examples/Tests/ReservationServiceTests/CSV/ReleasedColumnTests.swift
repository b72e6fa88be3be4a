import Reservations
import Testing

@testable import ReservationServiceKit

@Suite("What was released of the CSV files")
struct ReleasedColumnTests {
    @Test("A stock file may still have each column")
    func imported() throws {
        let titles = StockColumn.allCases.map(\.rawValue).filter { title in
            let others = ["item", "capacity"].filter { $0 != title }
            return StockHeader([title] + others).ignored.isEmpty
        }
        try Released.expect("import", of: "csv.txt", in: titles.map { "import \($0)" })
    }

    @Test("An export still has each column at its place")
    func exported() async throws {
        let orders = try ReservationService(store: InMemoryReservationStore()).orders
        var text = ""
        try await ReservationExport(orders: orders, query: .init(), isVerbatim: true).write { text += $0 }
        let titles = text.prefix { !$0.isNewline }.split(separator: ",")
        try Released.expect("export", of: "csv.txt", in: zip(titles, 1...).map { "export \($0) \($1)" })
    }
}
