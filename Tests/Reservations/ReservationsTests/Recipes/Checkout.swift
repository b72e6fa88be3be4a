import Foundation
import Reservations
import Synchronization

/// Copies of the recipes for carts, waiting lists and quotas.
struct Checkout: Sendable {
    struct EmptyCart: Error {}
    struct SoldOut: Error {}

    /// The shop's own tables.
    final class Database: Sendable {
        let waiting = Mutex<[(id: String, buyer: String)]>([])
        let clicks = Mutex<[String: ReservationID]>([:])
        private let cart = Mutex(1)

        func markDone(_ click: String, in id: ReservationID) async throws { clicks.withLock { $0[click] = id } }
        func endCart(_ number: Int, of buyer: String) async throws { cart.withLock { $0 = max($0, number + 1) } }
        func cartNumber(of buyer: String, unlessDone click: String) async throws -> Int? {
            clicks.withLock { $0[click] } == nil ? cart.withLock { $0 } : nil
        }

        func removeWaiting(_ id: String) async throws { waiting.withLock { $0.removeAll { $0.id == id } } }
        func firstWaiting(for ticket: Bucket) async throws -> (id: String, buyer: String)? {
            waiting.withLock { $0.first }
        }
    }

    let service: ReservationService
    let db = Database()
    let buyer = "ann"
    let ticket = Bucket.counted("gala")

    // begin: docs/reservations/recipes.md
    let endings = ["hold-expired", "already-cancelled", "already-confirmed", "already-returned"]

    /// Throws `EmptyCart` if the quantity is 0, and the buyer has no cart.
    func set(_ bucket: Bucket, to quantity: Int, click: String) async throws {
        guard let number = try await db.cartNumber(of: buyer, unlessDone: click) else { return }
        do {
            let hold = try await service.reserve(for: buyer, key: "cart-\(number)") {
                guard quantity > 0 else { throw EmptyCart() }
                return [Line(bucket, quantity: quantity)]
            }
            try await service.orders.editCart(hold.id, for: buyer, key: click) { $0[bucket] = quantity }
            try await db.markDone(click, in: hold.id)
        } catch let error as ReservationError where endings.contains(error.code.name) {
            // UPDATE buyer SET cart_number = :number + 1 WHERE id = :buyer AND cart_number = :number
            try await db.endCart(number, of: buyer)
            try await set(bucket, to: quantity, click: click)
        }
    }
    // end

    func holdInPublic(for buyer: String, click: String) async throws -> Reservation {
        // begin: docs/reservations/recipes.md
        let hold = try await service.reserve(for: buyer, key: click) {
            guard try await db.firstWaiting(for: ticket) == nil else { throw SoldOut() }
            return [Line(ticket)]
        }
        // end
        return hold
    }

    func offerTickets(by send: (Reservation) throws -> Void) async throws {
        func sendOffer(_ offer: Reservation, idempotencyKey: String) async throws { try send(offer) }
        // begin: docs/reservations/recipes.md
        while let entry = try await db.firstWaiting(for: ticket) {
            do {
                let offer = try await service.reserve(
                    [Line(ticket)], for: entry.buyer, ttl: .seconds(3_600), key: entry.id)
                try await sendOffer(offer, idempotencyKey: entry.id)
            } catch let error as ReservationError {
                if case .outOfStock = error.code { break }
                // Pass over a buyer whose offer has already ended, or who may have no more tickets.
                guard error.reservation != nil || error.code.name == "buyer-limit" else {
                    throw error
                }
            }
            try await db.removeWaiting(entry.id)
        }
        // end
    }

    /// Holds two tickets for adults, and adds one for a child.
    func holdFamily(for buyer: String) async throws -> (id: ReservationID, withHall: ([Line]) -> [Line]) {
        // begin: docs/reservations/recipes.md
        func withHall(_ lines: [Line]) -> [Line] {
            var cart = lines
            cart[.counted("hall")] = cart[.counted("adult")] + cart[.counted("child")]
            return cart
        }

        let hold = try await service.reserve(
            withHall([Line(.counted("adult"), quantity: 2)]), for: buyer, key: "click-1")
        try await service.orders.editCart(hold.id, for: buyer, key: "click-2") { cart in
            cart[.counted("child")] += 1
            cart = withHall(cart)
        }
        // end
        return (hold.id, withHall)
    }

    func holdAnyDoctor(for buyer: String) async throws -> Reservation {
        // begin: docs/reservations/reservations.md
        let hold = try await service.reserve(for: buyer, key: "click-1") {
            let doctors = try await service.inventory.totals(of: ["kim/09:00", "lee/09:00"])
            guard let free = doctors.first(where: { $0.available > 0 }) else { throw SoldOut() }
            return [Line(.counted(free.item))]
        }
        // end
        return hold
    }
}
