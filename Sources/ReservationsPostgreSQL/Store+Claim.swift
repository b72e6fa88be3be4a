import Reservations

extension PostgreSQLReservationStore {
    /// Holds all lines of a cart or none of them, in one statement. See `ReservationStore.claim(_:by:)`.
    public func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try await attempt(claim, by: rule).outcome
    }

    /// Holds a cart, and reports the number of attempts, which is up to five if the stock changes while the cart is
    /// checked. See `ReservationStore.attempt(_:by:)`.
    public func attempt(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer {
        try await ClaimQuery(claim: claim, rule: rule).run(on: client)
    }

    /// Checks the stock for all claims in one query that locks nothing. See `ReservationStore.shortages(for:)`.
    public func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]] {
        try await batches.preview(claims).map(\.shortages)
    }

    /// Returns whether the table of requests has a row for this caller and key. See `ReservationStore.hasRequest(_:)`.
    public func hasRequest(_ name: RequestName) async throws(StoreError) -> Bool {
        try await read("SELECT 1 FROM request WHERE caller = $1 AND key = $2", [name.caller, name.key]).count > 0
    }
}

extension PostgreSQLReservationStore: EditBatchingStore {
    package var maximumBatchSize: Int { 256 }
    package var concurrentBatches: Int { client.configuration.limits.rowWaits }

    package func preview(_ claims: [Claim]) async throws(StoreError) -> [ClaimPreview] {
        try await batches.preview(claims)
    }

    package func attempt(onlyMember claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer? {
        try await batches.claim([claim], by: rule, mode: .wait)[0]
    }

    package func resolve(onlyMember resolution: Resolution) async throws(StoreError) -> ResolutionOutcome? {
        try await batches.resolve([resolution], mode: .wait)[0]
    }

    package func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?]
    {
        try await batches.claim(batch, by: rule, mode: mode)
    }

    package func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?] {
        try await batches.resolve(batch, mode: mode)
    }

    package func replace(batch: [EditRequest], mode: BatchMode) async throws(StoreError) -> [Result<
        ResolutionOutcome, StoreError
    >?] {
        try await batches.replace(batch, mode: mode)
    }

    package func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError) {
        try await batches.awaitBuckets(buckets)
    }

    package func awaitHolder(_ holder: String, timeout: Duration?) async throws(StoreError) {
        try await batches.awaitHolder(holder, timeout: timeout)
    }

    package func buckets(of ids: [ReservationID], for kind: Resolution.Kind) async throws(StoreError) -> [[Bucket]] {
        try await batches.buckets(of: ids, for: kind)
    }
}
