import Reactor
import Synchronization

/// Where tasks hand their requests over to the reactor. It owns the client's life cycle, and joins waiters and leases.
///
/// Everything between a request and its answer happens on the reactor: fan-out, replies, timers, renewal. Nothing of the
/// user's runs here. A task is answered when the turn's writes are done: who hears of a release that is not waited for,
/// or of a cancelled wait, may end the process.
package actor LockEngine {
    private enum State {
        /// No node has been made.
        case new
        case running(Session)
        /// With the further callers of ``close()``, which must not stop the thread meanwhile.
        case closing(Session, [CheckedContinuation<Void, Never>])
        case closed
    }

    struct Session {
        let context: EngineContext
        let waiters: WaiterDriver
        let tickets: TicketDriver
        let leases: LeaseDriver
        let observers: LeaderWatches
    }

    nonisolated let runtime: LockRuntime
    package nonisolated var unownedExecutor: UnownedSerialExecutor { runtime.reactor.asUnownedSerialExecutor() }

    private nonisolated let configuration: RedisLocks.Configuration
    private let report: @Sendable (EngineEvent) -> Void
    private var state = State.new
    private nonisolated let lastID = Atomic<LockRequest.ID>(0)
    private nonisolated let waiting = Atomic<Int>(0)

    /// `report` is called on the reactor, and must only pass the event on.
    package init(
        runtime: LockRuntime, configuration: RedisLocks.Configuration, report: @escaping @Sendable (EngineEvent) -> Void
    ) {
        self.runtime = runtime
        self.configuration = configuration
        self.report = report
    }

    /// How many requests have not been answered.
    package nonisolated var waiterCount: Int { waiting.load(ordering: .relaxed) }

    // MARK: Requests, from any thread

    nonisolated func nextID() -> LockRequest.ID { lastID.wrappingAdd(1, ordering: .relaxed).newValue }

    package nonisolated func request(
        _ terms: LockTerms, wait: Duration, hasBody: Bool, holding held: [LockName] = []
    ) -> LockRequest {
        let (id, now) = (nextID(), runtime.timers.now)
        return LockRequest(id: id, terms: terms, held: held, started: now, budgetEnd: now + wait, hasBody: hasBody)
    }

    /// Waits for the names and takes them. `completion` is called exactly once.
    package nonisolated func acquire(_ request: LockRequest, completion: @escaping @Sendable (AcquireResult) -> Void) {
        guard waiting.wrappingAdd(1, ordering: .relaxed).newValue <= configuration.maximumWaiters else {
            waiting.wrappingSubtract(1, ordering: .relaxed)
            return completion(.failed(.tooManyWaiters(request.terms.nameStrings, configuration.maximumWaiters)))
        }
        let answer: @Sendable (AcquireResult) -> Void = { [weak self, turns = runtime.turns] result in
            self?.waiting.wrappingSubtract(1, ordering: .relaxed)
            turns.afterTurn { completion(result) }
        }
        enter { engine in
            guard let session = engine.open() else { return answer(.failed(.closedClient(request.terms.nameStrings))) }
            guard request.terms.kind == .exclusive else { return session.tickets.admit(request, completion: answer) }
            session.waiters.admit(request, completion: answer)
        }
    }

    /// `completion` is called exactly once.
    nonisolated func leader(
        of name: LockName, _ question: LeaderWatch.Question, id: LockRequest.ID,
        completion: @escaping @Sendable (LeaderWatch.Answer) -> Void
    ) {
        enter { [turns = runtime.turns] engine in
            guard let session = engine.open() else { return completion(.failure(.closedClient([name.string]))) }
            session.observers.add(id, name, question) { answer in turns.afterTurn { completion(answer) } }
        }
    }

    /// Ends the wait of a request that has been handed in and not been answered.
    package nonisolated func cancel(_ id: LockRequest.ID) {
        enter { engine in
            engine.session?.tickets.cancel(id)
            engine.session?.waiters.cancel(id)
            engine.session?.observers.cancel(id)
        }
    }

    /// Gives the names back, or passes them on, in bounded time.
    ///
    /// A `.pipelined` release is answered when it is written: with `nil` if the nodes' answer will be reported instead.
    package nonisolated func release(
        _ grant: Grant, _ mode: ReleaseMode = .confirmed, completion: @escaping @Sendable (ReleaseResult?) -> Void
    ) {
        enter { [turns = runtime.turns] engine in
            let answer = { (result: ReleaseResult?) in turns.afterTurn { completion(result) } }
            guard mode == .pipelined else {
                if let known = engine.release(grant.id, later: answer) { answer(known) }
                return
            }
            let (held, report) = (engine.runtime.timers.now - grant.began, engine.report)
            let known = engine.release(grant.id) { [tellsOfSuccess = engine.runtime.tellsOfSuccess] result in
                if result != .released || tellsOfSuccess { report(.released(grant.state.names, result, held: held)) }
            }
            answer(known)
        }
    }

    /// The holder threw its lease away: release it, and say so, for that is a mistake in the program.
    nonisolated func abandon(_ grant: Grant) {
        enter { engine in
            if grant.state.status(at: engine.runtime.timers.now) == .held {
                engine.report(.leaseAbandoned(names: grant.state.names.map(\.string)))
            }
            _ = engine.release(grant.id) { _ in }
        }
    }

    private nonisolated func enter(_ work: @escaping @Sendable (isolated LockEngine) -> Void) {
        runtime.turns.execute { self.assumeIsolated(work) }
    }

    /// Returns the result if no node is waited for; otherwise `later` gets it.
    private func release(_ id: LockRequest.ID, later: @escaping (ReleaseResult) -> Void) -> ReleaseResult? {
        guard let session, let terms = session.leases.terms(of: id) else { return .notHeld }
        let (waiters, leases) = (session.waiters, session.leases)
        if leases.mayHandOff(id), waiters.handOff(from: id, terms, grant: { leases.handOff(from: id, to: $0) }) {
            return .released
        }
        let known = leases.release(id, later: later)
        // The next acquire goes out behind the release, on the same connections and mostly in the same write.
        waiters.holderReleased(id, names: terms.names)
        return known
    }

    // MARK: The nodes, for operators

    /// Runs `ask`, which must answer once; `nil` when the client is closing.
    func withNodes<Value: Sendable>(_ ask: @Sendable (NodeGroup, @escaping (Value) -> Void) -> Void) async -> Value? {
        guard let nodes = open()?.context.nodes else { return nil }
        return await withCheckedContinuation { continuation in ask(nodes) { continuation.resume(returning: $0) } }
    }

    /// The lease is not passed on any more. Returns its terms if it is held.
    func discardTokens(of id: LockRequest.ID) -> LockTerms? { session?.leases.discardTokens(of: id) }

    /// The lease under which a task of this process has the name now, if one has it.
    package func lease(of name: LockName) -> (state: LeaseState, owner: OwnerID)? {
        session?.leases.held(on: name)
    }

    /// For a test bed that gets a second client.
    package func expectRivals() { open()?.waiters.expectRivals() }

    // MARK: Life cycle

    var session: Session? {
        switch state {
        case .running(let session), .closing(let session, _): session
        case .new, .closed: nil
        }
    }

    /// `nil` when no new requests are taken.
    private func open() -> Session? {
        switch state {
        case .running(let session): return session
        case .closing, .closed: return nil
        case .new: break
        }
        let context = EngineContext(runtime, configuration, report: report)
        let leases = LeaseDriver(context)
        let tickets = TicketDriver(context, grant: leases.add)
        let waiters = WaiterDriver(context, tickets: tickets, grant: leases.add)
        let observers = LeaderWatches(context)
        leases.onLoss = { [weak waiters] in waiters?.holderLost($0) }
        context.nodes.onReady = { [weak waiters, weak tickets] in
            tickets?.nodesAreReady()
            waiters?.nodesAreReady()
        }
        context.nodes.observe { [weak waiters, weak tickets, weak leases, weak observers] in
            [waiters?.isEmpty, tickets?.isEmpty, leases?.isEmpty, observers?.isEmpty].contains(false)
        } onChange: { [weak waiters, weak tickets, weak observers] in
            tickets?.told($0, by: $1)
            waiters?.told($0, by: $1)
            observers?.told($0)
        }
        state = .running(
            Session(context: context, waiters: waiters, tickets: tickets, leases: leases, observers: observers))
        return session
    }

    /// Refuses new requests, ends what is held, and closes the connections when all of it has been said.
    ///
    /// Bodies are cancelled and given ``RedisLocks/Configuration/shutdownGrace`` to end. The keys of those that do not
    /// are left to expire, because the body may still be working under them.
    package func close() async {
        if case .closing(let session, let callers) = state {
            return await withCheckedContinuation { state = .closing(session, callers + [$0]) }
        }
        if let session = beginClosing() {
            await withCheckedContinuation { session.leases.whenEmpty(within: configuration.shutdownGrace, $0.resume) }
            let deadline = runtime.timers.now + .seconds(1)
            await withCheckedContinuation { session.context.nodes.close(deadline: deadline, completion: $0.resume) }
        }
        if case .closing(_, let callers) = state { for caller in callers { caller.resume() } }
        state = .closed
    }

    /// Like ``close()``, for an owner that cannot wait: what can be sent in this turn is sent.
    func closeNow() {
        if case .closing = state { return }
        beginClosing()?.context.nodes.close(deadline: runtime.timers.now + .milliseconds(100)) {}
        state = .closed
    }

    private func beginClosing() -> Session? {
        guard case .running(let session) = state else { return nil }
        state = .closing(session, [])
        session.waiters.close()
        session.tickets.close()
        session.observers.close()
        session.leases.close()
        return session
    }
}
