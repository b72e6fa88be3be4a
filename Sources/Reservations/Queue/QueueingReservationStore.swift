#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A store that can keep requests until their turn, and decide many of them in one transaction.
///
/// It is the authority: a request is accepted when ``enqueue(_:in:limits:)`` has written it down, it is decided once, and the
/// position up to which its partition was read is committed with the decision. So whatever happens to the queue or to the
/// owner of a partition, a request is neither lost nor decided twice.
///
/// - **Lock order**, beyond that of ``ReservationStore``: partitions, then requests in one order, then holders in one order,
///   then reservations and buckets.
/// - **Fenced**: a partition keeps the greatest fencing token of its owners, and refuses a smaller one.
public protocol QueueingReservationStore: ReservationStore {
    /// Makes `count` partitions, unless they exist already.
    ///
    /// - Returns: for each, the greatest number of a request that had its turn.
    /// - Throws: ``StoreError/Code/misconfigured`` when the store has another number of them: requests that wait would not be
    ///   found.
    func preparePartitions(_ count: Int) async throws(StoreError) -> [Int64]

    /// Writes requests down as waiting, each with the next number of its partition, in their order. It is one
    /// transaction, but each request has its own outcome.
    ///
    /// A request that still waits keeps its number, and one that has its reservation is answered with that. One that was
    /// withdrawn, skipped or refused waits again, with a new number.
    ///
    /// - Parameters:
    ///   - claims: each with a ``Claim/request``, whose caller is its ``Claim/holder``; no two with the same.
    ///   - partition: in which line.
    ///   - limits: how many may wait.
    /// - Returns: one for each claim, in their order.
    func enqueue(
        _ claims: [Claim], in partition: Int, limits: IntakeLimits
    ) async throws(StoreError) -> [IntakeOutcome]

    /// Makes the holder of `token` the owner of a partition.
    func takePartition(_ partition: Int, token: Int64) async throws(StoreError) -> TakeoverOutcome

    /// Sets a partition's position to the start: for a queue that has lost what was in it. `false` when somebody with another
    /// token owns it.
    func rewind(_ partition: Int, token: Int64) async throws(StoreError) -> Bool

    /// Decides on requests in their order, under ``ClaimRule/atomic``, and moves the partition's position: all of it or nothing.
    ///
    /// Entries whose request is not waiting any more in this partition are passed over: so an entry may come twice.
    func decide(_ batch: QueueBatch) async throws(StoreError) -> BatchOutcome

    /// Requests that have waited for longer than `age`, by their numbers: at most `limit` behind `number`, up to `last`.
    func waiting(
        in partition: Int, after number: Int64, through last: Int64, longerThan age: Duration, limit: Int
    ) async throws(StoreError) -> [WaitingRequest]

    /// Takes a waiting request out of the line; any other stays as it is.
    ///
    /// - Parameters:
    ///   - request: which.
    ///   - asker: the ``Claim/asker`` that stops waiting. If another one has sent the same request, it stays in the
    ///     line: a buyer whose connection broke may have come back through another process. `nil` takes it out in any
    ///     case.
    /// - Returns: what it came to; `nil` when there is none, or it was never in a line.
    func withdraw(_ request: RequestName, asker: Int64?) async throws(StoreError) -> QueuedRequest?

    /// The backlog of each partition, by its number. Cheap however many wait: reads an index.
    func lag() async throws(StoreError) -> [LineLag]

    /// What these requests have come to, in their order; `nil` for one that there is not, or that was never in a line.
    func requests(_ names: [RequestName]) async throws(StoreError) -> [QueuedRequest?]
}

/// How many may wait.
public struct IntakeLimits: Sendable, Hashable {
    /// In one partition. Requests that left do not count, though a store may include some of them for a moment where
    /// counting is costly.
    public let waiting: Int
    /// Of one caller, in all partitions. While several partitions accept requests, a store may count only what is
    /// committed.
    public let perCaller: Int

    /// For stores' tests.
    public init(waiting: Int, perCaller: Int) {
        self.waiting = waiting
        self.perCaller = perCaller
    }
}

/// What came of a request to wait.
public enum IntakeOutcome: Sendable, Hashable {
    /// It waits, now or since an earlier call, with this number.
    case waiting(number: Int64)
    /// It was decided before.
    case decided(ClaimOutcome)
    /// Its key is used otherwise.
    case key(KeyProblem)
    /// So many are in the line.
    case full(waiting: Int)
    /// The caller has so many in lines.
    case callerLimit(current: Int)
}

/// Who owns a partition now.
public enum TakeoverOutcome: Sendable, Hashable {
    /// The holder of the token does, and goes on behind this position; `served` is the greatest number that had its turn.
    case taken(position: QueuePosition, served: Int64)
    /// The partition has seen this greater token.
    case staleFence(seen: Int64)
}

/// How far a line is behind.
public struct LineLag: Sendable, Hashable {
    /// How many wait, at most: requests that left the middle of the line count until it has passed them.
    public let waiting: Int
    /// For how long the first in the line has waited, by the store's clock; `nil` when nobody waits.
    public let oldest: Duration?

    /// For stores.
    public init(waiting: Int, oldest: Duration?) {
        self.waiting = waiting
        self.oldest = oldest
    }
}

/// A request in a line.
public struct WaitingRequest: Sendable, Hashable {
    /// Which.
    public let name: RequestName
    /// Its number in its partition.
    public let number: Int64

    /// For stores.
    public init(name: RequestName, number: Int64) {
        self.name = name
        self.number = number
    }
}

/// What became of a request that was put into a line.
public struct QueuedRequest: Sendable, Hashable {
    /// Where it stands.
    public enum State: Sendable, Hashable {
        /// In the line.
        case waiting
        /// Decided: ``ClaimOutcome/replayed(_:)`` with the reservation as it stands now, or why there is none.
        case decided(ClaimOutcome)
        /// Its caller took it out of the line.
        case withdrawn
        /// Nobody waited for it when its turn came.
        case skipped
        /// It could not be decided, for a reason that only the log tells.
        case failed
    }

    /// Which partition.
    public let partition: Int
    /// Its number there.
    public let number: Int64
    /// Where it stands.
    public let state: State
    /// Those that it asks for, while it waits or is refused: they are no alternatives for each other.
    package var seats: [Bucket] = []

    /// For stores.
    public init(partition: Int, number: Int64, state: State) {
        self.partition = partition
        self.number = number
        self.state = state
    }

    /// By what is public.
    public static func == (left: QueuedRequest, right: QueuedRequest) -> Bool {
        (left.partition, left.number, left.state) == (right.partition, right.number, right.state)
    }

    /// By its place.
    public func hash(into hasher: inout Hasher) { hasher.combine(number) }
}

/// Requests whose turn it is.
public struct QueueBatch: Sendable, Hashable {
    /// What to do about one.
    public enum Treatment: Sendable, Hashable {
        /// Decide.
        case decide
        /// Nobody waits for it: leave it out.
        case skip
        /// It cannot be decided: write that down.
        case fail
    }

    /// One of them.
    public struct Turn: Sendable, Hashable {
        /// Whose turn it is.
        public let request: RequestName
        /// What to do about it.
        public let treatment: Treatment
        /// The request's number in this entry. If it waits with another one by now, the entry is ignored. `nil`: any.
        public let number: Int64?

        /// For stores' tests.
        public init(_ request: RequestName, _ treatment: Treatment = .decide, number: Int64? = nil) {
            self.request = request
            self.treatment = treatment
            self.number = number
        }
    }

    /// Of which partition.
    public let partition: Int
    /// The owner's.
    public let token: Int64
    /// The position before these requests. If the partition has another one, another owner has moved it.
    public let from: QueuePosition
    /// The position of the last of them that was in the queue; ``from`` if none was.
    public let through: QueuePosition
    /// In their order; a request may be among them twice. Some may not have been in the queue, which had lost them.
    public let turns: [Turn]
    /// Whether to refuse requests for units that only expired holds still take. If not, such a batch changes nothing
    /// and is ``BatchOutcome/overdue(_:)``, so that its owner can end those holds first.
    public let isFinal: Bool

    /// For stores' tests.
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

/// What came of a batch.
public enum BatchOutcome: Sendable, Hashable {
    /// It is committed. `served` is the greatest number that has had its turn.
    case decided(served: Int64, [Verdict])
    /// Nothing was changed: on these buckets, holds whose time is up are in the way.
    case overdue([Bucket])
    /// Nothing was changed: the partition has another owner or another position.
    case superseded

    /// What became of one request.
    public struct Verdict: Sendable, Hashable {
        /// In short.
        public enum Kind: String, Sendable, Hashable {
            case held, refused, skipped, failed
        }

        /// Which request.
        public let request: RequestName
        /// What became of it.
        public let kind: Kind
        /// The answer for those who wait, if the store knows it at once; `nil` when they must look the request up.
        public let answer: Answer?

        /// For stores.
        public init(_ request: RequestName, _ kind: Kind, _ answer: Answer? = nil) {
            self.request = request
            self.kind = kind
            self.answer = answer
        }
    }

    /// What a caller is told.
    public enum Answer: Sendable, Hashable {
        /// It is held.
        case held(Hold)
        /// Why it is not.
        case refused(ClaimOutcome)
    }

    /// A reservation that was just made, without its lines: those who wait know them.
    public struct Hold: Sendable, Hashable {
        /// The ``Claim/id``, of the claim that was written down.
        public let id: ReservationID
        /// As in ``Reservation``.
        public let createdAt: Date
        /// As in ``Reservation``.
        public let expiresAt: Date
        /// As in ``Reservation``.
        public let hardDeadline: Date

        /// For stores.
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
