import Foundation
import Reservations
import Synchronization

/// Estimates the store's clock, by which holds end, from the times in its answers. It may be another machine's than
/// ours.
package final class StoreClock: Sendable {
    /// In seconds: what has to be added to our time.
    private let difference = Mutex(0.0)

    package init() {}

    /// The time by the store's clock: as exact as the quickest of its answers, and ours until there is one.
    package var now: Date { Date().addingTimeInterval(difference.withLock { $0 }) }

    /// The store's clock showed `time` between these two times of ours. Changes the difference only as far as that
    /// proves.
    package func note(_ time: Date, askedAt: Date, answeredAt: Date) {
        let (least, most) = (time.timeIntervalSince(answeredAt), time.timeIntervalSince(askedAt))
        difference.withLock { $0 = min(max($0, least), most) }
    }

    /// Reads the clock before there is any reservation: the shortage of an unknown item tells the time. If the store is away, a
    /// later answer tells it.
    func read(from store: any ReservationStore) async {
        let id = ReservationID.make()
        guard let cart = try? Cart(merging: [Line(.counted("\(id)"))], limits: ReservationLimits()) else { return }
        let claim = Claim(
            id: id, holder: "service", cart: cart, ttl: .zero, totalHold: .zero, maximumLiveHolds: nil, request: nil)
        let asked = Date()
        guard let shortage = try? await store.shortages(for: [claim]).first?.first else { return }
        note(shortage.asOf, askedAt: asked, answeredAt: Date())
    }
}

extension ClaimOutcome {
    /// When the store looked, where it says so.
    var storeTime: Date? {
        switch self {
        case .held(let reservation): reservation.createdAt
        case .short(let shortages): shortages.first?.asOf
        default: nil
        }
    }
}
