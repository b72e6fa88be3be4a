import Reservations

enum OrderRaceChecks {
    static let all = [
        shopCheck("Of concurrent changes or partial returns of one reservation, exactly one succeeds", rivals),
        shopCheck("A change that is sent many times concurrently takes effect once", duplicates),
        shopCheck("A hold that is paid and changed concurrently is either paid or changed, never both", againstPayment),
        shopCheck(
            "Concurrent changes between two items in opposite directions all succeed, and only one gets the last seat",
            crossing),
    ]

    private static func rivals(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 99)
        for old in [try await shop.hold(Line(a, quantity: 3)), try await shop.buy(Line(a, quantity: 3))] {
            let codes = try await together(6) { index in
                try await refusalCode {
                    if old.state == .held { return try await shop.change(old, to: Line(a), key: "\(index)") }
                    return try await shop.giveBack(Line(a), of: old, key: "\(index)")
                }
            }
            let winner = try await shop.stored(old)?.replacedBy ?? old.id
            try same(codes.compactMap { $0 }, Array(repeating: .alreadyChanged(to: winner), count: 5), "Refusals")
        }
        try await shop.rig.expect(a, held: 1, sold: 2)
    }

    private static func duplicates(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 99)
        let old = try await shop.hold(Line(a))
        let codes = try await together(6) { _ in
            try await refusalCode { try await shop.change(old, to: Line(a, quantity: 2)) }
        }
        try check(codes.allSatisfy { $0 == nil || $0 == .idempotencyInProgress }, "Refusals: \(codes)")
        try await shop.rig.expect(a, held: 2)
    }

    private static func againstPayment(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 99)
        var paid = 0
        for round in 0..<10 {
            let old = try await shop.hold(Line(a))
            let codes = try await together(2) { index in
                try await refusalCode {
                    if index == round % 2 { return try await shop.change(old, to: Line(a, quantity: 2)) }
                    // A change reads before it writes. Without this read, the payment would always win.
                    _ = try await shop.stored(old)
                    return try await shop.confirm(old)
                }
            }
            let isPaid = try await shop.stored(old)?.state == .confirmed
            try same(codes.compactMap { $0?.name }, [isPaid ? "already-confirmed" : "already-changed"], "Refusals")
            if isPaid { paid += 1 }
        }
        try await shop.rig.expect(a, held: 2 * (10 - paid), sold: paid)
    }

    private static func crossing(_ shop: ShopChecker) async throws {
        let items = [try await shop.stock("a", 8), try await shop.stock("b", 8, limit: 1)]
        let seat = try await shop.seats(1)[0]
        let codes = try await together(8) { index in
            var hold = try await shop.hold(Line(items[index % 2]), by: "buyer \(index)")
            for round in 1...3 { hold = try await shop.change(hold, to: Line(items[(index + round) % 2])) }
            return try await refusalCode { try await shop.change(hold, to: hold.lines[0], Line(seat)) }
        }
        try same(codes.compactMap { $0?.name }, Array(repeating: "seat-unavailable", count: 7), "Refusals")
        for item in items { try await shop.rig.expect(item, held: 4) }
    }
}
