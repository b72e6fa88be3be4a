import Reactor

/// Owns an engine's drivers, and routes events between them. It is created when the engine is first used.
final class EngineSession {
    let context: EngineContext
    let waiters: WaiterDriver
    let tickets: TicketDriver
    let leases: LeaseDriver
    let takeovers: ResumeDriver
    let handles: HandleDriver
    let observers: LeaderWatchDriver

    init(_ context: EngineContext) {
        self.context = context
        leases = LeaseDriver(context)
        tickets = TicketDriver(context, leases: leases)
        waiters = WaiterDriver(context, tickets: tickets, leases: leases)
        takeovers = ResumeDriver(context, leases: leases)
        handles = HandleDriver(context)
        observers = LeaderWatchDriver(context)
        leases.onLoss = { [weak self] in self?.waiters.holderLost($0) }
        context.nodes.onDisconnect = { [weak self] in self?.leases.paceRenewals() }
        context.nodes.onPossibleLoss = { [weak self] in self?.leases.renewAll() }
        context.nodes.onReady = { [weak self] in
            self?.tickets.nodesAreReady()
            self?.waiters.nodesAreReady()
            self?.takeovers.nodesAreReady()
        }
        context.nodes.observe { [weak self] in
            self?.isIdle == false
        } onChange: { [weak self] in
            self?.tickets.told($0, by: $1)
            self?.waiters.told($0, by: $1)
            self?.observers.told($0)
        }
    }

    private var isIdle: Bool {
        waiters.isEmpty && tickets.isEmpty && leases.isEmpty && observers.isEmpty && takeovers.isEmpty
            && handles.isEmpty
    }

    func admit(_ request: LockRequest, completion: @escaping (AcquireResult) -> Void) {
        switch request.terms.kind {
        case .exclusive where request.handle != nil: takeovers.admit(request, completion: completion)
        case .exclusive: waiters.admit(request, completion: completion)
        case .ticket: tickets.admit(request, completion: completion)
        }
    }

    func cancel(_ id: LockRequest.ID) {
        tickets.cancel(id)
        waiters.cancel(id)
        observers.cancel(id)
        takeovers.cancel(id)
        handles.cancel(id)
    }

    /// Returns the result if it is known without waiting for the nodes. Otherwise `later` receives it.
    func release(_ id: LockRequest.ID, later: @escaping (ReleaseResult) -> Void) -> ReleaseResult? {
        guard let terms = leases.terms(of: id) else { return .notHeld }
        if waiters.handOff(from: id, terms) { return .released }
        let known = leases.release(id, later: later)
        // The next acquire goes out behind the release, on the same connections and mostly in the same write.
        waiters.holderReleased(id, names: terms.names)
        return known
    }

    func detach(_ id: LockRequest.ID) -> DetachResult {
        let result = leases.detach(id)
        // The next waiters in line now ask the nodes, which refuse them while the detached lock exists.
        if case .detached = result { waiters.holderLost(id) }
        return result
    }

    /// Repairs the lease first, because nobody does so once it is detached.
    func detach(_ id: LockRequest.ID, repairingUntil end: Instant, completion: @escaping (DetachResult) -> Void) {
        leases.repair(id, until: end) { [self] in
            let rewritable: (holder: LockRequest, owner: OwnerID)? = leases.rewritable(id)
            let result: DetachResult = detach(id)
            guard case .detached = result, let (holder, owner) = rewritable else { return completion(result) }
            replace(owner, of: holder, until: end, completion: completion)
        }
    }

    /// Resumes the lock once to give it another handle. A delayed repair could make the old one work again after its
    /// use.
    private func replace(
        _ owner: OwnerID, of holder: LockRequest, until end: Instant, completion: @escaping (DetachResult) -> Void
    ) {
        var request: LockRequest = holder
        request.handle = LockHandle(of: owner)
        request.waitsForServers = true
        request.expiry = nil
        request.budgetEnd = context.now + context.configuration.connectTimeout
        takeovers.admit(request) { [self] result in
            guard case .failed(let error) = result else {
                return detach(holder.id, repairingUntil: end, completion: completion)
            }
            for node in context.nodes.quorum.nodes {
                context.releases.release(holder.terms, owner: owner, at: node, mayGrantLater: true)
            }
            completion(.failed(error))
        }
    }

    func close(because cause: ShutdownCause) {
        waiters.close(because: cause)
        tickets.close(because: cause)
        observers.close(because: cause)
        takeovers.close(because: cause)
        handles.close(because: cause)
        leases.close()
    }

    /// Call this after ``close(because:)``. Waits for the holders, and then for their releases, which may have to follow a
    /// failover.
    func whenReleased(within grace: Duration, _ completion: @escaping () -> Void) {
        let end: Instant = context.now + grace
        leases.whenEmpty(within: grace) { [self] in
            if !leases.isEmpty { context.report(.leftToExpire(names: leases.names.map(\.string))) }
            context.releases.whenSettled(by: max(end, context.now + .seconds(1)), completion)
        }
    }
}
