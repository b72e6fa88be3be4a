import Reservations

extension SQLiteReservationStore: QueueingReservationStore {
    /// Returns how far each partition has been decided, and takes the write lock only to create missing partitions.
    /// See `QueueingReservationStore.preparePartitions(_:)`.
    public func preparePartitions(_ count: Int) async throws(StoreError) -> [Int64] {
        // Asked again and again, and made once: without the write lock if there is nothing to make.
        let served = try await connections.read { try $0.partitionsServed() }
        if served.count == count { return served }
        return try await connections.write { try $0.preparePartitions(count) }
    }

    /// Records the requests as waiting, under the file's write lock.
    /// See `QueueingReservationStore.enqueue(_:in:limits:)`.
    public func enqueue(
        _ claims: [Claim], in partition: Int, limits: IntakeLimits
    ) async throws(StoreError) -> [IntakeOutcome] {
        try await connections.write { try LineRules($0).enqueue(claims, in: partition, limits: limits) }
    }

    /// Stores the new owner's fencing token in the partition's row, unless the row has a greater one.
    /// See `QueueingReservationStore.takePartition(_:token:)`.
    public func takePartition(_ partition: Int, token: Int64) async throws(StoreError) -> TakeoverOutcome {
        try await connections.write { try LineRules($0).takePartition(partition, token: token) }
    }

    /// Resets the position in the partition's row, if the row has this fencing token.
    /// See `QueueingReservationStore.rewind(_:token:)`.
    public func rewind(_ partition: Int, token: Int64) async throws(StoreError) -> Bool {
        try await connections.write { try LineRules($0).rewind(partition, token: token) }
    }

    /// Decides the whole batch and advances the partition's position in one transaction.
    /// See `QueueingReservationStore.decide(_:)`.
    public func decide(_ batch: QueueBatch) async throws(StoreError) -> BatchOutcome {
        try await connections.write(isKept: { outcome, _ in outcome.isDecided }) { try LineRules($0).decide(batch) }
    }

    /// Reads the requests that have been waiting for longer than `age`, by the store's clock.
    /// See `QueueingReservationStore.waiting(in:after:through:longerThan:limit:)`.
    public func waiting(
        in partition: Int, after number: Int64, through last: Int64, longerThan age: Duration, limit: Int
    ) async throws(StoreError) -> [WaitingRequest] {
        try await connections.read {
            try $0.waiting(in: partition, after: number, through: last, longerThan: age, limit: limit)
        }
    }

    /// Withdraws a waiting request and returns its state, in one transaction.
    /// See `QueueingReservationStore.withdraw(_:asker:)`.
    public func withdraw(_ request: RequestName, asker: Int64?) async throws(StoreError) -> QueuedRequest? {
        try await connections.write { try LineRules($0).withdraw(request, asker: asker) }
    }

    /// Reads the backlog of all partitions in one snapshot. See `QueueingReservationStore.lag()`.
    public func lag() async throws(StoreError) -> [LineLag] {
        try await connections.read { try $0.lag() }
    }

    /// Reads the states of the given requests in one snapshot. See `QueueingReservationStore.requests(_:)`.
    public func requests(_ names: [RequestName]) async throws(StoreError) -> [QueuedRequest?] {
        try await connections.read { try names.map(LineRules($0).request) }
    }
}
