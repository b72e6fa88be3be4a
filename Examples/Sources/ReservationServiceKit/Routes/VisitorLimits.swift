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

    func checkNewHold(ttl: Duration?) throws(Problem) {
        try requireRightToHold()
        guard let ttl, ttl > shop.settings.hold else { return }
        throw .invalid(
            "/ttl",
            "A visitor's hold lasts at most \(shop.settings.hold.components.seconds) s. Send a smaller \"ttl\", or none."
        )
    }

    /// New units would get the expiry that the backend has granted for others.
    func checkChange(of id: ReservationID, to lines: [Line], for holder: String) async throws {
        let order: Order = try await shop.service.orders.get(id, for: holder)
        let hold: Reservation = order.current
        guard hold.id == id, hold.state == .held, hold.expiresAt > deadline(of: order) + 1 else { return }
        let held: [Bucket: Int] = Dictionary(hold.lines.map { ($0.bucket, $0.quantity) }, uniquingKeysWith: +)
        let wanted: Cart = try Cart(merging: lines, limits: shop.settings.reservations.limits)
        guard wanted.lines.allSatisfy({ $0.quantity <= held[$0.bucket] ?? 0 }) else { throw Problem.extendedByBackend }
    }

    /// The time counts from the order's first hold, or a change of the cart would start it again.
    private func deadline(of order: Order) -> Date {
        order.placedAt + shop.settings.hold * Self.totalFactor / .seconds(1)
    }

    func extend(_ id: ReservationID, for holder: String, ttl: Duration?, key: String?) async throws -> Reservation {
        try requireRightToHold()
        let order: Order = try await shop.service.orders.get(id, for: holder)
        let deadline: Date = deadline(of: order)
        let hold: Reservation = order.current
        var refusal: ReservationError?
        if hold.id == id, hold.state == .held, .seconds(deadline.timeIntervalSince(hold.expiresAt)) < Self.transit * 2 {
            refusal = ReservationError(
                .extensionLimit(hardDeadline: hold.expiresAt),
                "Reservation \(id) is already held for as long as a visitor may extend it.")
        }
        let left: Duration = .seconds(deadline.timeIntervalSince(shop.observer.clock.now)) - Self.transit
        return try await shop.service.extend(
            id, for: holder, ttl: ttl, key: key, atMost: max(left, .milliseconds(1)), refusal: refusal)
    }
}
