/// The drivers of an engine that has been used, and what they tell one another.
final class EngineSession {
    let context: EngineContext
    let waiters: WaiterDriver
    let tickets: TicketDriver
    let leases: LeaseDriver
    let takeovers: ResumeDriver
    let observers: LeaderWatchDriver

    init(_ context: EngineContext) {
        self.context = context
        leases = LeaseDriver(context)
        tickets = TicketDriver(context, leases: leases)
        waiters = WaiterDriver(context, tickets: tickets, leases: leases)
        takeovers = ResumeDriver(context, leases: leases)
        observers = LeaderWatchDriver(context)
        leases.onLoss = { [weak self] in self?.waiters.holderLost($0) }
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
    }

    /// Returns the result if no node is waited for; otherwise `later` gets it.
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
        // Those next in line ask the nodes, which refuse them.
        if case .detached = result { waiters.holderLost(id) }
        return result
    }

    func close() {
        waiters.close()
        tickets.close()
        observers.close()
        takeovers.close()
        leases.close()
    }
}
