import ReservationServiceKit
import Reservations
import Testing

@Suite("Reservations as CSV", .timeLimit(.minutes(5)))
struct ReservationExportTests {
    @Test(
        "Text that a spreadsheet would evaluate or convert is prefixed with an apostrophe",
        arguments: [
            "=1+1", "+82", "-A1", "@SUM(A1)", " =1", "＝1", "'quoted", "007", "20310304123456789", "1E5", "1-2", "1/2",
            "12:30", "1 A", "5%", "MAR1", "1-Dec", "TRUE", "3월 4일", "(5)",
        ])
    func protected(text: String) {
        #expect(SpreadsheetText.protecting(text) == "'" + text)
    }

    @Test(
        "Text that a spreadsheet would not change is exported as it is",
        arguments: ["", "1A", "E5", "12", "Row 10", "pay-1", "김하나", "may", "a@b.example"])
    func plain(text: String) {
        #expect(SpreadsheetText.protecting(text) == text)
    }

    @Test("A formula is also escaped after a character that a spreadsheet might treat as a separator")
    func otherSeparator() {
        #expect(SpreadsheetText.protecting("a;=1\n\"@b") == "a;'=1\n\"'@b")
    }

    @Test("The export is written in pages, with one header and a row for each line", arguments: [false, true])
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

    @Test(
        "Replaced reservations are exported as changed, and the returned quantities add up to the units returned",
        arguments: [nil, Reservation.State.replaced])
    func outcomes(state: Reservation.State?) async throws {
        let service = try await TestShop("item,capacity\na,20\nb,20").service
        let a = { (quantity: Int) in Line(.counted("a"), quantity: quantity) }
        var cart = try await service.reserve([a(1)], for: "ann", key: "k")
        cart = try await service.orders.change(cart.id, to: [a(5), Line(.counted("b"))], for: "ann", key: "k")
        var order = try await service.confirm(cart.id, for: "ann")
        for key in ["1", "2"] { order = try await service.orders.giveBack([a(1)], of: order.id, for: "ann", key: key) }
        let whole = try await service.confirm(service.reserve([a(4)], for: "bob", key: "k").id, for: "bob")
        _ = try await service.giveBack(whole.id, for: "bob")
        var text = ""
        try await ReservationExport(orders: service.orders, query: .init(state: state), pageSize: 2).write {
            text += $0
        }
        let rows = text.split(whereSeparator: \.isNewline).dropFirst().map {
            $0.split(separator: ",", omittingEmptySubsequences: false)
        }
        let replaced = [
            "a replaced changed 0", "a replaced changed 1", "a replaced changed 1", "b replaced changed 0",
            "b replaced changed 0",
        ]
        let others = ["a returned returned 4", "a confirmed confirmed 0", "b confirmed confirmed 0"]
        #expect(
            rows.map { "\($0[4]) \($0[1]) \($0[13]) \($0[14])" }.sorted()
                == (replaced + (state == nil ? others : [])).sorted())
    }
}
