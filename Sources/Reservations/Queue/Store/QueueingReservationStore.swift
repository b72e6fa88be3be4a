#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A store that can keep requests until their turn, and decide many of them in one transaction.
///
/// A ``WaitingLine`` needs such a store. The PostgreSQL, SQLite and in-memory stores all conform, so you need the
/// requirements of this protocol only to write your own store.
///
/// The store, and not the queue, is the authority. A request is accepted when ``enqueue(_:in:limits:)`` has recorded
/// it. The store decides it once, and commits the partition's position in the same transaction as the decision. So
/// whatever happens to the queue or to the partition's owner, no request is lost or decided twice.
///
/// In addition to the contract of ``ReservationStore``, a store must follow these rules:
///
/// - **Lock order.** Lock partitions first, then requests, then holders, and then reservations and buckets. Lock
///   requests and holders in an order that is the same for every method.
/// - **Fencing.** Each partition keeps the greatest fencing token of its owners, and refuses a smaller one.
public protocol QueueingReservationStore: ReservationStore {
    /// Creates the partitions unless they already exist, and returns how far each has been decided.
    ///
    /// A waiting line calls this method when it starts, and again whenever it needs to read the progress from the
    /// store.
    ///
    /// - Parameter count: The number of partitions, which are numbered from 0.
    /// - Returns: For each partition, the greatest number of any request that has had its turn.
    /// - Throws: ``StoreError/Code/misconfigured`` if the store has a different number of partitions. With another
    ///   number, the waiting requests would not be found.
    func preparePartitions(_ count: Int) async throws(StoreError) -> [Int64]

    /// Records requests as waiting, and gives each one in turn the partition's next number.
    ///
    /// All requests are written in one transaction, but each has its own outcome. If a request is sent again while it
    /// is still waiting, it keeps its number. If it already has a reservation, the outcome contains that reservation.
    /// If it was withdrawn, skipped or refused, it waits again with a new number.
    ///
    /// - Parameters:
    ///   - claims: The claims to record. Each must have a ``Claim/request`` whose caller is its ``Claim/holder``, and
    ///     no two may have the same request.
    ///   - partition: The number of the partition in which the requests wait.
    ///   - limits: The limits on the number of waiting requests.
    /// - Returns: One outcome for each claim, in the order of `claims`.
    func enqueue(
        _ claims: [Claim], in partition: Int, limits: IntakeLimits
    ) async throws(StoreError) -> [IntakeOutcome]

    /// Makes the holder of a fencing token the partition's owner, unless the partition has seen a greater token.
    ///
    /// - Parameters:
    ///   - partition: The number of the partition.
    ///   - token: The fencing token of the new owner's lock.
    /// - Returns: The position from which the owner continues, or the greater token that the partition has seen.
    func takePartition(_ partition: Int, token: Int64) async throws(StoreError) -> TakeoverOutcome

    /// Resets a partition's position to ``QueuePosition/start``, after the queue has lost its entries.
    ///
    /// - Parameters:
    ///   - partition: The number of the partition.
    ///   - token: The fencing token of the partition's owner.
    /// - Returns: `true` if the position was reset, or `false` if the partition's owner has a different token.
    func rewind(_ partition: Int, token: Int64) async throws(StoreError) -> Bool

    /// Decides a batch of requests in order, and advances the partition's position in the same transaction.
    ///
    /// The store decides each request under ``ClaimRule/atomic``. The batch takes effect as a whole or not at all. The
    /// store must ignore a turn whose request is not waiting in this partition, which makes duplicate entries harmless.
    ///
    /// - Parameter batch: The requests, with the owner's fencing token and the positions before and after them.
    /// - Returns: The verdicts if the batch was committed, or the reason why nothing was changed.
    func decide(_ batch: QueueBatch) async throws(StoreError) -> BatchOutcome

    /// Returns the requests that have been waiting in a partition for longer than a given time.
    ///
    /// The partition's owner uses this method to find requests that are missing from the queue.
    ///
    /// - Parameters:
    ///   - partition: The number of the partition.
    ///   - number: The exclusive lower bound of the requests' numbers.
    ///   - last: The inclusive upper bound of the requests' numbers.
    ///   - age: How long a request must have been waiting.
    ///   - limit: The maximum number of requests to return.
    /// - Returns: The requests in ascending order of their numbers.
    func waiting(
        in partition: Int, after number: Int64, through last: Int64, longerThan age: Duration, limit: Int
    ) async throws(StoreError) -> [WaitingRequest]

    /// Marks a waiting request as withdrawn, and leaves a request in any other state unchanged.
    ///
    /// - Parameters:
    ///   - request: The request to withdraw.
    ///   - asker: The ``Claim/asker`` that stops waiting. If another asker has also sent the request, the request must
    ///     keep waiting, because a buyer whose connection broke may have come back through another process. With `nil`,
    ///     the request is withdrawn regardless of who sent it.
    /// - Returns: The request in its state after the call, or `nil` if the request is unknown or was never queued.
    func withdraw(_ request: RequestName, asker: Int64?) async throws(StoreError) -> QueuedRequest?

    /// Returns the backlog of each partition.
    ///
    /// The method is called every few seconds, so it must be cheap however many requests are waiting. It should only
    /// read an index.
    ///
    /// - Returns: One element for each partition, indexed by the partition's number.
    func lag() async throws(StoreError) -> [LineLag]

    /// Returns the current state of each of the given requests.
    ///
    /// - Parameter names: The requests to look up.
    /// - Returns: One element for each name, in the order of `names`. An element is `nil` if the request is unknown or
    ///   was never queued.
    func requests(_ names: [RequestName]) async throws(StoreError) -> [QueuedRequest?]
}

/// The limits on waiting requests that ``QueueingReservationStore/enqueue(_:in:limits:)`` must enforce.
///
/// Only authors of stores need this type.
public struct IntakeLimits: Sendable, Hashable {
    /// The maximum number of requests that may wait in one partition.
    ///
    /// Requests that have left the queue do not count. Where counting is expensive, a store may still include some of
    /// them for a moment.
    public let waiting: Int
    /// The maximum number of waiting requests of one caller in all partitions.
    ///
    /// While several partitions accept requests concurrently, a store may count only the requests that are committed.
    public let perCaller: Int

    /// Creates limits for a test of a store. In production, the waiting line creates them.
    public init(waiting: Int, perCaller: Int) {
        self.waiting = waiting
        self.perCaller = perCaller
    }
}

/// The result of ``QueueingReservationStore/enqueue(_:in:limits:)`` for one request.
///
/// Only authors of stores need this type.
public enum IntakeOutcome: Sendable, Hashable {
    /// The request is waiting with this number, which it got from this call or an earlier one.
    case waiting(number: Int64)
    /// The request had already been decided, with this outcome.
    case decided(ClaimOutcome)
    /// The request was not accepted, because its idempotency key belongs to a different request or is in use by a
    /// concurrent call.
    case key(KeyProblem)
    /// The request was not accepted, because the partition is full. `waiting` is the number of requests in it.
    case full(waiting: Int)
    /// The request was not accepted, because its caller has too many waiting requests. `current` is their number in all
    /// partitions.
    case callerLimit(current: Int)
}

/// The result of an attempt to own a partition with ``QueueingReservationStore/takePartition(_:token:)``.
///
/// Only authors of stores need this type.
public enum TakeoverOutcome: Sendable, Hashable {
    /// The holder of the token owns the partition, and continues to read after `position`. `served` is the greatest
    /// number of any request that has had its turn.
    case taken(position: QueuePosition, served: Int64)
    /// The takeover was refused, because the partition has already seen the greater token `seen`.
    case staleFence(seen: Int64)
}

/// The backlog of one partition, as ``WaitingLine/lag()`` returns it.
public struct LineLag: Sendable, Hashable {
    /// An upper bound on the number of requests that are waiting in the partition.
    ///
    /// A request that has left the middle of the queue is counted until the partition's owner has passed its place.
    public let waiting: Int
    /// How long the first request in the partition has been waiting, by the store's clock, or `nil` if no request is
    /// waiting.
    public let oldest: Duration?

    /// Creates a backlog for a store to return from ``QueueingReservationStore/lag()``.
    public init(waiting: Int, oldest: Duration?) {
        self.waiting = waiting
        self.oldest = oldest
    }
}

/// The name and number of a request that is waiting in a partition.
///
/// Only authors of stores and queues need this type.
public struct WaitingRequest: Sendable, Hashable {
    /// The caller and idempotency key that identify the request.
    public let name: RequestName
    /// The number that the store gave the request in its partition.
    public let number: Int64

    /// Creates a waiting request from its name and its number.
    public init(name: RequestName, number: Int64) {
        self.name = name
        self.number = number
    }
}

/// A store's record of a request that is waiting in a partition, or once was.
///
/// Only authors of stores need this type. Applications get a ``TicketStatus`` instead.
public struct QueuedRequest: Sendable, Hashable {
    /// The states that a queued request can be in.
    public enum State: Sendable, Hashable {
        /// The request is waiting for its turn.
        case waiting
        /// The request has been decided. The outcome is either ``ClaimOutcome/replayed(_:)`` with the reservation in
        /// its current state, or the reason for the refusal.
        case decided(ClaimOutcome)
        /// The caller withdrew the request before its turn.
        case withdrawn
        /// The request was skipped, because its caller was absent when its turn came.
        case skipped
        /// The store could not decide the request. Only the log has the reason.
        case failed
    }

    /// The number of the partition in which the request was queued.
    public let partition: Int
    /// The number that the store gave the request in that partition.
    public let number: Int64
    /// The current state of the request.
    public let state: State
    /// The seats that a waiting or refused request asks for. They must not be offered as alternatives to each other.
    package var seats: [Bucket] = []

    /// Creates a record for a store to return.
    public init(partition: Int, number: Int64, state: State) {
        self.partition = partition
        self.number = number
        self.state = state
    }

    /// Returns whether two records have the same partition, number and state.
    public static func == (left: QueuedRequest, right: QueuedRequest) -> Bool {
        (left.partition, left.number, left.state) == (right.partition, right.number, right.state)
    }

    /// Hashes the request's number in its partition.
    public func hash(into hasher: inout Hasher) { hasher.combine(number) }
}

/// The requests that a partition's owner passes to ``QueueingReservationStore/decide(_:)`` for one transaction.
///
/// Only authors of stores need this type.
public struct QueueBatch: Sendable, Hashable {
    /// The actions that a store can be told to take for a request.
    public enum Treatment: Sendable, Hashable {
        /// The store holds the request's cart, or refuses the request.
        case decide
        /// The store marks the request as skipped without deciding it, because its caller is absent.
        case skip
        /// The store marks the request as failed, because earlier attempts to decide it have thrown errors.
        case fail
    }

    /// One request of a batch, with the action to take for it.
    public struct Turn: Sendable, Hashable {
        /// The request whose turn has come.
        public let request: RequestName
        /// The action that the store must take for the request.
        public let treatment: Treatment
        /// The number that the request has in its queue entry, or `nil` to match any number.
        ///
        /// If the request is now waiting with a different number, the store must ignore this turn.
        public let number: Int64?

        /// Creates a turn for a test of a store. In production, the partition's owner creates turns.
        public init(_ request: RequestName, _ treatment: Treatment = .decide, number: Int64? = nil) {
            self.request = request
            self.treatment = treatment
            self.number = number
        }
    }

    /// The number of the partition that the requests are waiting in.
    public let partition: Int
    /// The fencing token of the partition's owner.
    ///
    /// If the partition has a different token, the store must return ``BatchOutcome/superseded``.
    public let token: Int64
    /// The position that the partition must have before this batch.
    ///
    /// If the partition has a different position, another owner has advanced it, and the store must return
    /// ``BatchOutcome/superseded``.
    public let from: QueuePosition
    /// The position that the partition has after this batch.
    ///
    /// This is the position of the last request that was read from the queue. It equals ``from`` if none of the
    /// requests was in the queue.
    public let through: QueuePosition
    /// The requests in the order in which the store must decide them.
    ///
    /// A request may appear twice. The batch may also contain requests that the queue had lost.
    public let turns: [Turn]
    /// Whether the store may refuse a request for units that only expired holds still occupy.
    ///
    /// If this is `false` and the batch has such a request, the store must change nothing and return
    /// ``BatchOutcome/overdue(_:)``, so that the partition's owner can expire those holds first.
    public let isFinal: Bool

    /// Creates a batch for a test of a store. In production, the partition's owner creates batches.
    public init(
        partition: Int, token: Int64, from: QueuePosition, through: QueuePosition, turns: [Turn], isFinal: Bool = false
    ) {
        self.partition = partition
        self.token = token
        self.from = from
        self.through = through
        self.turns = turns
        self.isFinal = isFinal
    }
}

/// The result of deciding a batch with ``QueueingReservationStore/decide(_:)``.
///
/// Applications see only its verdicts, through a ``ReservationObserver``. The rest is for authors of stores.
public enum BatchOutcome: Sendable, Hashable {
    /// The batch was committed, with one verdict for each turn that was not ignored. `served` is the greatest number of
    /// any request that has had its turn.
    case decided(served: Int64, [Verdict])
    /// Nothing was changed, because expired holds still occupy units of these buckets.
    case overdue([Bucket])
    /// Nothing was changed, because the partition has a different owner or position than the batch expects.
    case superseded

    /// The result of one request in a committed batch.
    public struct Verdict: Sendable, Hashable {
        /// The possible results of a request, without their details.
        public enum Kind: String, Sendable, Hashable {
            /// The request got a hold (`held`), was refused (`refused`), was skipped because its caller was absent
            /// (`skipped`), or could not be decided (`failed`).
            case held, refused, skipped, failed
        }

        /// The request that this verdict is about.
        public let request: RequestName
        /// Whether the request was held, refused or skipped, or has failed.
        public let kind: Kind
        /// The details of the hold or the refusal, if the store has them at hand.
        ///
        /// If this is `nil` for a held or refused request, the waiting line looks the request up in the store. Skipped
        /// and failed requests need no details.
        public let answer: Answer?

        /// Creates a verdict for a store to return.
        public init(_ request: RequestName, _ kind: Kind, _ answer: Answer? = nil) {
            self.request = request
            self.kind = kind
            self.answer = answer
        }
    }

    /// The details of a verdict, which let the waiting line respond to the caller without another query.
    public enum Answer: Sendable, Hashable {
        /// The request got this hold.
        case held(Hold)
        /// The request was refused with this outcome.
        case refused(ClaimOutcome)
    }

    /// A reservation that a batch has just created.
    ///
    /// It omits the cart's lines, because the process that sent the request already has them.
    public struct Hold: Sendable, Hashable {
        /// The reservation's id, which is the ``Claim/id`` of the claim that the store recorded.
        public let id: ReservationID
        /// The time when the hold was created, as in ``Reservation/createdAt``.
        public let createdAt: Date
        /// The time when the hold expires, as in ``Reservation/expiresAt``.
        public let expiresAt: Date
        /// The time beyond which the hold cannot be extended, as in ``Reservation/hardDeadline``.
        public let hardDeadline: Date

        /// Creates the details of a hold for a store to return.
        public init(id: ReservationID, createdAt: Date, expiresAt: Date, hardDeadline: Date) {
            self.id = id
            self.createdAt = createdAt
            self.expiresAt = expiresAt
            self.hardDeadline = hardDeadline
        }

        package init(_ reservation: Reservation) {
            self.init(
                id: reservation.id, createdAt: reservation.createdAt, expiresAt: reservation.expiresAt,
                hardDeadline: reservation.hardDeadline)
        }
    }
}

extension BatchOutcome {
    package var isDecided: Bool { if case .decided = self { true } else { false } }
}
