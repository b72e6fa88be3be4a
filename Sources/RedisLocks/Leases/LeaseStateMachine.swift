import Reactor

/// One lease, from its grant until its release: renewal, reclaiming, repair, hand-off and loss.
struct LeaseStateMachine {
    enum State: Equatable {
        case held
        /// A renewal is due, and waits for its turn.
        case postponed
        case renewing(ExtendRound)
        /// A loss is final. The keys stay until the holder, which may still be winding down, releases the lease.
        case lost(LeaseLossReason)
        case releasing(ReleaseRound)
        /// The holder has detached the lease, or has released it after it was lost.
        case abandoned
    }

    enum Action: Equatable {
        case warn(remaining: Duration)
        /// Ask all nodes to extend the lease. Pass `renewal` back with their answers, which are useless after
        /// `deadline`.
        case renew(renewal: Int, deadline: Instant)
        /// Ask a new server process to take the lease back, as part of that renewal.
        case reclaim(renewal: Int, deadline: Instant)
        case reclaimed
        /// The release has found no key on a new server process. Ask whether the lease could have been reclaimed.
        case reclaimForRelease
        /// `lag`: how late the renewal was sent, compared with its plan.
        case extended(to: Instant, lag: Duration, took: Duration)
        case renewalFailed([NodeOutcome?], times: Int)
        /// Acquire the lease again at this node, under the same owner value. Later requests follow on the same
        /// connection.
        case repair(Int)
        /// The node had lost the lease, and has it again.
        case repaired(Int)
        case lost(LeaseLossReason)
        /// Mark the lease as invalid for its holder. This must happen before any node can grant the names to others.
        case invalidate
        case release(Int)
        case releaseInBackground(Int, mayGrantLater: Bool)
        case released(ReleaseRound.Verdict)
    }

    private(set) var state = State.held
    private(set) var deadline: Instant
    /// The latest deadline that the present holder's maximum hold allows.
    private(set) var latestDeadline: Instant?
    /// The current holder's fencing token. The tokens up to `lastToken` are reserved for hand-offs.
    private(set) var token: Int64
    /// When a majority last granted or renewed the lease.
    private(set) var lastConfirmed: Instant

    /// The ``NodeGroup/process`` that has last confirmed the lease; `nil` if the lease is never reclaimed.
    private var confirmingProcess: Int?

    private let terms: LockTerms
    private let quorum: Quorum
    /// The zero point of the grid on which all leases of the client renew.
    private let origin: Instant
    private var lastToken: Int64
    private var nextRenewal: Instant
    /// The number of the last renewal, and how many have failed in a row.
    private var renewal = 0
    private var failures = 0
    private var hasWarned = false
    /// Whether the server may lack the lease, so that even a renewal that cannot extend it is needed.
    private var isInDoubt: Bool = false
    private(set) var repair = LeaseRepair()

    /// A lease that `round` has just won, with a block of tokens.
    init(
        _ terms: LockTerms, wonIn round: AcquireRound, tokens: ClosedRange<Int64>, deadline: Instant, origin: Instant,
        process: Int?, at now: Instant, using generator: inout some RandomNumberGenerator
    ) {
        let outcomes = round.outcomes
        self.terms = terms
        self.origin = origin
        self.deadline = deadline
        quorum = Quorum(of: outcomes.count)
        token = tokens.lowerBound
        lastToken = tokens.upperBound
        latestDeadline = terms.times.maximumHold.map { round.sent + $0 }
        lastConfirmed = now
        confirmingProcess = terms.ignoresPause ? nil : process
        nextRenewal = now
        planRenewal(after: round.sent, using: &generator)
        for case (let node, let outcome?) in outcomes.enumerated() where outcome != .won {
            repair.missed(node, outcome, effect: round.effect(at: node))
            renewAfterQuarantine(outcome, at: now, using: &generator)
        }
        repair.plan(terms.times, at: now, using: &generator)
    }

    /// Creates the state that the current holder may read from any thread.
    func stateForHolder() -> LeaseState {
        LeaseState(names: terms.names, token: token, deadline: deadline, latestDeadline: latestDeadline)
    }

    /// A lease past its deadline is lost, whether or not its timer has fired.
    func isLive(at now: Instant) -> Bool { !hasEnded && now < deadline }

    private var hasEnded: Bool {
        switch state {
        case .held, .postponed, .renewing: false
        case .lost, .releasing, .abandoned: true
        }
    }

    // MARK: Time

    /// When ``timerFired(at:)`` is due; `nil` once the lease has ended.
    var nextWakeUp: Instant? {
        guard !hasEnded else { return nil }
        var next = hasWarned ? deadline : deadline - terms.times.earlyWarning
        if mayRenew { next = min(next, nextRenewal, repair.nextRenewal ?? next) }
        return min(next, repair.nextRetry ?? next)
    }

    private var mayRenew: Bool { state == .held && (isInDoubt || latestDeadline.map { deadline < $0 } ?? true) }

    mutating func timerFired(at now: Instant) -> [Action] {
        guard !hasEnded else { impossible("has a timer") }
        guard now < deadline else { return lose(expiry) }
        var actions: [Action] = []
        if !hasWarned, now >= deadline - terms.times.earlyWarning {
            hasWarned = true
            actions.append(.warn(remaining: deadline - now))
        }
        if mayRenew, now >= nextRenewal || repair.takeRenewal(at: now) {
            repair.renewalBegan()
            renewal += 1
            state = .renewing(
                ExtendRound(
                    quorum, times: terms.times, start: now, oldDeadline: deadline, latestDeadline: latestDeadline))
            actions.append(.renew(renewal: renewal, deadline: deadline))
        }
        return actions + beginRepair(at: repair.takeRetries(at: now))
    }

    private var expiry: LeaseLossReason { deadline == latestDeadline ? .maximumHold : .expired }

    /// Does nothing if the lease has already ended.
    mutating func lose(_ reason: LeaseLossReason) -> [Action] {
        guard !hasEnded else { return [] }
        state = .lost(reason)
        return [.lost(reason)]
    }

    // MARK: Renewal

    /// Renews at once, unless the lease waits for its turn. A renewal that is under way begins again, because it may
    /// have spent its time waiting for a connection.
    mutating func renew(at now: Instant) -> [Action] {
        isInDoubt = true
        return state == .postponed ? [] : resumeRenewal(at: now)
    }

    /// Takes back the renewal that has just been asked for, until ``resumeRenewal(at:)``.
    mutating func postponeRenewal() { state = .postponed }

    mutating func resumeRenewal(at now: Instant) -> [Action] {
        guard !hasEnded else { return [] }
        state = .held
        nextRenewal = min(nextRenewal, now)
        return timerFired(at: now)
    }

    /// - Parameter isSteady: whether the node's clock has kept pace with ours since ``lastConfirmed``.
    mutating func extendAnswered(
        renewal: Int, by node: Int, with response: NodeResponse, isSteady: Bool, process: Int?, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) -> [Action] {
        if response != .reply(.notOurs) { repair.stopExpecting(node) }
        guard renewal == self.renewal, isLive(at: now) else { return [] }
        if response == .reply(.notOurs), mayReclaim(from: process) {
            return [.reclaim(renewal: renewal, deadline: deadline)]
        }
        return count(response, of: node, isSteady: isSteady, process: process, at: now, using: &generator)
    }

    mutating func reclaimAnswered(
        renewal: Int, with response: NodeResponse, process: Int?, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) -> [Action] {
        guard renewal == self.renewal, isLive(at: now) else { return [] }
        let actions: [Action] = count(response, of: 0, isSteady: true, process: process, at: now, using: &generator)
        return response == .reply(.extended) ? actions + [.reclaimed] : actions
    }

    /// If the process that has confirmed the lease lacks it, somebody has broken the lock.
    private func mayReclaim(from process: Int?) -> Bool { confirmingProcess != nil && confirmingProcess != process }

    private mutating func count(
        _ response: NodeResponse, of node: Int, isSteady: Bool, process: Int?, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) -> [Action] {
        guard case .renewing(var round) = state else {
            // A late answer to a successful renewal may still show that the node needs a repair.
            return failures == 0 && response == .reply(.notOurs) ? beginRepair(at: [node]) : []
        }
        switch round.answered(by: node, with: response, isSteady: isSteady, at: now) {
        case .wait:
            state = .renewing(round)
            return []
        case .extended(let extended):
            let lag = max(round.sent - nextRenewal, .zero)
            state = .held
            deadline = extended
            lastConfirmed = now
            if confirmingProcess != nil { confirmingProcess = process }
            failures = 0
            hasWarned = false
            isInDoubt = false
            planRenewal(after: now, using: &generator)
            repair.plan(terms.times, at: now, using: &generator)
            // A repaired node counts from the next renewal on: another client may have held the name there in between.
            return [.extended(to: extended, lag: lag, took: now - round.sent)] + beginRepair(at: round.missing)
        case .failed:
            state = .held
            failures += 1
            // Retry more often as the deadline nears, so that nodes that recover in time are also asked in time.
            let patience = max((deadline - now) / 8, BackOff.nodes.shortest)
            nextRenewal = now + min(BackOff.nodes.delay(failures: failures, using: &generator), patience)
            return [.renewalFailed(round.outcomes, times: failures)]
        case .taken: return lose(.taken)
        case .clockStepped: return lose(.clockStepped)
        }
    }

    /// Schedules a renewal after a third of the ttl, with 10% jitter, so that a fleet that started together does not
    /// renew together. The time is rounded down to a grid, so that one process's renewals share a write and wake the
    /// waiters only once.
    private mutating func planRenewal(after instant: Instant, using generator: inout some RandomNumberGenerator) {
        let interval = terms.times.renewalInterval.nanoseconds
        let delay = interval - interval / 10 + Int64(generator.next() % UInt64(interval / 5))
        let grid = interval / 50
        nextRenewal = origin + Duration(nanoseconds: (instant.nanoseconds(since: origin) + delay) / grid * grid)
    }

    /// When a node's quarantine ends, operators may restart the next one, and the lease must still have a majority.
    private mutating func renewAfterQuarantine(
        _ outcome: NodeOutcome, at now: Instant, using generator: inout some RandomNumberGenerator
    ) {
        guard case .quarantined(let remaining) = outcome else { return }
        // Add jitter, because the quarantine ends at the same instant for all leases of all processes.
        let spread = Duration.milliseconds(Int64.random(in: 1...100, using: &generator))
        nextRenewal = min(nextRenewal, now + remaining + spread)
    }

    // MARK: Repair

    /// Starts to write the lease to all nodes that lack it, for a holder that waits to detach it.
    mutating func repairAll(at now: Instant) -> [Action] {
        guard quorum.size > 1, !hasEnded else { return [] }
        repair.expectAll(of: quorum, at: now)
        return timerFired(at: now)
    }

    private mutating func beginRepair(at nodes: [Int]) -> [Action] {
        nodes.filter { repair.begin(at: $0) }.map(Action.repair)
    }

    mutating func repairAnswered(
        by node: Int, with response: NodeResponse, at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> [Action] {
        let hadForgotten = repair.answered(by: node, with: response)
        guard isLive(at: now) else {
            // The release may have overtaken this request.
            return response.acquireOutcome == .won ? releaseInBackground(at: [node]) : []
        }
        renewAfterQuarantine(response.acquireOutcome, at: now, using: &generator)
        // A retry relies on the latest renewal, so that renewal must have succeeded.
        if case .heldByOther = response.acquireOutcome, state == .held, failures == 0 {
            repair.planRetry(of: node, at: now, using: &generator)
        }
        return hadForgotten ? [.repaired(node)] : []
    }

    /// Handles an answer that arrived after the grant. `wasRepeated` means that an earlier request may have reached the
    /// node.
    mutating func acquireAnswered(
        by node: Int, with response: NodeResponse, wasRepeated: Bool, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) -> [Action] {
        let outcome = response.acquireOutcome
        guard outcome != .won else {
            // If the server did not know the script, the acquire was sent again and arrived after the release.
            guard case .releasing(let round) = state, round.confirmed.contains(node) else { return [] }
            return [.releaseInBackground(node, mayGrantLater: false)]
        }
        // Record this even if the lease has ended, because it decides whether the node gets a release.
        repair.missed(node, outcome, effect: response.failure.map { wasRepeated ? .ambiguous : $0.effect })
        renewAfterQuarantine(outcome, at: now, using: &generator)
        repair.plan(terms.times, at: now, using: &generator)
        return []
    }

    // MARK: Hand-off

    /// A lease is not handed off during a renewal or a repair, because those requests concern the current holder.
    func mayHandOff(at now: Instant) -> Bool {
        state == .held && !repair.isUnderWay && token < lastToken
            && deadline - now > terms.times.minimumValidity
    }

    /// The next holder has the next token, and a maximum hold of its own.
    mutating func handOff(at now: Instant) {
        guard state == .held else { impossible("is passed on") }
        token += 1
        latestDeadline = terms.times.maximumHold.map { now + $0 }
        hasWarned = false
    }

    /// Prevents further hand-offs, because a store has seen a greater token than the reserved ones.
    mutating func discardTokens() { lastToken = token }

    // MARK: Release

    /// - Parameter absences: why each node did not answer the last time it was asked; `nil` where it did.
    mutating func release(absences: [NodeOutcome?], at now: Instant) -> [Action] {
        switch state {
        case .held where now < deadline, .postponed where now < deadline, .renewing where now < deadline:
            let round = ReleaseRound(quorum, names: terms.names.count, unreached: repair.unreached, absences: absences)
            state = .releasing(round)
            return actions(for: round.requests, after: [.invalidate])
        case .held, .postponed, .renewing:
            // Report the loss last. It starts the next waiter's attempt, which must be sent after the release.
            state = .abandoned
            return releaseInBackground(at: quorum.nodes) + [.lost(expiry)]
        case .lost:
            state = .abandoned
            return releaseInBackground(at: quorum.nodes)
        case .releasing, .abandoned: impossible("is released")
        }
    }

    /// Ends the lease in this process, but leaves its keys on the nodes so that it can be resumed.
    mutating func detach() -> [Action] {
        guard !hasEnded else { impossible("is detached") }
        state = .abandoned
        return [.invalidate]
    }

    mutating func releaseAnswered(by node: Int, with response: NodeResponse, process: Int?) -> [Action] {
        guard case .releasing(var round) = state else { return [] }
        let steps = round.answered(by: node, with: response)
        state = .releasing(round)
        return mayReclaim(from: process) && steps == [.finish(.taken)] ? [.reclaimForRelease] : actions(for: steps)
    }

    func reclaimForReleaseAnswered(with response: NodeResponse) -> [Action] {
        if let failure = response.failure { return [.released(.unknown([failure.outcome]))] }
        return [.released(response == .reply(.extended) ? .released : .taken)]
    }

    private func actions(for steps: [ReleaseRound.Action], after first: [Action] = []) -> [Action] {
        var actions = first
        for step in steps {
            switch step {
            case .send(let node): actions.append(.release(node))
            case .retryInBackground(let node): actions += releaseInBackground(at: [node])
            case .finish(let verdict): actions.append(.released(verdict))
            }
        }
        return actions
    }

    private func releaseInBackground(at nodes: some Sequence<Int>) -> [Action] {
        let unreached = repair.unreached
        return nodes.filter { !unreached.contains($0) }.map {
            .releaseInBackground($0, mayGrantLater: repair.mayGrantLater($0))
        }
    }

    private func impossible(_ event: String) -> Never {
        preconditionFailure("A lease that is \(state) \(event).")
    }
}
