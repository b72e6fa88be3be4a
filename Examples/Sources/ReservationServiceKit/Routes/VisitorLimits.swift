import Foundation
@_spi(ReservationService) import Reservations

/// What an anonymous visitor may hold. The store's own limits are wider, so that the backend can extend such a hold.
struct VisitorLimits {
    /// With extensions, a hold lasts at most this many times `--hold`.
    private static let totalFactor: Int = 3
    /// The time for an extension to reach the store, which counts from its arrival.
    private static let transit: Duration = .milliseconds(250)

    let shop: Shop

    func requireRightToHold() throws(Problem) {
        guard shop.settings.visitorsHold else { throw .holdsLeftToBackend }
    }

    func requireRightToConfirm() async throws {
        guard try await shop.letsBuyersConfirm() else { throw Problem.leftToBackend }
    }

    func checkNewHold(ttl: Duration?) throws(Problem) {
        try requireRightToHold()
        guard let ttl, ttl > shop.settings.hold else { return }
        throw .invalid(
            "/ttl",
            "A visitor's hold lasts at most \(shop.settings.hold.components.seconds) s. Send a smaller \"ttl\", or none."
        )
    }

    /// New units would get the expiry that the backend has granted for others.
    func requireRightToAdd(to order: Order) throws(Problem) {
        if order.state == .held, order.current.expiresAt > deadline(of: order) + 1 { throw .extendedByBackend }
    }

    /// The store refuses a change of any other reservation than the current one, unless it is a repetition.
    func checkChange(of id: ReservationID, to lines: [Line], for holder: String) async throws {
        let order: Order = try await shop.service.orders.get(id, for: holder)
        guard order.current.id == id else { return }
        let wanted: Cart = try Cart(merging: lines, limits: shop.settings.reservations.limits)
        if wanted.lines.contains(where: { $0.quantity > order.lines[$0.bucket] }) { try requireRightToAdd(to: order) }
    }

    /// The time counts from the order's first hold, or a change of the cart would start it again.
    private func deadline(of order: Order) -> Date {
        order.placedAt + shop.settings.hold * Self.totalFactor / .seconds(1)
    }

    func extend(_ id: ReservationID, in order: Order, ttl: Duration?, key: String?, followsOrder: Bool)
        async throws(ReservationError) -> Reservation
    {
        let deadline: Date = deadline(of: order)
        let hold: Reservation = order.current
        let actsOnHold: Bool = followsOrder || hold.id == id
        var refusal: ReservationError?
        if actsOnHold, hold.state == .held, .seconds(deadline.timeIntervalSince(hold.expiresAt)) < Self.transit * 2 {
            refusal = ReservationError(
                .extensionLimit(hardDeadline: hold.expiresAt),
                "Reservation \(hold.id) is already held for as long as a visitor may extend it.")
        }
        let left: Duration = .seconds(deadline.timeIntervalSince(shop.observer.clock.now)) - Self.transit
        return try await shop.service.extend(
            id, for: order.holder, ttl: ttl, key: key, followsOrder: followsOrder, atMost: max(left, .milliseconds(1)),
            refusal: refusal)
    }
}
