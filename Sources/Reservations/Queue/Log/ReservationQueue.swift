import ServiceLifecycle

/// A partitioned, append-only log that keeps the requests of a ``WaitingLine`` in order.
///
/// Applications use ``RedisStreamQueue``, or ``InMemoryReservationQueue`` in tests. You need the requirements of this
/// protocol only to write your own queue, for example on RabbitMQ streams, Kafka or a database table.
///
/// Any number of processes append to a partition, and one process at a time, the partition's owner, reads it. The queue
/// only tells the owner about new requests. The store keeps each request, its number, its result, and the position up
/// to which each partition has been decided. So if a queue loses entries, requests are delayed, but none is lost. A
/// duplicate entry does no harm.
///
/// The queue also carries announcements of progress between processes, and records when each buyer was last present.
/// Its methods report failures as a ``QueueError``.
public protocol ReservationQueue: Sendable {
    /// Appends an entry for each request to a partition, and records that the requests' callers are present.
    ///
    /// - Parameters:
    ///   - requests: The requests to append. Their entries must keep this order.
    ///   - partition: The number of the partition, counted from 0.
    func append(_ requests: [WaitingRequest], to partition: Int) async throws(QueueError)

    /// Returns the entries of a partition that follow a position.
    ///
    /// If there are such entries, the method must return them at once. Otherwise, it waits for the first one. Callers
    /// make only one call at a time for each partition.
    ///
    /// - Parameters:
    ///   - partition: The number of the partition.
    ///   - position: The position after which to read. ``QueuePosition/start`` reads from the beginning.
    ///   - limit: The maximum number of entries to return.
    ///   - wait: How long to wait for the first entry.
    /// - Returns: The entries in their order, or an empty array if none arrived in time.
    func read(
        _ partition: Int, after position: QueuePosition, limit: Int, wait: Duration
    ) async throws(QueueError) -> [QueueEntry]

    /// Returns the position of the last entry that was appended to a partition, even if that entry has been trimmed.
    ///
    /// The partition's owner compares this position with the store's to detect that the queue has lost its data.
    ///
    /// - Parameter partition: The number of the partition.
    /// - Returns: The position, or `nil` if the partition has never had an entry or the queue has lost its data.
    func lastPosition(of partition: Int) async throws(QueueError) -> QueuePosition?

    /// Removes a partition's entries up to a position, and the presence records of decided requests.
    ///
    /// The method must not remove anything else, not even to limit the partition's length. A request that has left the
    /// queue may be waiting again in a later entry.
    ///
    /// - Parameters:
    ///   - partition: The number of the partition.
    ///   - position: The position of the last entry to remove.
    ///   - decided: The requests whose presence records are to be removed.
    func trim(_ partition: Int, through position: QueuePosition, decided: [RequestName]) async throws(QueueError)

    /// Records a request that could not be decided in a place where an operator can find it, such as a dead-letter
    /// stream.
    ///
    /// The queue must keep at least the last 10,000 such records of each partition.
    ///
    /// - Parameters:
    ///   - request: The request that could not be decided.
    ///   - partition: The number of the request's partition.
    ///   - reason: An explanation for the operator.
    func bury(_ request: RequestName, of partition: Int, reason: String) async throws(QueueError)

    /// Broadcasts a partition's progress to all processes.
    ///
    /// Delivery need not be reliable. If announcements are lost, the processes get the progress from the store a little
    /// later.
    ///
    /// - Parameters:
    ///   - progress: How far the partition has been decided, and how fast.
    ///   - partition: The number of the partition.
    func announce(_ progress: QueueProgress, of partition: Int) async throws(QueueError)

    /// Returns a stream of the progress that any process passes to ``announce(_:of:)`` from now on.
    ///
    /// The stream continues until the iterating task is cancelled. After an interruption, it resumes with new
    /// announcements and does not replay those that it missed. The stream finishes if it cannot deliver any more, and
    /// the caller may then ask for a new one.
    ///
    /// - Parameter partition: The number of the partition.
    /// - Returns: The announcements for that partition.
    func announcements(of partition: Int) async -> AsyncStream<QueueProgress>

    /// Records that the callers of these requests are present now.
    ///
    /// An owner whose process has no waiting callers passes a name with an empty caller and key, to test whether
    /// presence can be recorded. While this method fails, no request is skipped for absence.
    ///
    /// - Parameters:
    ///   - requests: The requests whose callers are present.
    ///   - partition: The number of the requests' partition.
    func touch(_ requests: [RequestName], in partition: Int) async throws(QueueError)

    /// Returns the requests whose callers have been absent for too long.
    ///
    /// A request is silent if it has been neither touched nor appended for longer than `silence`, by the queue's clock.
    /// If that clock has jumped within that time, the method must return an empty set.
    ///
    /// An entry at ``QueuePosition/start`` stands for a request that is missing from the queue, which may have lost all
    /// its data. Such a request is silent only if the queue has a presence record for it, and that record is too old.
    ///
    /// - Parameters:
    ///   - entries: The entries whose requests are to be checked.
    ///   - partition: The number of the entries' partition.
    ///   - silence: How long a caller may be absent.
    /// - Returns: The names of the silent requests.
    func silent(
        among entries: [QueueEntry], of partition: Int, for silence: Duration
    ) async throws(QueueError) -> Set<RequestName>

    /// Closes the queue, after which its methods throw ``QueueError/Code/closed``.
    ///
    /// If the queue runs in a `ServiceGroup`, the group calls this method when it shuts down.
    func close() async
}

extension ReservationQueue where Self: Service {
    /// Waits until the service group shuts down or the task is cancelled, and then calls ``close()``.
    ///
    /// A group stops its services in reverse order, so list the queue before the ``WaitingLine`` that uses it.
    ///
    /// The library's queues conform to `Service`. Your own queue gets this method if you declare that conformance.
    public func run() async throws {
        try? await gracefulShutdown()
        await close()
    }
}

/// The identity of a request, which consists of its caller and its idempotency key.
///
/// Names are compared byte by byte, as databases compare them, and not by Unicode equivalence. You need this type
/// mainly to write a store or a queue.
public struct RequestName: Hashable, Sendable {
    /// The caller who made the request. For a request in a waiting line, this is the holder.
    public let caller: String
    /// The idempotency key that the caller gave the request.
    public let key: String

    /// Creates the name of a request from its caller and its idempotency key.
    public init(caller: String, key: String) {
        self.caller = caller
        self.key = key
    }

    /// Returns whether two names have the same caller and the same key, byte for byte.
    public static func == (left: RequestName, right: RequestName) -> Bool {
        left.caller.hasSameBytes(as: right.caller) && left.key.hasSameBytes(as: right.key)
    }

    /// Hashes the bytes of the caller and the key.
    public func hash(into hasher: inout Hasher) {
        for text in [caller, key] { hasher.combine(bytesOf: text) }
    }
}

/// The position of an entry in its partition, as a pair of numbers.
///
/// Only authors of stores and queues need this type. In Redis Streams, ``major`` is a time in milliseconds, and
/// ``minor`` counts the entries within that millisecond. A queue that has a single offset puts it into ``major``, and
/// leaves ``minor`` at 0.
public struct QueuePosition: Hashable, Sendable, Comparable, CustomStringConvertible {
    /// The more significant part of the position, which is compared first.
    public let major: UInt64
    /// The less significant part of the position, which orders entries that have the same ``major``.
    public let minor: UInt64

    /// The position `0-0`, which comes before all entries.
    public static let start = QueuePosition(0, 0)

    /// Creates a position from its two parts.
    public init(_ major: UInt64, _ minor: UInt64 = 0) {
        self.major = major
        self.minor = minor
    }

    /// Parses a position in the format of ``description``, and returns `nil` for any other text.
    public init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 2, let major = UInt64(parts[0]), let minor = UInt64(parts[1]) else { return nil }
        self.init(major, minor)
    }

    /// The two parts in decimal with a hyphen between them, such as `1700000000000-3`.
    public var description: String { "\(major)-\(minor)" }

    /// Returns whether the left position comes before the right one in a partition.
    public static func < (left: QueuePosition, right: QueuePosition) -> Bool {
        (left.major, left.minor) < (right.major, right.minor)
    }
}

/// An entry in a partition, which gives one request its turn.
///
/// Only authors of queues need this type.
public struct QueueEntry: Hashable, Sendable {
    /// The position of the entry in its partition.
    public let position: QueuePosition
    /// The request whose turn comes with this entry.
    public let request: RequestName
    /// The number that the request had when the entry was appended.
    ///
    /// A request that leaves the queue and enters it again gets a new number.
    public let number: Int64

    /// Creates an entry for a queue to return from ``ReservationQueue/read(_:after:limit:wait:)``.
    public init(position: QueuePosition, request: RequestName, number: Int64) {
        self.position = position
        self.request = request
        self.number = number
    }
}

/// An announcement of how far a partition has been decided, and how fast.
///
/// Every process calculates its buyers' positions and estimates from these announcements. Only authors of queues need
/// this type.
public struct QueueProgress: Hashable, Sendable {
    /// The greatest number of any request that has had its turn.
    public let served: Int64
    /// The number of places that the partition has advanced since the previous announcement.
    ///
    /// It includes both the requests that were decided and those that had left the queue.
    public let decided: Int
    /// The time that the partition's owner needed to advance by ``decided`` places.
    public let took: Duration

    /// Creates an announcement, for example from a message that a queue has received.
    public init(served: Int64, decided: Int, took: Duration) {
        self.served = served
        self.decided = decided
        self.took = took
    }
}

/// An error that a ``ReservationQueue`` throws.
///
/// Applications see this error when they create a ``RedisStreamQueue``. Later failures of the queue are logged and
/// handled by the ``WaitingLine``.
public struct QueueError: Error, Sendable, CustomStringConvertible {
    /// The kinds of failure that a queue reports.
    public enum Code: String, Hashable, Sendable {
        /// The queue is unreachable, or the connection broke. Entries may have been appended nevertheless.
        case unavailable
        /// The queue cannot work until somebody changes a setting. The message says which one.
        case misconfigured
        /// The task was cancelled. Entries may have been appended nevertheless.
        case cancelled
        /// The queue has been closed.
        case closed
    }

    /// The kind of failure that occurred.
    public let code: Code
    /// A sentence that describes the failure. It contains no secrets, so you can log it.
    public let message: String
    /// Whether a `misconfigured` error is a refused login that has worked before, and so counts as an outage.
    public var isLoginOutage: Bool = false

    /// Creates an error for a queue to throw. The message must not contain secrets.
    public init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    /// The same text as ``message``.
    public var description: String { message }
}
