import Reservations

enum BestSeatChecks {
    static let all: [ConformanceCheck] = [
        shopCheck(
            "The best seats are in the middle of the first row, and a repeated request returns the same seats", best),
        shopCheck(
            "A request for the best seats is refused only if no block fits, even after another process has freed seats",
            refusals),
        shopCheck(
            "A repeated request for the best seats is replayed, although its own hold took the last block", lastBlock),
        shopCheck(
            "A request for the best seats respects the section, the buyer limit, a closed item and the window of sale",
            terms),
        shopCheck(
            "The choice of the best seats at once reflects seats and locations that another process has set", relocation
        ),
        shopCheck("Seat locations are stored together with their stock levels, or not at all", locations),
        shopCheck(
            "Parties that avoid leaving single seats fill the hall, and are never refused because of that preference",
            singles),
        shopCheck("The alternatives to a taken seat follow the layout", nearby),
    ]
    static let forEachStrategy: [ConformanceCheck] = [
        shopCheck("Parties from two processes each get adjacent seats, and none is refused while a block fits", crowd)
    ]

    private static func seat(_ label: String) -> Line { Line(.seat("hall", label)) }

    /// The rows are named `A`, `B` and so on. Row `C` and later rows are in the balcony.
    private static func stock(_ shop: ShopChecker, rows: Int, of length: Int) async throws {
        let levels = "ABCDEFGH".prefix(rows).enumerated().flatMap { order, row in
            (1...length).map { number in
                let location = SeatLocation(
                    section: order < 2 ? "Stalls" : "Balcony", row: "\(row)", position: number, rowOrder: order)
                return StockLevel(.seat("hall", "\(row)\(number)"), at: location)
            }
        }
        try await shop.service.inventory.set(levels, actor: "stock")
    }

    private static func ask(
        _ shop: ShopChecker, _ count: Int, in section: String? = nil, apart: Bool = false, by holder: String = "ann",
        key: String = "\(ReservationID.make())"
    ) async throws -> [String] {
        let best = BestSeats("hall", count: count, section: section, allowsApart: apart)
        return try await shop.service.reserve(best: best, for: holder, key: key).lines.map(\.bucket.label)
    }

    private static func best(_ shop: ShopChecker) async throws {
        try await stock(shop, rows: 2, of: 6)
        try same(try await ask(shop, 2, key: "k"), ["A3", "A4"], "The first party's seats")
        try same(try await ask(ShopChecker(shop.rig), 2, key: "k"), ["A3", "A4"], "Repeated in another process")
        try await refused(.idempotencyKeyReused) { try await ask(shop, 3, key: "k") }
        try same(try await ask(shop, 4), ["B2", "B3", "B4", "B5"], "The next party's seats")
        try same(try await shop.service.orders.find().reservations.count, 2, "Reservations")
        for count in [0, -1, 1_000] { try await refused(as: "invalid-request") { try await ask(shop, count) } }
        try await refused(as: "unknown-bucket") {
            try await shop.service.reserve(best: BestSeats("none", count: 1), for: "ann", key: "none")
        }
    }

    private static func singles(_ shop: ShopChecker) async throws {
        try await stock(shop, rows: 3, of: 4)
        func avoiding(_ count: Int, _ buyer: String) async throws -> String {
            var best = BestSeats("hall", count: count)
            best.avoidsSingles = true
            return try await shop.service.reserve(best: best, for: buyer, key: "k").lines.map(\.bucket.label).joined()
        }
        try same(try await avoiding(2, "ann"), "A1A2", "The first couple")
        try await refused(.idempotencyKeyReused) { try await ask(shop, 2, key: "k") }
        try same(try await avoiding(3, "bob"), "B1B2B3", "A party that must leave a single seat")
        try same(try await avoiding(1, "cid"), "B4", "One person")
        var couples: [String] = []
        for buyer in ["dan", "eve", "fay"] { couples.append(try await avoiding(2, buyer)) }
        try same(couples, ["A3A4", "C1C2", "C3C4"], "The other couples")
    }

    // As a nested function, this makes an incremental build warn wrongly that the `catch` is unreachable.
    private static func alternatives(in shop: ShopChecker) async -> [String] {
        do throws(ReservationError) {
            _ = try await shop.service.reserve([seat("A7")], for: "ann", key: "\(ReservationID.make())")
        } catch {
            if case .seatUnavailable(_, _, let others) = error.code { return others.map(\.label) }
        }
        return []
    }

    private static func nearby(_ shop: ShopChecker) async throws {
        func place(_ rows: [[String]]) async throws {
            let levels = rows.enumerated().flatMap { order, labels in
                labels.enumerated().map {
                    StockLevel(.seat("hall", $1), at: SeatLocation(row: "\(order)", position: $0, rowOrder: order))
                }
            }
            try await shop.service.inventory.set(levels, actor: "stock")
        }
        let front = [7, 5, 3, 1, 2, 4, 6, 8].map { "A\($0)" }
        try await place([front, ["Z7", "Z5"], ["B1"], ["B2"], ["B3"]])
        _ = try await shop.hold(seat("A7"), by: "bob")
        try same(await alternatives(in: shop), ["A5", "A3", "Z7", "Z5", "A1"], "Alternatives")
        let other = try await shop.hold(seat("A5"), by: "bob")
        try same(await alternatives(in: shop).first, "A3", "After the neighbour is taken")
        _ = try await shop.service.cancel(other.id, for: "bob")
        try same(await alternatives(in: shop).first, "A5", "After the neighbour is free again")
        try await place([front.dropFirst() + ["A7"]])
        try same(Array(await alternatives(in: shop).prefix(2)), ["A8", "A6"], "After the seat has moved")
    }

    private static func refusals(_ shop: ShopChecker) async throws {
        try await stock(shop, rows: 1, of: 7)
        let other = try ShopChecker(shop.rig)
        let left = try await other.hold(seat("A3"), by: "bob")
        let right = try await other.hold(seat("A6"), by: "bob")
        try await refused(.noSeatsTogether(item: "hall", requested: 3, largestBlock: 2, available: 5)) {
            try await ask(shop, 3)
        }
        try await refused(as: "no-seats-together") { try await ask(shop, 6, apart: true) }
        _ = try await other.service.cancel(right.id, for: "bob")
        let party = try await shop.service.reserve(best: BestSeats("hall", count: 4), for: "ann", key: "k")
        try same(party.lines.map(\.bucket.label), ["A4", "A5", "A6", "A7"], "After a cancellation")
        try await shop.outlive(left)
        try same(try await ask(shop, 3), ["A1", "A2", "A3"], "Beside an overdue hold")
        try await other.change(party, to: seat("A5"))
        try same(try await ask(shop, 3, apart: true), ["A4", "A6", "A7"], "Apart")
    }

    private static func lastBlock(_ shop: ShopChecker) async throws {
        try await stock(shop, rows: 1, of: 2)
        for _ in 1...2 { try same(try await ask(shop, 2, key: "k"), ["A1", "A2"], "The seats") }
        try await refused(.idempotencyKeyReused) { try await ask(shop, 1, key: "k") }
        try await refused(.noSeatsTogether(item: "hall", requested: 1, largestBlock: 0, available: 0)) {
            try await ask(shop, 1)
        }
    }

    private static func terms(_ shop: ShopChecker) async throws {
        try await stock(shop, rows: 3, of: 4)
        try await shop.limit("hall", to: 3)
        try same(try await ask(shop, 2, in: "Balcony"), ["C2", "C3"], "In the balcony")
        try await refused(.noSeatsTogether(item: "hall", requested: 2, largestBlock: 1, available: 2)) {
            try await ask(shop, 2, in: "Balcony", by: "bob")
        }
        try await refused(as: "invalid-request") { try await ask(shop, 1, in: "Pit") }
        try await refused(.buyerLimit(item: "hall", limit: 3, current: 2)) { try await ask(shop, 2) }
        try await shop.service.inventory.close("hall", actor: "eve")
        try await refused(.itemClosed("hall")) { try await ask(shop, 2, by: "bob") }
        try await shop.service.inventory.reopen("hall", actor: "eve")
        try await shop.schedule("hall", opens: 1)
        let early = try await together(100) { index in
            try await refusalCode { try await ask(shop, 3, by: "early \(index)") }?.name
        }
        try same(Set(early), ["item-not-open"], "The refusals before the opening")
        try await shop.schedule("hall")
        try same(try await ask(shop, 2, by: "bob"), ["A2", "A3"], "The best seats after the refusals")
    }

    private static func relocation(_ shop: ShopChecker) async throws {
        let inventory = try ShopChecker(shop.rig).service.inventory
        try await inventory.set((1...3).map { StockLevel(.seat("hall", "A\($0)"), capacity: 1) }, actor: "stock")
        try same(try await ask(shop, 1), ["A2"], "By the labels")
        try await inventory.set([StockLevel(.seat("hall", "A4"), capacity: 1)], actor: "stock")
        try same(try await ask(shop, 2), ["A3", "A4"], "With a new seat")
        try await stock(ShopChecker(shop.rig), rows: 2, of: 4)
        try same(try await ask(shop, 1), ["A1"], "With locations")
        let ranked = SeatLocation(section: "Stalls", row: "B", position: 4, rowOrder: 1, rank: 1)
        try await inventory.set([StockLevel(.seat("hall", "B4"), at: ranked)], actor: "stock")
        try same(try await ask(shop, 1), ["B4"], "With a rank")
    }

    private static func locations(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        let place = SeatLocation(
            section: "\"홀\", \\", row: "NULL", position: 100_000, number: "7b", rowOrder: 3, rank: 0)
        let level = StockLevel(.seat("hall", "x"), at: place)
        try await inventory.set([level], actor: "stock", dryRun: true)
        try same(try await inventory.seats(of: "hall"), [], "After a dry run")
        try await inventory.set([level], actor: "stock")
        try await inventory.set([StockLevel(level.bucket, capacity: 1)], actor: "stock")
        try await shop.buy(Line(level.bucket))
        try await refused(as: "capacity-below-commitments") {
            try await inventory.set(
                [StockLevel(level.bucket, capacity: 0, at: SeatLocation(row: "A", position: 1))], actor: "stock")
        }
        let flawed = [
            StockLevel(.seat("hall", "y"), at: place), StockLevel(.counted("a"), at: place),
            StockLevel(.seat("hall", "y"), at: SeatLocation(row: "A", position: -1)),
        ]
        for level in flawed {
            try await refused(as: "invalid-request") { try await inventory.set([level], actor: "stock") }
        }
        try same(try await inventory.seats(of: "hall"), [Seat("x", location: place)], "The seats")
    }

    private static func crowd(_ shop: ShopChecker) async throws {
        try await stock(shop, rows: 8, of: 9)
        let processes = [shop, try ShopChecker(shop.rig)]
        let parties: [(count: Int, seats: [String])] = try await together(36) { index in
            let count = 1 + index % 5
            while true {
                do {
                    return (count, try await ask(processes[index % 2], count, by: "party \(index)", key: "k"))
                } catch let error as ReservationError where error.code != .busy {
                    try same(error.code.name, "no-seats-together", "The refusal")
                    return (count, [])
                } catch let error as ReservationError {
                    try check(error.isRetryable, "A busy error is not retryable.")
                }
            }
        }
        let seats = parties.flatMap(\.seats)
        try same(Set(seats).count, seats.count, "Distinct seats")
        for (count, seats) in parties where !seats.isEmpty {
            let numbers = seats.compactMap { Int($0.dropFirst()) }.sorted()
            try check(
                Set(seats.map(\.first)).count == 1 && numbers == Array(numbers[0]..<numbers[0] + count),
                "\(seats) are not adjacent.")
        }
        let free = try await shop.service.availability(of: "hall").map { $0.available == 1 }
        try same(free.count { !$0 }, seats.count, "Held seats")
        let blocks = stride(from: 0, to: free.count, by: 9).flatMap { free[$0..<$0 + 9].split(separator: false) }
        let smallestRefused = parties.filter(\.seats.isEmpty).map(\.count).min() ?? 0
        try check(
            blocks.allSatisfy { $0.count < smallestRefused } && smallestRefused > 0,
            "A party of \(smallestRefused) was refused although a block fits.")
    }
}
