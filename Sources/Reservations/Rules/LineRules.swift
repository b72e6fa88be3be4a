/// The contract of ``QueueingReservationStore``, for stores that decide in this process.
package struct LineRules {
    private let rows: any StoreTransaction

    package init(_ rows: any StoreTransaction) {
        self.rows = rows
    }

    private func partition(_ number: Int) throws -> PartitionRow {
        guard let found = try rows.partition(number) else { throw StoreError.unknownPartition(number) }
        return found
    }

    // MARK: Intake

    package func enqueue(_ claims: [Claim], in number: Int, limits: IntakeLimits) throws -> [IntakeOutcome] {
        var partition = try partition(number)
        let requests = claims.compactMap(\.request)
        guard requests.count == claims.count else { throw StoreError.keyless }
        let before = partition.accepted
        var waiting = try rows.waiting(in: number, newcomers: claims.count, limit: limits.waiting)
        let outcomes = try zip(claims, requests).map { claim, request -> IntakeOutcome in
            if let known = try repetition(of: request, by: claim.asker) { return known }
            guard waiting < limits.waiting else { return .full(waiting: waiting) }
            let own = try rows.waiting(of: claim.holder)
            guard own < limits.perCaller else { return .callerLimit(current: own) }
            waiting += 1
            partition.accepted += 1
            var row = RequestRow(request, .queued, since: rows.now)
            row.place = (number, partition.accepted)
            row.claim = StoredClaim(claim)
            row.asker = claim.asker
            try rows.write(row)
            return .waiting(number: partition.accepted)
        }
        if partition.accepted > before { try rows.write(partition, as: number) }
        return outcomes
    }

    /// Returns the outcome for a key that is already in use, or `nil` if the request may join or rejoin the queue.
    private func repetition(of request: RequestKey, by asker: Int64) throws -> IntakeOutcome? {
        switch try Rules(rows).replay(of: request) {
        case nil: return nil
        case .reservation(let reservation): return .decided(.replayed(reservation))
        case .bucket, .problem(.reused): return .key(.reused)
        case .problem(.inProgress):
            guard var row = try rows.request(request.name), let place = row.place else {
                throw StoreError.danglingAnswer
            }
            // If two askers have sent the request, it keeps its place when either of them stops waiting.
            if row.asker != 0, row.asker != asker {
                row.asker = 0
                try rows.write(row)
            }
            return .waiting(number: place.number)
        }
    }

    // MARK: The owner

    package func takePartition(_ number: Int, token: Int64) throws -> TakeoverOutcome {
        var partition = try partition(number)
        guard partition.token <= token else { return .staleFence(seen: partition.token) }
        guard let position = QueuePosition(partition.position) else { throw StoreError.danglingAnswer }
        partition.token = token
        try rows.write(partition, as: number)
        return .taken(position: position, served: partition.served)
    }

    package func rewind(_ number: Int, token: Int64) throws -> Bool {
        guard var partition = try rows.partition(number), partition.token == token else { return false }
        partition.position = QueuePosition.start.description
        try rows.write(partition, as: number)
        return true
    }

    /// After an error, and after ``BatchOutcome/overdue(_:)``, the store must roll back.
    package func decide(_ batch: QueueBatch) throws -> BatchOutcome {
        var partition = try partition(batch.partition)
        guard partition.token == batch.token, partition.position == batch.from.description else { return .superseded }
        var admission = Admission(rows)
        var verdicts: [BatchOutcome.Verdict] = []
        var short: Set<Bucket> = []
        for turn in batch.turns {
            guard let row = try rows.request(turn.request), row.state == .queued, let place = row.place,
                place.partition == batch.partition, (turn.number ?? place.number) == place.number
            else { continue }
            partition.served = max(partition.served, place.number)
            let verdict = try decide(row, turn.treatment, &admission)
            if case .refused(.short(let shortages)) = verdict.answer { short.formUnion(shortages.map(\.bucket)) }
            verdicts.append(verdict)
        }
        let overdue = try short.filter { try !batch.isFinal && !rows.due([$0], limit: 1).isEmpty }
        guard overdue.isEmpty else { return .overdue(overdue.sorted()) }
        try admission.finish()
        partition.position = batch.through.description
        try rows.write(partition, as: batch.partition)
        return .decided(served: partition.served, verdicts)
    }

    private func decide(
        _ row: RequestRow, _ treatment: QueueBatch.Treatment, _ admission: inout Admission
    ) throws -> BatchOutcome.Verdict {
        guard treatment == .decide else {
            try end(row, as: treatment == .skip ? .skipped : .failed)
            return .init(row.key.name, treatment == .skip ? .skipped : .failed)
        }
        let claim = try (row.claim ?? StoredClaim(text: "")).claim(of: row.key)
        switch try admission.refusal(of: claim) ?? .held(admission.hold(claim)) {
        case .held(let reservation), .replayed(let reservation):
            try end(row, as: .reservation(reservation.id))
            return .init(row.key.name, .held, .held(.init(reservation)))
        case let refusal:
            try end(row, as: .refused(refusal))
            return .init(row.key.name, .refused, .refused(refusal))
        }
    }

    private func end(_ row: RequestRow, as state: RequestRow.State) throws {
        var ended = RequestRow(row.key, state, since: rows.now)
        ended.place = row.place
        if case .refused = state { ended.claim = row.claim }
        try rows.write(ended)
    }

    // MARK: Waiting callers

    package func withdraw(_ name: RequestName, asker: Int64?) throws -> QueuedRequest? {
        if let row = try rows.request(name), row.state == .queued, asker ?? row.asker == row.asker {
            try end(row, as: .withdrawn)
        }
        return try request(name)
    }

    package func request(_ name: RequestName) throws -> QueuedRequest? {
        guard let row = try rows.request(name), let place = row.place else { return nil }
        let state: QueuedRequest.State =
            switch row.state {
            case .queued: .waiting
            case .reservation(let id): .decided(.replayed(try rows.existing(id).seen(at: rows.now)))
            case .refused(let refusal): .decided(refusal)
            case .withdrawn: .withdrawn
            case .skipped: .skipped
            case .failed, .bucket: .failed
            }
        var request = QueuedRequest(partition: place.partition, number: place.number, state: state)
        request.seats = (try? row.claim?.claim(of: row.key))?.cart.seats ?? []
        return request
    }
}

extension StoreError {
    package static func otherPartitions(there: Int, wanted: Int) -> StoreError {
        StoreError(
            .misconfigured,
            "The store has \(there) partitions, but \(wanted) are configured. A store in use cannot change their number: set `partitions` to \(there)."
        )
    }

    package static func unknownPartition(_ partition: Int) -> StoreError {
        StoreError(.misconfigured, "There is no partition \(partition): prepare the partitions first.")
    }

    package static var keyless: StoreError {
        StoreError(.failed, "A queued request needs an idempotency key.")
    }
}
