import Hiredis
import Reactor

/// What the failover guard asks of a master and its replicas, besides locks.
///
/// All but ``readReplica(at:completion:)`` goes by the connection of the master's ``MasterNode``, in order with its requests.
/// Completions are called once, in bounded time, and not before the call has returned.
package protocol ReplicatedMaster: AnyObject {
    /// Changes with each new connection.
    var connectionNumber: UInt64 { get }

    /// The outcome to report when the master does not answer in time.
    var silence: NodeOutcome { get }

    /// Why this server may not be the master that the other clients use; `nil` if there is no such sign.
    var doubt: String? { get }

    /// `WAIT`: how many replicas have all that was written on this connection before.
    func waitForReplicas(_ count: Int, timeout: Duration, completion: @escaping (Result<Int, NodeFailure>) -> Void)

    /// Makes a dummy write for the replicas to confirm. Answers `pong`.
    func writeProbe(deadline: Instant, completion: @escaping (NodeResponse) -> Void)

    func readMaster(deadline: Instant, completion: @escaping (Result<MasterReading, NodeFailure>) -> Void)

    /// Queries a replica directly; `nil` if the server does not answer or is not a replica.
    func readReplica(at address: RedisURL.Endpoint, completion: @escaping (ReplicaReading?) -> Void)

    /// Records the end of a term's pause for other clients, unless an earlier end is already recorded. Answers with the
    /// resulting record, or with `nil` if the master is in another term.
    func record(_ term: Term, deadline: Instant, completion: @escaping (Result<Term?, NodeFailure>) -> Void)

    /// Called when confirmations are missing, because the master may have been replaced without knowing it.
    func suspect()
}

extension ReplicatedMaster {
    package var silence: NodeOutcome { .timedOut }
    package var doubt: String? { nil }
}

/// The time from a master's promotion or start until its end.
package struct Term: Sendable, Equatable {
    /// `master_replid`. A server that is promoted twice has one `run_id`, but two of these.
    package let id: String
    /// The time before which nothing is granted, in ms on the master's clock.
    package let pauseEnd: Int64

    package init(id: String, pauseEnd: Int64) {
        self.id = id
        self.pauseEnd = pauseEnd
    }
}

/// What a master says of itself.
package struct MasterReading: Sendable, Equatable {
    package var address: String
    package var term: String
    /// `master_replid2`: the term that it followed until its promotion.
    package var predecessor = ""
    /// The master's clock in ms, read after the other fields.
    package var now: Int64
    /// The ends of the pauses that are recorded for this term, and for its predecessor.
    package var pauseEnd: Int64?
    package var predecessorPauseEnd: Int64?
    /// The replicas that are online.
    package var replicas: [RedisURL.Endpoint] = []
    /// How long each replica has been connected, in whole seconds; empty if unknown.
    package var linkAges: [Duration] = []
    /// In whole seconds.
    package var uptime = Duration.zero
    /// The number of full resynchronizations served since the process started; `nil` if the server does not report it.
    package var fullResyncs: Int?

    package init(address: String, term: String, now: Int64) {
        self.address = address
        self.term = term
        self.now = now
    }

    /// A replica that has reconnected is listed twice until its old link times out.
    var distinctReplicas: [RedisURL.Endpoint] {
        replicas.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
    }

    /// The link ages, oldest first. We cannot tell which links belong to the same replica, so for each duplicate the
    /// oldest link after the first is dropped.
    var agesOfDistinctLinks: [Duration] {
        let ages = linkAges.sorted(by: >)
        return Array(ages.prefix(1) + ages.dropFirst(1 + replicas.count - distinctReplicas.count))
    }
}

/// What a replica says of itself.
package struct ReplicaReading: Sendable, Equatable {
    package var term: String
    /// `master_replid2`: the term that it followed before, if it went on from there by a partial resynchronization.
    package var predecessor: String
    /// In whole seconds.
    package var uptime: Duration
    /// Tells whether two addresses lead to one server; `nil` where it does not say.
    package var runID: String?

    package init(term: String, predecessor: String, uptime: Duration) {
        self.term = term
        self.predecessor = predecessor
        self.uptime = uptime
    }
}

/// The failover guard's view of one master, for status reports, logs and errors.
package struct GuardStatus: Sendable, Equatable {
    package let replication: LockStatus.Replication
    /// What was left of the pause when the master was read.
    package let pause: Duration
    /// How long a whole pause is.
    let fullPause: Duration
    /// The explanation if the master has too many replicas to grant locks; otherwise `nil`.
    var surplus: String?
    /// Whether the term has no record, and this client leaves that to others.
    var isPausePending: Bool = false
    var initAdvice: InitAdvice = InitAdvice()
    /// While this is set, no message advises fewer replicas: that would let a wrong master grant locks.
    var doubt: String?

    var lacksReplicas: Bool { replication.replicas < replication.neededConfirmations }
}
