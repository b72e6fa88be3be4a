import Reactor

/// Routes events to the ``WaiterStateMachine`` of each waiting task, and performs what it decides.
final class WaiterDriver {
    private final class Waiter {
        var machine: WaiterStateMachine
        let completion: (AcquireResult) -> Void
        var turn = HandOffPolicy.Turn()
        var timer: TimerID?
        /// While it is attempting.
        var attempt: AttemptDriver?

        init(_ machine: WaiterStateMachine, completion: @escaping (AcquireResult) -> Void) {
            self.machine = machine
            self.completion = completion
        }

        var request: LockRequest { machine.request }
        var id: LockRequest.ID { request.id }
        var terms: LockTerms { request.terms }
    }

    private let context: EngineContext
    private let tickets: TicketDriver
    private let leases: LeaseDriver
    private var waiters: [LockRequest.ID: Waiter] = [:]
    /// Has the holders, too.
    private var queue = WaitQueue()
    private var policy: HandOffPolicy
    private var lastChronicThrottle: Instant?
    /// Names this client in its claims.
    private lazy var claimant: Int64 = .random(in: 1...Int64.max, using: &context.generator)
    private var nodes: NodeGroup { context.nodes }

    init(_ context: EngineContext, tickets: TicketDriver, leases: LeaseDriver) {
        self.context = context
        self.tickets = tickets
        self.leases = leases
        policy = HandOffPolicy(context.configuration.handOff, hasRivals: context.runtime.hasRivals)
    }

    var isEmpty: Bool { waiters.isEmpty }
    var machines: [WaiterStateMachine] { inOrder.map(\.machine) }
    func expectRivals() { policy.hasRivals = true }

    private var inOrder: [Waiter] { waiters.values.sorted { $0.id < $1.id } }
    /// Only the first in line talks to the nodes, so whatever they say of a name is for this one.
    private func head(_ name: LockName) -> Waiter? { queue.first(for: name).flatMap { waiters[$0] } }

    // MARK: Coming and going

    func admit(_ request: LockRequest, completion: @escaping (AcquireResult) -> Void) {
        let (names, held) = (request.terms.names, request.held)
        guard request.mayQueue || queue.isFree(names, holding: held) || isBehindOutage(request) else {
            return completion(.failed(errorWithoutAsking(request)))
        }
        if request.mayQueue, !held.isEmpty { begin(queue.advanceHolders(of: names, neededByHolderOf: held)) }
        let waiter = Waiter(WaiterStateMachine(request, nodes.quorum), completion: completion)
        waiters[request.id] = waiter
        guard queue.join(request.id, names: names, holding: held) else {
            return perform(.park(until: request.budgetEnd), for: waiter)
        }
        begin(waiter, turn: policy.turn(for: request))
    }

    /// These are first in line now.
    private func begin(_ ids: [LockRequest.ID], turn: HandOffPolicy.Turn? = nil) {
        for waiter in ids.compactMap({ waiters[$0] }) { begin(waiter, turn: turn) }
    }

    private func begin(_ waiter: Waiter, turn: HandOffPolicy.Turn? = nil) {
        if let turn { waiter.turn = turn }
        drive(waiter) { [pause = waiter.turn.pausesUntil] in $0.becameFirst(pausesUntil: pause, $1) }
    }

    func cancel(_ id: LockRequest.ID) {
        if let waiter = waiters[id] { fail(waiter, .cancelledWait(waiter.terms.nameStrings)) }
    }

    func close(because cause: ShutdownCause) {
        for waiter in inOrder {
            waiter.attempt?.abandon(isClosing: true)
            answer(waiter, .failed(cause.error(for: waiter.terms.nameStrings)))
        }
        queue = WaitQueue()
    }

    private func answer(_ waiter: Waiter, _ result: AcquireResult) {
        context.reset(&waiter.timer)
        waiters[waiter.id] = nil
        if waiters.isEmpty { nodes.setWatched(false) }
        waiter.completion(result)
    }

    /// Those behind it go on with what it has learnt, asked for or registered.
    private func fail(_ waiter: Waiter, _ error: LockError) {
        let next = queue.leave(waiter.id).compactMap { waiters[$0] }
        for successor in next {
            successor.machine.inheritOutage(from: waiter.machine)
            // Otherwise a process that cancels requests now and then would never pause.
            if waiter.machine.diagnosis.refusal == nil { successor.turn = waiter.turn.withoutHolder }
        }
        if let attempt = waiter.attempt, attempt.round.state == .voting, let successor = next.first,
            successor.machine.takeOverAttempt(firstSent: attempt.round.firstSent, from: waiter.machine)
        {
            context.reset(&successor.timer)
            successor.attempt = attempt
            attempt.continues(until: successor.request.budgetEnd)
        } else {
            waiter.attempt?.abandon()
            for successor in next {
                let action = successor.machine.takeOverRegistration(from: waiter.machine)
                if let action { perform(action, for: successor) } else { begin(successor) }
            }
        }
        answer(waiter, .failed(error))
    }

    private func errorWithoutAsking(_ request: LockRequest) -> LockError {
        let heads: [WaitDiagnosis.Progress] = queue.chain(before: request.terms.names).compactMap { id in
            waiters[id].map { ($0.machine.diagnosis, $0.attempt?.round.firstSent) } ?? tickets.progress(of: id)
        }
        return WaitDiagnosis.error(for: request, behind: heads, nodes: nodes, at: context.now)
    }

    /// Whether a request that waits only for servers has a reason to stay in line.
    private func isBehindOutage(_ request: LockRequest) -> Bool {
        request.outageWaitEnd != nil && errorWithoutAsking(request).code != .waitTimedOut
    }

    // MARK: Holders

    /// Passes the names on to the next in line, if that one wants the same and the policy allows it.
    func handOff(from holder: LockRequest.ID, _ terms: LockTerms) -> Bool {
        guard let next = queue.successor(of: holder).flatMap({ waiters[$0] }), next.terms == terms,
            leases.mayHandOff(holder), policy.handOff(from: holder, to: next.request, at: context.now)
        else { return false }
        _ = queue.leave(holder)
        answer(next, .granted(leases.handOff(from: holder, to: next.request)))
        return true
    }

    func holderReleased(_ holder: LockRequest.ID, names: [LockName]) {
        let next = queue.leave(holder)
        let turn = policy.released(
            names, by: holder, hasSuccessor: !next.isEmpty, at: context.now, using: &context.generator)
        begin(next, turn: turn)
    }

    func holderLost(_ holder: LockRequest.ID) {
        policy.lost(by: holder)
        begin(queue.leave(holder))
    }

    // MARK: The nodes

    func nodesAreReady() {
        for waiter in inOrder { drive(waiter) { $0.connected($1) } }
    }

    func told(_ change: NodeChange, by node: Int) {
        switch change {
        case .changed(let keys): for key in keys { note(.changed(node: node), for: head(LockName(key: key))) }
        case .emptied: for waiter in inOrder { note(.changed(node: node), for: waiter) }
        case .ended: return inOrder.forEach { note(.stoppedWatching(node: node), for: $0) }
        case .began: return register(at: node)
        case .admitted, .channelChanged: return
        }
        // Other processes were told as well.
        nodes.hurry(node)
    }

    private func register(at node: Int) {
        let unregistered = inOrder.filter {
            $0.machine.wantsToRegister(at: node) && nodes.quorum.isReached(by: nodes.watching($0.terms.names).count)
        }
        for waiter in unregistered {
            // Not all at once, where there are many.
            let delay = Duration.microseconds(Int.random(in: 0...unregistered.count * 20, using: &context.generator))
            perform(.wait(until: min(context.now + delay, waiter.request.budgetEnd)), for: waiter)
        }
    }

    private func note(_ news: WaiterStateMachine.News, for waiter: Waiter?) {
        guard let waiter, waiter.machine.note(news, at: context.now) else { return }
        drive(waiter) { $0.reconsider($1, using: &context.generator) }
    }

    private func handle(_ event: AttemptDriver.Event, of query: WaiterStateMachine.Query, names: [LockName]) {
        let (waiter, now) = (head(names[0]), context.now)
        switch (event, waiter, waiter?.attempt) {
        case (.vote(let vote, let node), _, _): note(.vote(vote, node: node, query), for: waiter)
        case (.askedAgain, _, _): note(.askedAgain, for: waiter)
        case (.granted(let tokens, let deadline), let waiter?, let attempt?):
            let attempts = waiter.machine.attempts
            policy.granted(
                waiter.request, waiter.turn, atOnce: attempts == 1, latency: now - attempt.round.sent, at: now)
            var grant = leases.add(for: waiter.request, wonBy: attempt, tokens: tokens, deadline: deadline)
            grant.attempts = attempts
            answer(waiter, .granted(grant))
        case (.refused(let refusal), let waiter?, let attempt?):
            waiter.attempt = nil
            if case .contended = refusal, attempt.hasMetQueue, waiter.machine.takeTicket(at: now) {
                return moveToTickets(waiter)
            }
            refuse(waiter, refusal, outcomes: attempt.round.outcomes, latency: now - attempt.round.sent)
        case (.granted, _, _), (.refused, _, _): preconditionFailure("No waiter has an attempt that is \(event).")
        }
    }

    private func refuse(
        _ waiter: Waiter, _ refusal: AcquireRound.Refusal, outcomes: [NodeOutcome?], latency: Duration
    ) {
        if case .contended = refusal, context.now < waiter.request.budgetEnd {
            policy.refused(waiter.terms.names)
            nodes.setWatched(true)
        }
        drive(waiter) { $0.refused(refusal, outcomes: outcomes, latency: latency, $1, using: &context.generator) }
    }

    /// The waiter takes a writer's ticket, or readers could keep it out for ever. Until it comes back, only ``TicketDriver`` knows
    /// it; like a holder, it merely keeps its place in ``queue``.
    private func moveToTickets(_ waiter: Waiter) {
        waiters[waiter.id] = nil
        tickets.admit(waiter.request) { [self] result in
            if case .failed(let error) = result { fail(waiter, error) } else { answer(waiter, result) }
        } onDecline: { [self] in
            waiters[waiter.id] = waiter
            drive(waiter) { $0.ticketDeclined($1) }
        }
    }

    // MARK: Actions

    private func drive(
        _ waiter: Waiter,
        _ event: (inout WaiterStateMachine, WaiterStateMachine.Conditions) -> WaiterStateMachine.Action
    ) {
        let (names, times) = (waiter.terms.names, waiter.terms.times)
        var conditions = WaiterStateMachine.Conditions(
            now: context.now, isConnected: nodes.state == .ready, distance: nodes.distance(times),
            timeout: times.nodeTimeout, isContended: policy.isContended(names))
        conditions.isBehindOutage = isBehindOutage(waiter.request)
        // The rest matters only where others want the names, and most locks are granted at the first attempt.
        if waiter.machine.attempts > 0 || conditions.isContended {
            conditions.timeout = nodes.longestTimeout(times)
            conditions.watching = nodes.watching(names)
            conditions.courtesy = policy.courtesy(for: names)
            conditions.usesClaims = context.configuration.usesClaims && policy.hasRivals
            conditions.hasSuccessor = queue.successor(of: waiter.id) != nil
        }
        perform(event(&waiter.machine, conditions), for: waiter)
    }

    private func claim(of waiter: Waiter, age: Duration?) -> WaiterClaim? {
        let request = waiter.request
        guard age != nil || request.claimPolicy != .standard, context.configuration.usesClaims else { return nil }
        return request.claimPolicy.claim(
            client: claimant, age: age ?? waiter.machine.claims.age(at: context.now), roundTrip: nodes.roundTrip,
            budget: request.mayQueue ? request.budgetEnd - context.now : nil, isClaiming: age != nil)
    }

    private func perform(_ action: WaiterStateMachine.Action, for waiter: Waiter) {
        guard action != .none else { return }
        context.reset(&waiter.timer)
        let (request, names) = (waiter.request, waiter.terms.names)
        switch action {
        case .none: break
        case .wait(let end): context.reset(&waiter.timer, to: end) { self.drive(waiter) { $0.timerFired($1) } }
        case .park(let end):
            nodes.checkSilence(within: request.budgetEnd - request.started, until: request.budgetEnd)
            perform(.wait(until: end), for: waiter)
        case .throttle(let end, let isChronic):
            // At most once a minute: it is for people who read the log.
            if isChronic, lastChronicThrottle.map({ context.now - $0 >= .seconds(60) }) ?? true {
                lastChronicThrottle = context.now
                context.report(.toldInVain(names: request.terms.nameStrings))
            }
            perform(.wait(until: end), for: waiter)
        case .connect: nodes.connect()
        case .ping(let far):
            let deadline = context.now + request.terms.times.longestNodeTimeout
            nodes.gather(from: far, { nodes.send(.ping, to: $0, deadline: deadline, completion: $1) }) { _ in
                guard self.waiters[request.id] != nil else { return }
                self.drive(waiter) { $0.measured($1, using: &self.context.generator) }
            }
        case .attempt(let query, let isTracked, let claimAge):
            let next = queue.successor(of: waiter.id).flatMap { waiters[$0] }
            let block = policy.blockSize(
                isFollowed: next.map { $0.terms == request.terms } ?? waiter.turn.followsHolder)
            let claim = claim(of: waiter, age: claimAge)
            waiter.attempt = AttemptDriver(request, block: block, isTracked: isTracked, claim: claim, context) {
                [weak self] in
                self?.handle($0, of: query, names: names)
            }
        case .register(let query, let deadline, let end):
            perform(.park(until: end), for: waiter)
            nodes.send(.look(names[0]), to: 0, deadline: deadline) {
                self.note(.registration($0, query), for: self.head(names[0]))
            }
        case .giveUp:
            let error = waiter.machine.diagnosis.error(for: request, nodes: nodes, at: context.now)
            fail(waiter, error ?? errorWithoutAsking(request))
        }
    }
}
