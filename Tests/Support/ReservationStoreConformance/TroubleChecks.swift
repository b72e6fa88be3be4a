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
}
