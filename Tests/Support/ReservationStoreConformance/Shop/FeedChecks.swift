import Reservations

enum FeedChecks {
    static let all = [
        shopCheck("The feed reports each step once and in order, in pages of any size", kinds),
        shopCheck("The feed skips stock changes, and refuses a cursor that it never issued", cursors),
        shopCheck(
            "A bookmark continues the feed at the same place as its cursor, and a damaged bookmark is refused",
            bookmarks),
        shopCheck("A reader of the feed misses no event while many buyers are active", following),
        StoreConformance.queueCheck(
            "Each cart is one event, even if one transaction holds or expires several carts", batches),
    ]

    private static func kinds(_ shop: ShopChecker) async throws {
        let (a, b, feed) = (try await shop.stock("a", 9), try await shop.stock("b", 9), shop.service.feed)
        let first = try await shop.hold(Line(a), Line(b))
        let second = try await shop.change(first, to: Line(a, quantity: 2), Line(b))
        for _ in 1...2 { try await shop.confirm(second) }
        let rest = try await shop.giveBack(Line(a), of: second)
        _ = try await shop.service.giveBack(rest.id, for: "ann")
        let (cancelled, expired) = (try await shop.hold(Line(b), by: "bob"), try await shop.hold(Line(a), Line(b)))
        _ = try await shop.service.acting(as: "eve", reason: "fraud").cancel(cancelled.id)
        try await shop.outlive(expired)
        let late = try await shop.confirm(expired)
        let expected: [(kind: ReservationEvent.Kind, of: Reservation, by: String)] = [
            (.held, first, "ann"), (.changed, second, "ann"), (.confirmed, second, "ann"), (.changed, rest, "ann"),
            (.returned, rest, "ann"), (.held, cancelled, "bob"), (.held, expired, "ann"),
            (.cancelled, cancelled, "eve: fraud"), (.expired, expired, "sweeper"), (.confirmed, late, "ann"),
        ]
        let events = try await feed.page().events
        try same(events.map(\.kind), expected.map(\.kind), "Kinds")
        try same(events.map(\.actor), expected.map(\.by), "Actors")
        try same(events.filter(\.isPartialReturn).map(\.reservation.id), [rest.id], "Partial returns")
        for (index, event) in events.enumerated() {
            try same(event.reservation, try await shop.stored(expected[index].of), "The reservation's current state")
            try same(
                try await feed.page(after: "\(event.cursor)").events, Array(events[(index + 1)...]), "After \(index)")
        }
        for limit in 1...3 { try same(try await read(shop, inPagesOf: limit), events, "In pages of \(limit)") }
    }

    /// Reads the feed as a backend would, until a page is empty.
    private static func read(_ shop: ShopChecker, inPagesOf limit: Int) async throws -> [ReservationEvent] {
        var (events, cursor) = ([ReservationEvent](), Int64(0))
        while true {
            let page = try await shop.service.feed.page(after: "\(cursor)", limit: limit)
            if page.events.isEmpty { return events }
            try check(page.events.count <= limit && page.cursor > cursor, "A page of \(limit) after \(cursor): \(page)")
            (events, cursor) = (events + page.events, page.cursor)
        }
    }

    private static func cursors(_ shop: ShopChecker) async throws {
        let feed = shop.service.feed
        try same(try await feed.page().cursor, 0, "The cursor of an empty store")
        let hold = try await shop.hold(Line(shop.seats(150)[0]))
        let page = try await feed.page(limit: 1)
        try same(page.events.map(\.reservation), [hold], "The first event after an import")
        let end = try await feed.page(after: "\(page.cursor)", limit: .max, wait: .milliseconds(10))
        try check(end.events.isEmpty && end.cursor == page.cursor, "At the end: \(end)")
        for cursor in [end.cursor + 1, .max] {
            try await refused(as: "invalid-request") { try await feed.page(after: "\(cursor)") }
        }
        async let awaited = feed.page(after: "\(end.cursor)", wait: shop.rig.patience)
        try await shop.confirm(hold)
        try same(try await awaited.events.map(\.kind), [.confirmed], "The event that the reader waited for")
    }

    private static func bookmarks(_ shop: ShopChecker) async throws {
        let feed = shop.service.feed
        let empty = try await feed.page()
        let seats = try await shop.seats(4)
        let stocked = try await feed.page(after: empty.bookmark)
        try await shop.buy(Line(seats[0]), Line(seats[1]))
        _ = try await shop.stock("a", 1)
        let page = try await feed.page(after: stocked.bookmark)
        try same(page.events.map(\.kind), [.held, .confirmed], "Events")
        try same(try await feed.page(after: page.events[0].bookmark).events, [page.events[1]], "After an event")
        try same(try await feed.page(limit: 1).bookmark, page.events[0].bookmark, "The bookmark of a full page")
        try same(try await feed.page(after: "\(page.cursor)").bookmark, page.bookmark, "The bookmark for a cursor")
        let hold = try await shop.hold(Line(seats[2]))
        for text in [page.bookmark, "\(page.cursor)"] {
            try same(try await feed.page(after: text).events.map(\.reservation), [hold], "After \(text)")
        }
        let otherDigit = page.bookmark.dropLast() + (page.bookmark.hasSuffix("0") ? "1" : "0")
        for text in [
            "", "-1", "b", "b-1-", "\(page.bookmark.dropLast())", "\(otherDigit)", "b\(Int64.max)-0123456789abcdef",
        ] {
            try await refused(as: "invalid-request") { try await feed.page(after: text, wait: shop.rig.patience) }
        }
    }

    private static func following(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(61)
        async let heard = listen(to: shop, until: "last")
        _ = try await together(6) { buyer in
            for seat in 5 * buyer..<5 * buyer + 5 {
                try await shop.buy(Line(seats[seat]), Line(seats[seat + 30]), by: "buyer \(buyer)")
            }
        }
        try await shop.hold(Line(seats[60]), by: "last")
        let all = try await read(shop, inPagesOf: 7).map(\.cursor)
        try same(all.count, 61, "Events")
        try same(try await heard, all, "The cursors that the reader received")
    }

    private static func listen(to shop: ShopChecker, until actor: String) async throws -> [Int64] {
        var cursors: [Int64] = []
        for try await event in shop.service.feed.events() {
            cursors.append(event.cursor)
            if event.actor == actor { break }
        }
        return cursors
    }

    private static func batches(_ q: QueueChecker) async throws {
        try await q.prepare()
        let shop = try ShopChecker(q.rig)
        let lines = [Line(try await shop.stock("b", 9)), Line(try await shop.stock("a", 9))]
        let claims = ["ann", "bob", "cid"].map { q.claim(lines, by: $0) }
        try await q.run(claims)
        for claim in claims { try await q.rig.harness.age(claim.id, by: .seconds(700)) }
        try await shop.service.sweep()
        let events = try await read(shop, inPagesOf: 1)
        for claim in claims {
            try same(events.filter { $0.reservation.id == claim.id }.map(\.kind), [.held, .expired], claim.holder)
        }
    }
}
