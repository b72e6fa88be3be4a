import ReservationServiceKit
import Reservations
import Testing

@Suite("Files that would sell wrongly if the import guessed", .timeLimit(.minutes(5)))
struct WrongSaleTests {
    @Test(
        "A near miss of a title whose cells would change the sale is refused until it is mapped or ignored",
        arguments: [
            ("opensAt", StockColumn.opens), ("OPENSAT", .opens), ("open", .opens), ("opnes", .opens),
            ("Opening time", .opens),
            ("Sale starts", .opens), ("on_sale_date", .opens), ("closesAt", .closes), ("close", .closes),
            ("clsoes", .closes),
            ("saleEnd", .closes), ("On sale until", .closes), ("limitPerBuyer", .limit),
            ("salestart", .opens), ("Sale start (KST)", .opens), ("max_sale_qty", .limit), ("Start of sale", .opens),
            ("SALEENDDATE", .closes), ("maxTickets", .limit), ("maxtickets", .limit), ("Max. per household", .limit),
        ])
    func nearMiss(title: String, column: StockColumn) async throws {
        let shop = try await TestShop()
        let cell = [.opens, .closes].contains(column) ? "2091-03-04T10:00Z" : "1"
        let file = "item,row,seat,\(title)\ng,A,1,\(cell)\ng,A,2,\(cell)"
        let causes = try await shop.causes(file)
        #expect(causes.count == 1 && causes[0].contains("--column \(column)= to ignore"), "\(causes)")
        try await shop.load(file, columns: [column: title])
        // The store already has the values in these cells, so the column is no longer refused.
        try await shop.load(file)
        try await TestShop().load(file, columns: [column: ""])
    }

    @Test(
        "A column with a similar title but another meaning is ignored",
        arguments: [
            ("open", "yes"), ("closed", "0"), ("Opening", "19:30"), ("Start", "2031-03-04 19:30"), ("On sale", "TRUE"),
            ("Doors open", "2031-03-04 19:00"), ("releaseDate", "2031-03-04"), ("maxWeight", "2"), ("postion", "2"),
            ("Date sale price starts", "2031-03-04"), ("opnes", ""),
            ("Opening Stock", "120.00"), ("Closing Balance", "45000"), ("Open PO", "4500012345"), ("Ovens", "2"),
            ("Open Sales", "45000.00"), ("maxPercent", "20"), ("SetCode", "M21"), ("Opening", "45000"),
            ("Age limit", "18"), ("Max", "n/a"), ("Day", "Monday"), ("productName", "Cap"),
            ("max_cart_qty", "0.0000"), ("max_cart_qty", "10000.0000"), ("Max per order", "50"), ("Max qty", "20"),
            ("Max persons", "2"), ("maxPerBox", "12"), ("Sale start", "2020-03-04"), ("Date", "2091-03-04"),
            ("On hand", "50"),
            ("Sale price,Sale end", "5,2091-03-04"),
        ])
    func otherMeaning(title: String, cell: String) async throws {
        #expect(try await TestShop().load("item,capacity,\(title)\ncap,50,\(cell)").last?.hasPrefix("Imported") == true)
    }

    @Test(
        "A title that only resembles a missing column gets a warning",
        arguments: ["postion", "Seat position", "rnak", "Section no.", "Row order", "limt"])
    func resemblance(title: String) async throws {
        let file = "item,row,seat,\(title)\ng,A,1,10\ng,A,2,20"
        #expect(try StockFile(Array(file.utf8)).notes.last?.hasPrefix("Warning: the column \"\(title)\"") == true)
        try await TestShop().load(file)
    }

    private func hall(_ rows: [[Int]], hasPositions: Bool = false) -> String {
        let seats = zip("ABC", rows).flatMap { row, numbers in
            numbers.enumerated().map { "g,\(row),\($1),\(hasPositions ? "\($0)" : "")\n" }
        }
        return "item,row,seat,position\n" + seats.joined()
    }

    @Test(
        "A row that lists its odd and even seats separately is refused without the column position",
        arguments: [
            [[11, 9, 7, 5, 3, 1, 2, 4, 6]], [[5, 3, 1, 2, 4, 6]], [[1, 3, 2, 4]], [[5, 3, 1, 101, 102, 103, 2, 4, 6]],
            [[7, 5, 3, 1, 2, 4, 6], [1, 2, 4, 5, 3]],
        ])
    func oddAndEven(rows: [[Int]]) async throws {
        let shop = try await TestShop()
        #expect(try await shop.causes(hall(rows)).map { $0.contains("add the column position") } == [true])
        try await TestShop().load(hall(rows), asWritten: true)
        try await shop.load(hall(rows, hasPositions: true))
        #expect(try await shop.load(hall(rows).replacing("position", with: "note")).count == 1)
    }

    @Test(
        "Files with unclear seat order, conflicting values, unmapped columns or merged cells are refused",
        arguments: [
            ("item,seat\ng,A3\ng,A1\ng,A2\ng,A4", "odd and even"),
            ("item,row,seat,row_order\ng,A,1,9\ng,A,2,0", "different values"),
            ("item,capacity,on hand\ng,9,\nh,9,4", "--column on_hand= to ignore"),
            ("item,Section,Row,Seat ID,Seat No\ng,Stalls,A,x,1", "--column 'seat=Seat No'"),
            ("item,section,row,seat,seat_id\ng,Stalls,A,1,x\ng,,A,2,y", "merged cells"),
            ("item,section,row,seat,row_order\ng,Stalls,A,1,0\ng,,A,2,", "merged cells"),
            ("item,seat,capacity,status\ng,A1,0,Sold\ng,A2,1,Sold", "row 3: the column \"status\""),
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
        "Ordinarily numbered seats need no positions",
        arguments: [[1, 2, 3, 4], [4, 3, 2, 1], [1, 2, 4], [1, 10, 11, 12, 2, 3], [11, 12, 14, 15], [1, 3]])
    func consecutive(numbers: [Int]) async throws {
        #expect(try await TestShop().load(hall([numbers])).last?.hasPrefix("Imported") == true)
    }

    @Test(
        "Empty cells that look like merged cells are refused, with their row and column",
        arguments: [
            ("g,Stalls,A,1\ng,,A,2\ng,Circle,B,1\ng,,B,2", "row 3, column section"),
            ("g,Stalls,A,1\ng,Stalls,,2\ng,Stalls,B,3\ng,Stalls,,4", "row 3, column row"),
            ("g,Stalls,A,1\ng,Stalls,A,2\ng,Circle,B,1\ng,,B,2", "row 5, column section"),
            ("g,Box,A,1\ng,Stalls,B,1\ng,,B,2", "row 4, column section"),
        ])
    func merged(rows: String, place: String) async throws {
        let causes = try await TestShop().causes("item,section,row,seat\n" + rows)
        #expect(causes.contains { $0.hasPrefix(place) && $0.contains("merged cells") }, "\(causes)")
        let shop = try await TestShop()
        try await shop.load("item,section,row,seat\n" + rows, asWritten: true)
        for target in [shop, try await TestShop()] { try await target.load(shop.exportedStock()) }
    }

    @Test("Importing a sorted export changes nothing, and a changed order of seat rows is reported")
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

    @Test("--skip-untracked skips and lists rows without an item or a count, and reads a negative count as 0")
    func untracked() async throws {
        let shop = try await TestShop("item,on_hand\ncap,4")
        let text = "item,on_hand,x\nmug,5\n,,parent\nhat,not stocked\npen,\ncap,-2\nbag,'-1"
        #expect(try await shop.causes(text).allSatisfy { $0.hasSuffix("pass --skip-untracked") })
        let file = try StockFile(Array(text.utf8), skipsUntracked: true)
        #expect(
            file.notes.count { $0.hasPrefix("Skipped row") } == 3 && file.notes.count { $0.hasSuffix("as 0.") } == 2)
        _ = try await StockImport(file, into: shop.store).run()
        #expect(
            try await shop.service.inventory.totals(prefix: "", limit: 1_000).map { "\($0.item) \($0.available)" } == [
                "bag 0", "cap 0", "mug 5",
            ])
        for refused in ["item,on_hand\nmug,many", "item,seat\ng,1\n,2", "item,on_hand\nmug,"] {
            #expect(throws: ImportRefusal.self) {
                try StockFile(Array(refused.utf8), skipsUntracked: true).refusal.throwIfAny()
            }
        }
    }

    @Test(
        "With --item, one list of seats can be imported for several performances",
        arguments: ["section,row,seat\nStalls,A,1\nStalls,A,2", "seat\nA1\nA2"])
    func namedItem(plan: String) async throws {
        let shop = try await TestShop()
        #expect(try await shop.causes(plan)[0].contains("--item ID"))
        for item in ["friday", "saturday"] {
            try await shop.load(plan, item: item)
            #expect(try await shop.service.availability(of: item).count == 2)
        }
        await #expect(throws: ImportRefusal.self) { try await shop.load("item,seat\ng,A1", item: "sunday") }
        #expect(try await shop.load("item,seat\ng,A1", columns: [.item: ""], item: "sunday").first == "sunday (new)")
    }

    @Test(
        "Seat numbers that advance in steps of two get a warning, not a refusal",
        arguments: [[1, 2, 3, 4, 5, 6, 7, 8, 10, 12], [105, 103, 101]])
    func skippedNumbers(numbers: [Int]) async throws {
        for file in [hall([numbers]), "item,seat\n" + numbers.map { "g,Room \($0)\n" }.joined()] {
            #expect(try await TestShop().load(file).contains { $0.contains("warning") && $0.contains("position") })
        }
        #expect(try await !TestShop(hall([[1, 2, 3, 5, 7]])).load(hall([[4, 6, 8]])).joined().contains("warning"))
    }

    @Test(
        "A row of totals is refused instead of being imported as a seat",
        arguments: [
            "Total,,3", "Total Stalls,,3", "Total,1,3", "Stalls total,,3", "Stalls,Subtotal:,3", ",,Total seats",
        ])
    func totals(last: String) async throws {
        let file = "section,row,seat\nStalls,A,1\nStalls,A,2\nStalls,A,3\n\(last)"
        #expect(try await TestShop().causes(file, item: "g").map { $0.contains("row of totals") } == [true])
        #expect(try await TestShop().load(file, item: "g", asWritten: true).last?.contains("4 new") == true)
    }

    @Test(
        "A seat list with a status column is refused only if it marks a seat as taken that the store has free",
        arguments: [
            ("status", "Available", "Sold"), ("available", "1", "0"), ("isAvailable", "TRUE", "FALSE"),
            ("qty", "1", "0"),
            ("Sold?", "", "x"), ("In stock", "1.00", "0.00"), ("status", "F", "sold"), ("Seat status", "A", "booked"),
        ])
    func soldSeats(title: String, free: String, taken: String) async throws {
        let file = "item,seat,\(title)\ng,A1,\(free)\n"
        let shop = try await TestShop(file)
        let causes = try await shop.causes(file + "g,A2,\(taken)")
        #expect(causes.count == 1 && causes[0].contains("--column capacity= to ignore"), "\(causes)")
        try await shop.load(file + "g,A2,\(taken)", columns: [.capacity: ""])
        #expect(try await shop.causes(file + "g,A2,\(taken)") == causes)
        let hold = try await shop.service.reserve([Line(.seat("g", "A2"))], for: "ann", key: "click")
        _ = try await shop.service.confirm(hold.id, for: "ann")
        try await shop.load(file + "g,A2,\(taken)")
    }

    @Test(
        "Seats whose names contain the word total are imported",
        arguments: ["Total Lounge,,7\nTotal Lounge,,8", "Total,A,1", ",,Total Access 4"])
    func namedTotal(rows: String) async throws {
        #expect(try await TestShop().load("section,row,seat\n\(rows)", item: "g").last?.hasPrefix("Imported") == true)
    }

    @Test("If a mistyped title were ignored, the sale would open early")
    func mistypedTitle() async throws {
        let (shop, file) = (try await TestShop(), "item,capacity,opnes\ncap,5,2091-03-04T10:00Z")
        #expect(try await shop.causes(file)[0].contains("--column opens=opnes"))
        try await shop.load(file, columns: [.opens: ""])
        try await shop.buy(1, of: "cap")
    }
}
