import ReservationServiceKit
import Reservations
import Testing

@Suite("Files as other shops and spreadsheets write them", .timeLimit(.minutes(5)))
struct ShopExportTests {
    private static let columns: [StockColumn: String] = [.item: "SKU", .onHand: "Stock"]

    private func items(of shop: TestShop) async throws -> [String] {
        try await shop.store.items(after: nil, limit: 100)
    }

    @Test(
        "New items that the other shop does not sell are skipped and counted, also in a second import",
        arguments: [
            "Handle,SKU,Stock,Status\nd,d1,1,draft\nd,d2,1,\na,a1,1,active\na,a2,1,\nx,x1,1,Archived",
            "URL handle,SKU,Stock,Status\nd,d2,1,\na,a2,1,\nd,d1,1,Draft\na,a1,1,Active\nx,x1,1,archived\nx,a1,9,",
            "ID,SKU,Stock,Published,Parent\n1,d1,1,-1,\n2,a1,1,1,\n3,d2,1,'-1,\n4,a2,1,1,a1\n5,x1,1,0,",
            "ID,SKU,Stock,Published,Parent\n1,d1,1,-1,\n2,d2,1,1,d1\n3,x1,1,1,id:1\n4,a1,1,1,\n5,a2,1,1,id:4",
        ])
    func unpublished(file: String) async throws {
        let shop = try await TestShop()
        for _ in 1...2 {
            let report = try await shop.load(file, columns: Self.columns)
            #expect(report.contains { $0.hasPrefix("Skipped 3 new items") }, "\(report)")
            #expect(try await items(of: shop) == ["a1", "a2"])
        }
    }

    @Test("A draft is imported with --as-written, and a stored item gets its count whatever its status")
    func storedDraft() async throws {
        let shop = try await TestShop()
        #expect(try await shop.load("item,capacity,status\nd,1,draft").last?.hasPrefix("Nothing to change") == true)
        try await shop.load("item,capacity,status\nd,1,draft", asWritten: true)
        try await shop.load("item,capacity,status\nd,0,archived")
        #expect(try await shop.service.availability(of: "d").map(\.capacity) == [0])
    }

    @Test(
        "A stray quote is text in a file with tabs, and a mistake in one with commas",
        arguments: [
            #"Steel pan 12" wide"#, #"Pan 12""#, #"The "Chef" pan"#, #""Chef" pan"#, #""Chef pan"#,
            #"Pan 12" x 8" x 2""#,
        ])
    func strayQuote(name: String) async throws {
        let file = "item\tname\tcapacity\npan\t\(name)\t5\nlid\tLid 9\" wide\t7\npot\t\"Pot \"\"XL\"\"\"\t2"
        let report = try await TestShop().load(file)
        #expect(
            report.filter { $0.hasPrefix("  name: ") }.map { $0.dropFirst(8) } == [
                name[...], #"Lid 9" wide"#, #"Pot "XL""#,
            ])
        #expect(try await TestShop().causes(file.replacing("\t", with: ",")).first?.contains("a quote") == true)
    }

    @Test(
        "A count is ambiguous if a price or a weight uses its mark for decimals",
        arguments: [
            ("price", "9,90", "2,000"), ("Variant Price", "1.299,00 €", "2,000"), ("Preis", "€ 9,9", "1,500"),
            ("Weight (kg)", "0,500", "2,000"), ("Poids", "1,5 kg", "2,000"), ("Cost per item", "9.90", "1.500"),
        ])
    func decimalMark(title: String, cell: String, count: String) async throws {
        let causes = try await TestShop().causes("item,capacity,\(title)\na,\"\(count)\",\"\(cell)\"")
        #expect(causes.count == 1 && causes[0].contains("--decimal-mark"), "\(causes)")
    }

    @Test(
        "Other columns leave a count as it is",
        arguments: [
            ("price", "9.90", "2,000"), ("price", "1,299", "2,000"), ("sizes", "38,40", "2,000"),
            ("price", "9,90", "2.000.000"),
        ])
    func thousands(title: String, cell: String, count: String) async throws {
        let report = try await TestShop().load("item,capacity,\(title)\na,\"\(count)\",\"\(cell)\"")
        #expect(report.contains("  capacity \(count.filter(\.isNumber))"), "\(report)")
    }

    @Test(
        "Our export is recognized without its empty columns",
        arguments: ["item,capacity,sold", "item,name,seat,capacity,limit,strategy,sold"])
    func trimmedExport(header: String) async throws {
        func file(sold: String) -> String {
            let cells = ["item": "shirt", "capacity": "10", "sold": sold, "closed": "yes"]
            return "\(header),closed\n"
                + "\(header),closed".split(separator: ",").map { cells[String($0)] ?? "" }.joined(separator: ",")
        }
        let shop = try await TestShop()
        #expect(try await shop.causes(file(sold: "3")).first?.contains("would go on sale again") == true)
        try await shop.load(file(sold: "no"))
        await #expect(throws: ReservationError.self) { try await shop.buy(1, of: "shirt") }
    }

    @Test("Nights end with the last year of sales windows")
    func years() async throws {
        let shop = try await TestShop("item,night,capacity\nroom,31/12/2199,1")
        for night in ["25/03/2301", "2200-01-01"] {
            #expect(
                try await shop.causes("item,night,capacity\nroom,\(night),1").first?.contains("2000 to 2199") == true)
        }
    }

    @Test("A later night that is already stored can be withdrawn")
    func storedNight() async throws {
        let shop = try await TestShop("item,night,capacity\nroom,2031-03-25,1")
        try await shop.service.restock(.night("room", "2301-03-25"), by: 1, actor: "test", key: "1")
        try await shop.load("item,night,capacity\nroom,2301-03-25,0")
        #expect(try await shop.service.availability(of: "room").map(\.capacity) == [1, 0])
    }

    @Test("The status of one night does not hide its row")
    func archivedNight() async throws {
        let shop = try await TestShop("item,night,capacity\nroom,2031-03-04,5\nroom,2031-03-05,5")
        try await shop.load("item,night,capacity,status\nroom,2031-03-04,5,active\nroom,2031-03-05,0,archived")
        #expect(try await shop.service.availability(of: "room").map(\.capacity) == [5, 0])
    }

    @Test("The variants of a draft are skipped even if the column that links them is imported")
    func mappedLink() async throws {
        let shop = try await TestShop()
        try await shop.load("Handle,item,on_hand,Status\nd,d1,1,draft\nd,d2,1,", columns: [.name: "Handle"])
        try await shop.load("ID,on_hand,Published,Parent\n1,1,-1,\n2,1,1,id:1", columns: [.item: "ID"])
        #expect(try await items(of: shop).isEmpty)
    }

    @Test("Two stray quotes do not swallow a row, although a quoted cell may have tabs and line breaks")
    func swallowedRow() async throws {
        for rest in ["lid\tLid 9\"\t7", "mid\tMid\t1\r\nlid\tLid 9\"\t7", "lid\"\t7\npot\tPot 12\" wide\t3"] {
            let causes = try await TestShop().causes("item\tname\tcapacity\npan\t\"Chef pan\t5\n\(rest)")
            #expect(causes.count == 1 && causes[0].hasPrefix("row 2: a cell begins with a quote"), "\(causes)")
        }
        try await TestShop().load("item\tdescription\tcapacity\npan\t\"<ul>\n\t<li>Steel\"\t5")
    }

    @Test("Publishing a draft adds it, and does not apply the file's other counts again", arguments: [false, true])
    func publishedLater(asWritten: Bool) async throws {
        let file = "item,on_hand,Status\nmug,5,active\ncap,3,draft"
        let shop = try await TestShop(file)
        try await shop.buy(2, of: "mug")
        let later = asWritten ? file : file.replacing("draft", with: "active")
        for outcome in ["Imported", "Nothing to change"] {
            let report = try await shop.load(later, asWritten: asWritten)
            #expect(
                report.last?.hasPrefix(outcome) == true && report.contains { $0.hasPrefix("Skipped on_hand") },
                "\(report)")
            #expect(try await shop.service.inventory.totals(of: ["mug", "cap"]).map(\.available) == [3, 3])
        }
        try await shop.load(later, options: .init(countsAgain: true), asWritten: asWritten)
        #expect(try await shop.service.inventory.totals(of: ["mug"]).map(\.available) == [5])
    }
}
