/// Implements the contract of ``ReservationStore`` for stores that decide in this process. The PostgreSQL store
/// implements the same rules in SQL functions.
///
/// Each rule decides first, and then writes.
package struct Rules {
    private let rows: any StoreTransaction

    package init(_ rows: any StoreTransaction) {
        self.rows = rows
    }

    // MARK: Stock

    package func restock(_ change: StockChange) throws -> StockOutcome {
        switch try replay(of: change.request) {
        case nil: break
        case .bucket(let bucket): return .replayed(try state(of: bucket))
        case .reservation: return .key(.reused)
        case .problem(let problem): return .key(problem)
        }
        let before = try rows.state(of: change.bucket)
        let committed = (before?.held ?? 0) + (before?.sold ?? 0)
        let (capacity, didOverflow) = (before?.capacity ?? 0).addingReportingOverflow(change.delta)
        if didOverflow ? change.delta < 0 : capacity < committed { return .belowCommitments(committed: committed) }
        if didOverflow || capacity > change.bucket.maximumCapacity { return .aboveMaximum }
        try rows.post([Move(bucket: change.bucket, kind: .stock, capacity: change.delta)], of: nil, actor: change.actor)
        // Keys are deleted by age, and a delivery must never count again.
        if let request = change.request {
            try rows.write(RequestRow(request, .bucket(change.bucket), since: .distantFuture))
        }
        return .done(try state(of: change.bucket))
    }

    private func state(of bucket: Bucket) throws -> BucketState {
        guard let state = try rows.state(of: bucket) else { throw StoreError.danglingAnswer }
        return state
    }

    // MARK: Claims

    package func claim(_ claim: Claim, by rule: ClaimRule) throws -> ClaimOutcome {
        var admission = Admission(rows, rule: rule)
        let outcome = try refusal(of: claim, &admission) ?? hold(claim, &admission)
        try admission.finish()
        return outcome
    }

    /// See ``BatchingStore/attempt(batch:by:mode:)``.
    package func claim(batch: [Claim], by rule: ClaimRule) throws -> [ClaimOutcome?] {
        var admission = Admission(rows, rule: rule)
        let outcomes = try batch.map { claim -> ClaimOutcome? in
            do {
                if let refusal = try refusal(of: claim, &admission) { return refusal }
            } catch is StoreError {
                // Leave the faulty claim out. It gets its error when it is retried alone.
                return nil
            }
            return try hold(claim, &admission)
        }
        try admission.finish()
        return outcomes
    }

    private func hold(_ claim: Claim, _ admission: inout Admission) throws -> ClaimOutcome {
        let reservation = try admission.hold(claim)
        try remember(claim.request, .reservation(claim.id))
        return .held(reservation)
    }

    /// Returns the claim's outcome, or `nil` if that would be a new hold. It writes nothing.
    package func refusal(of claim: Claim, by rule: ClaimRule) throws -> ClaimOutcome? {
        var admission = Admission(rows, rule: rule)
        return try refusal(of: claim, &admission)
    }

    /// See ``ReservationStore/shortages(for:)``.
    package func shortages(for claims: [Claim]) throws -> [[Shortage]] {
        var admission = Admission(rows)
        return try claims.map { claim in
            let lines = claim.cart.lines
            guard
                try !admission.shortages(of: lines, holder: claim.holder).isEmpty
                    || InventoryRules(rows).isOffSale(lines),
                case .short(let shortages) = try refusal(of: claim, &admission)
            else { return [] }
            return shortages
        }
    }

    package func preview(_ claims: [Claim]) throws -> [ClaimPreview] {
        try zip(claims, shortages(for: claims)).map { claim, shortages in
            guard shortages.isEmpty, case .reservation? = try rows.request(claim.name)?.state else {
                return ClaimPreview(shortages: shortages)
            }
            return ClaimPreview(isKeyUsed: true)
        }
    }

    private func refusal(of claim: Claim, _ admission: inout Admission) throws -> ClaimOutcome? {
        switch try replay(of: claim.request) {
        case nil: try admission.refusal(of: claim)
        case .reservation(let reservation): .replayed(reservation)
        case .bucket: .key(.reused)
        case .problem(let problem): .key(problem)
        }
    }

    // MARK: Resolutions

    package func resolve(_ resolution: Resolution) throws -> ResolutionOutcome {
        if let outcome = try repetition(of: resolution.request) { return outcome }
        guard let stored = try rows.stored(resolution.id), stored.belongs(to: resolution.holder) else {
            return .notFound
        }
        let found = stored.seen(at: rows.now)
        if resolution.hasPaid(for: found) { return .repeated(found) }
        let state: Reservation.State
        switch (resolution.kind, found.storedState) {
        case (.confirm, .held): state = .confirmed
        case (.cancel, .held): state = .cancelled
        case (.return, .confirmed): state = .returned
        case (.confirm, .confirmed), (.cancel, .cancelled), (.return, .returned):
            // A replaced reservation is a conflict, not a repetition, because the buyer still has the replacement's
            // units.
            return found.replacedBy == nil ? resolution.answer(forEnded: found) : .conflict(found)
        case (.confirm, .expired):
            guard let id = resolution.replacement else { return .conflict(found) }
            if let payment = resolution.reference, try rows.isRefused(payment, for: id.purchase) {
                return .conflict(found)
            }
            return try replace(stored, by: id, resolution)
        default: return .conflict(found)
        }
        var ended = found.with(state, at: rows.now)
        if state == .confirmed { ended.reference = resolution.reference }
        try write(ended, actor: resolution.actor)
        try remember(resolution.request, .reservation(ended.id))
        return .done(ended)
    }

    /// See ``PaymentStore/refuse(_:)``.
    package func refuse(_ payment: PaymentRefusal) throws -> PaymentRefusal.Outcome {
        guard let stored = try rows.stored(payment.id), stored.belongs(to: payment.holder) else { return .notFound }
        if try rows.isRefused(payment.reference, for: payment.id.purchase) { return .refused }
        guard stored.seen(at: rows.now).state == .expired else { return .notExpired(stored) }
        if let sale = try rows.reservation(payment.replacement, holder: payment.holder) { return .notExpired(sale) }
        // Otherwise a clock that is set back would make the hold live again.
        if stored.state == .held { try expire(stored) }
        try rows.refuse(payment.reference, for: payment.id.purchase)
        return .refused
    }

    /// Performs a late confirmation: ends the expired hold if necessary, and creates a confirmed reservation in its
    /// place.
    private func replace(_ old: Reservation, by id: ReservationID, _ resolution: Resolution) throws -> ResolutionOutcome
    {
        if let known = try rows.reservation(id, holder: old.holder) {
            if resolution.hasPaid(for: known) { return .repeated(known) }
            return known.state == .confirmed ? resolution.answer(forEnded: known) : .conflict(known)
        }
        if old.state == .held { try expire(old) }
        var admission = Admission(rows)
        let shortages = try admission.obstacles(to: old.lines, holder: old.holder)
        guard shortages.isEmpty else { return .short(shortages) }
        let now = rows.now
        let new = Reservation(
            id: id, holder: old.holder, lines: old.lines, state: .confirmed, expiresAt: now, hardDeadline: now,
            createdAt: now, resolvedAt: now
        ).linked(reference: resolution.reference, replaces: old.id)
        var ended = old.seen(at: now)
        ended.replacedBy = id
        try rows.update(ended)
        try make(new, actor: resolution.actor)
        try remember(resolution.request, .reservation(new.id))
        return .done(new)
    }

    /// Creates a reservation. Only the holds of the buckets in `fences` get a fencing token.
    func make(_ new: Reservation, actor: String, fences: [Bucket: Int64] = [:]) throws {
        try rows.insert(new)
        for line in new.lines {
            try rows.post([Move(line, to: .held)], of: new.id, actor: actor, fence: fences[line.bucket] ?? 0)
        }
        guard new.state == .confirmed else { return }
        try rows.post(new.lines.map { Move($0, to: .confirmed) }, of: new.id, actor: actor)
    }

    package func extend(_ change: HoldExtension) throws -> ResolutionOutcome {
        if let outcome = try repetition(of: change.request) { return outcome }
        guard let found = try rows.reservation(change.id, holder: change.holder) else { return .notFound }
        guard found.state == .held else { return .conflict(found) }
        guard found.expiresAt < found.hardDeadline else { return .extensionLimit(found) }
        let extended = found.held(until: max(found.expiresAt, min(rows.time(after: change.ttl), found.hardDeadline)))
        try rows.update(extended)
        try remember(change.request, .reservation(change.id))
        return .done(extended)
    }

    package func expire(_ buckets: [Bucket]?, limit: Int) throws -> [Reservation] {
        try rows.due(buckets, limit: max(limit, 0)).map { try expire(rows.existing($0)) }
    }

    @discardableResult
    private func expire(_ hold: Reservation) throws -> Reservation {
        let expired = hold.seen(at: rows.now)
        try write(expired, actor: "sweeper")
        return expired
    }

    func write(_ ended: Reservation, actor: String) throws {
        try rows.post(ended.lines.map { Move($0, to: ended.storedState) }, of: ended.id, actor: actor)
        try rows.update(ended)
    }

    /// See ``OrderStore/erase(holder:pseudonym:)``.
    package func erase(holder: String, pseudonym: String) throws -> ErasureOutcome {
        let holds = try rows.liveHolds(of: holder)
        let waiting = try rows.waiting(of: holder)
        guard holds == 0, waiting == 0 else { return .active(holds: holds, waiting: waiting) }
        return .erased(reservations: try rows.rename(holder: holder, to: pseudonym))
    }

    // MARK: Keys

    enum Replay {
        case reservation(Reservation)
        case bucket(Bucket)
        case problem(KeyProblem)
    }

    /// Returns the stored result for a key, or `nil` if the request is new or has had no effect.
    func replay(of request: RequestKey?) throws -> Replay? {
        guard let request, let row = try rows.request(request.name) else { return nil }
        guard row.key.isSameRequest(as: request) else { return .problem(.reused) }
        switch row.state {
        case .reservation(let id): return .reservation(try rows.existing(id).seen(at: rows.now))
        case .bucket(let bucket): return .bucket(bucket)
        case .queued: return .problem(.inProgress)
        case .refused, .withdrawn, .skipped, .failed: return nil
        }
    }

    func repetition(of request: RequestKey?) throws -> ResolutionOutcome? {
        switch try replay(of: request) {
        case nil: nil
        case .reservation(let reservation): .repeated(reservation)
        case .bucket: .key(.reused)
        case .problem(let problem): .key(problem)
        }
    }

    func remember(_ request: RequestKey?, _ answer: RequestRow.State) throws {
        guard let request else { return }
        var row = RequestRow(request, answer, since: request.isPermanent ? .distantFuture : rows.now)
        // If the request was queued earlier, keep its place, so that its ticket also finds the result.
        row.place = try rows.request(request.name)?.place
        try rows.write(row)
    }
}
