#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A request to hold a cart, in the form in which strategies and stores receive it.
///
/// You need this type only to implement a store, a strategy or a ``ReservationObserver``. ``ReservationService``
/// validates each request and creates its claim.
public struct Claim: Sendable, Hashable {
    /// The id that the new reservation will have.
    ///
    /// The sender chooses the id, which makes a claim safe to repeat: if the holder already has a reservation with this
    /// id, the store returns that reservation.
    public let id: ReservationID
    /// The buyer who will own the reservation.
    public let holder: String
    /// The lines to hold. The store holds all of them or none.
    public let cart: Cart
    /// How long the hold lasts, from the time at which the store creates it.
    public let ttl: Duration
    /// How long the hold may last with all its extensions. This determines its ``Reservation/hardDeadline``.
    public let totalHold: Duration
    /// The maximum number of live holds that the holder may have, including this one, or `nil` for no limit.
    ///
    /// Expired holds do not count. The limit is exact even if the holder sends many claims at once, because the store
    /// decides them one after the other.
    public let maximumLiveHolds: Int?
    /// The idempotency key of the request, or `nil` if it has none.
    ///
    /// Every claim from the service has a key, but a store must also accept a claim without one.
    public let request: RequestKey?
    /// Identifies the process that waits for this claim while it is queued in a waiting line.
    ///
    /// The value is a random number that distinguishes processes. The default, 0, marks a request that stays queued
    /// even if no caller waits for it. See ``QueueingReservationStore/withdraw(_:asker:)``.
    public var asker: Int64 = 0

    /// Creates a claim, for example to test a store or a strategy. In an application, the service creates the claims.
    public init(
        id: ReservationID, holder: String, cart: Cart, ttl: Duration, totalHold: Duration, maximumLiveHolds: Int?,
        request: RequestKey?
    ) {
        self.id = id
        self.holder = holder
        self.cart = cart
        self.ttl = ttl
        self.totalHold = totalHold
        self.maximumLiveHolds = maximumLiveHolds
        self.request = request
    }
}

/// The concurrency control that a store applies to a claim, so that it takes no more units than are available.
///
/// You need this type only to implement a store or a strategy. Claims under different rules can safely run at the same
/// time, because the constraint on the bucket's row applies to all of them.
public enum ClaimRule: Sendable, Hashable {
    /// The store checks and writes in one transaction, and waits for locked rows as long as its settings allow.
    case atomic
    /// The store locks the rows first, and then reads, decides and writes. Each wait for a lock is limited to
    /// `lockTimeout`.
    case pessimistic(lockTimeout: Duration)
    /// The store writes only if every bucket still has the version that `versions` gives for it.
    ///
    /// Otherwise the outcome is ``ClaimOutcome/versionConflict``.
    case optimistic(versions: [Bucket: Int64])
    /// The store raises the fence of every bucket to the fencing token `token` before it takes the units.
    ///
    /// If a bucket has already seen a greater token, the outcome is ``ClaimOutcome/staleFence(_:seen:)``.
    case fenced(token: Int64)

    var fencingToken: Int64? { if case .fenced(let token) = self { token } else { nil } }
}

/// A store's decision on a claim.
///
/// You need this type only to implement a store, a strategy or a ``ReservationObserver``. The service turns it into a
/// ``Reservation`` or a ``ReservationError``.
public enum ClaimOutcome: Sendable, Hashable {
    /// The store held all lines. The associated value is the new reservation.
    case held(Reservation)
    /// The claim repeats an earlier one, and the associated value is that claim's reservation in its current state.
    ///
    /// Either the idempotency key was used for the same request, or the holder has a reservation with the claim's id.
    case replayed(Reservation)
    /// At least one bucket has too few units. The associated value has a shortage for every such bucket.
    ///
    /// A refusal by an item's terms is also reported this way, with a ``Shortage/restriction``.
    case short([Shortage])
    /// The holder already has `current` live holds, which reaches or exceeds ``Claim/maximumLiveHolds``.
    case holdLimit(current: Int)
    /// Under ``ClaimRule/optimistic(versions:)``, a bucket has changed since its version was read.
    case versionConflict
    /// Under ``ClaimRule/fenced(token:)``, the given bucket has already seen the greater fencing token `seen`.
    case staleFence(Bucket, seen: Int64)
    /// The claim's idempotency key cannot be used. The associated value gives the reason.
    case key(KeyProblem)
}

/// A store's decision on a claim, together with the number of attempts that it took.
///
/// You need this type only to implement a store or a strategy.
public struct ClaimAnswer: Sendable, Hashable {
    /// The store's decision on the claim.
    public let outcome: ClaimOutcome
    /// The number of times that the store sent the claim to the database.
    ///
    /// It is more than 1 if the store retried because of a conflict or a lock.
    public let attempts: Int

    /// Creates an answer from a decision and its number of attempts. A negative number is stored as 0.
    public init(_ outcome: ClaimOutcome, attempts: Int) {
        self.outcome = outcome
        self.attempts = max(attempts, 0)
    }
}

/// A store's report that a bucket cannot supply the requested units.
///
/// You need this type only to implement a store or a strategy. Applications receive a ``ReservationError`` instead.
public struct Shortage: Sendable, Hashable {
    /// The bucket that cannot supply the units.
    public let bucket: Bucket
    /// The number of units that were requested.
    public let requested: Int
    /// The bucket's counters, or `nil` if the bucket does not exist.
    public let state: BucketState?
    /// The number of units in the requesting holder's own live holds. ``heldByOthers`` does not include them.
    public let heldByHolder: Int
    /// The number of units in the live holds of other holders.
    ///
    /// Expired holds count neither here nor in ``heldByHolder``, although ``BucketState/held`` may still include them.
    public let heldByOthers: Int
    /// The time at which the first live hold of another holder on this bucket expires, or `nil` if there is none.
    public let nextReleaseAt: Date?
    /// The time at which the store read the bucket, by the store's clock.
    public let asOf: Date
    /// The reason why the item's terms refuse the claim, or `nil` if the stock is too low.
    ///
    /// If it is set, ``state`` shows only the units that this holder could still get.
    public var restriction: ItemRestriction?
    /// The time at which the item's sale opens if it has not opened yet, and otherwise `nil`.
    ///
    /// It is set together with ``ItemRestriction/closed``, because stored refusals know only two kinds of restriction.
    public var opensAt: Date?

    /// Creates a shortage that is caused by low stock.
    ///
    /// For a refusal by the item's terms, set ``restriction`` afterwards.
    public init(
        bucket: Bucket, requested: Int, state: BucketState?, heldByHolder: Int, heldByOthers: Int,
        nextReleaseAt: Date?, asOf: Date
    ) {
        self.bucket = bucket
        self.requested = requested
        self.state = state
        self.heldByHolder = heldByHolder
        self.heldByOthers = heldByOthers
        self.nextReleaseAt = nextReleaseAt
        self.asOf = asOf
    }

    package func restricted(by restriction: ItemRestriction?, opensAt: Date? = nil) -> Shortage {
        var shortage = self
        shortage.restriction = restriction
        shortage.opensAt = opensAt
        return shortage
    }
}
