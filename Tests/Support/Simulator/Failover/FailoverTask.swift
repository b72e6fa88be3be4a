import HistoryChecking
import Reactor
import RedisLocks

/// Takes locks, holds them and gives them back, and writes down what it is told, by true time.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class FailoverTask: @unchecked Sendable {
    /// What a task does. Times in nanoseconds.
    struct Habit {
        /// One of these each time.
        var names: [[LockName]]
        var wait: ClosedRange<Int64>
        var hold: ClosedRange<Int64>
        var repeats = true
        /// One of these each time; none for plain locks only. With modes, tasks also detach and resume leases.
        var modes: [LockMode] = []
        /// Whether its ttl is `maximumTTL`.
        var isLong: Bool = false
    }

    /// Of all tasks.
    final class Log {
        var history = LockHistory()
        var handles: SimulatedHandles = SimulatedHandles()
        /// When the acquire began that a grant goes back to, by process and grant.
        var origins: [SIMD2<UInt64>: Int64] = [:]
    }

    private(set) var isDone = false
    /// The last one.
    private(set) var operation = 0

    private let label: String
    private let host: ClientHost
    private let engine: LockEngine
    private let habit: Habit
    private let log: Log
    private var terms: LockTerms
    private var isStopped = false
    private var held: (grant: Grant, timer: Int32)?

    private var loop: EventLoop { host.loop }
    /// Whether it has a lease that is valid by its own clock.
    var isHolding: Bool { held?.grant.state.status(at: host.now) == .held }

    init(_ label: String, on host: ClientHost, _ engine: LockEngine, terms: LockTerms, habit: Habit, log: Log) {
        self.label = label
        self.host = host
        self.engine = engine
        self.terms = terms
        self.habit = habit
        self.log = log
    }

    func begin() {
        guard !isStopped else { return isDone = true }
        let delivery = habit.modes.isEmpty ? nil : log.handles.next()
        self.terms = self.terms.with(names: delivery.map { [$0.name] } ?? loop.random.pick(habit.names))
        let terms =
            habit.modes.isEmpty || delivery != nil
            ? self.terms : self.terms.with(loop.random.pick(habit.modes), nodes: 1)
        var request = engine.request(terms, wait: .nanoseconds(draw(habit.wait)), hasBody: false)
        request.handle = delivery?.handle
        request.waitsForServers = delivery != nil && loop.random.chance(700)
        if delivery != nil, loop.random.chance(300) { return engine.find(request, releases: true) { _ in self.rest() } }
        operation = log.history.operations.count
        log.history.operations.append(
            LockOperation(id: operation, client: label, names: terms.nameStrings, invoked: loop.now))
        log.history.operations[operation].share = terms.share
        engine.acquire(request) { [self] result in
            log.history.operations[operation].returned = loop.now
            switch result {
            case .granted(let grant): hold(grant)
            case .failed:
                log.history.operations[operation].outcome = .refused
                rest()
            }
        }
    }

    /// It releases what it holds, and asks for nothing more.
    func stop() {
        isStopped = true
        release()
    }

    private func hold(_ grant: Grant) {
        let (id, process) = (operation, UInt64(host.host))
        loop.log("\(label) holds \(terms.nameStrings) by operation \(id): \(grant.state.token)")
        let origin = grant.predecessor.flatMap { log.origins[SIMD2(process, $0)] }
        log.origins[SIMD2(process, grant.id)] = origin ?? log.history.operations[id].invoked
        log.history.operations[id].leaseInvoked = origin
        log.history.operations[id].outcome = .granted(token: grant.state.token)
        log.history.operations[id].deadline = host.trueTime(of: grant.state.deadline)
        _ = grant.state.addObserver { [weak self] in self?.observe($0, of: id) }
        held = (grant, loop.schedule(at: loop.now + (isStopped ? 0 : draw(habit.hold)), release))
    }

    private func observe(_ event: LeaseEvent?, of id: Int) {
        switch event {
        case .renewed(let deadline): log.history.operations[id].deadline = host.trueTime(of: Instant(deadline))
        case .lost:
            loop.log("\(label) has lost operation \(id)")
            log.history.operations[id].ended = loop.now
        default: break
        }
    }

    private func release() {
        guard let (grant, timer) = held.take() else { return }
        loop.cancel(timer)
        log.history.operations[operation].releaseInvoked = loop.now
        guard !habit.modes.isEmpty, !isStopped, loop.random.chance(400) else { return release(grant) }
        engine.detach(grant) { [self] result in
            guard case .detached(let handle) = result else { return release(grant) }
            log.handles.post(handle, of: terms.names[0])
            rest()
        }
    }

    private func release(_ grant: Grant) {
        engine.release(grant) { [self] result in
            if result == .released { log.history.operations[operation].releaseReturned = loop.now }
            rest()
        }
    }

    private func rest() {
        if !habit.repeats { isStopped = true }
        loop.schedule(at: loop.now + draw(0...Int64.ms(150)), begin)
    }

    private func draw(_ range: ClosedRange<Int64>) -> Int64 { loop.random.between(range.lowerBound, range.upperBound) }
}
