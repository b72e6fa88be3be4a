import Reservations
import Synchronization

/// Counts of violations. The run fails unless all of them are 0.
struct Faults: Sendable, Equatable {
    /// Units beyond a bucket's capacity, either in the store or according to the answers that buyers got.
    var oversold = 0
    /// Units that buyers were granted but the store lacks, and reservations whose lines differ from the request.
    var lost = 0
    /// Units in the store that no buyer was granted, and second reservations for one request.
    var duplicates = 0
    /// Transactions that the database aborted to resolve a deadlock.
    var deadlocks = 0
    /// Holds that remain after their expiry.
    var stuck = 0
    /// The findings of the store's audit.
    var findings: [String] = []

    static func += (left: inout Faults, right: Faults) {
        left.oversold += right.oversold
        left.lost += right.lost
        left.duplicates += right.duplicates
        left.deadlocks += right.deadlocks
        left.stuck += right.stuck
        left.findings += right.findings
    }

    var count: Int { oversold + lost + duplicates + deadlocks + stuck + findings.count }

    /// A description of the faults, or `nil` if there are none.
    var sentence: String? {
        let counts = [
            ("oversold", oversold), ("lost", lost), ("duplicates", duplicates), ("deadlocks", deadlocks),
            ("stuck", stuck),
        ]
        let parts = counts.filter { $0.1 > 0 }.map { "\($0.0) \($0.1)" } + findings
        return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }
}

/// Records the answers that all buyers got, to compare them with the store's final state.
///
/// A unit is recorded here for less time than in the store: from the answer until the buyer begins to return it. So if
/// two buyers have the same unit here at the same time, it really was held twice.
final class Book: Sendable {
    private struct State {
        var owned: [Bucket: Int] = [:]
        var faults = Faults()
        var ids: Set<ReservationID> = []
    }

    private let capacities: [Bucket: Int]
    private let state = Mutex(State())

    init(_ capacities: [Bucket: Int]) {
        self.capacities = capacities
    }

    /// Records that a buyer who asked for `lines` was granted `reservation`.
    func held(_ reservation: Reservation, for lines: [Line]) {
        state.withLock { state in
            if !state.ids.insert(reservation.id).inserted { state.faults.duplicates += 1 }
            if Self.quantities(reservation.lines) != Self.quantities(lines) { state.faults.lost += 1 }
            for line in reservation.lines {
                let owned = state.owned[line.bucket, default: 0] + line.quantity
                state.owned[line.bucket] = owned
                if owned > capacities[line.bucket, default: 0] { state.faults.oversold += 1 }
            }
        }
    }

    /// Checks that two answers to one request name the same reservation.
    func compare(_ first: ReservationID, _ second: ReservationID) {
        guard first != second else { return }
        state.withLock { $0.faults.duplicates += 1 }
    }

    /// Records that other buyers may get the reservation's units from now on.
    func giveUp(_ reservation: Reservation) {
        state.withLock { state in
            for line in reservation.lines { state.owned[line.bucket, default: 0] -= line.quantity }
        }
    }

    /// Records that a reservation was not in the expected state.
    func misses(_ reservation: ReservationID) { state.withLock { $0.faults.lost += 1 } }

    func isStuck(_ count: Int) { state.withLock { $0.faults.stuck += count } }

    /// Compares the records with the store's state, which must not change meanwhile.
    func faults(beside states: [BucketState]) -> Faults {
        state.withLock { state in
            var faults = state.faults
            var rest = state.owned
            for found in states {
                let told = rest.removeValue(forKey: found.bucket) ?? 0
                let there = found.held + found.sold
                faults.oversold += max(0, there - found.capacity)
                faults.lost += max(0, told - there)
                faults.duplicates += max(0, there - told)
            }
            faults.lost += rest.values.reduce(0) { $0 + max(0, $1) }
            return faults
        }
    }

    /// How many units of a bucket buyers have.
    func owned(_ bucket: Bucket) -> Int { state.withLock { $0.owned[bucket] ?? 0 } }

    private static func quantities(_ lines: [Line]) -> [Bucket: Int] {
        lines.reduce(into: [:]) { $0[$1.bucket, default: 0] += $1.quantity }
    }
}
