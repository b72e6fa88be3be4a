import Hiredis
import Reactor

/// A lock node that is a Redis server, over one connection.
///
/// Must be closed; its connection keeps it alive until then.
final class RedisLockNode: MasterNode {
    let label: String
    var onEvent: ((NodeEvent) -> Void)?

    let isDurable: Bool

    let connection: RedisConnection
    let server: FactsCell
    var keyspace: Keyspace { server.keyspace }
    private(set) var isCluster: Bool?
    /// The process of the last connection that was ready.
    private(set) var process: ServerProcess?
    /// Queries this server's replicas.
    let querier: RedisQuerier
    let sentinel: SentinelDiscovery?
    private let identity: NodeIdentity
    let topology: GrantingScript.Topology
    private let isRestartAware: Bool
    let reactor: Reactor
    let fixedTimers: FixedTimers
    private var readySince: Instant
    let roleCheck: RoleCheck
    /// `nil` if eviction is accepted.
    private let evictionWatch: EvictionWatch?
    /// Whether this client acquires locks. Others only look at the server, or release and break locks.
    let acquires: Bool
    private var history: ConnectionHistory = ConnectionHistory()
    let connectionConfiguration: RedisConfiguration
    /// How long a release may stay unanswered once sent. A clean-up release may wait a whole ttl for a connection, but
    /// must not wait that long for a reply.
    let releasePatience: Duration
    /// `nil` if batches are turned off, and once the node is closed.
    private(set) var batcher: RequestBatcher?
    /// Made for the first task that waits.
    private var watch: ClientTracking?
    /// Made for the first ticket that waits.
    private var wakeChannel: WakeChannel?
    private var isClosed = false
    private var acceptsClaims: Bool = true
    /// The script for taking tickets that this connection has loaded, along with the queue's other scripts.
    private var loadedTake: RedisScript?
    var onChange: ((NodeChange) -> Void)?

    /// The shortest interval between reconnects in search of a new master, while writes are not confirmed.
    private static let successorInterval: Duration = .seconds(1)

    /// - Throws: only for settings that ``NodeFactory`` refuses beforehand.
    init(
        _ identity: NodeIdentity, configuration: RedisLocks.Configuration, connection settings: RedisConfiguration,
        keyspace: Keyspace, isGuarded: Bool, isRestartAware: Bool, reactor: Reactor
    ) throws(RedisError) {
        self.identity = identity
        topology = GrantingScript.Topology(identity, configuration: configuration, isGuarded: isGuarded)
        self.isRestartAware = isRestartAware
        self.reactor = reactor
        fixedTimers = configuration.fixedTimers
        server = FactsCell(keyspace)
        label = "\(identity.url)"
        isDurable = identity.isDurable
        readySince = reactor.now
        // Locks work without these queries, so a replica's refusal is not reported as this node's.
        var replicaSettings: RedisConfiguration = settings
        replicaSettings.logins = nil
        querier = RedisQuerier(identity.url, configuration: replicaSettings, reactor: reactor)
        sentinel = SentinelDiscovery(identity.url, configuration: settings, reactor: reactor)
        var settings = settings
        settings.endpoints = sentinel ?? FixedEndpoint(identity.url)
        connectionConfiguration = settings
        releasePatience = max(settings.stallBound, configuration.nodeTimeout ?? .zero)
        let preamble = NodeSetUp(
            identity, configuration: configuration, topology: topology, isRestartAware: isRestartAware, facts: server
        ).preamble
        connection = try RedisConnection(
            url: identity.url, configuration: settings, reactor: reactor, preamble: preamble)
        roleCheck = RoleCheck(connection, server: server, label: label, fixedTimers: fixedTimers, reactor: reactor)
        acquires = configuration.takesLocks && configuration.recordsTerms
        let watch = EvictionWatch(connection, label: label, fixedTimers: fixedTimers, reactor: reactor)
        evictionWatch = configuration.unsafeAllowEviction ? nil : watch
        watch.onRefusal = { [weak self] in self?.onEvent?(.evicts($0)) }
        if configuration.batchesRequests { batcher = RequestBatcher(self) }
        connection.onHealthChange = { health in self.healthChanged(health) }
        sentinel?.onSwitch = { reason in
            self.connection.reconnect(because: reason)
            self.reconnectSubscribers(because: reason)
        }
    }

    // MARK: Requests

    func send(_ request: NodeRequest, isAsking: Bool, deadline: Instant, completion: @escaping Completion) {
        // Holders keep renewing, so that running work can end in order.
        if let refusal = evictionWatch?.refusal, case .acquire = request {
            return reactor.atEndOfIteration { completion(.failure(refusal), nil) }
        }
        if batcher?.add(request, deadline: deadline, completion: completion) == true { return }
        batcher?.flush()
        sendAlone(request, isAsking: isAsking, deadline: deadline, completion: completion)
    }

    func sendAlone(_ request: NodeRequest, isAsking: Bool, deadline: Instant, completion: @escaping Completion) {
        var admin: RedisNodeAdmin { RedisNodeAdmin(node: self, deadline: deadline) { completion($0, nil) } }
        switch request {
        case .acquire(let request) where request.kind != .exclusive: take(request, deadline: deadline, completion)
        case .acquire(let request):
            if let handle = request.handle {
                let call = ExclusivePrimitive().acquire(request, resuming: handle, on: server)
                return run(call, deadline: deadline, decode: ScriptReply.acquire, completion)
            }
            if let claim = request.claim, acceptsClaims {
                return acquire(request, claiming: claim, deadline, completion)
            }
            acquire(request, lanesOf: request.names, deadline: deadline, completion)
        case .propose(let request, let names): acquire(request, lanesOf: names, deadline: deadline, completion)
        case .extend(let names, let owner, let ttl, let kind):
            var call = kind.primitive.extend(names, owner: owner, ttl: ttl)
            call.isAsking = isAsking
            run(call, deadline: deadline, decode: ScriptReply.extend, completion)
        case .reclaim(let request):
            var call: RedisScriptCall = request.kind.primitive.reclaim(request, in: keyspace)
            // The next connection may lead to a process that has not been checked.
            call.isBoundToConnection = true
            run(call, deadline: deadline, decode: ScriptReply.extend, completion)
        case .release(let names, let owner, let kind):
            release(by: kind.primitive.release(names, owner: owner), isAsking: isAsking, deadline: deadline, completion)
        case .align(let names, let owner, let top):
            let call = ExclusivePrimitive().align(names, owner: owner, top: top)
            run(call, deadline: deadline, decode: ScriptReply.extend, completion)
        case .occurrence(let occurrence):
            var call = occurrence.call
            call.isAsking = isAsking
            run(call, deadline: deadline, decode: ScriptReply.occurrence, completion)
        case .look(let name): look(at: name, deadline: deadline) { completion($0, nil) }
        case .ping, .checkReplicas: ping(deadline: deadline, completion)
        case .raise(let name, let top): admin.raiseSequence(of: name, to: top)
        case .inspect(let name, let tokens): admin.inspect(name, tokens: tokens)
        case .readQueue(let name, let isTracked): admin.readQueue(of: name, isTracked: isTracked)
        case .readHolder(let name, let mayBeLarge):
            admin.readHolder(of: name, mayBeLarge: mayBeLarge, isAsking: isAsking)
        case .readOwner(let name): admin.readOwner(of: name, isAsking: isAsking)
        case .lastAttempt(let name, let attempt, let retention):
            admin.lastAttempt(of: name, writing: attempt, keeping: retention, isAsking: isAsking)
        case .firstStart(let name, let time, let retention):
            admin.firstStart(of: name, atLatest: time, keeping: retention, isAsking: isAsking)
        case .account(let name, let account, let retention):
            admin.account(of: name, writing: account, keeping: retention, isAsking: isAsking)
        case .lastRun(let name, let occurrence): admin.lastRun(of: name, forgetting: occurrence, isAsking: isAsking)
        case .scan(let prefix): admin.scan(for: prefix)
        case .checkDurability: admin.checkDurability()
        case .findTokens: admin.findTokens()
        case .initialize(let isForced): admin.initialize(isForced: isForced)
        case .breakLock(let name): admin.breakLock(name, isAsking: isAsking)
        }
    }

    private func acquire(
        _ request: AcquireRequest, lanesOf names: [LockName], deadline: Instant, _ completion: @escaping Completion
    ) {
        let call = request.kind.primitive.acquire(request, lanesOf: names, on: server)
        run(
            call, deadline: deadline, trackedKeys: request.isTracked ? request.names.map(\.bytes) : [],
            decode: ScriptReply.acquire, completion)
    }

    /// A user's permissions may cover a name but not the key of its claim. This connection then goes on without claims.
    private func acquire(
        _ request: AcquireRequest, claiming claim: WaiterClaim, _ deadline: Instant, _ completion: @escaping Completion
    ) {
        run(
            ExclusivePrimitive().acquire(request, claiming: claim, on: server), deadline: deadline,
            trackedKeys: request.isTracked ? request.names.map(\.bytes) : [], decode: ScriptReply.acquire
        ) { [self] response, reading in
            guard let refusal = response.failure, refusal.effect == .permanent else {
                return completion(response, reading)
            }
            acquire(request, lanesOf: request.names, deadline: deadline) { [self] response, reading in
                if response.failure == nil, acceptsClaims {
                    acceptsClaims = false
                    onEvent?(.caveat("refuses claims, so this client does not wait in turn: \(refusal.outcome.phrase)"))
                }
                completion(response, reading)
            }
        }
    }

    private func take(_ request: AcquireRequest, deadline: Instant, _ completion: @escaping Completion) {
        // A take that had to be sent again with its source could be overtaken by its own leave.
        let script: RedisScript = request.script(.ticketTake)
        if script !== loadedTake { load([script] + TicketPrimitive.scripts, deadline: deadline) }
        loadedTake = script
        var request = request
        request.kind.ticket?.channel = wakeChannel?.name ?? ""
        acquire(request, lanesOf: request.names, deadline: deadline) { [self] response, reading in
            if response.mayKeepTicket, request.kind.ticket?.mayWait == true { openWakeChannel() }
            completion(response, reading)
        }
    }

    func release(by call: RedisScriptCall, isAsking: Bool, deadline: Instant, _ completion: @escaping Completion) {
        var call = call
        call.isAsking = isAsking
        run(call, deadline: deadline, patience: releasePatience, decode: ScriptReply.release, completion)
    }

    func run(
        _ call: RedisScriptCall, deadline: Instant, patience: Duration? = nil, trackedKeys: [[UInt8]] = [],
        decode: @escaping (RedisValue) -> NodeReply?, _ completion: @escaping Completion
    ) {
        let script = call.script
        let sent = reactor.now
        connection.evaluate(call, deadline: deadline, patience: patience, trackedKeys: trackedKeys) { [self] result in
            let value = try? result.get()
            let reading = value.flatMap(ScriptReply.serverTime).map { self.reading($0, sent: sent) }
            let error = value?.serverError.map(script.explained)
            let response = response(to: error.map { .success(.error($0)) } ?? result, decode)
            if error?.code == "MOVED" { roleCheck.run() } else { roleCheck.run(after: response) }
            completion(response, reading)
        }
    }

    /// Reads for how long a name is held, and has the server announce its next change.
    private func look(at name: LockName, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void) {
        var read = RedisCommand(verb: "PTTL")
        read.append(bytes: name.bytes)
        connection.submit([.registerNext, read], deadline: deadline) { [self] results in
            // If either fails, the waiter backs off, and its acquire finds out why.
            let registration = try? results[0].get()
            if let refusal = registration?.serverError { connection.onTrackingRefused?(refusal) }
            let isRegistered = registration != nil && registration?.serverError == nil
            let response = response(to: results[isRegistered ? 1 : 0], ScriptReply.look)
            roleCheck.run(after: response)
            completion(response)
        }
    }

    /// Reads the server's time, on which the first token proposals are based.
    private func ping(deadline: Instant, _ completion: @escaping Completion) {
        let sent = reactor.now
        connection.submit(RedisCommand("TIME"), deadline: deadline) { [self] result in
            let reading = (try? result.get()).flatMap(ScriptReply.time).map { self.reading($0, sent: sent) }
            completion(response(to: result) { _ in reading == nil ? nil : .pong }, reading)
        }
    }

    /// Makes a clock reading for the reply that is being delivered.
    func reading(_ time: Int64, sent: Instant) -> ClockReading {
        ClockReading(server: time, sent: sent, received: connection.lastArrival)
    }

    // MARK: Connection

    func hurry() {
        batcher?.flush()
        connection.hurry()
    }

    /// The server may have been replaced without knowing it: a master that is cut off never says `READONLY`.
    func lookForSuccessor() {
        if let sentinel { return sentinel.refresh() }
        // A shard's successor is found in the slot map. Any other node's address may lead to the new master by now.
        guard !identity.isShard, reactor.now - readySince >= Self.successorInterval else { return }
        let reason = RedisError(.connectionLost, "The replicas of \(connection.location) did not confirm.")
        reconnect(because: reason)
    }

    /// Replaces all connections, because their address may lead to another server now.
    func reconnect(because reason: RedisError) {
        reactor.atEndOfIteration {
            self.connection.replaceConnection(because: reason)
            self.reconnectSubscribers(because: reason)
        }
    }

    private func reconnectSubscribers(because reason: RedisError) {
        watch?.reconnect(because: reason)
        wakeChannel?.reconnect(because: reason)
    }

    var isWanted: () -> Bool {
        get { connection.isWanted }
        set { connection.isWanted = newValue }
    }

    func isWatching(_ name: LockName) -> Bool { watch?.isWatching ?? false }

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
        let watch: ClientTracking
        do throws(RedisError) {
            watch = try ClientTracking(
                identity.url, configuration: connectionConfiguration, keyspace: keyspace, commands: connection,
                timeout: fixedTimers.notificationTimeout, reactor: reactor)
        } catch {
            onEvent?(.watchFailed(error.message))
            return
        }
        watch.onChange = { change in
            if change == .began { self.loadWaitingScript() }
            self.onChange?(change)
        }
        watch.onEvent = { event in self.onEvent?(event) }
        self.watch = watch
        if connection.health == .ready { watch.commandsAreReady() }
    }

    private func loadWaitingScript() {
        load([GrantingScript.acquireWaiting.script(for: topology)], deadline: reactor.now + releasePatience)
    }

    /// If this fails, a script is sent with its first call.
    private func load(_ scripts: [RedisScript], deadline: Instant) {
        for script in scripts { connection.submit(script.loadCommand, deadline: deadline) { _ in } }
    }

    private func openWakeChannel() {
        guard wakeChannel == nil, !isClosed else { return }
        wakeChannel = try? WakeChannel(
            identity.url, configuration: connectionConfiguration, keyspace: keyspace, commands: connection,
            timeout: fixedTimers.notificationTimeout, reactor: reactor)
        wakeChannel?.onChange = { change in self.onChange?(change) }
        wakeChannel?.onEvent = { event in self.onEvent?(event) }
    }

    func close(deadline: Instant, completion: @escaping () -> Void) {
        isClosed = true
        evictionWatch?.stop()
        batcher.take()?.close()
        wakeChannel.take()?.closeNow()
        watch?.closeNow()
        watch = nil
        querier.closeNow()
        connection.close(deadline: deadline) {
            self.sentinel?.closeNow()
            completion()
        }
    }

    private func healthChanged(_ health: RedisHealth) {
        batcher?.connectionChanged()
        if server.isKnown { isCluster = server.facts.isCluster }
        if health == .ready { watch?.commandsAreReady() } else { watch?.commandsAreGone() }
        guard health == .ready else {
            loadedTake = nil
            evictionWatch?.stop()
            if let event = history.changed(to: health) { onEvent?(event) }
            return
        }
        wakeChannel?.commandsAreReady()
        acceptsClaims = true
        roleCheck.connected()
        if acquires, !isClosed, server.facts.info.eviction != .unknown { evictionWatch?.start() }
        readySince = reactor.now
        process = server.facts.process(at: readySince)
        let coversRestarts: Bool = isRestartAware && !server.facts.runID.isEmpty && isCluster != true
        let caveats: [String] = server.facts.caveats(isGuarded: topology.hasTerm || coversRestarts)
        let limitations: [NodeEvent] = caveats.map(NodeEvent.caveat) + (acquires ? gaps.map(NodeEvent.gap) : [])
        for event in history.connected(to: connection.location, limitations: limitations) { onEvent?(event) }
    }

    var gaps: [String] { server.facts.gaps(checksEviction: evictionWatch != nil, checksRestarts: isRestartAware) }

    var probeDeadline: Instant { reactor.now + fixedTimers.checkTimeout }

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
            return .failure(.nonsense)
        case .failure(let error):
            sentinel?.refresh()
            return .failure(NodeFailure(NodeFailure.Effect(error.outcome), explainer.outcome(of: error)))
        }
    }

    var explainer: FailureExplainer {
        FailureExplainer(history: history, location: connection.location, sentinel: sentinel, isShard: identity.isShard)
    }
}
