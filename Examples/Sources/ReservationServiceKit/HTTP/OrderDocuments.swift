import Foundation
@_spi(ReservationService) import Reservations

/// Builds the JSON of reservations and orders for one caller.
struct OrderDocuments {
    private let shop: Shop
    private let showsHolder: Bool

    init(_ shop: Shop, showsHolder: Bool) {
        self.shop = shop
        self.showsHolder = showsHolder
    }

    /// - Parameter caller: `nil` for an operator or a backend that sees all reservations. The holder is shown to
    ///   everybody except buyers.
    init(_ shop: Shop, for caller: Caller?) {
        self.init(shop, showsHolder: caller?.isBackend ?? true)
    }

    /// It looks the orders up in one request, and only if a reservation has replaced another.
    func json(_ reservations: [Reservation]) async throws(ReservationError) -> [JSON] {
        zip(reservations, try await BulkReader(shop.service).orderIDs(of: reservations)).map { json($0, of: $1) }
    }

    func json(_ reservation: Reservation) async throws(ReservationError) -> JSON { try await json([reservation])[0] }

    /// For the result of a write. Any other error of the lookup would tell the client that nothing was changed.
    func json(written reservation: Reservation) async throws(ReservationError) -> JSON {
        do {
            return try await json(reservation)
        } catch {
            throw ReservationError(.outcomeUnknown, error.message, retryAfter: error.retryAfter ?? .seconds(1))
        }
    }

    func json(_ reservation: Reservation, of order: ReservationID) -> JSON {
        // The store's clock, which the reservation's own times also use.
        let now: Date = shop.observer.clock.now
        let remaining: Double = (max(0, reservation.expiresAt.timeIntervalSince(now)) * 1000).rounded() / 1000
        let strategy: StrategyName = shop.strategyName(of: reservation.lines.first?.bucket.item ?? "")
        return .members([
            ("id", .string("\(reservation.id)")), ("orderId", .string("\(order)")),
            ("state", .string(reservation.state.rawValue)), ("lines", json(reservation.lines)),
            ("strategy", .string(strategy.rawValue)), ("expiresAt", .time(reservation.expiresAt)),
            ("expiresInSeconds", reservation.state == .held ? .number(remaining) : nil),
            ("hardDeadline", .time(reservation.hardDeadline)), ("createdAt", .time(reservation.createdAt)),
            ("resolvedAt", reservation.resolvedAt.map(JSON.time)), ("serverTime", .time(now)),
            ("holder", showsHolder ? .string(reservation.holder) : nil),
            ("reference", reservation.reference.map(JSON.string)),
            ("replaces", reservation.replaces.map { .string("\($0)") }),
            ("replacedBy", reservation.replacedBy.map { .string("\($0)") }),
            ("exchange", reservation.isExchange ? .bool(true) : nil),
        ])
    }

    func json(_ order: Order) -> JSON {
        .members([
            ("id", .string("\(order.id)")), ("state", .string(order.state.rawValue)), ("lines", json(order.lines)),
            ("holder", showsHolder ? .string(order.holder) : nil), ("placedAt", .time(order.placedAt)),
            ("paidAt", order.paidAt.map(JSON.time)), ("current", json(order.current, of: order.id)),
            ("purchase", order.purchase.map { json($0, of: order.id) }),
        ])
    }

    func json(_ change: OrderChange) -> JSON {
        .object([("order", json(change.order)), ("removed", json(change.removed)), ("added", json(change.added))])
    }

    private func json(_ lines: [Line]) -> JSON {
        .array(lines.map { .members($0.bucket.members + [("quantity", .int($0.quantity))]) })
    }
}
