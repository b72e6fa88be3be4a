/// A request to a store to increase or reduce a bucket's capacity.
///
/// You need this type only to implement a store. See ``ReservationStore/restock(_:)``.
public struct StockChange: Sendable, Hashable {
    /// The bucket to change. The store creates it if it does not exist.
    public let bucket: Bucket
    /// The number of units to add to the capacity. A negative number removes units.
    public let delta: Int
    /// Who makes the change, and why. The store records this text in the ledger.
    public let actor: String
    /// The idempotency key of the request.
    ///
    /// If it is `nil`, the change must not be repeated after a lost response, because it could be applied twice.
    public let request: RequestKey?

    /// Creates a stock change, for example to test a store. In an application, the service creates the stock changes.
    public init(bucket: Bucket, delta: Int, actor: String, request: RequestKey? = nil) {
        self.bucket = bucket
        self.delta = delta
        self.actor = actor
        self.request = request
    }
}

/// A store's decision on a ``StockChange``.
///
/// You need this type only to implement a store. The service turns it into a ``BucketState`` or a ``ReservationError``.
public enum StockOutcome: Sendable, Hashable {
    /// This call made the change. The associated value is the bucket's state after the change.
    case done(BucketState)
    /// The idempotency key was already used for the same change. The associated value is the bucket's current state.
    case replayed(BucketState)
    /// The change was refused, because the capacity would fall below the `committed` units that are held or sold.
    ///
    /// This is also the outcome of removing units from a bucket that does not exist.
    case belowCommitments(committed: Int)
    /// The change was refused, because the capacity would exceed ``Bucket/maximumCapacity``.
    case aboveMaximum
    /// The request's idempotency key cannot be used. The associated value gives the reason.
    case key(KeyProblem)
}

extension StockChange {
    /// The caller under which the keys of all actors are stored.
    static let caller: String = "operator"
}
