#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension InMemoryReservationStore: QueueingReservationStore {
    /// Creates the partitions of a waiting line unless they exist. See
    /// ``QueueingReservationStore/preparePartitions(_:)``.
    public func preparePartitions(_ count: Int) async throws(StoreError) -> [Int64] {
        try await transaction(.queue) { (tables, _) throws(StoreError) in try tables.preparePartitions(count) }
    }

    /// Records requests as queued in a partition. See ``QueueingReservationStore/enqueue(_:in:limits:)``.
    public func enqueue(
        _ claims: [Claim], in partition: Int, limits: IntakeLimits
    ) async throws(StoreError) -> [IntakeOutcome] {
        try await withRows(.enqueue) { try LineRules($0).enqueue(claims, in: partition, limits: limits) }
    }

    /// Makes the holder of a fencing token the owner of a partition. See
    /// ``QueueingReservationStore/takePartition(_:token:)``.
    public func takePartition(_ partition: Int, token: Int64) async throws(StoreError) -> TakeoverOutcome {
        try await withRows(.queue) { try LineRules($0).takePartition(partition, token: token) }
    }

    /// Resets a partition's position to the start of its queue. See ``QueueingReservationStore/rewind(_:token:)``.
    public func rewind(_ partition: Int, token: Int64) async throws(StoreError) -> Bool {
        try await withRows(.queue) { try LineRules($0).rewind(partition, token: token) }
    }

    /// Decides a batch of queued requests in one transaction. See ``QueueingReservationStore/decide(_:)``.
    public func decide(_ batch: QueueBatch) async throws(StoreError) -> BatchOutcome {
        try await transaction(.decide) { (tables, now) throws(StoreError) in
            // Work on a copy, so that the batch takes effect completely or not at all.
            var draft = tables
            let outcome = try draft.transaction(at: now) { try LineRules($0).decide(batch) }
            if outcome.isDecided { tables = draft }
            return outcome
        }
    }

    /// Reads the requests that have been queued for longer than a given time. See
    /// ``QueueingReservationStore/waiting(in:after:through:longerThan:limit:)``.
    public func waiting(
        in partition: Int, after number: Int64, through last: Int64, longerThan age: Duration, limit: Int
    ) async throws(StoreError) -> [WaitingRequest] {
        try await transaction(.read) { (tables, now) in
            let limitDate = now.addingTimeInterval(-(age / .seconds(1)))
            return tables.waiting(in: partition, after: number, through: last, since: limitDate, now: now, count: limit)
        }
    }

    /// Removes a request from its queue if it is still waiting. See ``QueueingReservationStore/withdraw(_:asker:)``.
    public func withdraw(_ request: RequestName, asker: Int64?) async throws(StoreError) -> QueuedRequest? {
        try await withRows(.withdraw) { try LineRules($0).withdraw(request, asker: asker) }
    }

    /// Reads the backlog of each partition. See ``QueueingReservationStore/lag()``.
    public func lag() async throws(StoreError) -> [LineLag] {
        try await transaction(.read) { (tables, now) in tables.lag(now: now) }
    }

    /// Reads the current state of requests that were queued. See ``QueueingReservationStore/requests(_:)``.
    public func requests(_ names: [RequestName]) async throws(StoreError) -> [QueuedRequest?] {
        try await withRows(.read) { try names.map(LineRules($0).request) }
    }
}
