import Reservations

enum HistoryChecks {
    static let all = [
        shopCheck(
            "Each id of an order gives its whole history, through a change, a late sale, an exchange and a return",
            whole),
        shopCheck("An order's history is hidden from other holders", otherHolder),
        shopCheck("A stay has one state for each night, also for nights without stock", stay),
    ]

    private static func whole(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(3).map { Line($0) }
        let first = try await shop.hold(seats[0])
        try same(try await shop.service.orders.history(of: first.id, for: "ann"), [first], "A new hold")
        let cart = try await shop.change(first, to: seats[0], seats[1])
        try await shop.outlive(cart)
        let late = try await shop.confirm(cart)
        let better = try await shop.exchange(late, to: seats[0], seats[2])
        let rest = try await shop.giveBack(seats[0], of: better)
        let ids = [first, cart, late, better, rest].map(\.id)
        for id in ids {
            let history = try await shop.service.orders.history(of: id, for: "ann")
            try same(history.map(\.id), ids, "The ids")
            try same(history.map(\.state), [.replaced, .expired, .replaced, .replaced, .confirmed], "The states")
        }
    }

    private static func otherHolder(_ shop: ShopChecker) async throws {
        let hold = try await shop.hold(Line(shop.stock("shirt", 1)))
        try await refused(.notFound) { try await shop.service.orders.history(of: hold.id, for: "bob") }
        try await refused(.notFound) { try await shop.service.orders.history(of: .make(), for: "ann") }
    }

    private static func stay(_ shop: ShopChecker) async throws {
        for night in ["2031-01-01", "2031-01-02", "2031-01-10"] { try await shop.rig.stock(.night("double", night), 2) }
        try await shop.hold(Line(.night("double", "2031-01-02")))
        let nights = try await shop.service.availability(of: "double", arrival: "2031-01-01", departure: "2031-01-04")
        try same(nights.map(\.bucket.night), ["2031-01-01", "2031-01-02", "2031-01-03"], "The nights")
        try same(nights.map(\.available), [2, 1, 0], "The free rooms")
        let longest = try await shop.service.availability(of: "double", arrival: "2031-01-01", departure: "2033-09-27")
        try same([longest.count, longest.count { $0.capacity > 0 }], [1_000, 3], "The longest stay")
    }
}
