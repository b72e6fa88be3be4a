import Foundation
import ReservationStoreConformance
import Reservations
import Synchronization

/// A one-time barrier. It holds tasks after they have read and before any has written, so that a race shows regardless
/// of scheduling. A task that arrives later, or is cancelled, does not wait.
final class Rendezvous: Sendable {
    private struct State {
        var isOver = false
        var arrivals = 0
        var waiting: [Int: CheckedContinuation<Bool, Never>] = [:]
        var cancelled: Set<Int> = []
    }

    private let state = Mutex(State())

    /// Waits until `count` tasks have arrived, and returns whether the caller was one of them.
    @discardableResult
    func meet(_ count: Int) async -> Bool {
        let number = state.withLock { state in
            state.arrivals += 1
            return state.arrivals
        }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { wait(as: number, for: count, $0) }
        } onCancel: {
            let continuation = state.withLock { state in
                state.cancelled.insert(number)
                return state.waiting.removeValue(forKey: number)
            }
            continuation?.resume(returning: false)
        }
    }

    private func wait(as number: Int, for count: Int, _ continuation: CheckedContinuation<Bool, Never>) {
        let met = state.withLock { state -> [CheckedContinuation<Bool, Never>]? in
            if state.isOver || state.cancelled.contains(number) { return nil }
            state.waiting[number] = continuation
            guard state.waiting.count == count else { return [] }
            state.isOver = true
            defer { state.waiting = [:] }
            return Array(state.waiting.values)
        }
        guard let met else { return continuation.resume(returning: false) }
        for continuation in met { continuation.resume(returning: true) }
    }
}

/// Blocks a claim until a second one is in flight. Use it only if nothing serializes the claims.
struct HasCompany: StoreWrapper {
    let inner: any ReservationStore
    let rendezvous = Rendezvous()

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        await rendezvous.meet(2)
        return try await inner.claim(claim, by: rule)
    }
}

extension MemoryTables {
    /// Writes a hold without any check, like an application whose schema has no constraints.
    mutating func writeUnchecked(_ claim: Claim, at now: Date) {
        for line in claim.cart.lines { rows[line.bucket]?.held += line.quantity }
        writeReservation(of: claim, at: now)
    }

    /// Writes the reservation and its ledger entries, but not the counters.
    mutating func writeReservation(of claim: Claim, at now: Date) {
        reservations[claim.id] = claim.reservation(at: now)
        holds.insert(claim.id)
        for line in claim.cart.lines {
            ledger.append(
                LedgerEntry(
                    sequence: (ledger.last?.sequence ?? 0) + 1, bucket: line.bucket, reservation: claim.id, kind: .hold,
                    capacityDelta: 0, heldDelta: line.quantity, soldDelta: 0, fence: 0, actor: claim.holder, at: now))
        }
    }
}

extension Claim {
    func reservation(at now: Date) -> Reservation {
        Reservation(
            id: id, holder: holder, lines: cart.lines, state: .held,
            expiresAt: now.addingTimeInterval(ttl / .seconds(1)),
            hardDeadline: now.addingTimeInterval(totalHold / .seconds(1)), createdAt: now, resolvedAt: nil)
    }

    /// A copy with the given fields replaced.
    func with(
        id: ReservationID? = nil, limit: Int?? = .none, request: RequestKey?? = .none
    ) -> Claim {
        Claim(
            id: id ?? self.id, holder: holder, cart: cart, ttl: ttl, totalHold: totalHold,
            maximumLiveHolds: limit ?? maximumLiveHolds, request: request ?? self.request)
    }
}

/// F1: checks in one transaction and writes in another. For each bucket, one claim too many is made to see free units.
struct ChecksThenWrites: StoreWrapper {
    let memory: InMemoryReservationStore
    private let buckets = Buckets()
    var inner: any ReservationStore { memory }

    private final class Buckets: Sendable {
        private let places = Mutex<[Bucket: Rendezvous]>([:])

        func rendezvous(at bucket: Bucket) -> Rendezvous {
            places.withLock { places in
                let place = places[bucket] ?? Rendezvous()
                places[bucket] = place
                return place
            }
        }
    }

    init(memory: InMemoryReservationStore) {
        self.memory = memory
    }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        let states = try await inner.states(of: claim.cart.buckets)
        let available = Dictionary(states.map { ($0.bucket, $0.available) }, uniquingKeysWith: { $1 })
        guard claim.cart.lines.allSatisfy({ available[$0.bucket, default: 0] >= $0.quantity }) else {
            return try await inner.claim(claim, by: rule)
        }
        for line in claim.cart.lines.prefix(1) {
            await buckets.rendezvous(at: line.bucket).meet(available[line.bucket, default: 0] / line.quantity + 1)
        }
        return try memory.withTables { tables, now in
            tables.writeUnchecked(claim, at: now)
            return .held(claim.reservation(at: now))
        }
    }
}

/// F2: checks each line separately.
struct ChecksLineByLine: StoreWrapper {
    let memory: InMemoryReservationStore
    var inner: any ReservationStore { memory }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try memory.withTables { tables, now throws(StoreError) in
            for line in claim.cart.lines where (tables.state(of: line.bucket)?.available ?? 0) < line.quantity {
                return try tables.transaction(at: now) { try Rules($0).claim(claim, by: rule) }
            }
            tables.writeUnchecked(claim, at: now)
            return .held(claim.reservation(at: now))
        }
    }
}

/// F6: keeps the rows locked until the buyer has paid.
struct LocksWhilePaying: StoreWrapper {
    let inner: any ReservationStore
    private let locked = Locked()

    private final class Locked: Sendable {
        let holders = Mutex<[Bucket: ReservationID]>([:])
    }

    init(_ inner: any ReservationStore) {
        self.inner = inner
    }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        let isFree = locked.holders.withLock { holders in
            guard claim.cart.buckets.allSatisfy({ holders[$0] == nil || holders[$0] == claim.id }) else { return false }
            for bucket in claim.cart.buckets { holders[bucket] = claim.id }
            return true
        }
        guard isFree else { throw StoreError(.busy, "Somebody is paying.") }
        return try await inner.claim(claim, by: rule)
    }

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        let outcome = try await inner.resolve(resolution)
        locked.holders.withLock { holders in holders = holders.filter { $0.value != resolution.id } }
        return outcome
    }
}

/// F7: counts the holder's own holds as other holders' holds.
struct CountsOwnAsOthers: StoreWrapper {
    let inner: any ReservationStore

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        guard case .short(let shortages) = try await inner.claim(claim, by: rule) else {
            return try await inner.claim(claim, by: rule)
        }
        return .short(
            shortages.map {
                Shortage(
                    bucket: $0.bucket, requested: $0.requested, state: $0.state, heldByHolder: 0,
                    heldByOthers: $0.heldByOthers + $0.heldByHolder,
                    nextReleaseAt: $0.nextReleaseAt ?? $0.asOf.addingTimeInterval(60), asOf: $0.asOf)
            })
    }
}

/// F8: a cancellation changes the reservation, but not the counter.
struct CancelsWithoutFreeing: StoreWrapper {
    let memory: InMemoryReservationStore
    var inner: any ReservationStore { memory }

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        let outcome = try await inner.resolve(resolution)
        if case .done(let reservation) = outcome, resolution.kind == .cancel {
            try memory.withTables { tables, _ in
                for line in reservation.lines { tables.rows[line.bucket]?.held += line.quantity }
            }
        }
        return outcome
    }
}

/// F9: expired holds keep their units.
struct NeverExpires: StoreWrapper {
    let inner: any ReservationStore

    func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] { [] }
}

/// F9: expired holds count against their holder's limit.
struct CountsOverdueHolds: StoreWrapper {
    let memory: InMemoryReservationStore
    var inner: any ReservationStore { memory }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try memory.withTables { tables, now throws(StoreError) in
            let current = tables.holds.count { tables.reservations[$0]?.holder == claim.holder }
            if let limit = claim.maximumLiveHolds, current >= limit { return .holdLimit(current: current) }
            return try tables.transaction(at: now) { try Rules($0).claim(claim.with(limit: .some(nil)), by: rule) }
        }
    }
}

/// F10: treats a repeated request as a new one.
struct ForgetsRequests: StoreWrapper {
    let inner: any ReservationStore

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try await inner.claim(claim.with(id: .make(), request: .some(nil)), by: rule)
    }
}

/// F10: refuses a repeated confirmation as a conflict.
struct RefusesRepetition: StoreWrapper {
    let inner: any ReservationStore

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        let outcome = try await inner.resolve(resolution)
        if case .repeated(let reservation) = outcome { return .conflict(reservation) }
        return outcome
    }
}

/// F10: confirms an expired hold as if it were live.
struct ConfirmsLateInSilence: StoreWrapper {
    let memory: InMemoryReservationStore
    var inner: any ReservationStore { memory }

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        try memory.withTables { tables, now in
            if resolution.kind == .confirm, let old = tables.reservations[resolution.id], old.state == .held {
                tables.reservations[resolution.id] = old.held(until: now.addingTimeInterval(60))
            }
        }
        return try await inner.resolve(resolution)
    }
}

/// F10: a late confirmation makes a new reservation each time it is sent.
struct ReplacesEachTime: StoreWrapper {
    let inner: any ReservationStore

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        try await inner.resolve(
            Resolution(
                id: resolution.id, holder: resolution.holder, kind: resolution.kind,
                replacement: resolution.replacement.map { _ in .make() }, actor: resolution.actor,
                request: resolution.request))
    }
}
