import Hiredis
import Reactor

/// A lock node that is a Redis server, over one connection.
///
/// Must be closed; its connection keeps it alive until then. (A weak reference would slow each strong one down.)
final class RedisLockNode: LockNode {
    let label: String
    var onEvent: ((NodeEvent) -> Void)?

    let isDurable: Bool
    @exclusivity(unchecked) private(set) var lastReading: ClockReading?

    let connection: RedisConnection
    let reactor: Reactor
    let facts: FactsCell
    /// How long the idle sequence of tokens is kept that each name has in a cluster, in ms.
    static let sequenceExpiry: Int64 = 7 * 86_400_000
    /// See ``ServerFacts/takesPlainCommands``.
    private var takesPlainCommands = false
    /// Until ACQUIRE has run, plain commands might grant a lock that this user cannot renew or release.
    var hasRunScript = false
    @exclusivity(unchecked) private var plainTrials = PlainTrials()
    private let isAlone: Bool
    private var roleChecked: Instant
    @exclusivity(unchecked) var routine = AcquireRoutine()
    let proposal: PlainProposal
    @exclusivity(unchecked) var spareRuns = Spares<ScriptRun>()
    @exclusivity(unchecked) var spareAcquires = Spares<PlainAcquire>()
    @exclusivity(unchecked) var spareLooks = Spares<Look>()
    private var wasReady = false
    private var toldCaveats: [String] = []
    /// The last refusal that was logged: later requests try the node again, and are refused for the same reason.
    private var toldRefusal: String?
    /// Why there has been no connection since the last one; `nil` while there is one, or nobody needs it.
    private var trouble: String?
    private let url: RedisURL
    private let connectionConfiguration: RedisConfiguration
    /// How long a release may stay unanswered. One that cleans up waits for a connection as long as the ttl, but not for an answer.
    let releasePatience: Duration
    /// Made for the first task that waits.
    private var watch: NodeWatch?
    var onChange: ((NodeChange) -> Void)?

    /// A replica that has the key answers "held", not READONLY, and a replica in a cluster answers MOVED. While a
    /// server answers so, we ask for its role this often.
    private static let roleInterval: Duration = .seconds(5)

    /// - Throws: what ``check(_:configuration:)`` would have refused.
    init(
        _ identity: NodeIdentity, configuration: RedisLocks.Configuration, reactor: Reactor, proposal: PlainProposal,
        lookup: @escaping Resolver.Lookup
    ) throws(RedisError) {
        self.reactor = reactor
        self.proposal = proposal
        label = "\(identity.url)"
        isDurable = identity.isDurable
        isAlone = identity.isAlone
        let facts = FactsCell()
        self.facts = facts
        roleChecked = reactor.now
        let preamble = NodeSetUp(identity, configuration: configuration, facts: facts).preamble
        url = identity.url
        var connectionConfiguration = Self.connectionConfiguration(configuration)
        connectionConfiguration.lookup = lookup
        // While one of several servers gets its part, the others work.
        if !identity.isAlone { connectionConfiguration.earlyWriteSize = 1 << 16 }
        self.connectionConfiguration = connectionConfiguration
        releasePatience = max(connectionConfiguration.stallBound, configuration.nodeTimeout ?? .zero)
        connection = try RedisConnection(
            url: identity.url, configuration: connectionConfiguration, reactor: reactor, preamble: preamble)
        connection.onHealthChange = { health in self.healthChanged(health) }
    }

    /// Checks what can be checked without a connection.
    static func check(
        _ nodes: LockNodes, configuration: RedisLocks.Configuration
    ) throws(LockError) -> [NodeIdentity] {
        var identities: [NodeIdentity] = []
        let processes = ServerProcesses()
        do throws(RedisError) {
            for (index, node) in nodes.nodes.enumerated() {
                let url = try RedisURL(node.url)
                try url.checkCredentials(for: connectionConfiguration(configuration))
                if let twin = identities.first(where: { $0.url.location == url.location }) {
                    throw RedisError(
                        .invalidURL,
                        "Nodes \(twin.index + 1) and \(index + 1) are both \(url.location); a quorum needs different servers."
                    )
                }
                identities.append(
                    NodeIdentity(
                        index: index, url: url, isDurable: node.isDurable, isAlone: nodes.nodes.count == 1,
                        processes: processes))
            }
            try connectionConfiguration(configuration).validate()
        } catch {
            throw LockError(.misconfigured, error.message)
        }
        return identities
    }

    /// A node whose settings have passed ``check(_:configuration:)``.
    ///
    /// - Parameter proposal: shared by the client's nodes.
    static func checked(
        _ identity: NodeIdentity, configuration: RedisLocks.Configuration, reactor: Reactor, proposal: PlainProposal,
        lookup: @escaping Resolver.Lookup = Resolver.systemLookup
    ) -> RedisLockNode {
        do {
            return try RedisLockNode(
                identity, configuration: configuration, reactor: reactor, proposal: proposal, lookup: lookup)
        } catch {
            preconditionFailure("Settings that were checked are refused: \(error)")
        }
    }

    private static func connectionConfiguration(
        _ configuration: RedisLocks.Configuration
    ) -> RedisConfiguration {
        var result = RedisConfiguration()
        result.connectTimeout = configuration.connectTimeout
        result.clientName = configuration.clientName
        result.credentials = configuration.credentials.map(RedisLocks.Credentials.forConnections)
        result.reusesReplies = true
        result.unsafeAllowPlaintextPasswords = configuration.unsafeAllowPlaintextPasswords
        // One command for each waiter and each lease, and some to spare: the waiters' limit is the one that users meet.
        result.maximumPending = configuration.maximumWaiters * 2 + 65_536
        return result
    }

    // MARK: Requests

    func send(
        _ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse) -> Void
    ) {
        switch request {
        case .acquire, .extend, .release: run(request, deadline: deadline, .closure(completion))
        case .propose(let request, let names):
            ScriptRun.start(
                .acquire(request, lanesOf: names), at: self, deadline: deadline, completion: .closure(completion))
        case .raise(let name, let top): raiseSequence(of: name, to: top, deadline: deadline, completion)
        case .inspect(let name, let tokens): inspect(name, tokens: tokens, deadline: deadline, completion)
        case .look(let name): Look.start(at: name, on: self, deadline: deadline, completion: completion)
        case .findTokens:
            lookForTokens(from: "0", of: facts.runID, deadline: deadline, completion) { completion(.reply(.pong)) }
        case .initialize(let isForced): initialize(isForced: isForced, deadline: deadline, completion)
        case .breakLock(let name): breakLock(name, deadline: deadline, completion)
        case .ping: ping(deadline: deadline, completion)
        }
    }

    func send(_ request: NodeRequest, deadline: Instant, to caller: any NodeCaller, tag: Int) {
        run(request, deadline: deadline, .caller(caller, tag: tag))
    }

    /// What each lock does.
    private func run(_ request: NodeRequest, deadline: Instant, _ completion: NodeCompletion) {
        switch request {
        case .acquire(let request)
        where request.isPlain && takesPlainCommands && (isAlone ? hasRunScript : plainTrials.mayTry()):
            PlainAcquire.start(request, at: self, deadline: deadline, completion: completion)
        case .acquire(let request) where request.names.count > 1 && facts.isCluster:
            reactor.atEndOfTurn { completion(.failure(NodeFailure(.permanent, .refused(Self.crossSlot)))) }
        case .acquire(let request):
            ScriptRun.start(.acquire(request), at: self, deadline: deadline, completion: completion)
        case .extend(let names, let owner, let ttl):
            ScriptRun.start(.extend(names, owner, ttl: ttl), at: self, deadline: deadline, completion: completion)
        case .release(let names, let owner):
            ScriptRun.start(.release(names, owner), at: self, deadline: deadline, completion: completion)
        default: send(request, deadline: deadline) { completion($0) }
        }
    }

    /// Asks for the time, by which the first tokens are proposed.
    private func ping(deadline: Instant, _ completion: @escaping (NodeResponse) -> Void) {
        let sent = reactor.now
        submit(RedisCommand("TIME"), deadline: deadline, completion) { value in
            guard let time = ScriptReply.time(value) else { return nil }
            self.noteReading(ClockReading(server: time, sent: sent, received: self.connection.lastArrival))
            return .pong
        }
    }

    /// Two names may share a slot by chance; then the server would not refuse them.
    private static let crossSlot = "CROSSSLOT A Redis Cluster locks one name at a time"

    func submit(
        _ command: RedisCommand, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void,
        decode: @escaping (RedisValue) -> NodeReply?
    ) {
        connection.submit(command, deadline: deadline) { result in
            completion(self.response(to: result, decode))
        }
    }

    // MARK: Connection

    func hurry() { connection.hurry() }

    var isWanted: () -> Bool {
        get { connection.isWanted }
        set { connection.isWanted = newValue }
    }

    var isWatching: Bool { watch?.isWatching ?? false }

    func setWatched(_ isWatched: Bool) {
        if isWatched, watch == nil { makeWatch() }
        watch?.setWanted(isWatched)
    }

    func checkSilence(within wait: Duration, until end: Instant) {
        if watch == nil { makeWatch() }
        watch?.checkSilence(within: wait, until: end)
    }

    var roundTrip: RoundTrip? { connection.roundTrip }

    private func makeWatch() {
        // This does not fail in practice: the node's own connection has accepted the same URL and settings.
        let watch: NodeWatch
        do throws(RedisError) {
            watch = try NodeWatch(
                url, configuration: connectionConfiguration, commands: connection, reactor: reactor)
        } catch {
            onEvent?(.watchFailed(error.message))
            return
        }
        watch.onChange = { change in self.onChange?(change) }
        watch.onEvent = { event in self.onEvent?(event) }
        self.watch = watch
        if connection.health == .ready { watch.commandsAreReady() }
    }

    func close(deadline: Instant, completion: @escaping () -> Void) {
        watch?.closeNow()
        watch = nil
        spareRuns.close()
        spareAcquires.close()
        spareLooks.close()
        connection.close(deadline: deadline, completion: completion)
    }

    private func healthChanged(_ health: RedisHealth) {
        if health == .ready { watch?.commandsAreReady() } else { watch?.commandsAreGone() }
        if case .backingOff(_, let error) = health {
            trouble = error.message
        } else if health != .connecting {
            trouble = nil
        }
        switch health {
        case .ready:
            wasReady = true
            takesPlainCommands = facts.all.takesPlainCommands(isLone: isAlone)
            plainTrials = PlainTrials()
            toldRefusal = nil
            roleChecked = reactor.now
            onEvent?(.connected)
            let caveats = facts.all.caveats
            for caveat in caveats where !toldCaveats.contains(caveat) { onEvent?(.caveat(caveat)) }
            toldCaveats = caveats
        case .refused(let error): refused(error)
        case .backingOff(_, let error) where error.code == .refused: refused(error)
        case .backingOff(_, let error) where wasReady:
            wasReady = false
            onEvent?(.disconnected(error.message))
        default: break
        }
    }

    private func refused(_ error: RedisError) {
        wasReady = false
        if toldRefusal != error.message { onEvent?(.refused(error.message)) }
        toldRefusal = error.message
    }

    func noteReading(_ reading: ClockReading) { lastReading = reading }

    func notePlainAcquire(isInVain: Bool) { plainTrials.ended(inVain: isInVain) }

    /// Asks for it from time to time, when an answer may be that of a replica.
    func checkRole() {
        guard reactor.now - roleChecked >= Self.roleInterval, let command = facts.all.info.roleCommand else { return }
        roleChecked = reactor.now
        // Short, for while the oldest request has time, a connection that has gone silent is not replaced.
        let deadline = reactor.now + connectionConfiguration.stallBound / 4
        connection.submit(command, deadline: deadline) { result in
            guard case .success(let reply) = result, let role = ServerInfo([reply]).role, role != "master" else {
                return
            }
            self.connection.replaceConnection(because: RedisError(.connectionLost, "\(self.label) is a \(role) now."))
        }
    }

    // MARK: Answers

    func response(
        to result: Result<RedisValue, RedisError>, _ decode: (RedisValue) -> NodeReply?
    ) -> NodeResponse {
        if case .success(.error(let error)) = result, error.isOfReplica {
            // A demoted master. The next connection asks for the role before anything else.
            connection.replaceConnection(because: RedisError(.connectionLost, "\(label): \(error.message)"))
        }
        switch result {
        case .success(.error(let error)):
            return .failure(NodeFailure(error))
        case .success(let value):
            if let reply = decode(value) { return .reply(reply) }
            return .failure(NodeFailure(.ambiguous, .refused("answered something else than was asked")))
        case .failure(let error):
            return .failure(NodeFailure(NodeFailure.Effect(error.outcome), outcome(of: error)))
        }
    }

    private func outcome(of error: RedisError) -> NodeReport.Outcome {
        switch error.code {
        case .authenticationFailed, .refused, .invalidURL, .unsupportedTLS, .insecureCredentials, .unsupportedCommand:
            return .refused(error.message)
        case .timedOut:
            // "No answer in time" hides that there is no connection, and why.
            return trouble.map { .unreachable($0) } ?? .timedOut
        default:
            return .unreachable(error.message)
        }
    }
}

extension NodeFailure {
    /// A server's error reply.
    package init(_ error: RedisServerError) {
        self.init(Effect(error.outcome), .refused(error.message))
    }
}

extension NodeFailure.Effect {
    fileprivate init(_ outcome: RedisOutcome) {
        switch outcome {
        case .notApplied: self = .notApplied
        case .ambiguous: self = .ambiguous
        case .misconfigured: self = .permanent
        }
    }
}
