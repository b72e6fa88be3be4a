/// What a batch does about the rows and locks that others have. No batch waits for a holder or a reservation.
package enum BatchMode: Equatable, Sendable {
    case wait
    /// It leaves out the members that would have to wait.
    case skip
    /// It first waits, for at most so long, until no other batch of this mode is running. Then it skips.
    case takeTurn(wait: Duration)
}

/// A store that decides several calls in one transaction.
///
/// Only the library's own stores conform. A wrapper must see every call, so it gets them one by one.
package protocol BatchingStore: ReservationStore {
    /// How many calls it takes at once. With 1, it gets no batches.
    var maximumBatchSize: Int { get }

    /// How many batches of any items it works on at once. With 0, it cannot skip locked rows, and gets batches of one item.
    var concurrentBatches: Int { get }

    /// Whether it knows ``BatchMode/takeTurn(wait:)``. Otherwise such a batch only skips.
    var canTakeTurns: Bool { get }

    /// A waiting batch of one, for which a store may have a faster path.
    func attempt(onlyMember claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer?
    func resolve(onlyMember resolution: Resolution) async throws(StoreError) -> ResolutionOutcome?

    /// Decides the claims in their order, each as ``ReservationStore/attempt(_:by:)`` would. The versions of
    /// ``ClaimRule/optimistic(versions:)`` are compared once, before the first claim.
    ///
    /// - Returns: `nil` for a claim that was left out, and has changed nothing.
    func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?]

    /// The same for confirmations, or for cancellations; a batch never has both.
    func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?]

    /// The buckets of each reservation, sorted; none for an unknown id. It may also return none for a reservation that
    /// ``resolve(batch:mode:)`` would leave out because it is no live hold.
    func buckets(of ids: [ReservationID]) async throws(StoreError) -> [[Bucket]]

    /// Waits while another transaction has one of these buckets locked.
    func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError)

    /// Waits while another transaction has this holder locked. Without `timeout`, the store's lock timeout applies.
    func awaitHolder(_ holder: String, timeout: Duration?) async throws(StoreError)
}

/// For a store that locks no single rows.
extension BatchingStore {
    package var canTakeTurns: Bool { true }

    package func attempt(onlyMember claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer? {
        try await attempt(claim, by: rule)
    }

    package func resolve(onlyMember resolution: Resolution) async throws(StoreError) -> ResolutionOutcome? {
        try await resolve(resolution)
    }

    package func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError) {}
    package func awaitHolder(_ holder: String, timeout: Duration?) async throws(StoreError) {}
}
