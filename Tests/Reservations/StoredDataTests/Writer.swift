import Foundation
import Reservations
import TestSupport

/// Fills a database with every kind of data that a store keeps. Only add to it, because the checks expect this data in
/// older fixtures too.
struct Writer {
    /// The time at which a fixture is read, in seconds after its first row.
    static let end = 180
    static let shirt = Bucket.counted("티셔츠")
    static let seats = (1...5).map { Bucket.seat("Théâtre", "가-\($0)") }
    static let stay = Line.stay("Doppelzimmer Süd", arrival: "2026-12-31", nights: 2)
    /// Two Unicode spellings of one word, which are different items.
    static let cafes = [Bucket.counted("caf\u{E9}"), .counted("cafe\u{301}")]
    /// A value that a `Double` cannot represent.
    static let fence: Int64 = (1 << 53) + 1

    /// This holder has a live hold on every kind of bucket, under the key `cart`.
    static let holder = "Zoë \"O'Neil\" \\ 김"
    static let cart = [Line(shirt, quantity: 2), Line(seats[0])] + stay
    /// Two requests wait under the key `줄`. The first is missing from the stream, and the second is in it.
    static let waiting = [
        (holder: "누락", lines: [Line(stay[0].bucket), Line(seats[4])], ttl: 600.0, total: 1_200.0),
        (holder: "대기", lines: [Line(Shop.concert, quantity: 2)], ttl: 90.5, total: 7_200.0),
    ]

    private static let limited = Bucket.counted("한정판")
    private static let closed = Bucket.seat("Closed hall", "Row 10")

    private let shop: Shop
    private let database: any Database
    /// Calls whose repetition has no effect.
    private var repeatable: [Call] = []
    private var reads: [Call] = []

    static func write(_ fixture: Fixture) async throws {
        try await fixture.kind.withDatabase { database in
            try await RedisTestServer.with { redis in
                try await database.migrate()
                let calls = try await Shop.with(database, redis) { shop in
                    var writer = Writer(shop: shop, database: database)
                    return try await writer.fill()
                }
                try await database.save(to: fixture.folder)
                try fixture.save(redis)
                try await database.setClock(to: end)
                try await Shop.with(database, redis) { shop in
                    var answers: [Fixture.Answer] = []
                    for call in calls { answers.append(.init(call: call, answer: try await call.answer(in: shop))) }
                    try fixture.save(answers)
                }
            }
        }
    }

    private mutating func fill() async throws -> [Call] {
        try await stock()
        try await sell()
        try await order()
        try await edit()
        try await seat()
        try await queue()
        let ledger = try await shop.service.ledger(limit: 1_000)
        reads += ledger.filter { $0.kind == .hold }.reduce(into: [(ReservationID?, String)]()) { found, entry in
            if found.last?.0 != entry.reservation { found.append((entry.reservation, entry.actor)) }
        }.compactMap { id, holder in id.map { .status(id: $0, holder: holder) } }
        let items = ([Self.shirt, Self.seats[0], Self.stay[0].bucket, Shop.concert] + Self.cafes).map(\.item)
        return reads + items.map { .availability(item: $0) } + [.ledger, .links, .items, .events] + repeatable
    }

    private mutating func stock() async throws {
        let stock =
            [(Self.shirt, 20), (Self.shirt, -3), (Shop.concert, 5), (Self.cafes[0], 1), (Self.cafes[1], 2)]
            + Self.seats.map { ($0, 1) } + Self.stay.map { ($0.bucket, 4) }
        // The service refuses to create a second spelling, but existing stores may have one.
        for cafe in Self.cafes { _ = try await shop.store.restock(StockChange(bucket: cafe, delta: 0, actor: "창고")) }
        for (bucket, delta) in stock {
            try await make(.restock(bucket: bucket, by: delta, actor: "창고", key: "입고 \(delta)"))
        }
    }

    private mutating func sell() async throws {
        let shirt = [Line(Self.shirt)]
        _ = try await hold(shirt + [Line(Self.seats[1])], "swept", milliseconds: 10_000)
        let refunded = try await hold(shirt, "refunded", milliseconds: 10_000)
        let late = try await hold(shirt, "late", milliseconds: 10_000)
        try await database.setClock(to: 60)
        try await make(.confirm(id: late, holder: "late", key: "결제"))
        // Only the stored refusal keeps the repetition, which has `rehold`, from selling the shirt.
        _ = try await ReservationService(store: shop.store).applyPayment("환불", to: refunded, for: "refunded")
        repeatable.append(.payment(id: refunded, holder: "refunded", payment: "환불"))
        let position = ConsumerPosition(bookmark: try await shop.service.feed.page().bookmark, token: Self.fence)
        _ = try await (shop.store as? any ConsumerStore)?.save(
            position, ofConsumer: "영수증", replacing: nil, requiring: nil)
        reads.append(.consumer(name: "영수증"))
        try await shop.service.sweep()
        // This hold has expired by the end, but is not swept.
        _ = try await hold(shirt, "overdue", milliseconds: 10_000)
        _ = try await hold(Self.cart, Self.holder, milliseconds: nil)
        let extended = try await hold(shirt, "extended", milliseconds: 30_500)
        let confirmed = try await hold([Line(Self.seats[1])] + Self.stay, "confirmed", milliseconds: nil)
        let cancelled = try await hold(shirt + [Line(Self.seats[2])], "cancelled", milliseconds: nil)
        let returned = try await hold(shirt + [Line(Self.seats[3])], "returned", milliseconds: nil)
        try await database.setClock(to: 70)
        try await make(.extend(id: extended, holder: "extended", milliseconds: nil, key: "연장"))
        try await make(.extend(id: extended, holder: "extended", milliseconds: 900_000, key: "또 연장"))
        try await make(.confirm(id: confirmed, holder: "confirmed", key: "결제"))
        try await make(.cancel(id: cancelled, holder: "cancelled", key: "취소"))
        try await make(.confirm(id: returned, holder: "returned", key: "결제"))
        try await database.setClock(to: 80)
        try await make(.giveBack(id: returned, holder: "returned", key: "반품"))
        _ = try await shop.store.claim(try claim([Line(Self.cafes[1])], "fenced"), by: .fenced(token: Self.fence))
        // The stored data must cause these to be refused: a reused key, and a second payment.
        repeatable.append(.reserve(lines: shirt, holder: Self.holder, milliseconds: nil, key: "cart"))
        repeatable.append(.confirm(id: confirmed, holder: "confirmed", key: "또 결제"))
    }

    private mutating func order() async throws {
        let (service, one, holder) = (shop.service, [Line(Self.limited)], "collector")
        try await service.inventory.set(
            [StockLevel(Self.limited, capacity: 9), StockLevel(Self.closed, capacity: 1)],
            terms: [ItemTerms(Self.limited.item, limitPerBuyer: 3, attributes: ["name": Self.holder, "종류": ""])],
            actor: "창고")
        let unwanted = try await hold([Line(Self.closed)], "unwanted", milliseconds: nil)
        try await service.inventory.close(Self.closed.item, actor: "창고")
        try await service.acting(as: "창고", reason: "공연 취소").cancel(unwanted)
        let first = try await hold(one, holder, milliseconds: nil)
        let three = [Line(Self.limited, quantity: 3)]
        let cart = try await service.orders.change(first, to: three, for: holder, key: "변경").id
        try await make(.change(id: first, lines: three, holder: holder, key: "변경"))
        try await make(.confirm(id: cart, holder: holder, key: "주문"))
        try await make(.giveBackPart(id: cart, lines: one, holder: holder, key: "반품"))
        // The stored limit, closed item and change must cause these to be refused.
        repeatable += [three, [Line(Self.closed)]].map {
            .reserve(lines: $0, holder: holder, milliseconds: nil, key: "더")
        }
        repeatable.append(.cancel(id: first, holder: holder, key: "취소"))
    }

    private mutating func edit() async throws {
        let (vase, holder) = (Bucket.counted("꽃병"), "editor")
        let vases = { (count: Int) in count == 0 ? [] : [Line(vase, quantity: count)] }
        try await shop.service.inventory.set([StockLevel(vase, capacity: 9)], actor: "창고")
        let emptied = try await hold(vases(1), "leaver", milliseconds: nil)
        try await make(.editCart(id: emptied, lines: [], holder: "leaver", key: "비움"))
        let id = try await hold(vases(1), holder, milliseconds: nil)
        for (key, count) in [("더", 2), ("그대로", 2)] {
            try await make(.editCart(id: id, lines: vases(count), holder: holder, key: key))
        }
        _ = try await shop.service.applyPayment("대금", to: id, for: holder) { _ in true }
        for (key, count) in [("교환", 3), ("유지", 3), ("파손", 1)] {
            try await make(.editSale(id: id, lines: vases(count), holder: holder, key: key))
        }
        try await make(.chosen(lines: vases(1), holder: holder, key: "재주문"))
    }

    private mutating func seat() async throws {
        let service = shop.service
        let levels = (1...4).map { number in
            let location = SeatLocation(
                section: "1층", row: "가", position: number, number: "\(number)번", rank: number == 2 ? 1 : nil)
            return StockLevel(.seat("opera", "가\(number)"), at: location)
        }
        let future = Date(timeIntervalSince1970: 4_000_000_000.25)
        let terms = [
            ItemTerms("opera", window: SaleWindow(opensAt: Date(timeIntervalSince1970: 1), closesAt: future)),
            ItemTerms("preview", window: SaleWindow(opensAt: future)),
        ]
        try await service.inventory.set(
            levels + [StockLevel(.counted("preview"), capacity: 1)], terms: terms, actor: "창고")
        let party = try await service.reserve(best: BestSeats("opera", count: 2), for: "party", key: "명당").id
        try await make(.best(item: "opera", count: 2, holder: "party", key: "명당"))
        try await make(.confirm(id: party, holder: "party", key: "표"))
        try await make(
            .exchange(id: party, lines: levels.suffix(2).map { Line($0.bucket) }, holder: "party", key: "교환"))
        // The stored window of sale must cause this to be refused.
        repeatable.append(.reserve(lines: [Line(.counted("preview"))], holder: "party", milliseconds: nil, key: "더"))
        reads.append(.seating(item: "opera"))
    }

    /// Acts as the line's owner, so that each request gets the outcome that its holder is named after.
    private mutating func queue() async throws {
        let (store, queue) = (shop.store, shop.queue)
        let quantities = [("served", 2), ("not now", 4), ("skipped", 1), ("failed", 1), ("withdrawn", 1)]
        for (holder, quantity) in quantities {
            let lines = [Line(Shop.concert, quantity: quantity)]
            let call = Call.reserve(lines: lines, holder: holder, milliseconds: nil, key: "줄")
            _ = try await call.answer(in: shop)
            // Repeating the other requests would put them into the line again.
            if holder == "served" { repeatable.append(call) }
        }
        try await shop.service.withdraw("줄", for: "withdrawn")
        let partition = try await shop.request("줄", of: "served").partition
        let limits = IntakeLimits(waiting: 100, perCaller: 10)
        let refused = [
            try claim([Line(Shop.concert)], Self.holder), try claim([Line(Self.limited, quantity: 2)], "collector"),
            try claim([Line(Self.closed)], "unwanted"),
        ]
        _ = try await store.enqueue(refused, in: partition, limits: limits)

        let entries = try await queue.read(partition, after: .start, limit: 100, wait: .zero)
        let names = entries.map(\.request) + refused.map { RequestName(caller: $0.holder, key: "줄") }
        let through = entries.last?.position ?? .start
        let turns = names.map { QueueBatch.Turn($0, ["skipped": .skip, "failed": .fail][$0.caller] ?? .decide) }
        _ = try await store.takePartition(partition, token: 7)
        _ = try await store.decide(
            QueueBatch(partition: partition, token: 7, from: .start, through: through, turns: turns))
        try await queue.bury(RequestName(caller: "failed", key: "줄"), of: partition, reason: "It could not be decided.")
        try await queue.trim(partition, through: through, decided: names)

        let (lost, last) = (Self.waiting[0], Self.waiting[1])
        _ = try await store.enqueue([try claim(lost.lines, lost.holder)], in: partition, limits: limits)
        try await make(.reserve(lines: last.lines, holder: last.holder, milliseconds: 90_500, key: "줄"))
        reads.append(.stream(partition: partition))
        reads += (names.map(\.caller) + [lost.holder, last.holder]).map { .ticket(holder: $0, key: "줄") }
    }

    private mutating func make(_ call: Call) async throws {
        let answer = try await call.answer(in: shop)
        guard !answer.contains(where: { $0.hasPrefix("refused") }) else { throw TestSupportError("\(call): \(answer)") }
        repeatable.append(call)
    }

    private mutating func hold(_ lines: [Line], _ holder: String, milliseconds: Int?) async throws -> ReservationID {
        repeatable.append(.reserve(lines: lines, holder: holder, milliseconds: milliseconds, key: "cart"))
        let ttl = milliseconds.map { Duration.milliseconds($0) }
        return try await shop.service.reserve(lines, for: holder, ttl: ttl, key: "cart").id
    }

    /// Builds a claim directly, to set what the service does not expose: the token, the limit and the waiting process.
    private func claim(_ lines: [Line], _ holder: String) throws -> Claim {
        var claim = Claim(
            id: .make(), holder: holder, cart: try Cart(merging: lines, limits: ReservationLimits()),
            ttl: .seconds(600), totalHold: .seconds(1_200), maximumLiveHolds: 1,
            request: RequestKey(caller: holder, key: "줄", operation: "reserve", fingerprint: "none"))
        claim.asker = .max
        return claim
    }
}
