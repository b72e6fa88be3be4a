import Synchronization

/// Tells buyers that a cart is sold out, with one read for all who ask at the same time.
///
/// A caller never gets a read that is under way, only the next: so the refusal is true at a moment of its call, and whatever was
/// done under its key before is found.
final class SoldOutCheck: Sendable {
    /// Buyers may make up names. Then it begins anew.
    private static let maximumRemembered = 100_000

    private let batcher: Batcher<Int, Claim, Result<[Shortage], StoreError>>
    /// Buckets that were short when a claim last asked. An item that was not on sale is there as its counted bucket.
    private let short = Mutex<Set<Bucket>>([])

    init(store: any ReservationStore, stallTime: Duration) {
        batcher = Batcher { _ in
            BatchLimits(places: 4, members: 500, stallTime: stallTime)
        } work: { _, members, _ in
            await members.read(store.shortages)
        }
    }

    var waitingCount: Int { batcher.waitingCount }

    /// Whether a read is likely to spare the claim.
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

    /// `nil` when the claim has to be made.
    func refusal(of claim: Claim) async -> StrategyResult? {
        guard let item = claim.cart.lines.first?.bucket.item else { return nil }
        switch await batcher.submit(claim, key: 0, buckets: [.counted(item)]) {
        case .success(let shortages)?:
            return ClaimOutcome(final: shortages).map { StrategyResult(.success($0), attempts: 1) }
        // Any other error may be one member's, and each claim finds out by itself.
        case .failure(let error)?:
            return [.unavailable, .closed, .cancelled].contains(error.code) ? StrategyResult(error) : nil
        case nil: return StrategyResult(.cancelledBeforeSending)
        }
    }
}
