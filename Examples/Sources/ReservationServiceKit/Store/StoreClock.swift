import Foundation
import RedislockKit
import Reservations

/// Estimates the store's clock from the times in its responses. Holds expire by that clock, which may be on another
/// machine.
package final class StoreClock: Sendable {
    /// The seconds to add to our time.
    private let difference = OutlinedMutex(0.0)

    package init() {}

    /// The time by the store's clock, accurate to the fastest round trip. Before the first response, it is our own
    /// time.
    package var now: Date { Date().addingTimeInterval(difference.withLock { $0 }) }

    /// Records that the store's clock showed `time` between `askedAt` and `answeredAt` by our clock. The estimate moves
    /// only as far as is needed to agree with that.
    package func note(_ time: Date, askedAt: Date, answeredAt: Date) {
        let (least, most) = (time.timeIntervalSince(answeredAt), time.timeIntervalSince(askedAt))
        difference.withLock { $0 = min(max($0, least), most) }
    }

    /// Reads the clock at startup, from the timestamp of a shortage of an unknown item. If the store is unavailable, a
    /// later response supplies the time.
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
    /// The store's time of the decision, if the outcome includes it.
    var storeTime: Date? {
        switch self {
        case .held(let reservation): reservation.createdAt
        case .short(let shortages): shortages.first?.asOf
        default: nil
        }
    }
}
