/// Decides one or more claims in a transaction. Each bucket is read once, and written once by ``finish()``.
struct Admission {
    private let rows: any StoreTransaction
    private let rule: ClaimRule
    /// The cached states, including the holds made in this transaction. A value is `nil` if the bucket does not exist.
    private var states: [Bucket: BucketState?] = [:]
    private var taken: [Bucket: Int] = [:]
    /// The cached holds on each bucket as seen by buyers who have no hold, which are the same for all such buyers.
    private var foreign: [Bucket: Holds] = [:]

    init(_ rows: any StoreTransaction, rule: ClaimRule = .atomic) {
        self.rows = rows
        self.rule = rule
    }

    /// Returns why the claim gets no new hold, checking in the order of ``ReservationStore/claim(_:by:)``. It writes
    /// nothing, and the caller must check the idempotency key.
    mutating func refusal(of claim: Claim) throws -> ClaimOutcome? {
        if let found = try rows.reservation(claim.id, holder: nil) {
            guard found.belongs(to: claim.holder) else {
                throw StoreError(.refusedByConstraint, "There is a reservation with this id already.")
            }
            return .replayed(found)
        }
        let lines = claim.cart.lines
        guard Set(claim.cart.buckets).count == lines.count, lines.allSatisfy({ $0.quantity > 0 }) else {
            throw StoreError(.refusedByConstraint, "The cart has a duplicate bucket, or a quantity below 1.")
        }
        if let limit = claim.maximumLiveHolds {
            let current = try rows.liveHolds(of: claim.holder)
            if current >= limit { return .holdLimit(current: current) }
        }
        for bucket in claim.cart.buckets {
            let state = try state(of: bucket)
            switch rule {
            case .atomic, .pessimistic: break
            case .fenced(let token): if let seen = state?.fence, seen > token { return .staleFence(bucket, seen: seen) }
            case .optimistic(let versions): if state?.version != versions[bucket] { return .versionConflict }
            }
        }
        let shortages = try obstacles(to: lines, holder: claim.holder)
        return shortages.isEmpty ? nil : .short(shortages)
    }

    /// Returns the shortages of stock or, if there are none, the first refusal by an item's terms.
    mutating func obstacles(to lines: [Line], holder: String) throws -> [Shortage] {
        let shortages = try shortages(of: lines, holder: holder)
        guard shortages.isEmpty, let refusal = try InventoryRules(rows).refusal(of: lines, holder: holder) else {
            return shortages
        }
        return [refusal]
    }

    mutating func shortages(of lines: [Line], holder: String) throws -> [Shortage] {
        try lines.compactMap { line in
            let state = try state(of: line.bucket)
            guard (state?.available ?? -1) < line.quantity else { return nil }
            let holds = try state.map { try self.holds(on: $0, of: holder) } ?? Holds()
            return Shortage(
                bucket: line.bucket, requested: line.quantity, state: state, heldByHolder: holds.own,
                heldByOthers: holds.others, nextReleaseAt: holds.release, asOf: rows.now)
        }
    }

    /// Creates the hold for a claim for which ``refusal(of:)`` has returned `nil`.
    mutating func hold(_ claim: Claim) throws -> Reservation {
        let total = max(claim.totalHold, .zero)
        let reservation = Reservation(
            id: claim.id, holder: claim.holder, lines: claim.cart.lines, state: .held,
            expiresAt: rows.time(after: min(claim.ttl, total)), hardDeadline: rows.time(after: total),
            createdAt: rows.now, resolvedAt: nil)
        try rows.insert(reservation)
        try rows.enter(reservation.lines.map { Move($0, to: .held) }, of: claim.id, actor: claim.holder, fence: fence)
        for line in reservation.lines {
            states[line.bucket] = try state(of: line.bucket).map {
                BucketState(
                    bucket: $0.bucket, capacity: $0.capacity, held: $0.held + line.quantity, sold: $0.sold,
                    version: $0.version, fence: $0.fence)
            }
            taken[line.bucket, default: 0] += line.quantity
            foreign[line.bucket] = nil
        }
        return reservation
    }

    func finish() throws {
        try rows.apply(taken.map { Move(Line($0.key, quantity: $0.value), to: .held) }, fence: fence)
    }

    private var fence: Int64 { rule.fencingToken ?? 0 }

    private mutating func state(of bucket: Bucket) throws -> BucketState? {
        if let known = states[bucket] { return known }
        let state = try rows.state(of: bucket)
        states[bucket] = .some(state)
        return state
    }

    private mutating func holds(on state: BucketState, of holder: String) throws -> Holds {
        guard try rows.liveHolds(of: holder) == 0 else { return try rows.holds(on: state, of: holder) }
        let holds = try foreign[state.bucket] ?? rows.holds(on: state, of: holder)
        foreign[state.bucket] = holds
        return holds
    }
}
