import Foundation
import Reservations

enum SearchChecks {
    static let all = [
        shopCheck("A search by item or state finds old reservations behind many newer ones", behindOthers),
        shopCheck("Reservations are found by holder, state, item and reference, in every combination", filters),
        shopCheck("The pages of a search list each reservation once, newest first, while new ones are made", pages),
        shopCheck("A search compares names by their bytes, and refuses invalid names", texts),
    ]

    private static func behindOthers(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(9)
        let other = try await shop.stock("other", 100)
        try await shop.buy(Line(seats[8]), Line(seats[0]))
        try await shop.outlive(shop.hold(Line(seats[7])))
        for seat in seats[1...5] { try await shop.buy(Line(seat)) }
        _ = try await shop.service.giveBack(shop.buy(Line(seats[6])).id, for: "ann")
        try await shop.hold(Line(seats[6]), Line(other))
        for _ in 1...35 { try await shop.hold(Line(other), by: "bob") }
        let all = try await shop.service.orders.find().reservations
        for state in [nil] + Reservation.State.allCases.map(Optional.some) {
            for item in ["hall", nil] where state != nil || item != nil {
                var found: [Reservation] = []
                var last: ReservationID?
                repeat {
                    let page = try await shop.service.orders.find(
                        .init(state: state, item: item), after: last, limit: 2)
                    found += page.reservations
                    last = page.next
                } while last != nil
                let expected = all.filter { order in
                    order.state == state ?? order.state
                        && order.lines.contains { $0.bucket.item == item ?? $0.bucket.item }
                }
                try same(found, expected, "\(state as Any) of \(item as Any)")
            }
        }
    }

    private static func filters(_ shop: ShopChecker) async throws {
        let (a, seats) = (try await shop.stock("a", 99), try await shop.seats(3))
        let (swept, overdue) = (try await shop.hold(Line(a)), try await shop.hold(Line(a), Line(seats[2])))
        try await shop.outlive(swept)
        try await shop.service.sweep()
        try await shop.outlive(overdue)
        let sale = try await shop.buy(Line(a), Line(seats[0]), Line(seats[1]), key: "order 1")
        let hold = try await shop.hold(Line(a), by: "bob")
        let made = [
            swept, overdue, sale, hold, try await shop.giveBack(Line(a), of: sale), try await shop.hold(Line(a)),
            try await shop.change(hold, to: Line(a, quantity: 2)),
            try await shop.buy(Line(a), by: "bob", key: "order 1"), try await shop.buy(Line(a), key: "order 2"),
        ]
        let all = try await together(made.count) { try await shop.stored(made[$0]) }.compactMap { $0 }
        for state in [nil] + Reservation.State.allCases.map(Optional.some) {
            for (holder, reference) in [(nil, nil), ("ann", nil), (nil, "order 1"), ("bob", "order 1")] {
                for item in [nil, "a", "hall", "none"] {
                    var expected = all
                    if let state { expected.removeAll { $0.state != state } }
                    if let holder { expected.removeAll { $0.holder != holder } }
                    if let reference { expected.removeAll { $0.reference != reference } }
                    if let item { expected.removeAll { !$0.lines.map(\.bucket.item).contains(item) } }
                    let query = ReservationQuery(holder: holder, state: state, item: item, reference: reference)
                    let found = try await shop.service.orders.find(query).reservations
                    try same(Set(found), Set(expected), "Found by \(query)")
                    try same(found.count, expected.count, "How many are found by \(query)")
                }
            }
        }
    }

    private static func pages(_ shop: ShopChecker) async throws {
        let (a, orders) = (try await shop.stock("a", 99), shop.service.orders)
        var (ids, generator) = ([ReservationID](), Dice(seed: shop.rig.seed))
        // The ids are seconds apart, because no order is guaranteed within a millisecond.
        for age in 1...6 {
            let id = ReservationID.make(at: Date(timeIntervalSinceNow: -60 * Double(age)), using: &generator)
            _ = try await shop.rig.store.claim(shop.rig.claim([Line(a)], id: id), by: .atomic).expectHeld()
            try await shop.rig.harness.age(id, by: .seconds(60 * age))
            ids.append(id)
        }
        let queries = [ReservationQuery(), ReservationQuery(holder: "ann"), ReservationQuery(state: .held, item: "a")]
        for query in queries {
            for (limit, count) in [(Int.min, 1), (0, 1), (3, 3), (6, 6), (.max, 6)] {
                let page = try await orders.find(query, limit: limit)
                try same(page.reservations.map(\.id), Array(ids.prefix(count)), "The first \(limit)")
                try same(page.next, count < 6 ? ids[count - 1] : nil, "The cursor after a page of \(limit)")
            }
        }
        try await shop.hold(Line(a))
        _ = try await shop.service.cancel(ids[2], for: "ann")
        for query in queries {
            let page = try await orders.find(query, after: ids[2], limit: 3)
            try same(page.reservations.map(\.id), Array(ids[3...]), "The second page")
            try same(page.next, nil, "After the last page")
        }
    }

    private static func texts(_ shop: ShopChecker) async throws {
        let names = ["caf\u{E9}", "cafe\u{301}", "CAF\u{C9}", "caf%", "NULL", "\"it's\", \\"]
        let queries = { (text: String) in
            [ReservationQuery(holder: text), ReservationQuery(item: text), ReservationQuery(reference: text)]
        }
        var sales: [Reservation] = []
        for name in names { sales.append(try await shop.buy(Line(shop.stock(name, 1)), by: name, key: name)) }
        for sale in sales {
            for query in queries(sale.holder) {
                try same(try await shop.service.orders.find(query).reservations, [sale], "Found by \(query)")
            }
        }
        for query in queries("") + queries("a\u{0}b") {
            try await refused(as: "invalid-request") { try await shop.service.orders.find(query) }
        }
    }
}
