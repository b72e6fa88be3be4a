import ReservationServiceKit
import Reservations
import Testing

@Suite("Ids that have been through a spreadsheet", .timeLimit(.minutes(5)))
struct SpellingTests {
    private static let similar = StockImport.Options(allowsSimilarIDs: true)
    private static let conversions: [(String, String)] = [
        ("01", "1"), ("0017", "17"), ("17", "17.0"), ("1.10", "1.1"), ("1.5", "1,5"), ("1,000", "1000"), ("+44", "44"),
        ("(5)", "-5"),
        ("5%", "5.00%"), ("1E5", "100000"), ("1E5", "1.00E+05"), ("8801234567893", "8.80123E+12"),
        ("8801234567893", "8801230000000"),
        ("1234567890123456", "1234567890123450"), ("1234567890123456", "1234567890123460"), ("1-2", "2-Jan"),
        ("1-2", "01월 02일"),
        ("1-2", "1/2/2026"), ("1-2", "2026-01-02"), ("1-2", "46024"), ("1.3", "01. Mrz"), ("1-45", "Jan-45"),
        ("1-45", "01.01.1945"),
        ("MAR1", "Mar-01"), ("1-2-3", "1/2/2003"), ("2031-03-04", "3/4/2031"), ("19:30", "7:30:00 PM"),
        ("1 A", "1:00 AM"), ("4 March 2031", "04-Mar-31"), ("March 4", "3/4/2031"), ("2031-03", "Mar-31"),
        ("true", "TRUE"), ("가1", "?1"), ("É1", "Ã‰1"), ("4006381333931", "4.006381e+12"),
        ("4006381333931", "4.00638133393E+012"),
        ("4006381333931", "4.006E12"), ("12345678901234567890", "1.2345678901234567e+19"),
        ("12345678901234567890", "12345678901234567168"), ("1A", "'1A"),
    ]

    private static func files(with id: String) -> [String] {
        ["item,capacity\n\"\(id)\",1", "item,seat\ncoach,\"\(id)\""]
    }

    private func items(of shop: TestShop) async throws -> [String] {
        try await shop.service.inventory.items().map(\.terms.item)
    }

    @Test(
        "An apostrophe before a number is not part of an item's id, unless an export has protected it",
        arguments: [
            ("'10452", "10452"), ("'0042", "0042"), ("'7", "7"), ("'12.5", "12.5"), ("'4006381333931", "4006381333931"),
            ("''10452", "'10452"), ("'90s", "'90s"),
        ])
    func markedNumber(cell: String, id: String) async throws {
        let shop = try await TestShop()
        let file = "item,capacity\n\(cell),5"
        try await shop.load(file)
        #expect(try await items(of: shop) == [id])
        #expect(try await shop.load(file).last?.hasPrefix("Nothing to change") == true)
    }

    @Test(
        "A store that has a number with its apostrophe keeps using that item",
        arguments: [["'10452"], ["'10452", "10452"]])
    func storedApostrophe(ids: [String]) async throws {
        let shop = try await TestShop()
        try await shop.service.inventory.set(ids.map { StockLevel(.counted($0), capacity: 1) }, actor: "test")
        try await shop.load("item,capacity\n'10452,5")
        #expect(try await items(of: shop) == ["'10452"])
        #expect(try await shop.service.availability(of: "'10452").map(\.capacity) == [5])
    }

    @Test("An export recreates an item whose id has that apostrophe", arguments: [true, false])
    func exportedApostrophe(isVerbatim: Bool) async throws {
        let export = try await TestShop("item,capacity\n''10452,5").exportedStock(isVerbatim: isVerbatim)
        #expect(try await items(of: TestShop(export)) == ["'10452"])
    }

    @Test(
        "Another spelling of a stored id is refused with both spellings named, unless similar ids are allowed",
        arguments: conversions)
    func converted(original: String, saved: String) async throws {
        for (stored, new) in [(original, saved), (saved, original)] {
            for (first, second) in zip(Self.files(with: stored), Self.files(with: new)) {
                let shop = try await TestShop()
                try await shop.load(first, options: Self.similar)
                let causes = try await shop.causes(second)
                #expect(
                    causes.count == 1
                        && causes[0].contains("\"\(new)\" looks like another spelling of \"\(stored)\" in the store"),
                    "\(causes)")
                #expect(try await shop.load(second, options: Self.similar).last?.contains("1 new") == true)
                #expect(try await shop.load(second).last?.hasPrefix("Nothing to change") == true)
            }
        }
    }

    @Test(
        "An id that only superficially resembles a stored id is added",
        arguments: [
            ("1-2", "2-1"), ("1.05", "1.5"), ("10", "100"), ("1A", "1P"), ("2031-03-04", "2031-04-03"),
            ("jan-5", "May 1"), ("가1", "나1"),
            ("1234567890123456", "1234567890123457"), ("8801234567893", "8801234567894"), ("1-10", "1-1"),
            ("8801234567893", "8801234567890"),
            ("46024", "46389"), ("4-6", "47911"), ("2031-03-04", "45002"), ("10-12", "10.5"), ("1-1", "2-1-5"),
            ("Deck 1", "1-5"), ("A1", "1-1"),
        ])
    func different(stored: String, new: String) async throws {
        for (first, second) in zip(Self.files(with: stored), Self.files(with: new)) {
            #expect(try await TestShop(first).load(second).last?.contains("1 new") == true)
        }
    }

    @Test("A seat written as a formula that keeps leading zeros is refused as another spelling of the stored seat")
    func formula() async throws {
        let causes = try await TestShop("item,seat\ncoach,01").causes(#"item,seat\#ncoach,"=""01""""#)
        #expect(causes[0].contains(#"another spelling of "01" in the store"#))
    }

    @Test("Ids that resemble stored ones are accepted if the file shows that no spreadsheet has converted them")
    func bothListed() async throws {
        let shop = try await TestShop("item,seat,capacity\nhall,1.1,\ndress-0,,5")
        #expect(
            try await shop.load("item,seat,capacity\nhall,1.1,\nhall,1.10,\ndress-00,,5").last?.contains("2 new")
                == true)
    }

    @Test(
        "Importing the exported stock changes nothing, and recreates the shop in an empty store",
        arguments: [false, true])
    func roundTrip(isVerbatim: Bool) async throws {
        let shop = try await TestShop(
            """
            item,name,seat,night,capacity,limit,strategy
            0017,"=1;-2, ""x\"\"",,,1000,3,queued
            coach,'t Hooft,01,,,,
            coach,,1E5,,0,,
            coach,,'90s,,,,
            객실,1-2,,2031-03-04,8,,
            """)
        try await shop.service.restock(.counted("never imported"), by: 1, actor: "test", key: "k")
        let text = try await shop.exportedStock(isVerbatim: isVerbatim)
        #expect(text.contains("'0017,") != isVerbatim && !text.contains("never"))
        let copy = try await TestShop(text)
        #expect(try await copy.service.inventory.items() == shop.service.inventory.items())
        #expect(try await copy.exportedStock(isVerbatim: isVerbatim) == text)
        // The API can stock labels that an import would refuse.
        for seat in ["1", "n/a", "2-Jan", "a\u{A0}b", "e\u{301}"] + (isVerbatim ? [] : ["'01"]) {
            try await shop.service.restock(.seat("coach", seat), by: 1, actor: "test", key: "k")
        }
        let report = try await shop.load(shop.exportedStock(isVerbatim: isVerbatim))
        #expect(report.count == 1 && report[0].hasPrefix("Nothing to change"), "\(report)")
    }

    @Test(
        "Without the check of ids, a seat that a spreadsheet has converted is sold twice",
        arguments: [("1-2", "1/2/2031"), ("19:30", "7:30:00 PM"), ("É1", "Ã‰1")])
    func soldTwice(original: String, saved: String) async throws {
        let shop = try await TestShop("item,seat\ncoach,\(original)")
        try await shop.load("item,seat\ncoach,\(saved)", options: Self.similar)
        for (seat, buyer) in [(original, "ann"), (saved, "bob")] {
            let hold = try await shop.service.reserve([Line(.seat("coach", seat))], for: buyer, key: "click")
            _ = try await shop.service.confirm(hold.id, for: buyer)
        }
        #expect(try await shop.service.inventory.totals(of: ["coach"]).map(\.sold) == [2])
    }
}
