/// The edits of ``OrderStore``, for stores that decide in this process.
package struct EditRules {
    private enum Verdict {
        case final(ResolutionOutcome)
        case granted(old: Reservation, more: [Line])
    }

    private let rows: any StoreTransaction
    private var rules: Rules { Rules(rows) }

    package init(_ rows: any StoreTransaction) {
        self.rows = rows
    }

    /// See ``OrderStore/replace(_:)`` and ``OrderStore/exchange(_:)``.
    package func replace(_ change: Replacement, isExchange: Bool = false) throws -> ResolutionOutcome {
        try apply(verdict(on: change, isExchange: isExchange), to: change, isExchange: isExchange)
    }

    /// See ``EditBatchingStore/replace(batch:mode:)``.
    package func replace(batch: [EditRequest]) throws -> [Result<ResolutionOutcome, StoreError>?] {
        try batch.map { edit in
            let verdict: Verdict
            do {
                verdict = try self.verdict(on: edit.replacement, isExchange: edit.isExchange)
            } catch let error as StoreError {
                return .failure(error)
            }
            return .success(try apply(verdict, to: edit.replacement, isExchange: edit.isExchange))
        }
    }

    /// Writes nothing.
    private func verdict(on change: Replacement, isExchange: Bool) throws -> Verdict {
        for request in change.requests {
            if let outcome = try rules.repetition(of: request) { return .final(outcome) }
        }
        guard let old = try rows.reservation(change.id, holder: change.holder) else { return .final(.notFound) }
        let more: [Line] = change.lines.subtracting(old.lines)
        let takesTooMuch: Bool = change.isReturn && !isExchange && more.contains { $0.quantity > 0 }
        guard old.state == (change.isReturn ? .confirmed : .held), !takesTooMuch else { return .final(.conflict(old)) }
        if let token = change.fencingToken { try check(token, for: more) }
        var admission = Admission(rows)
        let shortages: [Shortage] = try admission.obstacles(to: more, holder: old.holder)
        return shortages.isEmpty ? .granted(old: old, more: more) : .final(.short(shortages))
    }

    private func check(_ token: Int64, for more: [Line]) throws {
        for line in more where line.quantity > 0 {
            guard let seen = try rows.state(of: line.bucket)?.fence, seen > token else { continue }
            throw StoreError.staleFence(line.bucket, seen: seen)
        }
    }

    private func apply(_ verdict: Verdict, to change: Replacement, isExchange: Bool) throws -> ResolutionOutcome {
        switch verdict {
        case .final(let outcome): return outcome
        case .granted(let old, let more):
            let result: Reservation =
                change.keepsReservation ? old : try end(old, by: change, more: more, isExchange: isExchange)
            if let actor = change.writeOffActor {
                let moves: [Move] = more.filter { $0.quantity < 0 }.map {
                    Move(bucket: $0.bucket, kind: .stock, capacity: $0.quantity)
                }
                try rows.post(moves, of: nil, actor: actor)
            }
            for request in change.requests { try rules.remember(request, .reservation(result.id)) }
            return .done(result)
        }
    }

    /// Returns the successor, or the ended reservation if it gets none.
    private func end(_ old: Reservation, by change: Replacement, more: [Line], isExchange: Bool) throws -> Reservation {
        var ended: Reservation = old.with(change.isReturn ? .returned : .cancelled, at: rows.now)
        ended.replacedBy = change.successor
        try rules.write(ended, actor: change.actor)
        guard let successor = change.successor else { return ended }
        // See `Reservation.continuesSale`.
        let deadline = change.isReturn ? min(old.hardDeadline, rows.now) : old.hardDeadline
        let new: Reservation = Reservation(
            id: successor, holder: old.holder, lines: change.lines, state: old.state,
            expiresAt: min(old.expiresAt, deadline), hardDeadline: deadline, createdAt: rows.now,
            resolvedAt: change.isReturn ? rows.now : nil
        ).linked(reference: old.reference, replaces: old.id, isExchange: isExchange)
        var fences: [Bucket: Int64] = [:]
        for line in more where line.quantity > 0 { fences[line.bucket] = change.fencingToken }
        try rules.make(new, actor: change.actor, fences: fences)
        return new
    }
}
