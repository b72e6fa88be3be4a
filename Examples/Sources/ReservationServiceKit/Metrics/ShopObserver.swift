import Foundation
import Reservations

/// Records the library's events in the request's notes, the item's counters and the estimate of the store's clock.
package struct ShopObserver: ReservationObserver {
    package let counters = ItemCounters()
    package let clock = StoreClock()

    package init() {}

    package func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration) {
        var retries = max(result.attempts - 1, 0)
        RequestNotes.current?.note { notes in
            if notes.claims > 0 { retries = result.attempts }
            notes.claims += result.attempts
            notes.staleFences += result.staleFences
            notes.fencingToken = result.fencingToken
        }
        let outcome = try? result.outcome.get()
        if let time = outcome?.storeTime {
            let now = Date()
            clock.note(time, askedAt: now - duration / .seconds(1), answeredAt: now)
        }
        counters.count(claim.cart.lines.first?.bucket.item ?? "") { counts in
            counts.retries += retries
            counts.staleFences += result.staleFences
            switch outcome {
            case .held: counts.held += 1
            case .short, .holdLimit, .key: counts.refused += 1
            case .replayed, .staleFence, .versionConflict, nil: break
            }
        }
    }

    package func didReplay(operation: String) {
        RequestNotes.current?.note { $0.isReplayed = true }
    }

    package func didEnqueue(_ claims: [Claim]) { counters.remember(claims) }

    package func didDecide(_ verdicts: [BatchOutcome.Verdict]) { counters.count(verdicts) }
}
