import Foundation
import ReservationStoreConformance
import Reservations
import Synchronization

/// F11: ignores the fencing token.
struct IgnoresFences: StoreWrapper {
    let inner: any ReservationStore

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        if case .fenced = rule { return try await inner.claim(claim, by: .atomic) }
        return try await inner.claim(claim, by: rule)
    }
}

/// F11: raises the fence although the claim was refused.
struct RaisesFencesInVain: StoreWrapper {
    let memory: InMemoryReservationStore
    var inner: any ReservationStore { memory }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        let outcome = try await inner.claim(claim, by: rule)
        if case .fenced(let token) = rule, case .short = outcome {
            try memory.withTables { tables, _ in
                for bucket in claim.cart.buckets { tables.rows[bucket]?.fence = token }
            }
        }
        return outcome
    }
}

/// Ignores the versions of an optimistic claim.
struct IgnoresVersions: StoreWrapper {
    let inner: any ReservationStore

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        if case .optimistic = rule { return try await inner.claim(claim, by: .atomic) }
        return try await inner.claim(claim, by: rule)
    }
}

/// F13: ignores the holder's limit.
struct HasNoHoldLimit: StoreWrapper {
    let inner: any ReservationStore

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try await inner.claim(claim.with(limit: .some(nil)), by: rule)
    }
}

/// F13: counts the holder's holds in one transaction, and adds a hold in another. One claim too many is made to count
/// zero.
struct CountsHoldsApart: StoreWrapper {
    let memory: InMemoryReservationStore
    let rendezvous = Rendezvous()
    var inner: any ReservationStore { memory }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        let current = try memory.withTables { tables, _ in
            tables.holds.count { tables.reservations[$0]?.holder == claim.holder }
        }
        if let limit = claim.maximumLiveHolds, current >= limit { return .holdLimit(current: current) }
        if let limit = claim.maximumLiveHolds { await rendezvous.meet(limit + 1) }
        return try await inner.claim(claim.with(limit: .some(nil)), by: rule)
    }
}

/// F14: reads the counter, adds, and writes the sum. It races only once, so that lost updates cannot cancel out.
struct ReadsThenWritesSums: StoreWrapper {
    let memory: InMemoryReservationStore
    let rendezvous = Rendezvous()
    let written = Rendezvous()
    var inner: any ReservationStore { memory }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        let states = try await inner.states(of: claim.cart.buckets)
        let held = Dictionary(states.map { ($0.bucket, $0.held) }, uniquingKeysWith: { $1 })
        guard await rendezvous.meet(2) else { return try await inner.claim(claim, by: rule) }
        let reservation = try memory.withTables { tables, now in
            tables.writeReservation(of: claim, at: now)
            for line in claim.cart.lines {
                tables.rows[line.bucket]?.held = held[line.bucket, default: 0] + line.quantity
            }
            return claim.reservation(at: now)
        }
        // Neither claim may return before both have written, or no update would be lost. The wait runs in its own task,
        // so that cancellation cannot cut it short.
        await Task { _ = await written.meet(2) }.value
        return .held(reservation)
    }
}

/// F15: looks up the key, reserves, and records the key in three separate transactions.
struct RecordsApart: StoreWrapper {
    enum Mishap: Equatable {
        /// The first process dies before the last transaction.
        case death
        /// This buyer's second click arrives before the first one's key is recorded.
        case doubleClick(by: String)
    }

    let memory: InMemoryReservationStore
    let mishap: Mishap
    private let crashes = Tally()
    private let rendezvous = Rendezvous()
    var inner: any ReservationStore { memory }

    init(_ memory: InMemoryReservationStore, _ mishap: Mishap) {
        self.memory = memory
        self.mishap = mishap
    }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        guard let request = claim.request else { return try await inner.claim(claim, by: rule) }
        let known = try memory.withTables { tables, _ in tables.requests[request.name] }
        if case .reservation(let id) = known?.state, let found = try await inner.reservation(id, holder: nil) {
            return .replayed(found)
        }
        if mishap == .doubleClick(by: request.caller) { await rendezvous.meet(2) }
        let outcome = try await inner.claim(claim.with(request: .some(nil)), by: rule)
        if mishap == .death, crashes.add() == 1 {
            throw StoreError(.unavailable, "The process died.", effect: .unknown)
        }
        try memory.withTables { tables, now in tables.write(RequestRow(request, .reservation(claim.id), since: now)) }
        return outcome
    }
}

/// Keeps the key of a request that was refused.
struct RecordsRefusals: StoreWrapper {
    let memory: InMemoryReservationStore
    var inner: any ReservationStore { memory }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        let outcome = try await inner.claim(claim, by: rule)
        if case .short = outcome, let request = claim.request {
            try memory.withTables { tables, now in
                tables.write(RequestRow(request, .bucket(.counted("refused")), since: now))
            }
        }
        return outcome
    }
}

/// Lets any holder confirm, cancel or return a reservation.
struct IgnoresOwners: StoreWrapper {
    let inner: any ReservationStore

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        try await inner.resolve(
            Resolution(
                id: resolution.id, holder: nil, kind: resolution.kind, replacement: resolution.replacement,
                actor: resolution.actor, request: resolution.request))
    }
}

/// Holds line by line, and does not release the other lines when one lacks stock.
struct HoldsInPart: StoreWrapper {
    let memory: InMemoryReservationStore
    var inner: any ReservationStore { memory }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        let outcome = try await inner.claim(claim, by: rule)
        if case .short(let shortages) = outcome {
            try memory.withTables { tables, _ in
                for line in claim.cart.lines where !shortages.contains(where: { $0.bucket == line.bucket }) {
                    tables.rows[line.bucket]?.held += line.quantity
                }
            }
        }
        return outcome
    }
}

/// Changes counters without an entry in the ledger.
struct KeepsNoLedger: StoreWrapper {
    let memory: InMemoryReservationStore
    var inner: any ReservationStore { memory }

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        let outcome = try await inner.resolve(resolution)
        if case .done = outcome { try memory.withTables { tables, _ in _ = tables.ledger.popLast() } }
        return outcome
    }
}

/// Frees an expired hold's units twice, as if two sweepers had both ended it.
struct ExpiresTwice: StoreWrapper {
    let memory: InMemoryReservationStore
    var inner: any ReservationStore { memory }

    func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] {
        let ended = try await inner.expire(buckets, limit: limit)
        try memory.withTables { tables, _ in
            for line in ended.flatMap(\.lines) { tables.rows[line.bucket]?.held -= line.quantity }
        }
        return ended
    }
}

/// Fails every tenth claim, without any effect.
final class FailsNowAndThen: StoreWrapper {
    let inner: any ReservationStore
    private let claims = Atomic(0)

    init(inner: any ReservationStore) {
        self.inner = inner
    }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        guard claims.add(1, ordering: .relaxed).newValue % 10 != 0 else {
            throw StoreError(.failed, "The tenth.")
        }
        return try await inner.claim(claim, by: rule)
    }
}

/// Compares holders by Unicode equivalence, as `String` does, instead of by bytes.
struct ComparesTexts: StoreWrapper {
    let inner: any ReservationStore

    func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation? {
        let found = try await inner.reservation(id, holder: nil)
        return holder == nil || found?.holder == holder ? found : nil
    }
}

struct IgnoresFencesOfEdits: OrderStoreWrapper {
    let orders: any OrderStore

    var inner: any ReservationStore { orders }

    func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        var unfenced = replacement
        unfenced.fencingToken = nil
        return try await orders.replace(unfenced)
    }
}
