import Hiredis
import Reactor

/// A Redis Cluster as one node. Each request is divided among the masters that serve its names, so a failing master
/// does not delay the others.
package final class ClusterNode: LockNode {
    package typealias Completion = MasterNode.Completion

    package let label: String
    package let isDurable: Bool
    /// Called when all shards are closed. Until then, their last requests may need a new connection.
    var onClose: () -> Void = {}

    let shards: Shards
    /// The slot of all keys, if the key prefix has a hash tag.
    private let onlySlot: Int?
    private let timers: any TimerScheduler
    /// Whether a seed that is part of a Cluster has been asked for the slot map.
    private var hasAskedSeed = false

    /// - Parameter seed: the server at a plain address. If it is not part of a Cluster, it gets all requests unchanged.
    package init(
        label: String, isDurable: Bool = false, onlySlot: Int? = nil, seed: (any MasterNode)? = nil,
        discovery: ClusterDiscovery,
        timers: any TimerScheduler, makeShard: @escaping (RedisURL.Endpoint) -> any MasterNode
    ) {
        self.label = label
        self.isDurable = isDurable
        self.onlySlot = onlySlot
        self.timers = timers
        shards = Shards(seed: seed, discovery: discovery, timers: timers, makeShard: makeShard)
    }

    package func send(_ request: NodeRequest, deadline: Instant, completion: @escaping Completion) {
        guard let seed = shards.seed else { return route(request, deadline, completion) }
        switch seed.isCluster {
        case false: seed.send(request, deadline: deadline, completion: completion)
        case nil: greet(seed, with: request, deadline, completion)
        case true where hasAskedSeed: route(request, deadline, completion)
        case true:
            hasAskedSeed = true
            shards.refresh(by: timers.now + (deadline - timers.now) / 2) { _ in
                self.route(request, deadline, completion)
            }
        }
    }

    /// Sends a request before the handshake has shown whether the seed is part of a Cluster. An acquire of several
    /// names waits for the handshake, because different hash tags may share a slot but never share tokens.
    private func greet(
        _ seed: any MasterNode, with request: NodeRequest, _ deadline: Instant, _ completion: @escaping Completion
    ) {
        let mustWait: Bool = request.acquiresSeveralNames
        seed.send(mustWait ? .ping : request, deadline: deadline) { [self] response, reading in
            let canRepeat: Bool = mustWait || request == .ping || response.failure?.effect == .notApplied
            let needsRepeating: Bool = mustWait ? seed.isCluster != nil : seed.isCluster == true
            if canRepeat, needsRepeating, timers.now < deadline {
                return send(request, deadline: deadline, completion: completion)
            }
            guard mustWait else { return completion(response, reading) }
            let failure: NodeFailure = response.failure ?? NodeFailure(.notApplied, .timedOut)
            // Only the ping was sent, so the acquire has had no effect.
            let effect: NodeFailure.Effect = failure.effect == .permanent ? .permanent : .notApplied
            completion(.failure(NodeFailure(effect, failure.outcome)), nil)
        }
    }

    // MARK: Requests for names

    private func route(_ request: NodeRequest, _ deadline: Instant, _ completion: @escaping Completion) {
        switch request {
        case .acquire(let acquire) where acquire.restartRule == .off && !acquire.names.isEmpty:
            let spansTags: Bool = acquire.names.contains { $0.tag != acquire.names[0].tag }
            guard spansTags else { return send(request, for: acquire.names[0], deadline, completion) }
            SpanningAcquire(acquire, timers: timers, deadline: deadline) { request, name, deadline, answer in
                self.send(request, for: name, deadline) { response, _ in answer(response) }
            } completion: {
                completion($0, nil)
            }.takeNext()
        case .acquire, .propose:
            _ = timers.schedule(at: timers.now) {
                completion(.failure(NodeFailure(.permanent, .refused(Self.noRestartGuard))), nil)
            }
        // Each name is sent separately, because only a script with one key can follow it while its slot is moved.
        case .extend(let names, let owner, let ttl, let kind):
            sendEach(
                names, { .extend(names: [$0], owner: owner, ttl: ttl, kind: kind) }, Self.extended, deadline, completion
            )
        case .release(let names, let owner, let kind):
            sendEach(names, { .release(names: [$0], owner: owner, kind: kind) }, Self.released, deadline, completion)
        case .reclaim(let reclaim): send(request, for: reclaim.names[0], deadline, completion)
        case .align(let names, _, _): send(request, for: names[0], deadline, completion)
        case .occurrence(let occurrence): send(request, for: occurrence.name, deadline, completion)
        case .raise(let name, _), .inspect(let name, _), .readQueue(let name, _), .look(let name), .breakLock(let name):
            send(request, for: name, deadline, completion)
        case .readHolder(let name, _), .readOwner(let name), .lastRun(let name, _), .lastAttempt(let name, _, _),
            .account(let name, _, _), .firstStart(let name, _, _):
            send(request, for: name, deadline, completion)
        case .ping, .checkReplicas, .checkDurability: broadcast(request, needsAll: false, deadline, completion)
        case .findTokens, .initialize, .scan: broadcast(request, needsAll: true, deadline, completion)
        }
    }

    static let noRestartGuard =
        "A Redis Cluster has no restart guard; leave `restartGuard = .on` out, and set `failoverGuard`, which covers restarts."

    private func send(
        _ request: NodeRequest, for name: LockName, _ deadline: Instant, _ completion: @escaping Completion
    ) {
        SlotRequest(request, for: name, shards, timers: timers, deadline: deadline, completion: completion).start()
    }

    private func sendEach(
        _ names: [LockName], _ request: (LockName) -> NodeRequest,
        _ combine: @escaping ([NodeResponse]) -> NodeResponse,
        _ deadline: Instant, _ completion: @escaping Completion
    ) {
        guard names.count > 1 else { return send(request(names[0]), for: names[0], deadline, completion) }
        var answers: [NodeResponse] = []
        for name in names {
            send(request(name), for: name, deadline) { response, _ in
                answers.append(response)
                if answers.count == names.count { completion(combine(answers), nil) }
            }
        }
    }

    /// To lose one name is to lose the lease.
    private static func extended(_ answers: [NodeResponse]) -> NodeResponse {
        if answers.contains(.reply(.notOurs)) { return .reply(.notOurs) }
        return answers.first { $0 != .reply(.extended) } ?? .reply(.extended)
    }

    private static func released(_ answers: [NodeResponse]) -> NodeResponse {
        var counts: [Int64] = []
        for case .reply(.released(let count)) in answers { counts.append(min(count, 1)) }
        let failures: [NodeFailure] = answers.compactMap(\.failure)
        let worst: NodeFailure? = failures.first { $0.effect == .ambiguous } ?? failures.first
        guard let failure = worst else { return .reply(.released(counts.reduce(0, +))) }
        // A partial release is ambiguous, because a retry will not find the names that are already released.
        return .failure(counts.isEmpty ? failure : NodeFailure(.ambiguous, failure.outcome))
    }

    private func broadcast(
        _ request: NodeRequest, needsAll: Bool, _ deadline: Instant, _ completion: @escaping Completion
    ) {
        Broadcast(
            request, needsAll: needsAll, shards, onlySlot: onlySlot, timers: timers, deadline: deadline,
            completion: completion
        ).start()
    }

    // MARK: Forwarding to the shards

    package var onEvent: ((NodeEvent) -> Void)? {
        get { shards.onEvent }
        set { shards.onEvent = newValue }
    }

    package var onChange: ((NodeChange) -> Void)? {
        get { shards.onChange }
        set { shards.onChange = newValue }
    }

    package var isWanted: () -> Bool {
        get { shards.isWanted }
        set { shards.isWanted = newValue }
    }

    /// The shortest round trip of any shard, because a slow shard must not make the engine stop asking the others.
    package var roundTrip: RoundTrip? {
        shards.seed?.roundTrip ?? shards.all.compactMap(\.roundTrip).min { $0.recent < $1.recent }
    }

    package func isWatching(_ name: LockName) -> Bool { master(of: name)?.isWatching(name) ?? false }

    package func guardStatus(of name: LockName?) -> GuardStatus? {
        let responsible: (any MasterNode)? = name.flatMap(master) ?? onlySlot.flatMap(shards.master)
        return (responsible ?? shards.all.first)?.guardStatus(of: name)
    }

    private func master(of name: LockName) -> (any MasterNode)? {
        shards.seed ?? shards.master(of: HashSlot.of(name.bytes))
    }

    package func hurry() { for node in shards.all { node.hurry() } }
    package func setWatched(_ isWatched: Bool) { shards.isWatched = isWatched }

    package func checkSilence(within wait: Duration, until end: Instant) {
        for node in shards.all { node.checkSilence(within: wait, until: end) }
    }

    package func writeBack(deadline: Instant, completion: @escaping () -> Void) {
        shards.seed?.writeBack(deadline: deadline, completion: completion) ?? completion()
    }

    package func close(deadline: Instant, completion: @escaping () -> Void) {
        shards.close(deadline: deadline) { [onClose] in
            onClose()
            completion()
        }
    }
}

extension NodeRequest {
    fileprivate var acquiresSeveralNames: Bool {
        guard case .acquire(let acquire) = self else { return false }
        return acquire.names.count > 1
    }
}
