import Hiredis
import Reactor

/// One Redis master as the lock engine sees it: a Redis server, or one that lives in memory.
///
/// A node belongs to the engine's executor: everything here is called there, and completions run there.
package protocol LockNode: AnyObject {
    /// The address, without credentials.
    var label: String { get }

    /// Sends one request. `completion` is called exactly once, never before `send` returns, at `deadline` at the latest.
    ///
    /// Requests of one node are executed in the order in which they were sent, as long as the connection lasts.
    func send(_ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse) -> Void)

    /// The same for what each lock does: without a closure, which would take memory for each request and node.
    ///
    /// - Parameter tag: tells the caller which of its requests was answered.
    func send(_ request: NodeRequest, deadline: Instant, to caller: any NodeCaller, tag: Int)

    /// The requests that were sent in this turn leave now, before other work: somebody else may want the same.
    func hurry()

    /// Asked when a connection was lost: whether to replace it at once. For as long as leases are held or tasks wait.
    var isWanted: () -> Bool { get set }

    /// What changes at the node that nobody asked for, for the log.
    var onEvent: ((NodeEvent) -> Void)? { get set }

    /// Asks the node to tell of changes, or not to bother any more. It takes effect when `onChange` says so.
    func setWatched(_ isWatched: Bool)

    /// Somebody counts on being told, for a wait of that length: a connection that has gone silent must be found out within it.
    func checkSilence(within wait: Duration, until end: Instant)

    /// How long its answers take; `nil` where that is not known.
    var roundTrip: RoundTrip? { get }

    /// Whether a tracked ACQUIRE, or a look, that is sent now makes the node tell when its names change.
    var isWatching: Bool { get }

    /// What the node tells without being asked, while it is watched.
    var onChange: ((NodeChange) -> Void)? { get set }

    /// What the last answer that carried the server's time said.
    var lastReading: ClockReading? { get }

    /// Whether the server keeps what it acknowledged, whatever happens: `appendfsync always`.
    var isDurable: Bool { get }

    /// Lets requests that were sent finish until `deadline`, then closes. `completion` is called exactly once.
    func close(deadline: Instant, completion: @escaping () -> Void)
}

/// Who asks a node, and gets the answer.
package protocol NodeCaller: AnyObject {
    func answered(_ response: NodeResponse, tag: Int)
}

/// Whom to tell of a node's answer.
enum NodeCompletion {
    case closure((NodeResponse) -> Void)
    case caller(any NodeCaller, tag: Int)

    func callAsFunction(_ response: NodeResponse) {
        switch self {
        case .closure(let complete): complete(response)
        case .caller(let caller, let tag): caller.answered(response, tag: tag)
        }
    }
}

/// What a watched node tells.
package enum NodeChange: Sendable, Equatable {
    /// Something has happened to these keys: deleted, expired, written, renewed, or forgotten by the node's own book-keeping.
    /// Each must be read again to be told of again.
    case changed([[UInt8]])
    /// All keys are gone.
    case emptied
    /// From now on, tracked requests make the node announce changes.
    case began
    /// Names that were read before are not announced any more.
    case ended
}

/// A node that keeps its connection in any case, and tells nothing of its own accord.
extension LockNode {
    package func send(_ request: NodeRequest, deadline: Instant, to caller: any NodeCaller, tag: Int) {
        send(request, deadline: deadline) { caller.answered($0, tag: tag) }
    }

    package func hurry() {}
    package var isWanted: () -> Bool {
        get { { true } }
        set {}
    }
    package func setWatched(_ isWatched: Bool) {}
    package func checkSilence(within wait: Duration, until end: Instant) {}
    package var roundTrip: RoundTrip? { nil }
    package var isWatching: Bool { false }
    package var onChange: ((NodeChange) -> Void)? {
        get { nil }
        set {}
    }
}

/// A script of protocol version 1, with its arguments.
package enum NodeRequest: Sendable, Equatable {
    case acquire(AcquireRequest)
    case extend(names: [LockName], owner: OwnerID, ttl: Int64)
    case release(names: [LockName], owner: OwnerID)
    /// Lets the sequence from which a lone node issues tokens, for this name among others, go on behind `top`. No script.
    case raise(LockName, top: Int64)
    /// The same for one of several nodes: an ACQUIRE that takes no name, and raises the lanes of these.
    case propose(AcquireRequest, for: [LockName])
    /// Reads a name, and the last token, unless `tokens` is `nil`: no script.
    case inspect(LockName, tokens: TokenStore?)
    /// Reads whether somebody holds a name, so that a watched node tells when that changes.
    case look(LockName)
    /// Deletes a name, whoever holds it. Never its tokens.
    case breakLock(LockName)
    /// Looks for fencing tokens: whether the node has ever voted, as far as it remembers.
    case findTokens
    /// Lets a node that has never voted vote at once. Refused where there are fencing tokens, unless forced.
    case initialize(isForced: Bool)
    /// Connects, logs in and probes, if that has not happened yet.
    case ping
}

/// The arguments of ACQUIRE. Times in ms.
package struct AcquireRequest: Sendable, Equatable {
    package var names: [LockName]
    package var owner: OwnerID
    package var ttl: Int64
    /// How many fencing tokens are asked for.
    package var block: Int64
    /// The last of them, as the client proposes it to each of several nodes. 0: a lone node issues them.
    package var top: Int64
    package var guardTime: Int64
    package var isDurable: Bool
    /// Whether the node is to tell when the names change, if it can. No argument of the script.
    package var isTracked: Bool
    /// Whether nobody seems to hold them. No argument of the script either: a node can then be asked in a shorter way.
    package var isProbablyFree: Bool

    package init(
        names: [LockName], owner: OwnerID, ttl: Int64, block: Int64 = 1, top: Int64 = 0, guardTime: Int64 = 0,
        isDurable: Bool = false, isTracked: Bool = false, isProbablyFree: Bool = false
    ) {
        self.names = names
        self.owner = owner
        self.ttl = ttl
        self.block = block
        self.top = top
        self.guardTime = guardTime
        self.isDurable = isDurable
        self.isTracked = isTracked
        self.isProbablyFree = isProbablyFree
    }
}

extension AcquireRequest {
    package init(_ terms: LockTerms, owner: OwnerID, isDurable: Bool = false) {
        self.init(
            names: terms.names, owner: owner, ttl: terms.times.ttl.milliseconds,
            guardTime: terms.times.guardTime?.milliseconds ?? 0, isDurable: isDurable)
    }
}

/// Where a node has its fencing tokens.
package enum TokenStore: Sendable, Equatable {
    /// Alone.
    case sequence
    /// One of several, with the restart guard on or off.
    case lanes(isGuarded: Bool)
}

/// Small, for each answer is handed on from place to place: what is large and rare is kept elsewhere.
package enum NodeResponse: Sendable, Equatable {
    case reply(NodeReply)
    indirect case failure(NodeFailure)
}

package enum NodeReply: Sendable, Equatable {
    /// ACQUIRE 1: `top` is the last token of the block.
    case granted(top: Int64)
    /// ACQUIRE 2: the names are ours, but the tokens are not. Somebody was given `top` before.
    case passed(top: Int64)
    /// ACQUIRE 0: ms, `nil` when unknown.
    case held(remaining: Int64?)
    /// What `look` saw: nobody holds the name. Otherwise it answers `held`.
    case free
    /// ACQUIRE -1: ms.
    case quarantined(remaining: Int64)
    /// The node was asked by plain commands, and these do not settle it: somebody has the name, or there was no token. It may be
    /// asked again, as the same owner. `mayHold`: the name was taken.
    case undecided(mayHold: Bool)
    /// The sequence goes on behind that token.
    case raised
    /// EXTEND 0.
    case notOurs
    /// EXTEND 1.
    case extended
    /// RELEASE, and breaking a lock: how many keys were deleted.
    case released(Int64)
    /// What `inspect` saw. `remaining` in ms; `nil` for a key without expiry.
    indirect case inspected(Inspection)
    case pong
    /// The boot record is written.
    case initialized
    /// The node has voted before: a key with fencing tokens.
    indirect case holdsTokens(String)
}

/// What a node knows about a name, and about itself. Times in ms.
package struct Inspection: Sendable, Equatable {
    package var isHeld: Bool
    /// `nil` for a key without expiry.
    package var remaining: Int64?
    package var fence: Int64?
    /// Since when it may have forgotten what it granted, as its boot record has it; `nil` without a record of this process.
    package var since: Int64?
    /// The node's wall clock.
    package var now: Int64

    package init(isHeld: Bool, remaining: Int64?, fence: Int64?, since: Int64? = nil, now: Int64 = 0) {
        self.isHeld = isHeld
        self.remaining = remaining
        self.fence = fence
        self.since = since
        self.now = now
    }
}

/// Why a request has no reply that counts.
package struct NodeFailure: Sendable, Equatable, Error {
    /// What is known about its effect. The error table of the documentation names the class of every error.
    package enum Effect: Sendable, Equatable {
        /// Certainly not applied: trying again is safe.
        case notApplied
        /// May have been applied.
        case ambiguous
        /// Not applied, and will not be until somebody changes a setting.
        case permanent
    }

    package var effect: Effect
    package var outcome: NodeReport.Outcome

    package init(_ effect: Effect, _ outcome: NodeReport.Outcome) {
        self.effect = effect
        self.outcome = outcome
    }
}

package enum NodeEvent: Sendable, Equatable {
    case connected
    case disconnected(String)
    case refused(String)
    /// The node serves, but not as well as it might: why.
    case caveat(String)
    /// The node does not tell of changes: who waits asks again and again.
    case watchFailed(String)
    /// It does now, after a failure.
    case watchRecovered
}
