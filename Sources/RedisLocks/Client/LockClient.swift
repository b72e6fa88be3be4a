import Logging
import Reactor
import Synchronization

/// Suspends tasks while the engine handles their requests, and reports the results to the observer. ``RedisLocks`` and
/// its leases share this object, which closes the connections and stops the thread when the last of them is gone.
final class LockClient: Sendable {
    let engine: LockEngine
    let clock: RuntimeClock
    let configuration: RedisLocks.Configuration
    let prefix: KeyPrefix
    let quorum: Quorum
    let observer: LockObserver
    /// The times for a request that specifies no ttl.
    private let defaultTimes: LockTimes
    private let isShutDown = Atomic(false)
    /// Exists only for the thread sanitizer. The runtime orders the engine's writes before the reads of a resumed task,
    /// but the sanitizer misses that ordering if the answer comes before the task has suspended.
    private let hasAnswered = Atomic(false)

    init(configuration: RedisLocks.Configuration, nodes: Int, logger: Logger?, runtime: LockRuntime) throws(LockError) {
        self.configuration = configuration
        clock = RuntimeClock(
            timers: runtime.timers, on: runtime.reactor, executor: runtime.cancellationExecutor,
            wallTime: runtime.wallClock)
        prefix = try KeyPrefix(configuration.keyPrefix)
        quorum = Quorum(of: nodes)
        defaultTimes = try configuration.terms(names: [], ttl: nil, nodes: nodes).times
        let observer = LockObserver(logger: logger)
        self.observer = observer
        engine = LockEngine(runtime: runtime, configuration: configuration) { observer.post($0) }
    }

    deinit {
        guard !isShutDown.load(ordering: .relaxed) else { return }
        let engine = engine
        let observer = observer
        engine.runtime.reactor.execute {
            engine.assumeIsolated { $0.closeNow() }
            // Finish only now, so that a lease that was dropped together with the client is still reported.
            observer.finish()
        }
        if engine.runtime.endsReactor { engine.runtime.reactor.stop() }
    }

    var now: Instant { engine.runtime.timers.now }
    var hasShutDown: Bool { isShutDown.load(ordering: .relaxed) }

    func shutdown(because cause: ShutdownCause = .requested) async {
        await engine.close(because: cause)
        isShutDown.store(true, ordering: .relaxed)
        observer.finish()
        // The process may exit next. A test bed's clock would run on while a log handler works.
        if !clock.isVirtual {
            await observer.waitUntilLogged(within: configuration.fixedTimers.closingTimeout, on: clock)
        }
        if engine.runtime.endsReactor { await engine.runtime.reactor.stopAndWait() }
    }

    /// Checks the arguments, and builds a request for the current task.
    @inline(never)  // Keeps the async frames of a waiting task small.
    func request(
        _ strings: [String], as mode: LockMode = .exclusive, ttl: Duration?, wait: Wait?, hasBody: Bool,
        maximumNames: Int? = nil
    ) throws(LockError) -> LockRequest {
        guard configuration.takesLocks else {
            throw LockError(
                .misconfigured, "This client takes no locks, because `takesLocks` is false.", names: strings)
        }
        let names = try configuration.names(strings, under: prefix, maximum: maximumNames)
        var terms =
            ttl == nil || ttl == defaultTimes.ttl
            ? LockTerms(names: names, times: defaultTimes)
            : try configuration.terms(names: names, ttl: ttl, nodes: quorum.size)
        try mode.apply(to: &terms, nodes: quorum.size)
        let held = try HeldLocks.names(in: self, besides: names)
        return engine.request(terms, wait: (wait ?? configuration.wait).budget, hasBody: hasBody, holding: held)
    }

    /// Without a wait for the servers, a takeover only has time to ask again after a lost response.
    func request(_ name: String, resuming handle: LockHandle, ttl: Duration?, wait: Wait? = nil, hasBody: Bool)
        throws(LockError) -> LockRequest
    {
        var request = try request([name], ttl: ttl, wait: wait ?? .upTo(configuration.connectTimeout), hasBody: hasBody)
        request.handle = handle
        request.waitsForServers = wait != nil
        return request
    }

    /// Returns how long the nodes would keep the detached lease that has the request's handle.
    func find(_ request: LockRequest, releases: Bool) async throws(LockError) -> Duration {
        try await suspend(as: request.id) { engine.find(request, releases: releases, completion: $0) }.get()
    }

    nonisolated(nonsending) func acquire(_ request: LockRequest) async throws(LockError) -> Lease {
        switch await wait(for: request) {
        case .failed(let error): throw error
        case .granted(let grant):
            guard Task.isCancelled else { return Lease(handle: LeaseHandle(grant, of: self)) }
            // The lease was on its way when the task was cancelled.
            _ = await release(grant, .pipelined)
            let error: LockError = .cancelledWait(request.terms.nameStrings)
            throw request.handle == nil ? error : error.describingHandle(mayBeSpent: true)
        }
    }

    /// Each call that passes the request adds a copy of it to the caller's async frame. If the frames outgrow a task's
    /// slabs of memory, each waiting task takes another kilobyte, so all rare cases share one call.
    private nonisolated(nonsending) func wait(for request: LockRequest) async -> AcquireResult {
        let isPlain: Bool = request.handle == nil && !waitsOutPauses(request) && engine.startDelay.isOver
        guard isPlain, !observer.isTracing else { return await waitInRareCase(for: request) }
        return told(await waitOnce(for: request), of: request)
    }

    @inline(never)
    private nonisolated(nonsending) func waitInRareCase(for request: LockRequest) async -> AcquireResult {
        guard observer.isTracing else { return told(await waitInSteps(for: request), of: request) }
        return await observer.trace(request) { told(await waitInSteps(for: request), of: request) }
    }

    private func told(_ result: AcquireResult, of request: LockRequest) -> AcquireResult {
        observer.tell(result, of: request, on: engine.runtime.timers)
        return result
    }

    private func waitsOutPauses(_ request: LockRequest) -> Bool {
        (configuration.waitsOutPauses || request.waitsOutPauses) && request.longestWait > .zero
    }

    private nonisolated(nonsending) func waitInSteps(for request: LockRequest) async -> AcquireResult {
        guard request.handle == nil else { return await resume(request) }
        let result: AcquireResult =
            waitsOutPauses(request) ? await waitOutPauses(for: request) : await waitOnce(for: request)
        guard case .failed(let error) = result, error.code == .waitTimedOut,
            let lost = engine.startDelay.lostWait(of: request, at: now)
        else { return result }
        return await waitOnce(for: engine.prolonging(request, by: lost))
    }

    @inline(never)
    private func resume(_ request: LockRequest) async -> AcquireResult {
        await Resumption(client: self, request: request).run()
    }

    @inline(never)
    private func waitOutPauses(for request: LockRequest) async -> AcquireResult {
        await PauseTolerantWait(request: request, engine: engine, onPause: configuration.onPause).run(waitOnce)
    }

    nonisolated(nonsending) func waitOnce(for request: LockRequest) async -> AcquireResult {
        if Task.isCancelled { return .failed(.cancelledWait(request.terms.nameStrings)) }
        if let onPosition = request.onPosition { return await wait(for: request, telling: onPosition) }
        return await suspend(as: request.id) { engine.acquire(request, completion: $0) }
    }

    /// The caller's closure must not run on the reactor, so a child task calls it.
    @inline(never)
    private func wait(for request: LockRequest, telling onPosition: @escaping @Sendable (Int) -> Void) async
        -> AcquireResult
    {
        let (positions, continuation) = AsyncStream.makeStream(of: Int.self, bufferingPolicy: .bufferingNewest(1))
        var request = request
        request.onPosition = { continuation.yield($0) }
        return await withDiscardingTaskGroup { group in
            group.addTask { for await position in positions { onPosition(position) } }
            defer { continuation.finish() }
            return await suspend(as: request.id) { engine.acquire(request, completion: $0) }
        }
    }

    func leader(of name: String, _ question: LeaderWatchStateMachine.Question) async throws(LockError) -> Leader? {
        let name = try LockName(name, under: prefix)
        let id = engine.nextID()
        return try await suspend(as: id) { engine.leader(of: name, question, id: id, completion: $0) }.get()
    }

    /// Suspends until the request is answered, and cancels the request if the task is cancelled.
    private nonisolated(nonsending) func suspend<Answer: Sendable>(
        as id: LockRequest.ID, _ ask: (@escaping @Sendable (Answer) -> Void) -> Void
    ) async -> Answer {
        await withTaskCancellationHandler {
            await suspend { answer in
                ask(answer)
                // The handler may have run before there was a waiter to be cancelled.
                if Task.isCancelled { engine.cancel(id) }
            }
        } onCancel: {
            engine.cancel(id)
        }
    }

    func detach(_ grant: Grant, wait: Wait?) async -> DetachResult {
        let result: DetachResult = await suspend { engine.detach(grant, wait: wait?.budget, completion: $0) }
        if case .detached = result, let before = grant.state.deadlineBeforeResume, grant.state.deadline < before {
            observer.log(
                .warning,
                "A detached lock expires sooner than before it was resumed: to prevent that, resume it with a longer `ttl`",
                [
                    "names": .array(grant.state.names.map { .string($0.string) }),
                    "remaining": "\((grant.state.deadline - now).inSeconds)",
                    "instead_of": "\((before - now).inSeconds)",
                ])
        }
        return result
    }

    /// A release cannot be cancelled, and takes a bounded time.
    nonisolated(nonsending) func release(_ grant: Grant, _ mode: ReleaseMode) async -> ReleaseResult {
        // The engine itself reports the result of a pipelined release.
        guard let answer = await suspend({ engine.release(grant, mode, completion: $0) }) else { return .released }
        return observe(answer, of: grant)
    }

    private func observe(_ answer: ReleaseResult, of grant: Grant) -> ReleaseResult {
        var result = answer
        // The engine has forgotten a lease that it ended itself, at its shutdown.
        if result == .notHeld, case .lost(let reason) = grant.state.status(at: now) { result = .lost(reason) }
        observer.released(grant.state.names, result, held: now - grant.began)
        return result
    }

    private nonisolated(nonsending) func suspend<Answer: Sendable>(
        _ ask: (@escaping @Sendable (Answer) -> Void) -> Void
    ) async -> Answer {
        defer { _ = hasAnswered.load(ordering: .acquiring) }
        return await withUnsafeContinuation { continuation in
            ask { answer in
                // Use an exchange, because a store would break the ordering with answers from other threads.
                _ = self.hasAnswered.exchange(true, ordering: .acquiringAndReleasing)
                continuation.resume(returning: answer)
            }
        }
    }
}
