/// Why a lock operation did not succeed.
///
/// "Somebody else holds it" is not an error: ``RedisLocks/withLockIfAvailable(_:ttl:release:isolation:_:)-(String,_,_,_,_)``
/// answers `nil`.
public struct LockError: Error, Sendable {
    /// What kind of failure it is. New cases may come: always have a `default`.
    public struct Code: Hashable, Sendable, CustomStringConvertible {
        enum Kind: Hashable, Sendable {
            case waitTimedOut, quorumUnreachable, leaseLost(LeaseLossReason), notHeld, misconfigured
            case fencingUnavailable, cancelled, reentrant, closed, overloaded, releaseUnconfirmed
        }

        let kind: Kind

        /// The wait budget passed while somebody else held the lock. Retrying later is reasonable.
        public static let waitTimedOut = Code(kind: .waitTimedOut)
        /// Too few nodes answered in time, or voted; ``LockError/nodes`` says what each of them did.
        public static let quorumUnreachable = Code(kind: .quorumUnreachable)
        /// The lease ended before its holder was done, or before the servers had heard of the release. Others may hold
        /// the name now. The body has run, in part or to its end: find out what it did before you run it again.
        public static func leaseLost(_ reason: LeaseLossReason) -> Code { Code(kind: .leaseLost(reason)) }
        /// The lease was released before.
        public static let notHeld = Code(kind: .notHeld)
        /// Too few nodes confirmed the release; the lock expires by itself within its ttl. The work under it is done: do not repeat
        /// it. Only from ``Lease/release()``.
        public static let releaseUnconfirmed = Code(kind: .releaseUnconfirmed)
        /// Options, credentials or server settings that cannot work. Retrying does not help; the message says what to change.
        public static let misconfigured = Code(kind: .misconfigured)
        /// A majority granted the lock, but each proposed fencing token, or a later one, had been given to others.
        public static let fencingUnavailable = Code(kind: .fencingUnavailable)
        /// The task was cancelled while it waited.
        public static let cancelled = Code(kind: .cancelled)
        /// The name was asked for inside its own `withLock` body: it would wait for itself.
        public static let reentrant = Code(kind: .reentrant)
        /// ``RedisLocks`` was shut down.
        public static let closed = Code(kind: .closed)
        /// ``RedisLocks/Configuration/maximumWaiters`` tasks of this process wait already, or the name's queue is full.
        public static let overloaded = Code(kind: .overloaded)

        /// The reason of a lost lease, `nil` for every other code.
        public var leaseLossReason: LeaseLossReason? {
            if case .leaseLost(let reason) = kind { reason } else { nil }
        }

        /// Whether a call that fails in this way may succeed later without anybody changing anything.
        ///
        /// A code does not tell which call has failed: it may be a lock inside your body. To decide whether to repeat a `withLock`,
        /// use ``LockError/isRetryable``.
        public var isRetryable: Bool {
            switch kind {
            case .waitTimedOut, .quorumUnreachable, .fencingUnavailable, .overloaded: true
            case .leaseLost, .notHeld, .misconfigured, .cancelled, .reentrant, .closed, .releaseUnconfirmed: false
            }
        }

        /// The code's name, constant over versions: fit for a metric's label.
        public var description: String {
            switch kind {
            case .waitTimedOut: "waitTimedOut"
            case .quorumUnreachable: "quorumUnreachable"
            case .leaseLost: "leaseLost"
            case .notHeld: "notHeld"
            case .misconfigured: "misconfigured"
            case .fencingUnavailable: "fencingUnavailable"
            case .cancelled: "cancelled"
            case .reentrant: "reentrant"
            case .closed: "closed"
            case .overloaded: "overloaded"
            case .releaseUnconfirmed: "releaseUnconfirmed"
            }
        }
    }

    /// What kind of failure it is.
    public var code: Code { details.code }
    /// One sentence: what was wrong, where, and what to do. Holds no secret.
    public var message: String { details.message }
    /// The names that were asked for.
    public var names: [String] { details.names }
    /// What each node did last, in the order of the configuration. Empty when none was asked, as for a task that timed out
    /// behind another one of its process. For a lease that has expired, these are the answers to the renewal that failed.
    public var nodes: [NodeReport] { details.nodes }
    /// The error of the `withLock` body, when it threw one of its own besides losing its lease.
    public var bodyError: (any Error)? { details.bodyError }

    /// Whether you can repeat the call that threw this error: it may succeed later, and its body has not run.
    ///
    /// It is `false` for an error that comes out of a body, such as that of an inner lock, whatever its ``code`` is. Repeating the
    /// outer call would run that body again.
    public var isRetryable: Bool { code.isRetryable && !details.isThrownByBody }

    /// For ``Code/waitTimedOut``: the ``RedisLocks/Configuration/holderName`` of a process that held the lock at the last attempt.
    ///
    /// It is `nil` if that process has no name, and if a plain lock did not join the queue that held the name.
    public var holderName: String? { details.holderName }

    /// How much longer the servers grant no lock, if a new master's pause or a quarantine is what kept this call from the lock.
    /// Otherwise it is `nil`.
    public var remainingPause: Duration? {
        guard code == .quorumUnreachable else { return nil }
        let delays: [Duration] = nodes.compactMap {
            switch $0.outcome {
            case .quarantined(let remaining): remaining
            case .won, .heldByOther, .notNeeded: .zero
            case .unreplicated, .clockSkewed, .refused, .timedOut, .unreachable: nil
            }
        }
        // A majority votes when the last of its quickest members does.
        return delays.sorted().dropFirst(nodes.count / 2).first.flatMap { $0 > .zero ? $0 : nil }
    }

    /// The same text as `description`.
    public var localizedDescription: String { description }

    /// Apart, so that an error is one word: each task that waits keeps room for several that it may get.
    private let details: Details

    private final class Details: Sendable {
        let code: Code
        let message: String
        let names: [String]
        let nodes: [NodeReport]
        let bodyError: (any Error)?
        let holderName: String?
        let isThrownByBody: Bool

        init(
            _ code: Code, _ message: String, _ names: [String], _ nodes: [NodeReport], _ bodyError: (any Error)?,
            _ holderName: String?, isThrownByBody: Bool = false
        ) {
            self.code = code
            self.message = message
            self.names = names
            self.nodes = nodes
            self.bodyError = bodyError
            self.holderName = holderName
            self.isThrownByBody = isThrownByBody
        }
    }

    /// The same error, after it has left the body of a lock.
    var thrownByBody: LockError {
        LockError(Details(code, message, names, nodes, bodyError, holderName, isThrownByBody: true))
    }

    private init(_ details: Details) { self.details = details }

    init(_ code: Code, _ message: String, names: [String], nodes: [NodeReport], holderName: String?) {
        details = Details(code, message, names, nodes, nil, holderName)
    }

    /// For tests of code that handles errors.
    public init(
        _ code: Code,
        _ message: String,
        names: [String] = [],
        nodes: [NodeReport] = [],
        bodyError: (any Error)? = nil
    ) {
        details = Details(code, message, names, nodes, bodyError, nil)
    }
}

/// ``LockError``, for code that has a `LockError` of its own: `RedisLocks.LockError` is looked up in the class, not in the module.
public typealias RedisLockError = LockError

extension RedisLocks {
    /// The error of a lock, where a type of the same name stands in the way.
    public typealias LockError = RedisLockError
}

extension LockError: CustomStringConvertible {
    /// The message, followed by what each node did, as far as the message does not say it.
    public var description: String {
        let others = nodes.filter { $0.reasonWithAddress.map { !message.contains($0) } ?? true }
        return others.isEmpty ? message : message + " [" + others.map(\.description).joined(separator: "; ") + "]"
    }
}

/// Why a lease ended before its holder released it. New cases may come: always have a `default`.
public enum LeaseLossReason: String, Hashable, Sendable, CustomStringConvertible {
    /// It could not be renewed before its local deadline: the nodes were unreachable, or this process stood still.
    case expired
    /// The nodes said that the name is not ours any more: it was broken by an operator, flushed, or the server lost it.
    case taken
    /// ``RedisLocks/Configuration/maximumHold`` was reached.
    case maximumHold
    /// The clocks of so many nodes have jumped against ours during the hold that no majority is left to rely on. Only with
    /// three nodes or more.
    case clockStepped
    /// ``RedisLocks`` was shut down while the lease was held.
    case shutdown

    /// A phrase that completes "The lease was lost: ...".
    public var description: String {
        switch self {
        case .expired: "it could not be renewed before its deadline"
        case .taken: "the server says that it is not ours any more"
        case .maximumHold: "the maximum hold time was reached"
        case .clockStepped: "the clocks of too many nodes, or of this machine, jumped"
        case .shutdown: "the lock client was shut down"
        }
    }
}

/// What one node did in an attempt.
public struct NodeReport: Sendable, Hashable, CustomStringConvertible {
    /// What happened at a node. New cases may come: always have a `default`.
    public enum Outcome: Sendable, Hashable {
        /// The node granted the lock.
        case won
        /// Somebody else holds it there, for at most `remaining` more; `nil` when it never expires.
        case heldByOther(remaining: Duration?)
        /// The node does not vote for this long, because it restarted, was emptied or is new: see
        /// ``RedisLocks/Configuration/restartGuard-swift.property``. Also the pause of a new master under the failover guard.
        case quarantined(remaining: Duration)
        /// Fewer replicas have confirmed than ``RedisLocks/Configuration/failoverGuard-swift.property`` needs.
        case unreplicated(confirmed: Int, needed: Int)
        /// The node granted the lock, but its clock is this far off the other nodes', or has just jumped by this much: it may
        /// have let somebody else's lease expire early, so its vote does not count.
        case clockSkewed(by: Duration)
        /// The node answered with an error: the server's own words.
        case refused(String)
        /// No answer in time.
        case timedOut
        /// No connection: why.
        case unreachable(String)
        /// Nothing is wrong there: the attempt was decided before the node answered, or it has answered to a release.
        case notNeeded
    }

    /// The node's address, without credentials.
    public let node: String
    /// What happened there.
    public let outcome: Outcome

    /// For tests of code that handles errors.
    public init(node: String, outcome: Outcome) {
        self.node = node
        self.outcome = outcome
    }

    /// The error text of the node or of its connection; `nil` if there is none.
    var reason: String? {
        switch outcome {
        case .refused(let reason), .unreachable(let reason): reason
        default: nil
        }
    }

    /// The same with the node's address, which it may have already.
    var reasonWithAddress: String? {
        reason.map { reason in
            let authority = node.split(separator: "/", omittingEmptySubsequences: true).dropFirst().first ?? ""
            let address = authority.split(separator: "@").last ?? ""
            let isThere = reason.hasPrefix(node) || !address.isEmpty && reason.hasPrefix(address)
            return isThere ? reason : "\(node): \(reason)"
        }
    }

    /// `redis://host:6379: held by another for 1.2 s`
    public var description: String {
        switch outcome {
        case .won: "\(node): granted"
        case .heldByOther(.some(let remaining)): "\(node): held by another for \(remaining.inSeconds)"
        case .heldByOther(.none): "\(node): held by another, without expiry"
        case .quarantined(let remaining):
            "\(node): does not vote for another \(remaining.inSeconds), because it restarted, was emptied or is new"
        case .unreplicated(let confirmed, let needed): "\(node): confirmed by \(confirmed) of \(needed) needed replicas"
        case .clockSkewed(let skew): "\(node): its clock is off by \(skew.inSeconds)"
        case .refused(let reason): "\(node): \(reason)"
        case .timedOut: "\(node): no answer in time"
        case .unreachable(let reason): "\(node): \(reason)"
        case .notNeeded: "\(node): not needed"
        }
    }
}
