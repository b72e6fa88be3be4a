import Reactor

/// What the engine needs to know besides the terms of each lock.
package struct EngineSettings: Sendable {
    package var connectTimeout: Duration
    package var maximumWaiters: Int
    package var shutdownGrace: Duration
    package var maximumClockSkew: Duration
    package var driftFactor: Double
    /// The longest that a lease granted by anybody may live.
    package var maximumTTL: Duration
    package var handOff: RedisLocks.Configuration.HandOff

    package init(_ configuration: RedisLocks.Configuration) {
        connectTimeout = configuration.connectTimeout
        maximumWaiters = configuration.maximumWaiters
        shutdownGrace = configuration.shutdownGrace
        maximumClockSkew = configuration.maximumClockSkew
        driftFactor = configuration.driftFactor
        maximumTTL = configuration.maximumTTL
        handOff = configuration.handOff
    }
}

/// One word, for it is handed on from one to the next.
package enum AcquireResult: Sendable {
    case granted(Grant)
    case failed(LockError)
}

/// How one node did in the attempt that succeeded: for metrics.
package struct NodeTiming: Sendable {
    package let report: NodeReport
    package let latency: Duration?
}

package enum ReleaseResult: Sendable, Equatable {
    case released
    /// It was released before.
    case notHeld
    /// It had been lost before the release.
    case lost(LeaseLossReason)
    /// No answer in time: the names expire by themselves.
    case unknown([NodeReport])
}

/// What happens on the engine's own account, for logs and metrics.
package enum EngineEvent: Sendable {
    case node(String, NodeEvent)
    /// `lag`: how late the renewal was sent, compared with its plan.
    case renewed(names: [String], lag: Duration, took: Duration)
    /// `times` in a row.
    case renewalFailed(names: [String], nodes: [NodeReport], times: Int)
    case leaseLost(names: [String], reason: LeaseLossReason)
    case leaseAbandoned(names: [String])
    /// What came of a release that nobody waited for.
    case released(_ names: [LockName], ReleaseResult, held: Duration)
    /// A node's clock jumped, or ours did.
    case clockStepped(node: String, by: Duration)
    /// A waiter was told of changes again and again, and found none: it looks more rarely now.
    case toldInVain(names: [String])
    /// A node that had forgotten a lease was given it anew.
    case replanted(names: [String], node: String)
}

/// One try at taking the names, with an owner value of its own. Belongs to the engine.
final class Attempt {
    private let engine: LockEngine
    /// Who made it. That one knows the attempt, too, while it asks.
    let waiter: Waiter
    let owner: OwnerID
    var request: AcquireRequest
    /// Whether and when the next attempt may succeed. Set for a tracked attempt, and for a refused one.
    var outlook: Outlook?
    let firstSend: Instant
    @exclusivity(unchecked) var machine: AcquireMachine
    /// When the nodes were asked last, and how many times they had been asked before.
    private(set) var sent: Instant
    private(set) var round = 0
    /// How long the request before took.
    private(set) var took = Duration.zero
    /// The last token that others were given instead of ours.
    var passed: Int64 = 0
    /// The nodes that have answered in this round, while its waiter was asking.
    @exclusivity(unchecked) var heardFrom = NodeSet()
    /// How long they took, if anybody wants to know (``LockRuntime/timesNodes``).
    @exclusivity(unchecked) var latencies: PerNode<Duration>
    var retries = 0
    /// The waiter gave up: replies mean nothing any more.
    var isAbandoned = false
    /// Who has taken it over from the waiter that made it, and has left.
    weak var heir: Waiter?
    /// The lease that it got. Set only with several nodes, of which some may answer later.
    var lease: LeaseRecord?

    init(
        request: AcquireRequest, machine: consuming AcquireMachine, now: Instant, nodes: Int, of waiter: Waiter,
        in engine: LockEngine
    ) {
        self.engine = engine
        self.waiter = waiter
        owner = request.owner
        self.request = request
        self.machine = machine
        firstSend = now
        sent = now
        latencies = PerNode(nodes)
    }

    /// Tells the answers to the present round from those to earlier ones.
    func tag(of node: Int) -> Int { round << 8 | node }

    func answered(_ response: NodeResponse, tag: Int) {
        engine.assumeIsolated(with: self, response, tag: tag) { engine, attempt, response, tag in
            let index = tag & 0xFF
            engine.heard(response, from: index)
            if tag == attempt.tag(of: index) { engine.acquireAnswered(attempt, by: index, with: response) }
        }
    }

    /// The nodes are asked again: by the script, which also knows names that are the owner's already.
    func restart(at now: Instant) {
        machine.restart(at: now)
        took = now - sent
        sent = now
        round += 1
        heardFrom = NodeSet()
        for index in latencies.indices {
            latencies[index] = nil
            outlook?.asked(index)
        }
    }

    func request(to node: any LockNode) -> AcquireRequest {
        var request = request
        request.isDurable = node.isDurable
        request.isTracked = outlook != nil && request.names.allSatisfy(node.isWatching)
        return request
    }
}

/// A lease as the engine keeps it: what the nodes know, and who holds it here. Belongs to the engine.
final class LeaseRecord {
    private let engine: LockEngine
    private(set) var id: WaitLine.ID
    let terms: LockTerms
    let owner: OwnerID
    let top: Int64
    private(set) var state: LeaseState
    private(set) var hasBody: Bool
    private(set) var latestDeadline: Instant?
    var nextRenewal: Instant
    /// When the present deadline was decided upon.
    var lastConfirmed: Instant
    var isExtending = false
    var failedExtensions = 0
    /// How many tokens were asked for: `top` is the last of them.
    let block: Int64
    /// How often the names were passed on inside this process, and since when.
    var handOffs = 0
    var cohortBegan: Instant
    /// The same, but including earlier leases that this process took again right behind its own release.
    var row: Row
    /// How long the nodes took to grant it.
    let latency: Duration
    /// Nodes on which the lease is being planted anew.
    var planting: Set<Int> = []
    /// Nodes that did not grant the names when the majority did, until they have.
    @exclusivity(unchecked) var missing: [Int] = []
    /// For each node that did not answer the ACQUIRE: whether it may have carried it out.
    @exclusivity(unchecked) var unanswered: [Int: NodeFailure.Effect] = [:]
    /// Nodes that have answered the RELEASE.
    var released = NodeSet()
    /// How often the lease was renewed early for them, and when it will be again.
    var missingAsked = 0
    var nextPlanting: Instant?
    var hasWarned = false
    /// A store has seen a greater token than those reserved for this lease: it is not passed on any more.
    var isBehind = false
    var isLossTold = false
    var timer: TimerReference?
    /// When the timer goes off.
    var wakesAt: Instant?
    /// While this is set, only its relay knows the current holder: the fields above describe the holder at its start.
    var relayLine: RelayLine?

    init(
        id: WaitLine.ID, terms: LockTerms, owner: OwnerID, top: Int64, block: Int64, state: LeaseState, hasBody: Bool,
        latestDeadline: Instant?, nextRenewal: Instant, confirmed: Instant, latency: Duration, in engine: LockEngine
    ) {
        self.engine = engine
        self.block = block
        self.latency = latency
        cohortBegan = confirmed
        row = Row(began: confirmed)
        self.id = id
        self.terms = terms
        self.owner = owner
        self.top = top
        self.state = state
        self.hasBody = hasBody
        self.latestDeadline = latestDeadline
        self.nextRenewal = nextRenewal
        lastConfirmed = confirmed
    }

    /// Its timer has gone off. A closure that captures nothing but the lease takes no memory.
    func ring() { engine.assumeIsolated(with: self) { $0.tick($1) } }

    /// Whether no ACQUIRE has ever reached the node, so that there is nothing to release.
    func hasMissed(_ index: Int) -> Bool { !unanswered.isEmpty && unanswered[index] == .notApplied }

    /// It was passed on inside this process, without a word to the nodes.
    func pass(to holder: Waiter, _ state: LeaseState, times: Int) {
        id = holder.id
        hasBody = holder.hasBody
        self.state = state
        latestDeadline = state.latestDeadline
        hasWarned = false
        handOffs += times
        row.handOffs += times
    }
}

/// Gathers one answer from each node.
final class Answers {
    private var slots: [NodeResponse?]
    var all: [NodeResponse?] { slots }

    init(count: Int) {
        slots = Array(repeating: nil, count: count)
    }

    func add(_ response: NodeResponse, from index: Int) { slots[index] = response }
    var isComplete: Bool { slots.allSatisfy { $0 != nil } }
    var responses: [NodeResponse] { slots.compactMap { $0 } }
    func count(of response: NodeResponse) -> Int { slots.count { $0 == response } }
}
