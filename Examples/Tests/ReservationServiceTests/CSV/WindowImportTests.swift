import Foundation
import ReservationServiceKit
import Reservations
import Testing

@Suite("Importing windows of sale", .timeLimit(.minutes(5)))
struct WindowImportTests {
    private func shop(in zone: String? = "Europe/Berlin") async throws -> TestShop {
        var shop = try await TestShop()
        shop.timeZone = try zone.map(ImportZone.init)
        return shop
    }

    @Test(
        "Times are read in all common formats, and survive a round trip through the export",
        arguments: [
            ("2031-03-04 10:00", "03-04T09:00"), ("2031-07-04T10:00:00", "07-04T08:00"),
            ("2031-03-04T10:00:00.000Z", "03-04T10:00"),
            ("2031-03-04 10:00 +0900", "03-04T01:00"), ("2031-03-04 10:00:00-05", "03-04T15:00"),
            ("2031-03-04", "03-03T23:00"),
            ("25.03.2031 9:30", "03-25T08:30"), ("3/25/2031 12:00:00 AM", "03-24T23:00"),
            ("4 March 2031 at 7pm", "03-04T18:00"),
            ("Mar 4, 2031, 7:30 p.m. UTC", "03-04T19:30"), ("2031. 3. 4. 오후 2:00", "03-04T13:00"),
            ("2031-03-04 24:00", "03-04T23:00"),
            ("2031-10-26 02:30+01:00", "10-26T01:30"), ("2031-03-04 10:00 GMT+5:30", "03-04T04:30"),
            ("2031-03-04 10:00+10", "03-04T00:00"),
        ])
    func spellings(cell: String, expected: String) async throws {
        let shop = try await shop()
        let report = try await shop.load("item,capacity,opens\na,1,\"\(cell)\"")
        #expect(report.contains("  opens: 2031-\(expected):00Z"), "\(report)")
        #expect(
            try await shop.service.inventory.items()[0].terms.window.opensAt?.ISO8601Format() == "2031-\(expected):00Z")
        #expect(try await shop.load(shop.exportedStock())[0].hasPrefix("Nothing to change"))
    }

    @Test(
        "An ambiguous, nonexistent or invalid time is refused",
        arguments: [
            ("2031-10-26 02:30,", "occurs twice in Europe/Berlin, because the clocks go back: add +02:00 or +01:00"),
            ("2031-03-30 02:30,", "does not exist"), (",2031-03-04", "the end of that day"),
            ("2031-03-04 10:00 EST,", "is not a valid time"),
            ("2031-03-04 25:00,", "is not a valid time"), ("10:00,", "is not a valid time"),
            ("03/04/2031 10:00,", "--date-order"),
            ("soon,", "is not a valid date"), ("2031-03-04 13:00 pm,", "is not a valid time"),
            ("4/3/31 10:00,", "four-digit year"),
            ("2031-03-04 10:00,2031-03-04 10:00", "closes must be later than opens"),
        ])
    func doubts(cells: String, cause: String) async throws {
        let causes = try await shop().causes("item,capacity,opens,closes\na,1,\(cells)")
        #expect(causes.count == 1 && causes[0].hasPrefix("row 2, column ") && causes[0].contains(cause), "\(causes)")
    }

    @Test("A time without an offset needs --time-zone, which does not accept abbreviations such as EST")
    func zones() async throws {
        #expect(try await shop(in: nil).causes("item,capacity,opens\na,1,2031-03-04 10:00")[0].contains("--time-zone"))
        for (zone, hour) in [("UTC", "10"), ("+09:00", "01"), ("Asia/Seoul", "01")] {
            let report = try await shop(in: zone).load("item,capacity,opens\na,1,2031-03-04 10:00:00.05")
            #expect(report.contains("  opens: 2031-03-04T\(hour):00:00.050Z"), "\(report)")
        }
        for zone in ["EST", "", "Mars/Olympus"] { #expect(throws: ImportRefusal.self) { try ImportZone(zone) } }
    }

    @Test("A missing column keeps a window, an empty one removes it, and a similar title is not ignored")
    func terms() async throws {
        let shop = try await TestShop("item,capacity,closes\na,1,2020-01-01 00:00Z")
        try await shop.load("item,capacity,limit\na,2,1")
        await #expect(throws: ReservationError.self) { try await shop.buy(1, of: "a") }
        #expect(try await shop.causes("item,capacity,opens_at\na,2,2031-03-04")[0].contains("--column opens=opens_at"))
        try await shop.load("item,capacity,closes\na,2,")
        try await shop.buy(1, of: "a")
    }
}
