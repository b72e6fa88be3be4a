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
        func isPayment(_ reference: String) async throws -> Bool { reference != "free" }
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
        let now = Mutex(Date.now)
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
    func put(_ line: Line, intoCart id: ReservationID) async throws -> Reservation {
        while true {
            let history = try await service.orders.history(of: id, for: buyer)
            let cart = history[history.count - 1]
            let lines = cart.lines.filter { $0.bucket != line.bucket } + (line.quantity == 0 ? [] : [line])
            do {
                if lines.isEmpty { return try await service.cancel(cart.id, for: buyer) }
                return try await service.orders.change(cart.id, to: lines, for: buyer, key: UUID().uuidString)
            } catch {
                guard case .alreadyChanged = error.code else { throw error }
            }
        }
    }
    // end

    // begin: docs/reservations/recipes.md
    func handOver(_ id: ReservationID, from user: String, to next: String) async throws {
        // UPDATE shop_order SET owner = :next WHERE id = :id AND owner = :user
        guard try await db.setOwner(of: id, from: user, to: next) else { throw NotYours() }
    }

    func giveBack(_ id: ReservationID, askedBy user: String) async throws {
        guard let row = try await db.order(id), row.owner == user else { throw NotYours() }
        let history = try await service.orders.history(of: id, for: row.holder)
        let sale = history[history.count - 1]
        _ = try await service.orders.giveBack(sale.lines, of: sale.id, for: row.holder, key: "rest")
        if let payment = sale.reference, try await db.isPayment(payment) {
            try await refundOnce(payment, amount: price(of: sale.lines), key: "rest-\(sale.id)")
        }
    }
    // end

    // begin: docs/reservations/recipes.md
    func myOrders() async throws -> [(first: Reservation, current: Reservation)] {
        var orders: [(first: Reservation, current: Reservation)] = []
        var next: ReservationID?
        repeat {
            let page = try await service.orders.find(ReservationQuery(holder: buyer), after: next)
            for last in page.reservations where [.held, .confirmed, .returned].contains(last.state) {
                orders.append((try await service.orders.history(of: last.id, for: buyer)[0], last))
            }
            next = page.next
        } while next != nil
        return orders.sorted { $0.first.createdAt > $1.first.createdAt }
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
            for order in page.reservations {
                let tickets = order.lines.filter { $0.bucket.item == event }
                let key = "\(event)-\(order.id)"
                do {
                    if order.state == .held { try await staff.cancel(order.id) }
                    guard [.confirmed, .returned, .replaced].contains(order.state) else { continue }
                    try await staff.giveBack(tickets, of: order.id, key: key)
                    if let payment = order.reference, try await db.isPayment(payment) {
                        try await refundOnce(payment, amount: price(of: tickets), key: key)
                    }
                } catch {
                    // If another call had ended this reservation before, its caller refunds the tickets.
                    let hadEnded = order.state == .returned || order.state == .replaced
                    if !hadEnded || (error as? ReservationError)?.httpStatus != 409 { errors.append(error) }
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
            let hold = try await shop.status(id, for: buyer)
            guard hold.hardDeadline >= hold.createdAt + 3 * 86_400 else { return nil }
            return try await shop.extend(id, for: buyer, ttl: .seconds(3 * 86_400), key: "transfer").expiresAt
        }
        // end
        try await body(shop, payByTransfer)
    }

    private func price(of lines: [Line]) -> Int { lines.map(\.quantity).reduce(0, +) * 10 }

    private func refundOnce(_ payment: String, amount: Int, key: String) async throws {
        try await provider.withLock { $0 }(payment)
        refunded.withLock { $0[key] = "\(payment) \(amount)" }
    }
}
