import Reactor

/// Routes events to the ``TicketStateMachine`` of each task that waits in a server's queue, and performs what it decides.
final class TicketDriver {
    private final class Waiter {
        var machine: TicketStateMachine
        /// The owner value identifies the ticket, so it is the same in all attempts.
        let owner: OwnerID
        let completion: (AcquireResult) -> Void
        let onDecline: () -> Void
        var timer: TimerID?
        var attempt: AttemptDriver?
        var toldPosition: Int?

        init(
            _ machine: TicketStateMachine, owner: OwnerID, completion: @escaping (AcquireResult) -> Void,
            onDecline: @escaping () -> Void
        ) {
            self.machine = machine
            self.owner = owner
            self.completion = completion
            self.onDecline = onDecline
        }

        var id: LockRequest.ID { machine.request.id }
        var terms: LockTerms { machine.request.terms }
    }

    private let context: EngineContext
    private let leases: LeaseDriver
    private var waiters: [LockRequest.ID: Waiter] = [:]
    private var byOwner: [[UInt8]: Waiter] = [:]
    private var byName: [LockName: Set<LockRequest.ID>] = [:]
    private var lastNumber: Int64 = 0
    private var nodes: NodeGroup { context.nodes }

    init(_ context: EngineContext, leases: LeaseDriver) {
        self.context = context
        self.leases = leases
    }

    var isEmpty: Bool { waiters.isEmpty }
    private var inOrder: [Waiter] { waiters.values.sorted { $0.id < $1.id } }

    /// What a ticket has heard from the nodes; `nil` if that request has no ticket.
    func progress(of id: LockRequest.ID) -> WaitDiagnosis.Progress? {
        waiters[id].map { ($0.machine.diagnosis, $0.attempt?.round.firstSent) }
    }

    // MARK: Adding and removing waiters

    /// `onDecline` is called in place of `completion` for a plain lock that the queue does not take.
    func admit(
        _ request: LockRequest, completion: @escaping (AcquireResult) -> Void, onDecline: @escaping () -> Void = {}
    ) {
        let waiter = Waiter(
            TicketStateMachine(request, nodes.quorum), owner: context.makeOwner(),
            completion: completion, onDecline: onDecline)
        waiters[request.id] = waiter
        byOwner[waiter.owner.bytes] = waiter
        byName[request.terms.names[0], default: []].insert(request.id)
        if nodes.state == .ready { ask(waiter) } else { nodes.connect() }
    }

    func cancel(_ id: LockRequest.ID) {
        if let waiter = waiters[id] { fail(waiter, .cancelledWait(waiter.terms.nameStrings)) }
    }

    func close(because cause: ShutdownCause) {
        byName = [:]
        // Withdraw the newest tickets first, so that no ticket is admitted only to leave.
        for waiter in inOrder.reversed() {
            waiter.attempt.take()?.abandon(isClosing: true)
            fail(waiter, cause.error(for: waiter.terms.nameStrings))
        }
    }

    private func fail(_ waiter: Waiter, _ error: LockError) {
        withdraw(waiter)
        waiter.completion(.failed(error))
    }

    private func withdraw(_ waiter: Waiter) {
        waiter.attempt?.abandon()
        forget(waiter)
        for node in nodes.quorum.nodes {
            if waiter.machine.possiblyQueued.contains(node) { leave(waiter, at: node) }
            if waiter.machine.tracker.changed.contains(node) { nameChanged(waiter.terms.names[0], at: node) }
        }
    }

    private func leave(_ waiter: Waiter, at node: Int) {
        context.releases.release(waiter.terms, owner: waiter.owner, at: node, mayGrantLater: false)
    }

    private func forget(_ waiter: Waiter) {
        let name = waiter.terms.names[0]
        context.reset(&waiter.timer)
        waiters[waiter.id] = nil
        byOwner[waiter.owner.bytes] = nil
        waiter.attempt = nil
        byName[name]?.remove(waiter.id)
        if byName[name]?.isEmpty == true { byName[name] = nil }
        if waiters.isEmpty { nodes.setWatched(false, by: .tickets) }
    }

    // MARK: The nodes

    func nodesAreReady() { inOrder.forEach(ask) }

    func told(_ change: NodeChange, by node: Int) {
        guard !waiters.isEmpty else { return }
        switch change {
        case .admitted(let owner): if let waiter = byOwner[owner] { note(.woken, for: waiter) }
        case .emptied, .channelChanged: for waiter in inOrder { note(.woken, for: waiter) }
        case .changed(let keys): for key in keys { nameChanged(LockName(key: key), at: node) }
        case .began, .ended: for waiter in inOrder { note(.stoppedWatching(node: node), for: waiter) }
        }
    }

    /// Notifies only the oldest waiter, because one request admits and wakes all tickets whose turn it is.
    private func nameChanged(_ name: LockName, at node: Int) {
        guard let first = byName[name]?.min().flatMap({ waiters[$0] }) else { return }
        note(.changed(node: node), for: first)
    }

    private func note(_ news: TicketStateMachine.News, for waiter: Waiter) {
        perform(waiter.machine.note(news, watching: nodes.watching(waiter.terms.names), at: context.now), for: waiter)
    }

    // MARK: Attempts

    private func ask(_ waiter: Waiter) {
        context.reset(&waiter.timer)
        let arrival = waiter.machine.arrival
        waiter.machine.begin(
            number: { nextNumber(for: arrival) }, watching: nodes.watching(waiter.terms.names), at: context.now)
        let request = waiter.machine.request
        let number = waiter.machine.attempt
        let isTracked = !waiter.machine.tracker.tracked.isEmpty
        waiter.attempt = AttemptDriver(request, owner: waiter.owner, block: 1, isTracked: isTracked, context) {
            [weak self] event in
            if number == waiter.machine.attempt { self?.handle(event, for: waiter) }
        }
    }

    /// Chooses a ticket's number, because several nodes must sort their queues alike. Returns 0 to let a single node
    /// choose, unless the ticket needs its place from an earlier `arrival`.
    private func nextNumber(for arrival: Instant?) -> Int64 {
        if let arrival, let time = nodes.clocks.latestTime(at: arrival) { return time }
        guard nodes.quorum.size > 1, let time = nodes.clocks.latestTime(at: context.now) else { return 0 }
        lastNumber = max(lastNumber + 1, time)
        return lastNumber
    }

    private func handle(_ event: AttemptDriver.Event, for waiter: Waiter) {
        switch (event, waiter.attempt) {
        case (.vote(let vote, let node), _) where waiters[waiter.id] !== waiter:
            // A request that had to be sent again may have arrived after the ticket was withdrawn.
            if vote.mayKeepTicket, waiter.terms.kind.ticket?.mayWait == true { leave(waiter, at: node) }
        case (.vote(let vote, let node), _): note(.vote(vote, node: node), for: waiter)
        case (.askedAgain, _): break
        case (.granted(let tokens, let deadline), let attempt?):
            var grant = leases.add(for: waiter.machine.request, wonBy: attempt, tokens: tokens, deadline: deadline)
            grant.attempts = Int(waiter.machine.attempt)
            forget(waiter)
            waiter.completion(.granted(grant))
        case (.refused(let refusal), let attempt?):
            waiter.attempt = nil
            let action = waiter.machine.refused(
                refusal, outcomes: attempt.round.outcomes, watching: nodes.watching(waiter.terms.names),
                at: context.now, using: &context.generator)
            if let position = waiter.machine.position, position != waiter.toldPosition {
                waiter.toldPosition = position
                waiter.machine.request.onPosition?(position)
            }
            perform(action, for: waiter)
        case (.granted, nil), (.refused, nil): preconditionFailure("No ticket has an attempt that is \(event).")
        }
    }

    private func perform(_ action: TicketStateMachine.Action, for waiter: Waiter) {
        var names: [String] { waiter.terms.nameStrings }
        switch action {
        case .none: break
        case .ask(let instant):
            if waiter.machine.tracker.isShutOut { nodes.setWatched(true, by: .tickets) }
            guard instant > context.now else { return ask(waiter) }
            context.reset(&waiter.timer, to: instant) { self.ask(waiter) }
        case .giveUp:
            let error = waiter.machine.diagnosis.error(for: waiter.machine.request, nodes: nodes, at: context.now)
            guard let error else { preconditionFailure("A ticket gives up before it has asked.") }
            fail(waiter, error)
        case .queueIsFull: fail(waiter, .fullQueue(names))
        case .decline:
            withdraw(waiter)
            waiter.onDecline()
        }
    }
}
