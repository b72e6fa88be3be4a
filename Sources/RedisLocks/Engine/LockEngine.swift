import Reactor
import Synchronization

/// Passes the tasks' requests to the reactor, and owns the client's life cycle.
///
/// Everything between a request and its answer happens on the reactor: fan-out, replies, timers, renewal. No user code
/// runs here. A task is answered only after the iteration's writes are done, because it may exit the process right after a
/// pipelined release or a cancelled wait.
package actor LockEngine {
    private enum State {
        /// The nodes have not been created yet.
        case new
        case running(EngineSession)
        /// The continuations are further callers of ``close()``. They wait, so that they do not stop the thread early.
        case closing(EngineSession, [CheckedContinuation<Void, Never>])
        case closed
    }

    /// What a task hands over to the reactor.
    private enum Job {
        case acquire(LockRequest, @Sendable (AcquireResult) -> Void)
        case release(LockRequest.ID, LeaseState, began: Instant, ReleaseMode, @Sendable (ReleaseResult?) -> Void)
        case abandon(LockRequest.ID, LeaseState)
        case detach(LockRequest.ID, wait: Duration?, @Sendable (DetachResult) -> Void)
        case find(LockRequest, releases: Bool, @Sendable (HandleResult) -> Void)
        case leader(
            LockName, LeaderWatchStateMachine.Question, LockRequest.ID,
            @Sendable (LeaderWatchStateMachine.Answer) -> Void)
        case cancel(LockRequest.ID)
    }

    /// A class of its own, so that a waiting request does not keep the engine alive.
    private final class Counter: Sendable {
        let count: Atomic<Int> = Atomic(0)
    }

    nonisolated let runtime: LockRuntime
    nonisolated let startDelay: StartDelay = StartDelay()
    package nonisolated var unownedExecutor: UnownedSerialExecutor { runtime.reactor.asUnownedSerialExecutor() }

    private nonisolated let configuration: RedisLocks.Configuration
    private let report: @Sendable (EngineEvent) -> Void
    private var state = State.new
    private nonisolated let lastID = Atomic<LockRequest.ID>(0)
    private nonisolated let waiting: Counter = Counter()
    private nonisolated let firstCause = OutlinedMutex<ShutdownCause?>(nil)

    /// `report` is called on the reactor, and must only pass the event on.
    package init(
        runtime: LockRuntime, configuration: RedisLocks.Configuration, report: @escaping @Sendable (EngineEvent) -> Void
    ) {
        self.runtime = runtime
        self.configuration = configuration
        self.report = report
    }

    /// How many requests have not been answered.
    package nonisolated var waiterCount: Int { waiting.count.load(ordering: .relaxed) }

    /// Why the engine has closed. It has no meaning while the engine is open.
    nonisolated var shutdownCause: ShutdownCause { firstCause.withLock { $0 } ?? .requested }

    // MARK: Requests, from any thread

    nonisolated func nextID() -> LockRequest.ID { lastID.wrappingAdd(1, ordering: .relaxed).newValue }

    package nonisolated func request(
        _ terms: LockTerms, wait: Duration, hasBody: Bool, holding held: [LockName] = []
    ) -> LockRequest {
        let id = nextID()
        let now = runtime.timers.now
        return LockRequest(id: id, terms: terms, held: held, started: now, budgetEnd: now + wait, hasBody: hasBody)
    }

    /// Waits for the names and takes them. `completion` is called exactly once.
    package nonisolated func acquire(_ request: LockRequest, completion: @escaping @Sendable (AcquireResult) -> Void) {
        guard waiting.count.wrappingAdd(1, ordering: .relaxed).newValue <= configuration.maximumWaiters else {
            waiting.count.wrappingSubtract(1, ordering: .relaxed)
            return completion(.failed(.tooManyWaiters(request.terms.nameStrings, configuration.maximumWaiters)))
        }
        submit(.acquire(request, completion))
    }

    /// `completion` is called exactly once.
    nonisolated func leader(
        of name: LockName, _ question: LeaderWatchStateMachine.Question, id: LockRequest.ID,
        completion: @escaping @Sendable (LeaderWatchStateMachine.Answer) -> Void
    ) {
        submit(.leader(name, question, id, completion))
    }

    /// Cancels a request that was submitted and has not been answered yet.
    package nonisolated func cancel(_ id: LockRequest.ID) { submit(.cancel(id)) }

    /// Releases the lease or hands it off, in bounded time.
    ///
    /// A `.pipelined` release completes as soon as it is written. Its result is `nil` if the nodes' answer is
    /// outstanding, and will go to `report` instead.
    package nonisolated func release(
        _ grant: Grant, _ mode: ReleaseMode = .confirmed, completion: @escaping @Sendable (ReleaseResult?) -> Void
    ) {
        submit(.release(grant.id, grant.state, began: grant.began, mode, completion))
    }

    /// Ends the lease in this process, after repairing it for up to `wait`. If `wait` is `nil`, nothing is sent.
    package nonisolated func detach(
        _ grant: Grant, wait: Duration? = nil, completion: @escaping @Sendable (DetachResult) -> Void
    ) {
        submit(.detach(grant.id, wait: wait, completion))
    }

    /// Finds the detached lease that has the request's handle, and may release it. `completion` is called exactly once.
    package nonisolated func find(
        _ request: LockRequest, releases: Bool, completion: @escaping @Sendable (HandleResult) -> Void
    ) {
        submit(.find(request, releases: releases, completion))
    }

    /// Releases a lease whose last reference was dropped, and logs that.
    nonisolated func abandon(_ grant: Grant) { submit(.abandon(grant.id, grant.state)) }

    private nonisolated func submit(_ job: Job) {
        runtime.jobs.execute { self.assumeIsolated { $0.run(job) } }
    }

    // MARK: On the reactor

    private func run(_ job: Job) {
        let jobs = runtime.jobs
        switch job {
        case .acquire(let request, let completion):
            let endWait: (() -> Void)? = observeWait(for: request.terms.names)
            let answer = { [waiting] (result: AcquireResult) in
                endWait?()
                waiting.count.wrappingSubtract(1, ordering: .relaxed)
                jobs.afterIteration { completion(result) }
            }
            guard let session = open() else {
                return answer(.failed(shutdownCause.error(for: request.terms.nameStrings)))
            }
            session.admit(request, completion: answer)
        case .release(let id, let lease, _, .confirmed, let completion):
            let endWait: (() -> Void)? = observeWait(for: lease.names)
            let answer = { (result: ReleaseResult) in
                endWait?()
                jobs.afterIteration { completion(result) }
            }
            guard let session else { return answer(.notHeld) }
            if let known = session.release(id, later: answer) { answer(known) }
        case .release(let id, let lease, let began, .pipelined, let completion):
            let known = releaseUnawaited(id, names: lease.names, held: runtime.timers.now - began)
            jobs.afterIteration { completion(known) }
        case .abandon(let id, let lease):
            if lease.status(at: runtime.timers.now) == .held {
                report(.leaseAbandoned(names: lease.names.map(\.string)))
            }
            _ = session?.release(id) { _ in }
        case .detach(let id, let wait, let completion):
            let answer = { (result: DetachResult) in jobs.afterIteration { completion(result) } }
            guard let session, let wait else { return answer(session?.detach(id) ?? .ended) }
            session.detach(id, repairingUntil: runtime.timers.now + wait, completion: answer)
        case .find(let request, let releases, let completion):
            guard let session = open() else {
                return completion(.failure(shutdownCause.error(for: request.terms.nameStrings)))
            }
            let endWait: (() -> Void)? = observeWait(for: request.terms.names)
            session.handles.admit(request, releases: releases) { result in
                endWait?()
                jobs.afterIteration { completion(result) }
            }
        case .leader(let name, let question, let id, let completion):
            guard let session = open() else { return completion(.failure(shutdownCause.error(for: [name.string]))) }
            session.observers.add(id, name, question) { answer in jobs.afterIteration { completion(answer) } }
        case .cancel(let id): session?.cancel(id)
        }
    }

    private func observeWait(for names: [LockName]) -> (() -> Void)? {
        guard let observer = runtime.waitObserver, let name = names.first else { return nil }
        return observer.waitBegan(for: name)
    }

    /// Returns the result if it is known without waiting for the nodes. Otherwise it is reported later.
    private func releaseUnawaited(_ id: LockRequest.ID, names: [LockName], held: Duration) -> ReleaseResult? {
        guard let session else { return .notHeld }
        return session.release(id) { [report, tellsOfSuccess = runtime.tellsOfSuccess] result in
            if result != .released || tellsOfSuccess { report(.released(names, result, held: held)) }
        }
    }

    // MARK: The nodes, for operators

    /// Runs `ask`, which must call its callback exactly once. Returns `nil` if the client is closed, and by default also
    /// while it is closing.
    func withNodes<Value: Sendable>(
        whileClosing: Bool = false, _ ask: @Sendable (NodeGroup, @escaping (Value) -> Void) -> Void
    ) async -> Value? {
        guard let nodes = (whileClosing ? open() ?? session : open())?.context.nodes else { return nil }
        return await withCheckedContinuation { continuation in ask(nodes) { continuation.resume(returning: $0) } }
    }

    /// Prevents further hand-offs of the lease. Returns its terms if it is held.
    func discardTokens(of id: LockRequest.ID) -> LockTerms? { session?.leases.discardTokens(of: id) }

    /// The lease under which a task of this process has the name now, if one has it.
    package func lease(of name: LockName) -> (state: LeaseState, owner: OwnerID)? {
        session?.leases.held(on: name)
    }

    /// Tells the engine that other clients may compete with it. A test bed calls this when it gets a second client.
    package func expectRivals() { open()?.waiters.expectRivals() }

    // MARK: Life cycle

    var session: EngineSession? {
        switch state {
        case .running(let session), .closing(let session, _): session
        case .new, .closed: nil
        }
    }

    /// Returns the session, which is created on first use; `nil` if the engine is closing or closed.
    private func open() -> EngineSession? {
        switch state {
        case .running(let session): return session
        case .closing, .closed: return nil
        case .new: break
        }
        state = .running(EngineSession(EngineContext(runtime, configuration, startDelay: startDelay, report: report)))
        return session
    }

    /// Refuses new requests, ends all leases, and closes the connections after the releases have been sent.
    ///
    /// Holders get ``RedisLocks/Configuration/shutdownGrace`` to release their leases. The keys of those that do not are
    /// left to expire, because they may still be working.
    ///
    /// - Parameter cause: what the errors of later requests say. Only that of the first call counts.
    package func close(because cause: ShutdownCause = .requested) async {
        firstCause.withLock { $0 = $0 ?? cause }
        if case .closing(let session, let callers) = state {
            return await withCheckedContinuation { state = .closing(session, callers + [$0]) }
        }
        if beginClosing() != nil {
            // The session lasts until the state changes below. Swift 6.2 reports a data race if both closures capture it.
            let endWait: (() -> Void)? = observeWait(for: session?.leases.names ?? [])
            await withCheckedContinuation { session?.whenReleased(within: configuration.shutdownGrace, $0.resume) }
            endWait?()
            let timeout: Duration = configuration.fixedTimers.closingTimeout
            await withCheckedContinuation {
                session?.context.nodes.writeBack(within: timeout, completion: $0.resume)
            }
            let deadline = runtime.timers.now + timeout
            await withCheckedContinuation { session?.context.nodes.close(deadline: deadline, completion: $0.resume) }
        }
        if case .closing(_, let callers) = state { for caller in callers { caller.resume() } }
        state = .closed
    }

    /// Like ``close()``, for a caller that cannot wait. It sends what it can in this iteration of the reactor.
    func closeNow() {
        if case .closing = state { return }
        beginClosing()?.context.nodes.close(deadline: runtime.timers.now + .milliseconds(100)) {}
        state = .closed
    }

    private func beginClosing() -> EngineSession? {
        guard case .running(let session) = state else { return nil }
        state = .closing(session, [])
        session.close(because: shutdownCause)
        return session
    }
}
