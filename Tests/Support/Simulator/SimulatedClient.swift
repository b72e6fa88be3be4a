import HistoryChecking
import Reactor
import RedisLocks

/// A process of a simulation: its clock, its timers, its engine, and the tasks that take locks.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class SimulatedClient: TimerScheduler, JobScheduler, @unchecked Sendable {
    private struct Timer {
        var action: (() -> Void)?
        var generation: UInt32 = 0
        var deadline: Int64 = 0
    }

    let world: Simulation
    let index: Int
    let label: String
    let plan: SimulationPlan.Client
    var clock: SimulatedClock
    var random: SimulationRandom
    private(set) var pausedUntil: Int64 = 0
    /// The reading at which the clock stopped, if it stopped during the last pause.
    private var stoppedAt: Int64?
    private(set) var isDead = false
    private var incarnation = 0
    /// The extra delay of the replies to the client's last EXTEND.
    private(set) var renewalDelay: Int64 = 0
    private(set) var links: [SimulatedLink] = []
    private(set) var engine: LockEngine?
    /// Proposes the tokens of attempts that run without an engine.
    var proposals = TokenProposer()
    var tasks: [SimulatedTask] = []

    /// How many requests to acquire or look at a name have been sent to servers.
    private(set) var questionsSent = 0
    /// When the acquire that created a lease began, and when the lease was granted by the client's clock.
    private struct Origin {
        var invoked: Int64
        var granted: Int64
        var owner: OwnerID?
    }

    /// Keyed by waiter id, which is never reused within a process.
    private var origins: [UInt64: Origin] = [:]

    private var timers: ContiguousArray<Timer> = []
    private var freeTimers: [Int32] = []
    /// The owner of the acquire that was answered last. A grant immediately follows the reply that decides it.
    private var lastAnswered: OwnerID?

    init(world: Simulation, index: Int, plan: SimulationPlan.Client, seed: UInt64) {
        self.world = world
        self.index = index
        self.plan = plan
        label = "c\(index)"
        clock = SimulatedClock(fastness: plan.fastness)
        random = SimulationRandom(seed: seed, stream: 1000 + UInt64(index))
    }

    /// The process starts.
    func start() {
        isDead = false
        incarnation += 1
        origins = [:]
        let fresh = random.next()
        if plan.isRaw {
            links = makeLinks()
        } else {
            var runtime = LockRuntime(
                reactor: world.reactor, timers: self, makeGenerator: { SimulationRandom(seed: fresh) },
                makeNodes: { [self] in
                    links = makeLinks()
                    return links
                })
            runtime.jobs = self
            engine = LockEngine(runtime: runtime, configuration: world.plan.catalogue.configuration) { [world] in
                world.engineReported($0)
            }
        }
        if tasks.isEmpty {
            tasks = (0..<plan.tasks).map { SimulatedTask(client: self, index: $0) }
        }
        for task in tasks { task.start() }
    }

    private func makeLinks() -> [SimulatedLink] {
        world.servers.map {
            SimulatedLink(
                world: world, client: self, server: $0,
                latency: world.plan.latency / 2 + random.between(0, world.plan.latency), incarnation: incarnation)
        }
    }

    /// Records when the lease's acquire began. After a hand-off, that is the start of the operation that asked the
    /// nodes.
    func noteLease(_ grant: Grant, of operation: Int) {
        let reading = clock.reading(at: world.now)
        guard let predecessor = grant.predecessor, let origin = origins[predecessor] else {
            origins[grant.id] = Origin(
                invoked: world.history.operations[operation].invoked, granted: reading, owner: lastAnswered)
            return
        }
        origins[grant.id] = origin
        world.handedOff(operation, leaseInvoked: origin.invoked)
        let age = reading - origin.granted
        if age > world.plan.catalogue.configuration.handOff.maximumTime.nanoseconds {
            let sentence = "\(label) passes a lease on at \(world.now), \(age) ns after it was granted."
            world.violations.append(Violation(.handedOffTooLate, sentence, operations: [operation]))
        }
    }

    /// Requests a lock from the engine, as a task does. Returns the id with which the request can be cancelled.
    func acquire(
        _ terms: LockTerms, wait: Duration, hasBody: Bool = false, resuming use: HandleChecker.Use? = nil,
        completion: @escaping @Sendable (AcquireResult) -> Void
    ) -> LockRequest.ID {
        guard let engine else { preconditionFailure("\(label) has no engine.") }
        var request = engine.request(terms, wait: wait, hasBody: hasBody)
        request.handle = use?.handle
        request.waitsForServers = use?.patience != nil
        engine.acquire(request, completion: completion)
        return request.id
    }

    // MARK: JobScheduler

    func execute(_ work: @escaping @Sendable () -> Void) { afterIteration(work) }

    func afterIteration(_ action: @escaping () -> Void) {
        world.enqueue { [self, incarnation] in
            if !isDead, incarnation == self.incarnation { action() }
        }
    }

    // MARK: TimerScheduler

    var now: Instant { SimulationTime.instant(clock.reading(at: world.now)) }

    func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
        let slot: Int32
        if let reused = freeTimers.popLast() {
            slot = reused
        } else {
            slot = Int32(timers.count)
            timers.append(Timer())
        }
        let reading = SimulationTime.nanoseconds(deadline)
        timers[Int(slot)].action = action
        timers[Int(slot)].deadline = reading
        let generation = timers[Int(slot)].generation
        // Even a timer that is already due takes one turn of the reactor.
        world.push(.timer, at: max(world.now + 5000, clock.instant(of: reading)), index, slot, 0, generation)
        return TimerID(rawValue: UInt64(generation) << 32 | UInt64(UInt32(slot)))
    }

    func cancel(_ timer: TimerID) {
        let slot = Int32(truncatingIfNeeded: timer.rawValue)
        guard timers[Int(slot)].generation == UInt32(timer.rawValue >> 32) else { return }
        _ = take(slot)
    }

    private func take(_ slot: Int32) -> (() -> Void)? {
        timers[Int(slot)].generation &+= 1
        freeTimers.append(slot)
        defer { timers[Int(slot)].action = nil }
        return timers[Int(slot)].action
    }

    func isCurrent(_ slot: Int32, _ generation: UInt32) -> Bool {
        timers[Int(slot)].generation == generation
    }

    func fire(_ slot: Int32, _ generation: UInt32) {
        // If the clock was stopped in the meantime, it has not reached the deadline yet.
        let deadline = timers[Int(slot)].deadline
        if clock.reading(at: world.now) < deadline {
            return world.push(.timer, at: clock.instant(of: deadline), index, slot, 0, generation)
        }
        take(slot)?()
    }

    // MARK: Pause and death

    func isPaused(_ now: Int64) -> Bool { pausedUntil > now }

    /// - Parameter clockStops: whether the clock stops during the pause.
    func pause(forHowLong duration: Int64, clockStops: Bool) {
        guard !isDead, !isPaused(world.now) else { return }
        stoppedAt = nil
        pausedUntil = world.now + duration
        // Nothing reads the clock during the pause, so it can be set back now and show the same reading at the end.
        if clockStops {
            let reading = clock.reading(at: world.now)
            stoppedAt = reading
            clock.step(by: reading - clock.reading(at: pausedUntil), at: world.now)
        }
    }

    /// A stopped clock continues from its last reading, even if the pause ends early.
    func resume() {
        if isPaused(world.now), let stoppedAt {
            clock.step(by: stoppedAt - clock.reading(at: world.now), at: world.now)
        }
        pausedUntil = 0
    }

    func crash() {
        isDead = true
        pausedUntil = 0
        for link in links { link.abandon() }
        for slot in timers.indices where timers[slot].action != nil { _ = take(Int32(slot)) }
        links = []
        engine = nil
        for task in tasks { task.processDied() }
    }

    /// Breaks the reference cycles at the end of the schedule.
    func dismantle() {
        crash()
        tasks = []
    }

    // MARK: Events on the links

    func noteSent(_ request: NodeRequest) {
        if case .look = request { questionsSent += 1 }
        if case .acquire(let request) = request, !request.names.isEmpty { questionsSent += 1 }
    }

    /// Records that an extension was sent (`server` is `nil`), or that a server has extended the lease.
    func noteExtension(_ request: NodeRequest, by server: Int?) {
        guard case .extend(_, let owner, let ttl, _) = request else { return }
        if server == nil, tasks.contains(where: { $0.isRenewedEarly(owner, ttl: ttl) }) {
            world.sometimes.note(.renewedEarly)
        }
        if server == nil { planLateRenewal() }
        for task in tasks { task.extends(owner, by: server) }
    }

    /// A miscalculated deadline does harm only if it is the lease's last deadline and another client waits for the
    /// name.
    private func planLateRenewal() {
        renewalDelay = 0
        guard world.mayFail(.lateRenewal, perMille: 500) else { return }
        // Most requests are allowed to take this long.
        renewalDelay = world.network.between(0, 50_000_000)
        world.push(.cutOff, at: world.now + renewalDelay + 5 * world.plan.latency, index)
    }

    func owner(of grant: Grant) -> OwnerID? { origins[grant.id]?.owner }

    /// A node's grant that arrives when the lease is already held becomes part of that lease.
    func noteAnswer(_ request: AcquireRequest, _ response: NodeResponse) {
        lastAnswered = request.owner
        guard case .reply(let reply) = response else { return }
        switch reply {
        case .granted, .passed:
            for task in tasks where task.justHeld(request.owner) { world.sometimes.note(.lateWinnerAdopted) }
        default: break
        }
    }
}
