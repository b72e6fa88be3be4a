import Hiredis
import Reactor
import RedisLocks

/// A process of the failover simulation. It has the production engine, guard and router, assembled as for real servers.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class FailoverClient: @unchecked Sendable {
    let host: ClientHost
    private let groups: [ReplicaGroup]
    private let slots: SlotTable?
    private let configuration: RedisLocks.Configuration
    private var masters: [SimulatedMaster] = []
    private var node: (any LockNode)?

    init(_ host: ClientHost, groups: [ReplicaGroup], slots: SlotTable?, configuration: RedisLocks.Configuration) {
        self.host = host
        self.groups = groups
        self.slots = slots
        self.configuration = configuration
    }

    func makeEngine(on reactor: Reactor) -> LockEngine {
        let seed = host.loop.random.next()
        var runtime = LockRuntime(
            reactor: reactor, timers: host, makeGenerator: { SimulationRandom(seed: seed) },
            makeNodes: { [self] in
                let made: any LockNode = slots.map(cluster) ?? guarded(SimulatedMaster(host, groups[0]))
                node = made
                return [made]
            })
        runtime.jobs = host
        return LockEngine(runtime: runtime, configuration: configuration) { _ in }
    }

    private func guarded(_ master: SimulatedMaster) -> any MasterNode {
        masters.append(master)
        if configuration.failoverGuard == .automatic {
            let address = SimulatedAddress(master, host, groups[0])
            guard let rules = PauseRules(configuration) else { return master }
            let node = RestartAwareNode(
                master, address, primary: address, rules: rules, configuration: configuration, timers: host)
            return WriteBackNode.wrapping(node, address, configuration: configuration, timers: host)
        }
        guard let rules = TermRules(configuration, isDiscovered: true) else { return master }
        return GuardedNode(
            master, master, rules: rules, timeout: configuration.connectTimeout, timers: host, jobs: host)
    }

    private func cluster(_ slots: SlotTable) -> any LockNode {
        let discovery = ClusterDiscovery(seeds: [groups[0].leader.address], timers: host) { [host] _, answer in
            let map = slots.map(master: host.master)
            host.loop.schedule(at: host.loop.now + host.network.delay() * 2) { answer(.success(map)) }
        }
        return ClusterNode(label: "sim://cluster", discovery: discovery, timers: host) { [self] address in
            for group in groups {
                guard let server = group.servers.first(where: { $0.address == address }) else { continue }
                return guarded(SimulatedMaster(host, group, shard: (server, slots)))
            }
            preconditionFailure("No server has told of \(address).")
        }
    }

    /// Records a run of a job, as `runOnce` does before its body.
    func recordRun(of job: LockName) {
        var generator = SimulationRandom(seed: 1)
        let occurrence = Occurrence(name: job, instant: 1, period: 1000, runID: OwnerID(using: &generator))
        node?.send(.occurrence(occurrence), deadline: host.now + configuration.connectTimeout) { (_: NodeResponse) in }
    }

    /// Simulates Sentinel's `+switch-master` message.
    func hearOfSwitch() { for master in masters { master.suspect() } }

    /// Breaks the reference cycles.
    func dismantle() {
        for master in masters { master.dismantle() }
        node.take()?.close(deadline: host.now) {}
        masters = []
    }
}
