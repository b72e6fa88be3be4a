import Reactor

/// Tells buyers that a cart is sold out, with one read for all who ask at the same time.
///
/// A caller never joins a read that has already begun. So a refusal was true at some moment during its call, and the
/// read sees everything that was done earlier with its key.
final class SoldOutCheck: Sendable {
    /// The cache is emptied when it exceeds this size, because buyers can send arbitrary names.
    private static let maximumRemembered = 100_000

    private let batcher: Batcher<Int, Claim, Result<ClaimPreview, StoreError>>
    /// The buckets that had too few units for their last claim. An item that was not on sale is represented by its
    /// counted bucket.
    private let short = OutlinedMutex<Set<Bucket>>([])

    init(store: any ReservationStore, stallTime: Duration) {
        batcher = Batcher(clock: .of(store)) { _ in
            BatchLimits(places: 4, members: 500, stallTime: stallTime)
        } work: { _, members, _ in
            // Only a batching store's `preview` also finds used keys.
            if let store = store as? any BatchingStore {
                return await members.read(store.preview, missing: ClaimPreview())
            }
            return await members.read(store.preview, missing: ClaimPreview())
        }
    }

    var waitingCount: Int { batcher.waitingCount }

    /// Whether a read is likely to refuse the cart, which would save sending the claim.
    func expectsShortage(of cart: Cart) -> Bool {
        short.withLock { short in
            cart.lines.contains { short.contains($0.bucket) || short.contains(.counted($0.bucket.item)) }
        }
    }

    func note(_ outcome: ClaimOutcome) {
        short.withLock { short in
            if short.count > Self.maximumRemembered { short = [] }
            if case .short(let shortages) = outcome {
                short.formUnion(shortages.filter { $0.restriction == nil }.map(\.bucket))
                short.formUnion(shortages.filter { $0.restriction == .closed }.map { .counted($0.bucket.item) })
            }
            guard case .held(let reservation) = outcome, !short.isEmpty else { return }
            short.subtract(reservation.lines.flatMap { [$0.bucket, .counted($0.bucket.item)] })
        }
    }

    /// Throws only if the claim need not be sent, because it would fail in the same way.
    func preview(_ claim: Claim) async throws(StoreError) -> ClaimPreview {
        guard let item = claim.cart.lines.first?.bucket.item else { return ClaimPreview() }
        switch await batcher.submit(claim, key: 0, buckets: [.counted(item)]) ?? .failure(.cancelledBeforeSending) {
        case .success(let preview):
            return preview
        case .failure(let error):
            if error.failsEveryRead { throw error }
            // Other errors may be caused by a single member of the batch, so each claim gets its own result.
            return ClaimPreview()
        }
    }
}
