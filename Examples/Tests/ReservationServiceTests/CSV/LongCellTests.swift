import Testing

@testable import ReservationServiceKit

@Suite("Stock files with very long cells, or with very many columns", .timeLimit(.minutes(5)))
struct LongCellTests {
    private static let long = String(repeating: "1", count: 3_000_000)

    /// Returns the refusal's lines, which are empty for a valid file.
    private func refusal(of text: String) -> [String] {
        do {
            return try StockFile(Array(text.utf8)).refusal.lines
        } catch {
            return error.lines
        }
    }

    @Test(
        "A header with a title of more than 64 KiB is refused",
        arguments: [
            "item,seat,LONG", "item,seat,\"LONG\"", "item,LONG,seat", "LONG,item,seat", "Stock list\nitem,seat,LONG",
        ])
    func longTitle(header: String) {
        let lines = refusal(of: header.replacing("LONG", with: String(repeating: "x", count: 70_000)) + "\nshow,A1,\n")
        #expect(lines.count == 1 && lines[0].contains("64 KiB") && lines[0].count < 600, "\(lines)")
    }

    @Test("A cell of megabytes in a column that we read is refused by its length", arguments: StockColumn.allCases)
    func longCell(column: StockColumn) {
        let titles = StockColumn.allCases.map(\.rawValue).joined(separator: ",")
        let cells = StockColumn.allCases.map { $0 == column ? Self.long : "" }.joined(separator: ",")
        #expect(
            refusal(of: "\(titles)\n\(cells)\n") == [
                "row 2, column \(column): the cell is longer than 64 KiB: shorten it"
            ])
    }

    @Test(
        "A cell of megabytes in a column that we ignore works",
        arguments: ["notes", "status", "qty", "limt", "opensAt"], ["1", "e\u{301}\u{323}"])
    func ignoredCell(title: String, text: String) throws {
        let cell = String(repeating: text, count: 1_000_000)
        let file = try StockFile(Array("item,seat,\(title)\nshow,A1,\(cell)\n".utf8))
        #expect(file.refusal.lines.isEmpty && file.rows.count == 1 && file.notes.allSatisfy { $0.count < 600 })
    }

    @Test("No message lists thousands of titles", arguments: ["x", "limt"])
    func manyTitles(title: String) throws {
        let count = 2_000
        let text =
            "item,capacity" + String(repeating: ",\(title)", count: count) + "\na,1"
            + String(repeating: ",2", count: count)
        let notes = try StockFile(Array(text.utf8)).notes
        #expect(notes.count < 30 && notes.allSatisfy { $0.count < 1_000 } && notes[0].hasSuffix("and 1920 more."))
    }
}
