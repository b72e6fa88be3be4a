import Hiredis
import Reactor

/// What the failover guard asks of a master and its replicas, besides locks.
///
/// All but ``readReplica(at:completion:)`` goes by the connection of the master's ``MasterNode``, in order with its requests.
/// Completions are called once, in bounded time, and not before the call has returned.
package protocol ReplicatedMaster: AnyObject {
    /// Changes with each new connection.
    var connectionNumber: UInt64 { get }

    /// What to report when it does not answer in time.
    var silence: NodeReport.Outcome { get }

    /// `WAIT`: how many replicas have all that was written on this connection before.
    func waitForReplicas(_ count: Int, timeout: Duration, completion: @escaping (Result<Int, NodeFailure>) -> Void)

    /// Writes something of no meaning, for replicas to confirm. Answers `pong`.
    func writeProbe(deadline: Instant, completion: @escaping (NodeResponse) -> Void)

    func readMaster(deadline: Instant, completion: @escaping (Result<MasterReading, NodeFailure>) -> Void)

    /// Asks a replica itself; `nil` if it does not answer, or is none.
    func readReplica(at address: RedisURL.Endpoint, completion: @escaping (ReplicaReading?) -> Void)

    /// Keeps the end of a term's pause for other clients, unless an earlier one is kept. Answers with what is kept then; with
    /// `nil` if the master has another term.
    func record(_ term: Term, deadline: Instant, completion: @escaping (Result<Term?, NodeFailure>) -> Void)

    /// Confirmations are missing: it may have been replaced, and not know.
    func suspect()
}

extension ReplicatedMaster {
    package var silence: NodeReport.Outcome { .timedOut }
}

/// The time from a master's promotion or start until its end.
package struct Term: Sendable, Equatable {
    /// `master_replid`. A server that is promoted twice has one `run_id`, but two of these.
    package let id: String
    /// Nothing is granted before: ms of the master's clock.
    package let pauseEnd: Int64

    package init(id: String, pauseEnd: Int64) {
        self.id = id
        self.pauseEnd = pauseEnd
    }

    /// As the scripts take it.
    var arguments: [String] { [id, "\(pauseEnd)"] }
}

/// What a master says of itself.
package struct MasterReading: Sendable, Equatable {
    package var address: String
    package var term: String
    /// `master_replid2`: the term that it followed until its promotion.
    package var predecessor = ""
    /// Its clock in ms, read after all else.
    package var now: Int64
    /// The ends of the pauses that are recorded for this term, and for its predecessor.
    package var pauseEnd: Int64?
    package var predecessorPauseEnd: Int64?
    /// Those that are online.
    package var replicas: [RedisURL.Endpoint] = []
    /// For how long each of them has been connected, in whole seconds; empty where that is not known.
    package var linkAges: [Duration] = []
    /// In whole seconds.
    package var uptime = Duration.zero
    /// How many it has served since its process started; `nil` where it does not say.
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

    /// The oldest first. Any two links may be those of one replica, so each duplicate costs the oldest link after the first.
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

/// The failover guard's view of one master, for people.
package struct GuardStatus: Sendable, Equatable {
    package let replication: LockStatus.Replication
    /// What was left of the pause when the master was read.
    package let pause: Duration
    /// How long a whole pause is.
    let fullPause: Duration
    /// Why it has too many replicas to grant; `nil` if it has not.
    var surplus: String?

    var lacksReplicas: Bool { replication.replicas < replication.neededConfirmations }
}
