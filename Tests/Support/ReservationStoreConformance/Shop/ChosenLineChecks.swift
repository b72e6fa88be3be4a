import Reservations

enum ChosenLineChecks {
    static let all = [
        shopCheck("A repeated hold with a closure does not run it, and throws once its order has ended", repeated),
        shopCheck("A closure that loses its units chooses again, until it repeats its lines", shortages),
        shopCheck("A closure that finds nothing because a copy was faster gets that copy's hold", fasterCopy),
    ]

    static let forEachStrategy = [shopCheck("Concurrent copies of a hold with a closure all get one hold", copies)]

    private static func unasked() throws -> [Line] { throw ContractViolation("The closure has run.") }

    private static func repeated(_ shop: ShopChecker) async throws {
        let (a, service) = (try await shop.stock("a", 9), shop.service)
        try await refused(as: "invalid-request") { try await service.reserve(for: "ann", key: "k") { [] } }
        let hold = try await service.reserve(for: "ann", key: "k") { [Line(a), Line(a)] }
        let again = { try await service.reserve(for: "ann", key: "k", unasked) }
        try same(try await again(), hold, "The repetition")
        try await refused(.idempotencyKeyReused) { try await service.reserve(hold.lines, for: "ann", key: "k") }
        try await refused(.idempotencyKeyReused) {
            try await service.reserve(for: "ann", ttl: .seconds(60), key: "k", unasked)
        }
        try await shop.editCart(hold) { $0[a] = 3 }
        try same(try await again(), try await shop.stored(hold), "The repetition after an edit")
        try await service.orders.cancel(hold.id, for: "ann")
        try await refused(as: "already-cancelled", again)
        try await shop.rig.expect(a, held: 0)
    }

    private static func shortages(_ shop: ShopChecker) async throws {
        let (seats, soldOut) = (try await shop.seats(3), try await shop.stock("a", 1))
        try await shop.hold(Line(seats[0]), Line(seats[1]), Line(soldOut), by: "bob")
        var choices = [seats[0], soldOut, seats[0], seats[0], soldOut, seats[2]]
        let reserve = { try await shop.service.reserve(for: "ann", key: "k") { [Line(choices.removeFirst())] } }
        try await refused(as: "seat-unavailable", reserve)
        try same(choices.count, 3, "The choices that are left")
        try same(try await reserve().lines, [Line(seats[2])], "The lines")
    }

    private static func fasterCopy(_ shop: ShopChecker) async throws {
        let (a, soldOut) = (try await shop.stock("a", 9), try await shop.stock("b", 1))
        try await shop.hold(Line(soldOut), by: "bob")
        let choices: [() throws -> [Line]] = [{ [] }, unasked, { [Line(soldOut)] }, { [Line(a, quantity: 2)] }]
        for (index, choose) in choices.enumerated() {
            var winner: Reservation?
            let hold = try await shop.service.reserve(for: "ann", key: "\(index)") {
                winner = try await shop.service.reserve(for: "ann", key: "\(index)") { [Line(a)] }
                return try choose()
            }
            try same(hold, winner, "The hold")
        }
        try await shop.rig.expect(a, held: choices.count)
    }

    private static func copies(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(3)
        let holds = try await together(12) { index in
            try await shop.service.reserve(for: "buyer \(index % 3)", key: "k") {
                let free = try await shop.service.availability(of: "hall").filter { $0.available > 0 }
                return free.shuffled().prefix(1).map { Line($0.bucket) }
            }
        }
        try same(Set(holds.map(\.id)).count, 3, "The number of holds")
        try same(Set(holds.flatMap(\.lines)), Set(seats.map { Line($0) }), "The seats")
    }
}
