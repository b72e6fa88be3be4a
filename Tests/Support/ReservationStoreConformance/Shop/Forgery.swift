import Reservations

/// Damage that someone could do to the data by hand, and that the audit must find.
package enum Forgery: CaseIterable, Sendable {
    case noSuccessor, noPredecessor, laterDeadline, greaterRest, ignoredLimit, falseExchange, ignoredWindow, doubledSeat

    /// SQL that works in both SQLite and PostgreSQL.
    package var statements: [String] {
        switch self {
        case .noSuccessor: ["UPDATE reservation SET replaced_by = NULL WHERE state = 'cancelled'"]
        case .noPredecessor: ["UPDATE reservation SET replaces = NULL WHERE state = 'held'"]
        case .laterDeadline: ["UPDATE reservation SET hard_deadline = expires_at WHERE state = 'cancelled'"]
        case .greaterRest:
            [("replaces", "confirmed", "returned"), ("replaced_by", "returned", "confirmed")].map {
                "UPDATE reservation SET \($0) = (SELECT id FROM reservation WHERE state = '\($2)') WHERE state = '\($1)'"
            }
        case .ignoredLimit: ["INSERT INTO reservation_item (item, buyer_limit) VALUES ('a', 2)"]
        case .falseExchange: ["UPDATE reservation SET is_exchange = true WHERE state = 'held'"]
        case .ignoredWindow:
            ["INSERT INTO reservation_item (item, closes_at) SELECT 'hall', min(created_at) FROM reservation"]
        case .doubledSeat: ["UPDATE reservation_seat SET place = 1"]
        }
    }

    /// - Parameter forge: receives one of the store's reservations in each state except `expired`.
    package func expectFound(_ rig: Rig, forge: ([Reservation.State: ReservationID]) async throws -> Void) async throws
    {
        let shop = try ShopChecker(rig)
        let a = try await shop.stock("a", 9)
        let old = try await shop.hold(Line(a))
        let new = try await shop.change(old, to: Line(a, quantity: 3))
        let seats = (1...2).map { StockLevel(.seat("hall", "\($0)"), at: SeatLocation(row: "A", position: $0)) }
        try await shop.service.inventory.set(seats, actor: "stock")
        let seated = self == .ignoredWindow || self == .doubledSeat ? try await shop.hold(Line(seats[0].bucket)) : new
        let sale = try await shop.buy(Line(a, quantity: 2), by: "bob")
        try await shop.outlive(sale)
        let returned = try await shop.service.giveBack(shop.buy(Line(a), by: "bob").id, for: "bob")
        try await rig.expectCleanAudit()
        try await forge([.cancelled: old.id, .held: new.id, .confirmed: sale.id, .returned: returned.id])
        let expected =
            switch self {
            case .noSuccessor: OrderFinding(.link, new.id)
            case .noPredecessor: OrderFinding(.link, old.id)
            case .laterDeadline: OrderFinding(.deadline, new.id)
            case .greaterRest: OrderFinding(.partialReturn, sale.id)
            case .ignoredLimit: OrderFinding(.buyerLimit, new.id)
            case .falseExchange: OrderFinding(.exchange, new.id)
            case .ignoredWindow: OrderFinding(.saleWindow, seated.id)
            case .doubledSeat: OrderFinding(.seatLocation, seated.id)
            }
        let report = try await shop.service.audit()
        try same(report.orderFindings, [expected], "Findings")
        try check(!report.isClean && report.findings.isEmpty, "The report is \(report).")
    }
}
