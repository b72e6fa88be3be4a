import Hiredis
import Reactor

/// The masters of a Cluster, each a node of its own that is made when it is first needed.
///
/// A plain address is the seed: it gets all requests, unless and until it turns out to be one of several shards.
final class Shards {
    let discovery: ClusterDiscovery
    private(set) var seed: (any MasterNode)?
    private(set) var isClosed = false

    var onEvent: ((NodeEvent) -> Void)?
    var onChange: ((NodeChange) -> Void)?
    var isWanted: () -> Bool = { false }
    var isWatched = false {
        didSet { for node in all { node.setWatched(isWatched) } }
    }

    /// How long a former master has to answer its pending requests.
    private static let drainTimeout: Duration = .milliseconds(100)

    private let timers: any TimerScheduler
    private let makeShard: (RedisURL.Endpoint) -> any MasterNode
    private var shards: [(address: RedisURL.Endpoint, node: any MasterNode)] = []
    /// The only shard whose clock is reported. The engine tracks one clock for each node, and would mistake readings
    /// from several shards for clock jumps.
    private weak var clockSource: (any MasterNode)?

    init(
        seed: (any MasterNode)?, discovery: ClusterDiscovery, timers: any TimerScheduler,
        makeShard: @escaping (RedisURL.Endpoint) -> any MasterNode
    ) {
        self.seed = seed
        self.discovery = discovery
        self.timers = timers
        self.makeShard = makeShard
        if let seed { observe(seed, at: nil) }
        discovery.onChange = { [weak self] in self?.mapChanged() }
        discovery.onMove = { [weak self] in self?.onEvent?(.movedToOtherCluster($0)) }
    }

    /// The nodes that have been created so far.
    var all: [any MasterNode] { seed.map { [$0] } ?? shards.map(\.node) }

    /// The nodes of all masters in the slot map, which are created if necessary.
    var masters: [any MasterNode] { seed.map { [$0] } ?? (discovery.map?.masters ?? []).compactMap(node) }

    func master(of slot: Int) -> (any MasterNode)? { seed ?? discovery.map?.master(of: slot).flatMap(node) }

    /// The failure for a slot that has no master. Pass `nil` if the request is for no particular slot.
    func unserved(_ slot: Int?) -> NodeFailure {
        NodeFailure(.notApplied, .refused((discovery.map ?? SlotMap()).whyUnserved(slot)))
    }

    /// Finds or creates the node for `address`. After closing, it returns `nil` instead of creating one.
    func node(at address: RedisURL.Endpoint) -> (any MasterNode)? {
        if let known = shards.first(where: { $0.address == address }) { return known.node }
        guard !isClosed else { return nil }
        let node = makeShard(address)
        shards.append((address, node))
        observe(node, at: address)
        if isWatched { node.setWatched(true) }
        return node
    }

    func address(of node: any MasterNode) -> RedisURL.Endpoint? { shards.first { $0.node === node }?.address }

    /// Returns `reading` only if it comes from `clockSource`.
    func filter(_ reading: ClockReading?, of node: any MasterNode) -> ClockReading? {
        guard reading != nil else { return nil }
        if clockSource !== node, !all.contains(where: { $0 === clockSource }) { clockSource = node }
        return clockSource === node ? reading : nil
    }

    /// Refreshes the slot map, and calls `completion` by `deadline` with the failure, or with `nil` on success.
    func refresh(by deadline: Instant, completion: @escaping (NodeFailure?) -> Void) {
        let timeout = NodeFailure(.notApplied, .timedOut)
        let answer = timers.once(by: deadline, or: timeout) { [discovery] (failure: NodeFailure?) in
            guard failure == timeout, let cause = discovery.lastFailure else { return completion(failure) }
            completion(Self.outage(cause))
        }
        discovery.refresh { [timers] error in
            let failure = error.map { $0.isPermanent ? NodeFailure(.permanent, .refused($0.message)) : Self.outage($0) }
            guard self.isClosed else { return answer(failure) }
            _ = timers.schedule(at: timers.now) { answer(failure) }
        }
    }

    private static func outage(_ error: RedisError) -> NodeFailure {
        NodeFailure(.notApplied, .unreachable(error.message, NodeOutcome.Cause(error)))
    }

    private func observe(_ node: any MasterNode, at address: RedisURL.Endpoint?) {
        node.isWanted = { [weak self] in self?.isWanted() ?? false }
        node.onChange = { [weak self] in self?.onChange?($0) }
        node.onEvent = { [weak self, weak node] event in
            self?.onEvent?(event)
            switch event {
            // A seed that is refused may be a replica of the Cluster.
            case .disconnected where address != nil, .refused where node?.isCluster == true:
                self?.discovery.refresh(suspecting: address)
            default: break
            }
        }
    }

    /// Closes former masters. Their unsent requests fail as not applied, and are routed again.
    private func mapChanged() {
        let masters = discovery.map?.masters ?? []
        let former = (seed.take().map { [$0] } ?? []) + shards.filter { !masters.contains($0.address) }.map(\.node)
        shards.removeAll { !masters.contains($0.address) }
        for node in former {
            node.onChange = nil
            node.onEvent = nil
            node.close(deadline: timers.now + Self.drainTimeout) {}
        }
        // Wake all waiters, because they may have registered with a master that no longer serves their name.
        onChange?(.emptied)
    }

    func close(deadline: Instant, completion: @escaping () -> Void) {
        isClosed = true
        onChange = nil
        isWanted = { false }
        discovery.close()
        var open = all.count
        guard open > 0 else { return completion() }
        for node in all {
            node.close(deadline: deadline) {
                open -= 1
                if open == 0 { completion() }
            }
        }
    }
}
