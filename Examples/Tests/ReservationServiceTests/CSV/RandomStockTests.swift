import ReservationServiceKit
import Reservations
import TestSupport
import Testing

@Suite("Random halls and stock", .timeLimit(.minutes(5)))
struct RandomStockTests {
    /// Generates sections with and without names and rows, and rows with gaps or only odd numbers. The last column is
    /// one that the import must ignore.
    private func rows(using random: inout SeededGenerator) -> [String] {
        let hasIDs = Bool.random(using: &random)
        var rows: [String] = []
        for section in ["", "Box", "Stalls"].shuffled(using: &random).prefix(.random(in: 1...3, using: &random)) {
            let names = section == "Box" && Bool.random(using: &random) ? [""] : ["A", "B", "C"]
            for (order, row) in names.enumerated() {
                let step = Int.random(in: 1...2, using: &random)
                let numbers = (0..<9).shuffled(using: &random).prefix(.random(in: 2...9, using: &random))
                for number in numbers.sorted().map({ 1 + $0 * step }) {
                    rows.append("hall,\(section),\(row),\(number),\(order),\(hasIDs ? "id\(rows.count)" : ""),,,")
                }
            }
        }
        for day in 10...Int.random(in: 10...15, using: &random) {
            let count = Int.random(in: 0...99_999, using: &random)
            rows += ["mug-\(day),,,,,,,\(count),\(count).00", "room,,,,,,2031-03-\(day),\(count),"]
        }
        return rows
    }

    @Test(
        "The order of a file's rows does not affect the result, and the export can be imported again",
        arguments: UInt64(1)...30)
    func anyOrder(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        let rows = rows(using: &random)
        let file = { (rows: [String]) in
            (["item,section,row,seat,row_order,seat_id,night,capacity,Opening Stock"] + rows).joined(separator: "\n")
        }
        let seat = { (row: String) in row.split(separator: ",", omittingEmptySubsequences: false)[3] }
        let shop = try await TestShop(file(rows))
        let export = try await shop.exportedStock()
        for order in [rows.reversed(), rows.sorted { seat($0) < seat($1) }, rows.shuffled(using: &random)] {
            #expect(try await TestShop(file(order)).exportedStock() == export)
        }
        let lines = export.split(whereSeparator: \.isNewline)
        for text in [export, ([lines[0]] + lines.dropFirst().shuffled(using: &random)).joined(separator: "\n")] {
            #expect(try await shop.load(text).map { $0.hasPrefix("Nothing to change") } == [true])
            #expect(try await TestShop(text).exportedStock() == export)
        }
    }
}
