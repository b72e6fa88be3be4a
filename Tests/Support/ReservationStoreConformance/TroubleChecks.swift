import RedisLocks
import Reservations

/// Calls that are repeated because another process is frozen.
package enum TroubleChecks {
    /// The frozen process holds all locks, and the clock is stopped. A call that waited for a lock would time out.
    package static func repetitionsTakeNoLock(_ rig: Rig) async throws {
        let shop = try ShopChecker(rig)
        let cart = [Line(try await shop.stock("shirt", 5))]
        let seats = try await shop.seats(4)
        let service = shop.service
        let hold = try await service.reserve(cart, for: "ann", key: "cart")
        let best = try await service.reserve(best: BestSeats("hall", count: 1), for: "ann", key: "best")
        let lease = try await rig.locks?.acquire((seats + [cart[0].bucket]).map { "rsv:" + $0.lockName })
        try same(try await service.reserve(cart, for: "ann", key: "cart"), hold, "The cart")
        try same(
            try await service.reserve(best: BestSeats("hall", count: 1), for: "ann", key: "best"), best, "The seat")
        let reused = try await refusalCode { try await service.reserve(cart, for: "ann", key: "best") }
        try same(reused, .idempotencyKeyReused, "Another request with a used key")
        try await lease?.release()
    }

    /// The manual's recipe relies on the feed and on `status` to show the sale.
    package static func refundedPaymentIsNoticed(_ rig: Rig) async throws {
        let shop = try ShopChecker(rig)
        let seat = Line(try await shop.seats(1)[0])
        let hold = try await shop.hold(seat)
        try await shop.outlive(hold)
        let rival = try await shop.buy(seat, by: "bob")
        try check(
            try await refusalCode { try await shop.confirm(hold, key: "refunded") } != nil, "The seat was sold twice.")
        _ = try await shop.service.giveBack(rival.id, for: "bob")
        let sale = try await shop.confirm(hold, key: "refunded")
        try same(sale.reference, "refunded", "The payment")
        try same(sale.replaces, hold.id, "The hold that it replaces")
        try same(try await shop.service.status(hold.id, for: "ann"), sale, "The hold's status")
        let events = try await shop.service.feed.page(after: "0").events
        try same(events.last { $0.kind == .confirmed }?.reservation, sale, "The last sale in the feed")
        try same(try await shop.service.giveBack(sale.id, for: sale.holder).state, .returned, "The sale")
    }
}
