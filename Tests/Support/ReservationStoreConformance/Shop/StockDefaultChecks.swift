import Foundation
import Reservations

/// Checks that reads show what can be reserved, and that changes of stock and terms lose nothing.
enum StockDefaultChecks {
    static let all: [ConformanceCheck] = [
        shopCheck("Availability has all buckets, unless a limit is given", allBuckets),
        shopCheck("Without a sweeper, a read first releases expired holds", expiredHolds),
        shopCheck("The search for a stay offers no room that is not on sale", closedRooms),
        shopCheck("A night that is over is refused, but its earlier reservations go on", pastNights),
        shopCheck("New terms keep what they do not give, and terms that were read replace all", partialTerms),
        shopCheck("Concurrent terms keep each other's values", concurrentTerms),
        shopCheck("A delivery counts once, whoever sends it, and however late", deliveries),
        shopCheck("A first layout must have all seats on sale", firstLayout),
    ]

    private static func allBuckets(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(1_001)
        try same(try await shop.service.availability(of: "hall").count, 1_001, "The seats")
        let page = try await shop.service.availability(of: "hall", after: seats[0], limit: 2)
        try same(page.map(\.bucket), Array(seats[1...2]), "The page")
    }

    private static func expiredHolds(_ shop: ShopChecker) async throws {
        let night = try await shop.rig.stock(.night("room", "2099-01-01"), 1)
        let reads: [@Sendable (ReservationService) async throws -> Int] = [
            { try await $0.availability(of: "room")[0].available },
            { try await $0.availability(of: "room", arrival: "2099-01-01", departure: "2099-01-02")[0].available },
            { try await $0.inventory.totals(of: ["room"])[0].available },
            { try await $0.inventory.totals(prefix: "ro", limit: 1)[0].available },
        ]
        for read in reads {
            try await shop.outlive(shop.hold(Line(night)))
            let reader = try shop.rig.service { _ in }
            try same(try await together(4) { _ in try await read(reader) }, [1, 1, 1, 1], "The free rooms")
        }
    }

    private static func closedRooms(_ shop: ShopChecker) async throws {
        func rooms(_ item: String) async throws -> [Int] {
            try await shop.service.availability(of: item, arrival: "2099-01-01", departure: "2099-01-02")
                .flatMap { [$0.available, $0.capacity] }
        }
        let items = ["roo", "room", "room ä", "rool\u{10FFFF}"]
        for item in items { try await shop.rig.stock(.night(item, "2099-01-01"), 2) }
        for closed in items {
            try await shop.service.inventory.close(closed, actor: "x")
            for item in items { try same(try await rooms(item), [item == closed ? 0 : 2, 2], "The rooms of \(item)") }
            try await shop.service.inventory.reopen(closed, actor: "x")
        }
        for (opens, closes, free) in [(1.0, 2.0, 0), (-2, -1, 0), (-1, 1, 2)] {
            try await shop.schedule("room", opens: opens, closes: closes)
            try same(try await rooms("room"), [free, 2], "The rooms from \(opens) to \(closes)")
        }
    }

    private static func pastNights(_ shop: ShopChecker) async throws {
        let (past, next) = (Bucket.night("room", "2020-01-01"), Bucket.night("room", "2099-01-01"))
        for night in [past, next] { try await shop.rig.stock(night, 9) }
        let (service, staff) = (shop.service, try shop.rig.service { $0.allowsPastNights = true })
        try await refused(as: "invalid-request") { try await shop.hold(Line(past), Line(next)) }
        let hold = try await staff.reserve([Line(past)], for: "ann", key: "earlier")
        try same(try await service.reserve([Line(past)], for: "ann", key: "earlier"), hold, "The repetition")
        try await refused(as: "invalid-request") { try await shop.change(hold, to: Line(past, quantity: 2)) }
        let longer = try await shop.change(hold, to: Line(past), Line(next))
        try await shop.outlive(longer)
        let sale = try await shop.confirm(longer)
        try await refused(as: "invalid-request") { try await shop.exchange(sale, to: Line(past, quantity: 2)) }
        let states = try await service.availability(of: "room")
        try same(states.flatMap { [$0.available, $0.sold] }, [0, 1, 8, 1], "The nights")
        try same(try await staff.availability(of: "room").map(\.available), [8, 8], "The nights for the staff")
        for (reader, free) in [(service, 8), (staff, 16)] {
            let totals =
                try await reader.inventory.totals(of: ["room"]) + reader.inventory.totals(prefix: "r", limit: 1)
            try same(totals.map(\.available), [free, free], "The totals")
        }
        try await shop.giveBack(Line(past), of: sale)
    }

    private static func partialTerms(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        let (opens, closes) = (Date(timeIntervalSince1970: 1_000), Date(timeIntervalSince1970: 2_000))
        let parts = [
            ItemTerms("a", attributes: ["name": "old", "size": "M"], window: SaleWindow(opensAt: opens)),
            ItemTerms("a", limitPerBuyer: 2), ItemTerms("a", window: SaleWindow(closesAt: closes)),
        ]
        for terms in parts { try await inventory.set(terms: [terms], actor: "x") }
        try await inventory.count(
            [StockCount("a", onHand: 1)], terms: [ItemTerms("a", attributes: ["name": "new"])], actor: "x", key: "k")
        for bad in [ItemTerms("a"), ItemTerms("a", window: SaleWindow(opensAt: closes + 1))] {
            try await refused(as: "invalid-request") { try await inventory.set(terms: [bad], actor: "x") }
        }
        var terms = try await inventory.items()[0].terms
        let window = SaleWindow(opensAt: opens, closesAt: closes)
        try same(
            terms, ItemTerms("a", limitPerBuyer: 2, attributes: ["name": "new", "size": "M"], window: window),
            "The terms")
        (terms.limitPerBuyer, terms.attributes, terms.window) = (nil, [:], SaleWindow())
        try await inventory.set(terms: [terms], actor: "x")
        try same(try await inventory.items().map(\.terms), [ItemTerms("a")], "The terms after their removal")
    }

    private static func concurrentTerms(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        try await inventory.set(terms: ["b", "c", "d"].map { ItemTerms($0, limitPerBuyer: 1) }, actor: "x")
        _ = try await together(8) { number in
            try await inventory.set(
                terms: ["d", "a"].map { ItemTerms($0, attributes: ["\(number)": "x"]) }, actor: "x")
        }
        let terms = try await inventory.items().map(\.terms)
        try same(terms.map(\.attributes.count), [8, 0, 0, 8], "The attributes")
        try same(terms.map(\.limitPerBuyer), [nil, 1, 1, 1], "The limits")
    }

    private static func deliveries(_ shop: ShopChecker) async throws {
        let a = Bucket.counted("a")
        _ = try await together(4) { try await shop.service.restock(a, by: 100, actor: "clerk \($0)", key: "4711") }
        try await shop.hold(Line(a))
        try await shop.forgetKeys()
        try same(try await shop.service.restock(a, by: 100, actor: "bob", key: "4711").capacity, 100, "The capacity")
    }

    private static func firstLayout(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        func seat(_ number: Int, capacity: Int = 1) -> StockLevel {
            StockLevel(.seat("hall", "A\(number)"), capacity: capacity)
        }
        func placed(_ number: Int) -> StockLevel {
            StockLevel(.seat("hall", "A\(number)"), at: SeatLocation(row: "A", position: number))
        }
        try await refused(as: "invalid-request") { try await inventory.set([placed(1), seat(2)], actor: "x") }
        try await inventory.set([seat(1), seat(2), seat(3), seat(4, capacity: 0)], actor: "x")
        try await refused(as: "invalid-request") { try await inventory.set([placed(1), placed(2)], actor: "x") }
        try await inventory.set([placed(1), placed(2), seat(3, capacity: 0)], actor: "x")
        try await inventory.set([placed(5)], actor: "x")
        try same(try await inventory.layout(of: "hall").unplaced, ["A3", "A4"], "The seats without a location")
    }
}
