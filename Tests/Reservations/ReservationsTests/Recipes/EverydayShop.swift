import Foundation
import Reservations
import Synchronization

/// Copies of the recipes for a shop, on a store whose clock the test sets. Each unit costs 10.
final class EverydayShop: Sendable {
    struct NotYours: Error {}
    struct NoSuchSeat: Error {}
    struct NotFinished: Error {}
    struct ProviderIsDown: Error {}

    /// The shop's own tables.
    final class Database: Sendable {
        let orders = Mutex<[ReservationID: (holder: String, owner: String)]>([:])
        let brokenRooms = Mutex<[String: Int]>([:])

        func order(_ id: ReservationID) async throws -> (holder: String, owner: String)? { orders.withLock { $0[id] } }
        func amountPaid(for lines: [Line], in order: Order) async throws -> (payment: String, amount: Int) {
            let payment = order.purchase?.reference ?? ""
            return (payment, payment == "free" ? 0 : lines.map(\.quantity).reduce(0, +) * 10)
        }

        func usableRooms(_ room: String, on night: String) async throws -> Int {
            2 - brokenRooms.withLock { $0[night] ?? 0 }
        }

        func setOwner(of id: ReservationID, from user: String, to next: String) async throws -> Bool {
            orders.withLock { orders in
                guard orders[id]?.owner == user else { return false }
                orders[id]?.owner = next
                return true
            }
        }
    }

    private final class Clock: Sendable {
        let now = Mutex(Date(timeIntervalSince1970: 1_900_000_000))
    }

    let store: InMemoryReservationStore
    let service: ReservationService
    let buyer = "ann"
    let db = Database()
    /// Runs before each refund.
    let provider = Mutex<@Sendable (_ payment: String) async throws -> Void>({ _ in })
    private let refunded = Mutex<[String: String]>([:])
    private let clock = Clock()

    init() throws {
        store = InMemoryReservationStore { [clock] in clock.now.withLock { $0 } }
        service = try ReservationService(store: store)
    }

    /// Each payment with its amount.
    var refunds: [String] { refunded.withLock { $0.values.sorted() } }

    func advance(by seconds: Double) { clock.now.withLock { $0 += seconds } }

    // begin: docs/reservations/recipes.md
    func handOver(_ id: ReservationID, from user: String, to next: String) async throws {
        // UPDATE shop_order SET owner = :next WHERE id = :id AND owner = :user
        guard try await db.setOwner(of: id, from: user, to: next) else { throw NotYours() }
    }

    func giveBack(_ id: ReservationID, askedBy user: String) async throws {
        guard let row = try await db.order(id), row.owner == user else { throw NotYours() }
        let change = try await service.orders.editSale(id, for: row.holder, key: "all") { sale in sale = [] }
        try await refundOnce(key: "\(id)/all", amount: db.amountPaid(for: change.removed, in: change.order))
    }
    // end

    // begin: docs/reservations/recipes.md
    func stock(_ room: String, from first: String, until end: String) async throws -> [String] {
        var levels: [StockLevel] = []
        var overbooked: [String] = []
        for night in try await service.availability(of: room, arrival: first, departure: end) {
            let usable = try await db.usableRooms(room, on: night.bucket.night)
            if usable < night.held + night.sold { overbooked.append(night.bucket.night) }
            levels.append(StockLevel(night.bucket, capacity: max(usable, night.held + night.sold)))
        }
        try await service.inventory.set(levels, actor: "hotel")
        return overbooked
    }
    // end

    // begin: docs/reservations/recipes.md
    func levels(of seat: String, isHouse: Bool) -> [StockLevel] {
        [
            StockLevel(.seat("concert", seat), capacity: isHouse ? 0 : 1),
            StockLevel(.seat("concert-house", seat), capacity: isHouse ? 1 : 0),
        ]
    }

    func move(_ seat: String, toHouse: Bool) async throws {
        // Otherwise a mistyped label would create a second seat.
        guard try await service.inventory.seats(of: "concert").contains(where: { $0.label == seat }) else {
            throw NoSuchSeat()
        }
        try await service.inventory.set(levels(of: seat, isHouse: toHouse), actor: "box office")
    }

    func loadHall(_ seats: [String]) async throws {
        let house = Set(
            try await service.availability(of: "concert-house").filter { $0.capacity > 0 }.map(\.bucket.label))
        try await service.inventory.set(
            seats.flatMap { levels(of: $0, isHouse: house.contains($0)) }, actor: "box office")
    }

    func giveAway(_ seat: String, to guest: String, key: String) async throws -> Reservation {
        let hold = try await service.reserve([Line(.seat("concert-house", seat))], for: guest, key: key)
        return try await service.confirm(hold.id, for: guest)
    }
    // end

    // begin: docs/reservations/recipes.md
    func cancelEvent(_ event: String) async throws -> [any Error] {
        try await service.inventory.close(event, actor: "support")
        let staff = service.acting(as: "support", reason: "event cancelled")
        var errors: [any Error] = []
        var next: ReservationID?
        repeat {
            let page = try await service.orders.find(ReservationQuery(item: event), after: next)
            for reservation in page.reservations {
                do {
                    if reservation.state == .held { try await staff.cancel(reservation.id) }
                    guard try await staff.get(reservation.id).purchase != nil else { continue }
                    let change = try await staff.editSale(reservation.id, key: "cancel-\(event)") { sale in
                        sale.removeAll { $0.bucket.item == event }
                    }
                    let amount = try await db.amountPaid(for: change.removed, in: change.order)
                    try await refundOnce(key: "\(change.order.id)/cancel-\(event)", amount: amount)
                } catch {
                    // If another call has returned the order, its caller refunds the tickets.
                    if case .alreadyReturned = (error as? ReservationError)?.code { continue }
                    errors.append(error)
                }
            }
            next = page.next
        } while next != nil
        for state in [Reservation.State.held, .confirmed] {  // A buyer may have changed an order meanwhile.
            let rest = try await service.orders.find(ReservationQuery(state: state, item: event))
            if !rest.reservations.isEmpty { errors.append(NotFinished()) }
        }
        return errors
    }
    // end

    func shorten(_ id: ReservationID) async throws {
        // begin: docs/reservations/orders.md
        let change = try await service.orders.editSale(id, for: buyer, key: "refund-1") { sale in
            sale.removeAll { $0.bucket.night >= "2031-03-07" }
        }
        try await refundOnce(
            key: "\(change.order.id)/refund-1", amount: db.amountPaid(for: change.removed, in: change.order))
        // end
    }

    /// Runs `body` with the service for bank transfers, and with the recipe's function.
    func withTransfers(
        _ body: (ReservationService, _ payByTransfer: (ReservationID) async throws -> Date?) async throws -> Void
    ) async throws {
        // begin: docs/reservations/recipes.md
        var configuration = ReservationService.Configuration()
        configuration.limits.maximumHold = .seconds(3 * 86_400)  // For one extension.
        configuration.limits.maximumTotalHold = .seconds(4 * 86_400)  // Also covers the time in the cart.
        configuration.lateConfirmation = .rehold  // A late transfer still buys units that are free.
        let shop = try ReservationService(store: store, configuration: configuration)

        func payByTransfer(_ id: ReservationID) async throws -> Date? {
            let order = try await shop.orders.get(id, for: buyer)
            let due = order.placedAt + 3 * 86_400
            if order.state == .held, order.current.expiresAt >= due { return order.current.expiresAt }
            guard order.current.hardDeadline >= due else { return nil }
            return try await shop.extend(id, for: buyer, ttl: .seconds(3 * 86_400), key: "transfer").expiresAt
        }
        // end
        try await body(shop, payByTransfer)
    }

    private func refundOnce(key: String, amount refund: (payment: String, amount: Int)) async throws {
        guard refund.amount > 0 else { return }
        try await provider.withLock { $0 }(refund.payment)
        refunded.withLock { $0[key] = "\(refund.payment) \(refund.amount)" }
    }
}
