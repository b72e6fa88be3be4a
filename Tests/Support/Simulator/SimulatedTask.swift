import HistoryChecking
import Reactor
import RedisLocks

/// A task of a client. It repeatedly acquires a lock, works while holding it, and releases it.
///
/// It checks its lease's status before each effect, as the manual advises. Its requests to the store may still arrive
/// late.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class SimulatedTask: @unchecked Sendable {
    private enum Phase {
        case idle, asking, working, windingDown, releasing, done
    }

    let client: SimulatedClient
    let index: Int
    var world: Simulation { client.world }
    private var phase = Phase.idle
    private var operationsLeft: Int
    /// Incrementing this invalidates the steps that were scheduled earlier.
    private var step: UInt32 = 0

    /// The index of the current operation in the history.
    private(set) var operation = -1
    private var terms: LockTerms
    var names: [LockName] { terms.names }
    private(set) var token: Int64 = 0
    private var waiter: UInt64 = 0
    private var lease: LeaseState?
    private var grant: Grant?
    private var owner: OwnerID?
    private var holdUntil: Int64 = 0
    private var renewals = 0
    /// A bit for each server that has extended the lease since the last extension was sent.
    private var extendedBy: UInt32 = 0
    /// When the task got the names. Like the deadline, this is by the client's clock.
    private var heldSince: Int64 = 0
    private var deadline: Int64 = 0
    private var raw: RawAttempt?
    private var isLast = false
    private var use: HandleChecker.Use?

    init(client: SimulatedClient, index: Int) {
        self.client = client
        self.index = index
        operationsLeft = client.world.plan.operationsPerTask
        terms = client.world.plan.terms[0]
    }

    // MARK: Steps

    func start() {
        phase = .idle
        planNext()
    }

    private func planNext() {
        if world.plan.isHerd {
            let next = (world.now / pace + 1) * pace - world.now
            return plan(after: next + client.random.between(0, world.plan.latency * 2))
        }
        plan(after: client.random.chance(300) ? 0 : client.random.between(0, pace * 2))
    }

    /// The usual time between two operations.
    private var pace: Int64 { world.plan.horizon / Int64(4 * world.plan.operationsPerTask) }

    private func plan(after delay: Int64) {
        step &+= 1
        world.push(.act, at: world.now + delay, client.index, Int32(index), 0, step)
    }

    /// Returns `false` if another step has been scheduled since.
    func act(_ step: UInt32) -> Bool {
        guard step == self.step else { return false }
        switch phase {
        case .idle: begin()
        case .working, .windingDown: work()
        case .asking, .releasing, .done: return false
        }
        return true
    }

    private func begin() {
        guard world.isTooShort || (operationsLeft > 0 && !world.isHealed) else {
            phase = .done
            return
        }
        operationsLeft -= 1
        let isHasty = world.plan.isTokenStorm || client.random.chance(150)
        let wait = isHasty ? 0 : client.random.between(0, world.plan.catalogue.maximumTTL)
        if !client.plan.isRaw, let (name, handle) = world.handles.next() {
            return deliver(handle, of: name, wait: wait)
        }
        ask(world.randomNames(&client.random), terms: client.random.pick(world.plan.terms), wait: wait)
    }

    private func deliver(_ handle: LockHandle, of name: LockName, wait: Int64) {
        let terms = client.random.pick(world.plan.terms).with(names: [name])
        let isRelease = client.random.chance(350)
        // A resume gives the lock its own ttl, and the clocks may run fast.
        let patience = world.now + min(wait, terms.times.ttl.nanoseconds) * 9 / 10
        let use = world.handleChecker.begin(
            with: handle, isRelease: isRelease, patience: isRelease || client.random.chance(700) ? patience : nil)
        guard isRelease, let engine = client.engine else { return ask([name], terms: terms, wait: wait, resuming: use) }
        phase = .releasing
        var request = engine.request(terms, wait: .nanoseconds(wait), hasBody: false)
        request.handle = handle
        engine.find(request, releases: true) { [self] result in
            switch result {
            case .success: world.handleChecker.succeed(use)
            case .failure(let error): world.handleChecker.fail(use, with: error)
            }
            rest()
        }
    }

    /// Starts a final operation after all faults have ended. A task that waits long enough must get the lock.
    func beginLast(_ names: [LockName], wait: Int64) {
        isLast = true
        phase = .idle
        ask(names, terms: world.plan.catalogue.terms[0], wait: wait)
    }

    var isDone: Bool { phase == .done || phase == .idle }

    private func ask(_ names: [LockName], terms: LockTerms, wait: Int64, resuming use: HandleChecker.Use? = nil) {
        self.use = use
        var terms = terms
        terms = terms.with(names: names)
        if world.plan.hasModes, !client.plan.isRaw, use == nil {
            terms = terms.with(client.random.pick(LockMode.mixed), nodes: world.servers.count)
        }
        self.terms = terms
        phase = .asking
        (lease, raw, renewals) = (nil, nil, 0)
        operation = world.begin(client: client, terms)
        if client.plan.isRaw {
            let raw = RawAttempt(self, terms)
            self.raw = raw
            return raw.start()
        }
        let id = operation
        let hasBody = client.random.chance(500)
        let completion: @Sendable (AcquireResult) -> Void = { [self] in answered($0, id) }
        waiter = client.acquire(
            terms, wait: .nanoseconds(wait), hasBody: hasBody, resuming: use, completion: completion)
        if phase == .asking, !isLast, world.plan.faults.has(.cancellation), client.random.chance(200) {
            let moment = world.now + client.random.between(0, 20 * world.plan.latency)
            world.push(.cancel, at: moment, client.index, Int32(index), 0, UInt32(id))
        }
    }

    func cancel(_ operation: Int) {
        guard phase == .asking, operation == self.operation else { return }
        client.engine?.cancel(waiter)
    }

    // MARK: Granted or not

    private func answered(_ result: AcquireResult, _ id: Int) {
        guard id == operation else { return }
        switch result {
        case .failed(let error):
            if let use { world.handleChecker.fail(use, with: error) }
            world.refused(id, error, isLast: isLast)
            rest()
        case .granted(let grant):
            world.granted(grant)
            if let use { world.handleChecker.succeed(use) }
            client.noteLease(grant, of: id)
            self.grant = grant
            hold(grant.state)
        }
    }

    private func rest() {
        phase = .idle
        (lease, raw) = (nil, nil)
        planNext()
    }

    private func hold(_ state: LeaseState) {
        phase = .working
        lease = state
        token = state.token
        owner = grant.flatMap(client.owner)
        if world.plan.hasModes, let owner { world.handleChecker.grant(to: owner) }
        deadline = SimulationTime.nanoseconds(state.deadline)
        world.grant(operation, token: token, deadline: client.clock.instant(of: deadline))
        checkDeadline(isNew: true)
        watch(state, operation)
        let ttl = world.plan.catalogue.maximumTTL
        let isLong = client.random.chance(world.plan.faults.has(.lateRenewal) ? 800 : 200)
        holdUntil =
            isLast || world.plan.isTokenStorm
            ? world.now : world.now + client.random.between(0, isLong ? ttl * 2 : ttl / 3)
        workOrWait()
    }

    private func watch(_ state: LeaseState, _ id: Int) {
        _ = state.addObserver { [self] event in
            switch event {
            case .renewed(let deadline): renewed(id, SimulationTime.nanoseconds(Instant(deadline)))
            case .lost: world.ended(id)
            default: break
            }
        }
    }

    private func renewed(_ id: Int, _ deadline: Int64) {
        guard id == operation else { return }
        renewals += 1
        if extendedBy.nonzeroBitCount < world.plan.majority { world.renewedWithoutMajority(id) }
        if client.clock.reading(at: world.now) > self.deadline { world.resurrected(id) }
        self.deadline = deadline
        world.renew(id, deadline: client.clock.instant(of: deadline))
        checkDeadline(isNew: false)
    }

    private func checkDeadline(isNew: Bool) {
        if isNew { heldSince = client.clock.reading(at: world.now) }
        let tenure = SimulatedTenure(
            operation: operation, client: client, terms: terms, owner: raw?.owner ?? owner, start: heldSince,
            deadline: deadline)
        world.check(tenure, isNew: isNew)
    }

    func extends(_ owner: OwnerID, by server: Int?) {
        guard self.owner == owner else { return }
        if let server { extendedBy |= 1 << UInt32(server) } else { extendedBy = 0 }
    }

    func justHeld(_ owner: OwnerID) -> Bool {
        phase == .working && renewals == 0 && self.owner == owner
    }

    /// Whether this is the lease's first renewal, and comes long before a third of the ttl (in ms) has passed.
    func isRenewedEarly(_ owner: OwnerID, ttl: Int64) -> Bool {
        guard justHeld(owner) else { return false }
        return deadline - client.clock.reading(at: world.now) > ttl * 1_000_000 / 4 * 3
    }

    // MARK: Working

    private var isHeld: Bool {
        if let lease { return lease.status(at: client.now) == .held }
        return client.clock.reading(at: world.now) < deadline
    }

    private func work() {
        guard isHeld else { return notHeld() }
        world.seenHeld(operation)
        if phase == .windingDown { world.resurrected(operation) }
        if world.now >= holdUntil || world.isHealed { return release() }
        // The store has a single fence, with which holders who share a name would lock each other out.
        if terms.share == .whole, client.random.chance(600) { world.askStore(.claim, self) } else { workOrWait() }
    }

    private func workOrWait() {
        let left = max(0, holdUntil - world.now)
        plan(after: min(client.random.between(0, max(left, world.plan.latency * 4)), left))
    }

    /// Continues the sequence of claim, read and write, and checks the lease before each step.
    func storeAnswered(_ request: StoreRequest) {
        guard request.operation == operation, phase == .working else { return }
        guard isHeld else { return notHeld() }
        world.seenHeld(operation)
        guard request.isAccepted else { return workOrWait() }
        switch request.kind {
        case .claim: world.askStore(.read, self)
        case .read: world.askStore(.write, self, value: request.value + 1)
        case .write: workOrWait()
        }
    }

    /// The task works on for a moment, to check that a lost lease is never reported as held again.
    private func notHeld() {
        world.ended(operation)
        guard phase == .working else { return release() }
        phase = .windingDown
        if renewals > 0 { world.sometimes.note(.lostAfterExtension) }
        plan(after: client.random.between(0, world.plan.catalogue.maximumTTL / 4))
    }

    private func release() {
        phase = .releasing
        let id = operation
        world.releasing(id)
        if let raw {
            if isHeld { world.handOff(id, tokens: raw.others) }
            raw.release()
            return rest()
        }
        guard let grant else { return }
        guard world.plan.hasModes, !world.isHealed, client.random.chance(600) else { return release(grant, of: id) }
        let wait: Duration? =
            client.random.chance(700)
            ? .nanoseconds(client.random.between(0, world.plan.catalogue.maximumTTL / 2)) : nil
        client.engine?.detach(grant, wait: wait) { [self, name = names[0]] result in
            guard case .detached(let handle) = result else { return release(grant, of: id) }
            world.handles.post(handle, of: name)
            world.handleChecker.detach(
                handle, of: name, deadline: client.clock.instant(of: deadline), isRepaired: wait != nil)
            if id == operation { rest() }
        }
    }

    private func release(_ grant: Grant, of id: Int) {
        client.engine?.release(grant) { [self] result in
            if result == .released { world.released(id) }
            if id == operation { rest() }
        }
    }

    // MARK: Without an engine

    /// A raw attempt was granted a block. Its first token is used now, and the others later in the same lease.
    func rawGranted(first: Int64, deadline: Int64) {
        phase = .working
        token = first
        self.deadline = deadline
        world.grant(operation, token: first, deadline: client.clock.instant(of: deadline))
        checkDeadline(isNew: true)
        holdUntil = world.now + client.random.between(0, world.plan.catalogue.maximumTTL / 2)
        workOrWait()
    }

    func rawRefused() {
        world.refused(operation)
        rest()
    }

    func processDied() {
        if phase != .done, operation >= 0 { world.processDied(operation) }
        (lease, grant, raw, owner) = (nil, nil, nil, nil)
        step &+= 1
        phase = .idle
        operation = -1
    }
}
