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
    /// What the clock showed when it stopped, if it did in the last pause.
    private var stoppedAt: Int64?
    private(set) var isDead = false
    private var incarnation = 0
    /// By how much the answers to its last EXTEND are late.
    private(set) var renewalDelay: Int64 = 0
    private(set) var links: [SimulatedLink] = []
    private(set) var engine: LockEngine?
    /// Of attempts without an engine.
    var proposals = TokenProposer()
    var tasks: [SimulatedTask] = []

    /// How many requests for a name, or looks at one, have gone to servers.
    private(set) var questionsSent = 0
    /// When a lease's own acquire began, and when it was granted by the client's clock.
    private struct Origin {
        var invoked: Int64
        var granted: Int64
        var owner: OwnerID?
    }

    /// By the waiters' ids, which are never used twice within a process.
    private var origins: [UInt64: Origin] = [:]

    private var timers: ContiguousArray<Timer> = []
    private var freeTimers: [Int32] = []
    /// Whose acquire was answered last: a grant follows the answer that decides it at once.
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

    /// Notes when the lease's own acquire began: with the operation that asked the nodes for it.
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

    /// Asks the engine as a task does. Returns what cancels the request.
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
        // What is due already takes a turn of the reactor all the same.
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
        // A clock that stood still is behind what was calculated.
        let deadline = timers[Int(slot)].deadline
        if clock.reading(at: world.now) < deadline {
            return world.push(.timer, at: clock.instant(of: deadline), index, slot, 0, generation)
        }
        take(slot)?()
    }

    // MARK: Pause and death

    func isPaused(_ now: Int64) -> Bool { pausedUntil > now }

    /// - Parameter clockStops: whether the clock does not notice.
    func pause(forHowLong duration: Int64, clockStops: Bool) {
        guard !isDead, !isPaused(world.now) else { return }
        stoppedAt = nil
        pausedUntil = world.now + duration
        // Nothing looks at it in between, so it may go back now and have caught up at the end.
        if clockStops {
            let reading = clock.reading(at: world.now)
            stoppedAt = reading
            clock.step(by: reading - clock.reading(at: pausedUntil), at: world.now)
        }
    }

    /// A clock that stood still goes on from there, also if the pause ends early.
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

    /// The end of the schedule: what refers to each other does so no longer.
    func dismantle() {
        crash()
        tasks = []
    }

    // MARK: What happens on its links

    func noteSent(_ request: NodeRequest) {
        if case .look = request { questionsSent += 1 }
        if case .acquire(let request) = request, !request.names.isEmpty { questionsSent += 1 }
    }

    /// A lease is being extended (`nil`), or has been by a server.
    func noteExtension(_ request: NodeRequest, by server: Int?) {
        guard case .extend(_, let owner, let ttl, _) = request else { return }
        if server == nil, tasks.contains(where: { $0.isRenewedEarly(owner, ttl: ttl) }) {
            world.sometimes.note(.renewedEarly)
        }
        if server == nil { planLateRenewal() }
        for task in tasks { task.extends(owner, by: server) }
    }

    /// A deadline that was calculated wrongly does harm if it is the last one, and somebody waits for the name.
    private func planLateRenewal() {
        renewalDelay = 0
        guard world.mayFail(.lateRenewal, perMille: 500) else { return }
        // What most requests may take.
        renewalDelay = world.network.between(0, 50_000_000)
        world.push(.cutOff, at: world.now + renewalDelay + 5 * world.plan.latency, index)
    }

    func owner(of grant: Grant) -> OwnerID? { origins[grant.id]?.owner }

    /// A grant that comes when the lease is held already is the lease's own.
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
