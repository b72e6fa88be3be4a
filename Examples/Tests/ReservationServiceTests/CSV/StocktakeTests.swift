import ReservationServiceKit
import Reservations
import Testing

@Suite("Importing stock counts, and files from other shop systems", .timeLimit(.minutes(5)))
struct StocktakeTests {
    private static let wooCommerce = """
        ID,Type,SKU,Name,Published,Date sale price starts,In stock?,Stock,Low stock amount,Download limit,Download expiry days
        44,simple,woo-cap,Cap,1,,1,12,2,,
        """

    @Test("A count sets the units on hand, and is applied only once even if the file is saved in another format")
    func once() async throws {
        let shop = try await TestShop("item,capacity\nshirt,10\ncap,1")
        try await shop.buy(3, of: "shirt")
        try await shop.buy(1, of: "shirt", confirms: false)
        let text = "item,on_hand\nshirt,6\ncap,1"
        let report = ["shirt", "  capacity: 10 -> 9", "  available: 5", "cap", "  available: 1"]
        #expect(try await shop.load(text, dryRun: true).starts(with: report))
        #expect(try await shop.load(text, options: .init(countsAgain: true)).starts(with: report))
        try await shop.buy(2, of: "shirt")
        for file in [text, "On_hand;Item;Name\r\n1;cap;Cap\r\n6.0;shirt;"] {
            #expect(try await shop.load(file).contains("  keeps 4 on hand, not the file's 6"))
        }
        #expect(try await shop.service.availability(of: "shirt").map(\.available) == [3])
        #expect(try await shop.service.inventory.items().first?.terms.attributes["name"] == "Cap")
        #expect(
            try await shop.load(text, options: .init(countsAgain: true)).contains {
                $0.contains("higher than the store expected")
            })
        #expect(try await shop.service.availability(of: "shirt").map(\.available) == [5])
    }

    @Test("A repeated count that is below the current stock refuses the whole file, unless --count-again is given")
    func repeatedBelowStock() async throws {
        let night = { (caps: Int) in "item,on_hand,name\nmug,3,Mug \(caps)\ncap,\(caps)," }
        let shop = try await TestShop(night(0))
        try await shop.load(night(7))
        let causes = try await shop.causes(night(0))
        #expect(causes.count == 1 && causes[0].hasPrefix("row 3") && causes[0].contains("--count-again"), "\(causes)")
        #expect(try await shop.service.inventory.items().last?.terms.attributes["name"] == "Mug 7")
        try await shop.load(night(0), options: .init(countsAgain: true))
        #expect(try await shop.service.availability(of: "cap").map(\.available) == [0])
    }

    @Test("A count below the held units is refused")
    func heldSince() async throws {
        let shop = try await TestShop("item,on_hand\nshirt,1")
        try await shop.load("item,capacity\nshirt,9")
        try await shop.buy(5, of: "shirt", confirms: false)
        #expect(try await shop.causes("item,on_hand\nshirt,1")[0].contains("--count-again"))
        #expect(
            try await shop.causes("item,on_hand\nshirt,2")[0].hasPrefix(
                "row 2, column on_hand: the count is below the 5 held"))
    }

    @Test("The report of a changed capacity shows how many units remain available")
    func capacity() async throws {
        let shop = try await TestShop("item,capacity\nshirt,10")
        try await shop.buy(3, of: "shirt")
        #expect(try await shop.load("item,capacity\nshirt,7").contains("  available: 4, with 0 held and 3 sold"))
    }

    @Test(
        "A file with foreign column titles is refused with suggested --column options, and those options work",
        arguments: [
            ("sku,qty\nwoo-cap,12", "sku", "qty"), (wooCommerce, "SKU", "Stock"), ("상품코드;재고\nwoo-cap;12", "상품코드", "재고"),
            (
                "Handle,Title,Variant SKU,Variant Inventory Tracker,Variant Inventory Qty\nc,Cap,woo-cap,x,12",
                "Variant SKU", "Variant Inventory Qty"
            ),
        ])
    func foreign(text: String, item: String, units: String) async throws {
        let shop = try await TestShop()
        let causes = try await shop.causes(text)
        let advised = causes.joined().matches(of: #/--column (?:'([^']*)'|(\S*))/#).map { String($0.1 ?? $0.2 ?? "") }
        #expect(advised == ["item=\(item)", "on_hand=\(units)", "capacity=\(units)"], "\(causes)")
        #expect(causes.last?.contains("\"\(units)\"") == true)
        try await shop.load(text, columns: [.item: item.uppercased(), .onHand: units])
        #expect(try await shop.service.availability(of: "woo-cap").map(\.available) == [12])
    }

    @Test(
        "After some columns are mapped, an unmapped column that affects the sale is still refused",
        arguments: [
            ("sku,seat,qty\ng,1A,0", "capacity=qty"), ("sku,capacity,Max tickets\ng,5,2", "limit=Max tickets"),
            (
                "sku,On hand (current),Committed (not editable),Available (not editable)\ng,8,3,5",
                "on_hand=Available (not"
            ),
            ("sku,Committed,Available,On hand\ng,3,5,8", "on_hand=Available"),
        ])
    func overlooked(text: String, option: String) async throws {
        let causes = try await TestShop().causes(text, columns: [.item: "sku"])
        #expect(causes.count == 1 && causes[0].contains(option), "\(causes)")
    }

    @Test(
        "Column advice never suggests a yes/no column as a count, names a wrong title, and an empty title ignores a column"
    )
    func advice() async throws {
        let shop = try await TestShop()
        #expect(try await shop.causes("item,In stock?\ncap,1")[0].contains("--column on_hand=TITLE if"))
        #expect(
            try await shop.causes("Artikel,Menge\ncap,1")[0].hasSuffix(
                "The file's column titles are \"Artikel\", \"Menge\""))
        #expect(
            try await shop.causes("sku,qty\ncap,1", columns: [.item: "sku", .onHand: "qt"])[0].contains(
                "no column has the title \"qt\""))
        let limited = "sku,qty,Max per customer\ncap,9,2"
        #expect(
            try await shop.causes(limited, columns: [.item: "sku", .capacity: "qty"])[0].contains(
                "--column limit= to ignore"))
        try await shop.load(limited, columns: [.item: "sku", .capacity: "qty", .limit: ""])
        #expect(try await shop.service.inventory.items().map(\.terms.limitPerBuyer) == [nil])
    }

    @Test("The refusal of a repeated count also lists the items whose stock would increase")
    func risingCounts() async throws {
        let text = "item,on_hand\n" + (1...60).map { "cap\($0),1\n" }.joined() + "mug,5"
        let shop = try await TestShop(text)
        try await shop.load(text.replacing(",1", with: ",2"))
        try await shop.buy(2, of: "mug")
        #expect(try await shop.causes(text).contains { $0.contains("mug now has 3") && $0.contains("put 2 on sale") })
    }
}
