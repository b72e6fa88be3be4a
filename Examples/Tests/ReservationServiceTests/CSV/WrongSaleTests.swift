import ReservationServiceKit
import Reservations
import Testing

@Suite("Files that would sell wrongly if the import guessed")
struct WrongSaleTests {
    @Test(
        "A near miss of a title is refused until it is mapped or ignored",
        arguments: [
            ("opensAt", StockColumn.opens), ("OPENSAT", .opens), ("open", .opens), ("opnes", .opens),
            ("Opening time", .opens),
            ("Sale starts", .opens), ("on_sale_date", .opens), ("closesAt", .closes), ("close", .closes),
            ("clsoes", .closes),
            ("saleEnd", .closes), ("On sale until", .closes), ("limitPerBuyer", .limit), ("postion", .position),
            ("Seat position", .position), ("rnak", .rank), ("Section no.", .section), ("Row order", .rowOrder),
        ])
    func nearMiss(title: String, column: StockColumn) async throws {
        let shop = try await TestShop()
        let file = "item,row,seat,\(title)\ng,A,1,\([.opens, .closes].contains(column) ? "2031-03-04T10:00Z" : "2")"
        let causes = try await shop.causes(file)
        #expect(causes.count == 1 && causes[0].contains("--column \(column)= to ignore"), "\(causes)")
        try await shop.load(file, columns: [column: title])
        try await TestShop().load(file, columns: [column: ""])
    }

    @Test(
        "A column that means something else is ignored",
        arguments: [
            ("open", "yes"), ("closed", "0"), ("Opening", "19:30"), ("Start", "2031-03-04 19:30"), ("On sale", "TRUE"),
            ("Doors open", "2031-03-04 19:00"), ("releaseDate", "2031-03-04"), ("maxWeight", "2"), ("postion", "2"),
            ("Date sale price starts", "2031-03-04"), ("opnes", ""),
        ])
    func otherMeaning(title: String, cell: String) async throws {
        #expect(try await TestShop().load("item,capacity,\(title)\ncap,1,\(cell)").last?.hasPrefix("Imported") == true)
    }

    private func hall(_ rows: [[Int]], hasPositions: Bool = false) -> String {
        let seats = zip("ABC", rows).flatMap { row, numbers in
            numbers.enumerated().map { "g,\(row),\($1),\(hasPositions ? "\($0)" : "")\n" }
        }
        return "item,row,seat,position\n" + seats.joined()
    }

    @Test(
        "Odd and even numbers that are kept apart need positions",
        arguments: [
            [[11, 9, 7, 5, 3, 1, 2, 4, 6]], [[5, 3, 1, 2, 4, 6]], [[1, 3, 2, 4]], [[1, 2, 3, 4, 5, 6, 7, 9, 11]],
            [[1, 3, 5]],
            [[106, 104, 102]], [[5, 3, 1, 101, 102, 103, 2, 4, 6]], [[1, 3], [1, 3]],
        ])
    func oddAndEven(rows: [[Int]]) async throws {
        let shop = try await TestShop()
        #expect(try await shop.causes(hall(rows)).map { $0.contains("add the column position") } == [true])
        try await shop.load(hall(rows, hasPositions: true))
        #expect(try await shop.load(hall(rows).replacing("position", with: "note")).count == 1)
    }

    @Test(
        "Other files of these kinds are refused, too",
        arguments: [
            ("item,seat\ng,A3\ng,A1\ng,A2\ng,A4", "odd and even"),
            ("item,capacity,openAt\ng,1,47911.42", "--column opens="),
            ("item,row,seat,row_order\ng,A,1,9\ng,A,2,0", "different values"),
        ])
    func otherInputs(file: String, cause: String) async throws {
        #expect(try await TestShop().causes(file).map { $0.contains(cause) } == [true])
    }

    @Test("Seats that fill the gaps of stored rows need no positions")
    func gaps() async throws {
        let shop = try await TestShop(hall([[1, 3, 4, 6, 7], [1, 3, 4, 6, 7]]))
        #expect(
            try await shop.load(hall([Array(1...9), Array(1...9)]).replacing("position", with: "note")).last?.contains(
                "8 new") == true)
    }

    @Test(
        "Ordinary numbers need none",
        arguments: [[1, 2, 3, 4], [4, 3, 2, 1], [1, 2, 4], [1, 10, 11, 12, 2, 3], [11, 12, 14, 15], [1, 3]])
    func consecutive(numbers: [Int]) async throws {
        #expect(try await TestShop().load(hall([numbers])).last?.hasPrefix("Imported") == true)
    }

    @Test(
        "Merged cells are refused with their cause",
        arguments: [
            ("g,Stalls,A,1\ng,,A,2\ng,Circle,B,1\ng,,B,2", "row 3, column section"),
            ("g,Stalls,A,1\ng,Stalls,,2\ng,Stalls,B,3\ng,Stalls,,4", "row 3, column row"),
            ("g,Stalls,A,1\ng,Stalls,A,2\ng,Circle,B,1\ng,,B,2", "row 5, column section"),
            ("g,Box,A,1\ng,Stalls,B,1\ng,,B,2", "row 4, column section"),
        ])
    func merged(rows: String, place: String) async throws {
        let causes = try await TestShop().causes("item,section,row,seat\n" + rows)
        #expect(causes.contains { $0.hasPrefix(place) && $0.contains("merged cells") }, "\(causes)")
    }

    @Test("Sorting an export changes nothing, and another order of the rows is reported")
    func sorted() async throws {
        let shop = try await TestShop("item,section,row,seat\ng,Stalls,A,1\ng,Stalls,A,2\ng,Balcony,A,1")
        let lines = try await shop.exportedStock().split(whereSeparator: \.isNewline)
        #expect(try await shop.load(([lines[0]] + lines.dropFirst().reversed()).joined(separator: "\n")).count == 1)
        let report = try await shop.load("item,section,row,seat,rank\ng,Balcony,A,1,\ng,Stalls,A,1,\ng,Stalls,A,2,5")
        #expect(
            report.suffix(4) == [
                "  layout: order of row Balcony A: 1 -> 0", "  layout: order of row Stalls A: 0 -> 1",
                "  layout: rank of Stalls A2: (none) -> 5",
                "Imported. Capacities: 0 new, 0 changed, 3 unchanged. Seat locations: 3 changed.",
            ])
    }

    @Test("Rows without an item or a count are skipped and listed on request, and a negative count means none")
    func untracked() async throws {
        let shop = try await TestShop("item,on_hand\ncap,4")
        let text = "item,on_hand,x\nmug,5\n,,parent\nhat,not stocked\npen,\ncap,-2\nbag,'-1"
        #expect(try await shop.causes(text).allSatisfy { $0.hasSuffix("pass --skip-untracked") })
        let file = try StockFile(Array(text.utf8), skipsUntracked: true)
        #expect(
            file.notes.count { $0.hasPrefix("Skipped row") } == 3 && file.notes.count { $0.hasSuffix("as 0.") } == 2)
        _ = try await StockImport(file, into: shop.store).run()
        #expect(
            try await shop.service.inventory.totals(prefix: "").map { "\($0.item) \($0.available)" } == [
                "bag 0", "cap 0", "mug 5",
            ])
        for refused in ["item,on_hand\nmug,many", "item,seat\ng,1\n,2", "item,on_hand\nmug,"] {
            #expect(throws: ImportRefusal.self) {
                try StockFile(Array(refused.utf8), skipsUntracked: true).refusal.throwIfAny()
            }
        }
    }

    @Test(
        "One list of seats serves several performances",
        arguments: ["section,row,seat\nStalls,A,1\nStalls,A,2", "seat\nA1\nA2"])
    func namedItem(plan: String) async throws {
        let shop = try await TestShop()
        #expect(try await shop.causes(plan)[0].contains("--item ID"))
        for item in ["friday", "saturday"] {
            try await shop.load(plan, item: item)
            #expect(try await shop.service.allBuckets(of: item).count == 2)
        }
        await #expect(throws: ImportRefusal.self) { try await shop.load("item,seat\ng,A1", item: "sunday") }
        #expect(try await shop.load("item,seat\ng,A1", columns: [.item: ""], item: "sunday").first == "sunday (new)")
    }
}
