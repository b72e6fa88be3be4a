/// How a batch handles rows and locks that other transactions hold. No batch waits for the lock on a holder or a
/// reservation.
package enum BatchMode: Equatable, Sendable {
    case wait
    /// The batch leaves out the members that would have to wait.
    case skip
    /// Like ``skip``, but the batch waits up to `wait` until no other batch of this mode has buckets locked. If it
    /// has to start over, it waits a second time.
    case takeTurn(wait: Duration)
}

/// What a read can tell about a claim.
package struct ClaimPreview: Sendable {
    /// See ``ReservationStore/shortages(for:)``.
    package let shortages: [Shortage]
    /// Whether the claim's idempotency key is known to have a reservation.
    let isKeyUsed: Bool

    package init(shortages: [Shortage] = [], isKeyUsed: Bool = false) {
        self.shortages = shortages
        self.isKeyUsed = isKeyUsed
    }
}

/// A store that decides several calls in one transaction.
///
/// Only the library's own stores conform. A wrapper must see every call, so it gets them one by one.
package protocol BatchingStore: ReservationStore {
    /// The maximum number of calls in a batch.
    var maximumBatchSize: Int { get }

    /// How many batches of mixed items the store runs at once.
    var concurrentBatches: Int { get }

    /// Reads the stock and the keys of all claims, without a lock.
    func preview(_ claims: [Claim]) async throws(StoreError) -> [ClaimPreview]

    /// Decides a batch of one claim in the mode ``BatchMode/wait``, for which a store may have a faster path.
    func attempt(onlyMember claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer?
    func resolve(onlyMember resolution: Resolution) async throws(StoreError) -> ResolutionOutcome?

    /// Decides the claims in their order, each as ``ReservationStore/attempt(_:by:)`` would. The versions of
    /// ``ClaimRule/optimistic(versions:)`` are compared once, before the first claim.
    ///
    /// - Returns: `nil` for a claim that was left out, and has changed nothing.
    func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?]

    /// Decides a batch of resolutions of one kind. Returns `nil` for one that was left out.
    func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?]

    /// Returns the sorted buckets of each reservation. The list is empty for an unknown id. It may also be empty for a
    /// reservation that ``resolve(batch:mode:)`` would leave out because its state does not suit `kind`.
    func buckets(of ids: [ReservationID], for kind: Resolution.Kind) async throws(StoreError) -> [[Bucket]]

    /// Waits while another transaction has one of these buckets locked.
    func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError)

    /// Waits while another transaction has this holder locked. Without `timeout`, the store's lock timeout applies.
    func awaitHolder(_ holder: String, timeout: Duration?) async throws(StoreError)
}

extension ReservationStore {
    package func preview(_ claims: [Claim]) async throws(StoreError) -> [ClaimPreview] {
        try await shortages(for: claims).map { ClaimPreview(shortages: $0) }
    }
}

/// The defaults suit a store without row-level locks.
extension BatchingStore {
    package func attempt(onlyMember claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer? {
        try await attempt(claim, by: rule)
    }

    package func resolve(onlyMember resolution: Resolution) async throws(StoreError) -> ResolutionOutcome? {
        try await resolve(resolution)
    }

    package func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError) {}
    package func awaitHolder(_ holder: String, timeout: Duration?) async throws(StoreError) {}
}
