import ReservationServiceKit
import Reservations
import Testing

@Suite("Reservations as CSV")
struct ReservationExportTests {
    @Test(
        "What a spreadsheet would run or convert gets an apostrophe",
        arguments: [
            "=1+1", "+82", "-A1", "@SUM(A1)", " =1", "＝1", "'quoted", "007", "20310304123456789", "1E5", "1-2", "1/2",
            "12:30", "1 A", "5%", "MAR1", "1-Dec", "TRUE", "3월 4일", "(5)",
        ])
    func protected(text: String) {
        #expect(SpreadsheetText.protecting(text) == "'" + text)
    }

    @Test(
        "Other text is left alone", arguments: ["", "1A", "E5", "12", "Row 10", "pay-1", "김하나", "may", "a@b.example"])
    func plain(text: String) {
        #expect(SpreadsheetText.protecting(text) == text)
    }

    @Test("No formula begins where another separator would begin a cell")
    func otherSeparator() {
        #expect(SpreadsheetText.protecting("a;=1\n\"@b") == "a;'=1\n\"'@b")
    }

    @Test("It comes in pages, with one header and a row for each line", arguments: [false, true])
    func pages(isVerbatim: Bool) async throws {
        let service = try ReservationService(store: InMemoryReservationStore())
        let seats = ["1E5", "A", "B", "C"].map { Bucket.seat("봄, \"밤\"", $0) }
        try await service.inventory.set(seats.map { StockLevel($0, capacity: 1) }, actor: "test")
        let order = try await service.reserve(seats.prefix(2).map { Line($0) }, for: "=ann", key: "k")
        _ = try await service.confirm(order.id, for: "=ann", key: "007")
        for seat in seats.suffix(2) { _ = try await service.reserve([Line(seat)], for: "bob", key: seat.label) }
        var pieces: [String] = []
        try await ReservationExport(orders: service.orders, query: .init(), isVerbatim: isVerbatim, pageSize: 2)
            .write { pieces.append($0) }
        let rows = pieces.joined().split(whereSeparator: \.isNewline)
        #expect(pieces.count == 2 && rows.count == 5)
        #expect(rows[0].hasPrefix(isVerbatim ? "reservation," : "\u{FEFF}reservation,"))
        let mark = isVerbatim ? "" : "'"
        let expected = "\(order.id),confirmed,\(mark)=ann,\(mark)007,\"봄, \"\"밤\"\"\",\(mark)1E5,,1,"
        #expect(rows.contains { $0.hasPrefix(expected) }, "\(rows)")
    }
}
