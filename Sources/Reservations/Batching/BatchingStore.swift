/// A store that decides several calls in one transaction.
///
/// Only the library's own stores conform. A wrapper must see every call, so it gets them one by one.
package protocol BatchingStore: ReservationStore {
    /// How many calls it takes at once. With 1, it gets no batches.
    var maximumBatchSize: Int { get }

    /// How many batches of any items it works on at once. With 0, it cannot skip locked rows, and gets batches of one item.
    var concurrentBatches: Int { get }

    /// Decides the claims in their order, each as ``ReservationStore/attempt(_:by:)`` would. The versions of
    /// ``ClaimRule/optimistic(versions:)`` are compared once, before the first claim. Without `mayWait`, it leaves out the
    /// claims whose rows another transaction has locked.
    ///
    /// - Returns: `nil` for a claim that was left out, and has changed nothing.
    func attempt(batch: [Claim], by rule: ClaimRule, mayWait: Bool) async throws(StoreError) -> [ClaimAnswer?]

    /// The same for confirmations, or for cancellations; a batch never has both.
    func resolve(batch: [Resolution], mayWait: Bool) async throws(StoreError) -> [ResolutionOutcome?]

    /// The buckets of each reservation, sorted; none for an unknown id.
    func buckets(of ids: [ReservationID]) async throws(StoreError) -> [[Bucket]]

    /// Waits while another transaction has one of these buckets locked.
    func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError)
}

extension BatchingStore {
    /// For a store that locks no single rows.
    package func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError) {}
}
