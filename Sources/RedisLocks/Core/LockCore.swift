import Logging
import Reactor
import Synchronization

/// What a client and its leases share; the last of them to go closes the connections and stops the thread.
final class LockCore: Sendable {
    let engine: LockEngine
    let configuration: RedisLocks.Configuration
    let nodeCount: Int
    let observer: LockObserver
    private let isShutDown = Mutex(false)
    private let recentNames = RecentNames()
    /// The terms of the last request, but for its names: nearly every request asks for the same ttl.
    private let lastTerms = Mutex<(ttl: Duration?, terms: LockTerms)?>(nil)

    init(configuration: RedisLocks.Configuration, nodes: Int, logger: Logger, runtime: LockRuntime) {
        self.configuration = configuration
        nodeCount = nodes
        let observer = LockObserver(logger: logger)
        self.observer = observer
        engine = LockEngine(
            runtime: runtime,
            settings: EngineSettings(configuration),
            report: { observer.post($0) })
    }

    deinit {
        guard !isShutDown.withLock({ $0 }) else { return }
        let (engine, observer) = (engine, observer)
        engine.runtime.reactor.execute {
            engine.assumeIsolated { $0.closeNow() }
            // Behind the report on a lease that was thrown away together with the client.
            observer.finish()
        }
        if engine.runtime.endsReactor { engine.runtime.reactor.stop() }
    }

    func shutdown() async {
        await engine.close()
        isShutDown.withLock { $0 = true }
        if engine.runtime.endsReactor { await engine.runtime.reactor.stopAndWait() }
        observer.finish()
    }

    // MARK: Acquire, hold, release

    /// Not inlined, so that a task that waits does not keep room for it.
    @inline(never)
    private func terms(names: [LockName], ttl: Duration?) throws(LockError) -> LockTerms {
        if let known = lastTerms.withLock({ $0 }), known.ttl == ttl {
            var terms = known.terms
            terms.names = names
            return terms
        }
        var terms = try configuration.terms(names: names, ttl: ttl, nodes: nodeCount)
        terms.names = []
        let template = terms
        lastTerms.withLock { $0 = (ttl, template) }
        terms.names = names
        return terms
    }

    // Not inlined, like all that does not wait: a task that does would keep room for it, and there may be thousands.

    /// What the current task asks for.
    @inline(never)
    func request(
        _ names: [String], ttl: Duration?, wait: Wait?, hasBody: Bool
    ) throws(LockError) -> Waiter {
        try request(configuration.names(names), ttl: ttl, wait: wait, hasBody: hasBody)
    }

    /// For a single name, which needs no array of strings.
    @inline(never)
    func request(_ name: String, ttl: Duration?, wait: Wait?, hasBody: Bool) throws(LockError) -> Waiter {
        try request(recentNames.name(name), ttl: ttl, wait: wait, hasBody: hasBody)
    }

    private func request(
        _ names: [LockName], ttl: Duration?, wait: Wait?, hasBody: Bool
    ) throws(LockError) -> Waiter {
        let terms = try terms(names: names, ttl: ttl)
        let held = try HeldLocks.names(in: self, besides: terms.names)
        return engine.request(terms, wait: (wait ?? configuration.wait).budget, hasBody: hasBody, holding: held)
    }

    @inline(never)
    func acquire(_ request: Waiter) async throws(LockError) -> Lease {
        let result: AcquireResult
        if observer.isTracing {
            result = await observer.tracing(request, by: engine)
        } else {
            result = await engine.acquire(request)
            observer.tell(result, of: request, by: engine)
        }
        let grant = try grant(in: result)
        // The lease may have been on its way when the task was cancelled.
        if request.isCancelled, grant.claimRelease() { try await giveBack(grant) }
        return Lease(grant: grant)
    }

    @inline(never)
    private func grant(in result: AcquireResult) throws(LockError) -> Grant {
        switch result {
        case .granted(let grant):
            grant.belongs(to: self)
            return grant
        case .failed(let error): throw error
        }
    }

    @inline(never)
    private func giveBack(_ grant: Grant) async throws(LockError) {
        _ = await end(grant, .pipelined)
        throw .cancelledWait(grant.names)
    }

    /// `nil` when somebody else holds it.
    func acquireIfAvailable(_ names: [String], ttl: Duration?) async throws(LockError) -> Lease? {
        do {
            return try await acquire(request(names, ttl: ttl, wait: .zero, hasBody: false))
        } catch  where error.code == .waitTimedOut {
            return nil
        }
    }

    /// Not isolated: the caller's actor is needed for the body alone, so a busy one does not delay the release.
    func withLock(_ request: Waiter, release: ReleaseMode, _ body: LockBody<some Any>, mayBeHeld: Bool) async throws {
        let lease: Lease
        do {
            lease = try await acquire(request)
        } catch {
            if mayBeHeld, error.code == .waitTimedOut { return }
            throw error.asUntyped
        }
        do {
            try await run(under: lease) { try await body.run(under: lease) }
        } catch {
            try await end(lease, release, bodyError: error)
            throw error
        }
        try await end(lease, release, bodyError: nil)
    }

    /// Runs `body` in a child task that is cancelled when the lease is lost.
    private func run(under lease: Lease, _ body: @escaping @Sendable () async throws -> Void) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            group.addTaskOnThisThread {
                try await HeldLocks.run(under: lease, in: self) {
                    try await TaskCanceller.run(
                        cancelledBy: lease.grant.state, on: self.engine.runtime.cancellationExecutor, body)
                }
            }
        }
    }

    /// Throws if the lease was lost. This is not generic, like all that can do without the type of the result.
    private func end(_ lease: Lease, _ mode: ReleaseMode, bodyError: (any Error)?) async throws {
        // A body may release its lease itself; there is nothing left to do then.
        guard lease.grant.claimRelease(), case .lost(let reason) = await end(lease.grant, mode) else { return }
        throw LockError.lostLease(lease.names, reason, bodyError: bodyError.flatMap { besidesLoss($0, of: lease) })
    }

    /// Cancellation is what the loss does to a body, and the body may have noticed the loss itself: neither is an error of its own.
    private func besidesLoss(_ error: any Error, of lease: Lease) -> (any Error)? {
        if error is CancellationError { return nil }
        guard let told = error as? LockError else { return error }
        let isLoss = told.code.leaseLossReason != nil && told.names == lease.names
        return isLoss || told.code == .cancelled ? nil : error
    }

    private func end(_ grant: Grant, _ mode: ReleaseMode) async -> ReleaseResult {
        switch mode {
        case .confirmed: return await release(grant)
        case .pipelined:
            // A later answer is reported by the engine.
            guard let known = await engine.beginRelease(grant) else { return .released }
            return observed(known, of: grant)
        }
    }

    @inline(__always)  // Each frame costs as much as a hundredth of a lock.
    func release(_ grant: Grant) async -> ReleaseResult {
        observed(await engine.release(grant), of: grant)
    }

    private func observed(_ answer: ReleaseResult, of grant: Grant) -> ReleaseResult {
        var result = answer
        // The engine has forgotten a lease that it ended itself, at its shutdown.
        if result == .notHeld, case .lost(let reason) = grant.state.status(at: grant.now) { result = .lost(reason) }
        observer.released(grant.state.names, result, held: grant.held)
        return result
    }
}

extension ThrowingDiscardingTaskGroup {
    /// Begins at once on the thread of the parent, where the runtime can do that: no other thread wakes up for it.
    fileprivate mutating func addTaskOnThisThread(_ body: sending @escaping @isolated(any) () async throws -> Void) {
        #if compiler(>=6.2)
            if #available(macOS 26, iOS 26, watchOS 26, tvOS 26, visionOS 26, *) {
                return addImmediateTask(operation: body)
            }
        #endif
        addTask(operation: body)
    }
}

extension LockError {
    /// Untyped throws say "cancelled" the way the rest of the language does.
    var asUntyped: any Error { code == .cancelled ? CancellationError() : self }
}

extension NodeResponse {
    var failure: NodeFailure? {
        if case .failure(let failure) = self { failure } else { nil }
    }
}

extension NodeReport.Outcome {
    /// The outcome without the node's name.
    var phrase: String {
        String(NodeReport(node: "", outcome: self).description.dropFirst(2))
    }
}
