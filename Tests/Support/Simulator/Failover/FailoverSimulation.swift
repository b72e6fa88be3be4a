import HistoryChecking
import Reactor
import RedisLocks

/// One schedule of a scenario, with replicating servers and with clients that use the production guard and router.
///
/// The scenario decides the faults and their order. The seed decides latencies, clocks, intervals and the clients'
/// requests.
final class FailoverSimulation {
    /// The ttl of all leases but long ones, and the failover guard's `maximumTTL`.
    static let ttl = Int64.ms(2000)
    /// The failover guard's pause, rounded up.
    static let pause = Int64.ms(4100)

    let loop: EventLoop
    let network: VirtualNetwork
    /// A single group, or one for each shard of a Cluster.
    let groups: [ReplicaGroup]
    let slots: SlotTable?
    let log = FailoverTask.Log()
    private(set) var violations: [Violation] = []

    private let reactor: Reactor
    private let configuration: RedisLocks.Configuration
    private let terms: LockTerms
    private let longTerms: LockTerms
    private(set) var clients: [FailoverClient] = []
    private(set) var tasks: [FailoverTask] = []

    init(_ scenario: FailoverScenario, seed: UInt64, isGuarded: Bool, on reactor: Reactor, isTraced: Bool) {
        let loop = EventLoop(seed: seed, isTraced: isTraced)
        let network = VirtualNetwork(loop)
        let replicas = loop.random.pick(scenario.replicas)
        var configuration = RedisLocks.Configuration()
        (configuration.maximumTTL, configuration.ttl) = (.nanoseconds(Self.ttl), .nanoseconds(Self.ttl))
        configuration.connectTimeout = .milliseconds(500)
        configuration.failoverGuard =
            !isGuarded ? .unsafeOff : scenario == .pauseOnly ? .unsafePauseOnly : .on(replicas: replicas)
        if scenario.isDefaultSetUp {
            configuration.maximumTTL = .nanoseconds(Self.ttl * 3)
            (configuration.failoverGuard, configuration.restartGuard) = (
                .automatic, isGuarded ? .automatic : .unsafeOff
            )
        }
        let skew = configuration.maximumClockSkew.nanoseconds
        groups = (scenario.isCluster ? ["s", "t"] : ["s"]).map {
            ReplicaGroup($0, replicas: replicas, skew: skew, network)
        }
        slots = scenario.isCluster ? SlotTable(groups) : nil
        do {
            terms = try configuration.terms(names: [], ttl: nil, nodes: 1)
            longTerms = try configuration.terms(names: [], ttl: configuration.maximumTTL, nodes: 1)
        } catch {
            preconditionFailure("A lock of the simulation cannot be configured: \(error)")
        }
        self.loop = loop
        self.network = network
        self.reactor = reactor
        self.configuration = configuration
    }

    /// Adds a process with one task for each habit.
    @discardableResult
    func addClient(_ habits: [FailoverTask.Habit], pinned: ReplicatingServer? = nil) -> ClientHost {
        let host = ClientHost(network, pinned: pinned)
        let client = FailoverClient(host, groups: groups, slots: slots, configuration: configuration)
        let engine = client.makeEngine(on: reactor)
        for (index, habit) in habits.enumerated() {
            let task = FailoverTask(
                "c\(clients.count).\(index)", on: host, engine, terms: habit.isLong ? longTerms : terms, habit: habit,
                log: log)
            tasks.append(task)
            task.begin()
        }
        clients.append(client)
        return host
    }

    func announce(_ group: ReplicaGroup) {
        group.announce()
        for client in clients where loop.random.chance(700) { client.hearOfSwitch() }
    }

    func report(_ violation: Violation) { violations.append(violation) }

    /// Ends all faults. Every task must then get a result, and a task that waits long enough must get all names.
    func finish(checksExclusion: Bool) {
        loop.log("all faults end")
        network.heal()
        for group in groups { group.heal() }
        for client in clients { client.host.pinned = nil }
        for task in tasks { task.stop() }
        let patience = Self.pause * 3
        addClient([FailoverTask.Habit(names: [Dataset.names], wait: patience...patience, hold: 0...0, repeats: false)])
        let end = loop.now + patience * 2
        while loop.now < end, !tasks.allSatisfy(\.isDone) { loop.run(for: .ms(200)) }
        for task in tasks where !task.isDone {
            report(Violation(.unanswered, "A task waits for ever.", operations: [task.operation]))
        }
        if let last = tasks.last?.operation, log.history.operations[last].token == nil {
            report(Violation(.stuck, "Without faults, the lock cannot be had.", operations: [last]))
        }
        violations += log.history.check(inside: checksExclusion)
    }

    func dismantle() {
        for client in clients { client.dismantle() }
        for server in groups.flatMap(\.servers) { server.crash() }
        network.dismantle()
        loop.dismantle()
    }
}
