import Reactor

typealias TimerReference = TimerID

/// Standing in line, trying, backing off, giving up.
extension LockEngine {
    func admit(_ waiter: Waiter, mayQueue: Bool) {
        guard mayQueue || line.isFree(waiter.terms.names, holding: waiter.held) else {
            return waiter.answer(.failed(neverAsked(waiter)))
        }
        // With a relay line, it follows a holder that lets go: nobody has the names.
        if mayQueue, waiter.relayLine == nil, !waiter.held.isEmpty { clearWay(for: waiter) }
        let isUp = line.join(waiter)
        updateDemand()
        if isUp {
            takePlaceInRow(waiter)
            // A caller that may not wait asks at once.
            if !mayQueue { waiter.known?.pausesUntil = nil }
            return begin(waiter)
        }
        checkSilence(for: waiter)
        if !Mutant.isOn(.waitsBehindOthersForEver) { schedule(waiter, at: waiter.budgetEnd, to: .giveUp) }
    }

    /// Tasks that have what the newcomer wants, and wait themselves, must not do so behind tasks that wait for it.
    private func clearWay(for newcomer: Waiter) {
        guard !line.waitingHolders(of: newcomer.terms.names).isEmpty else { return }
        // They pass leases on in the order that the line had when they began.
        for relay in relays.all { recall(relay) }
        advance(line.advanceHolders(of: newcomer.terms.names, neededByHolderOf: newcomer.held))
    }

    /// Lets those try who are first in line now.
    func advance(_ ids: [WaitLine.ID]) {
        // Those who wait are about to be turned away as well: nothing is asked for them.
        guard !isClosing else { return }
        for id in ids {
            if let waiter = line.waiter(id) { begin(waiter) }
        }
    }

    /// The first in line asks at once, unless other processes have their turn.
    func begin(_ waiter: Waiter) {
        // Its budget ends a request that has not begun, and no other.
        unschedule(waiter)
        if let end = waiter.known?.pausesUntil, end > now {
            schedule(waiter, at: min(end, waiter.budgetEnd), to: .attempt)
        } else if case .known = readiness {
            attempt(waiter)
        } else {
            // It may have left by then.
            whenReady { if self.line.contains(waiter) { self.attempt(waiter) } }
        }
    }

    package func cancelWaiter(_ id: WaitLine.ID, of names: [LockName]) {
        if let relay = relays.find(names[0]), relay.isWaiting(id) { recall(relay) }
        guard let waiter = line.waiter(id) else { return }
        fail(waiter, .cancelledWait(waiter.terms.nameStrings))
    }

    /// The budget is spent.
    func giveUp(_ waiter: Waiter) {
        waiter.known?.noteAbsences(absences)
        switch waiter.refusal {
        case .unreachable where Mutant.isOn(.blamesHolder), .contended where Mutant.isOn(.blamesHolder):
            fail(waiter, .stillHeld(waiter, at: now, heldHere: false))
        case .contended where Mutant.isOn(.blamesNodes): fail(waiter, .unreachable(waiter, at: now))
        case .unreachable: fail(waiter, .unreachable(waiter, at: now))
        case .late: fail(waiter, .late(waiter))
        case .tooFar(let roundTrip): fail(waiter, .tooFar(waiter, roundTrip: roundTrip))
        case .fencingUnavailable: fail(waiter, .noFencing(waiter))
        case .misconfigured: fail(waiter, .refusedByNodes(waiter))
        case .contended where waiter.lacksMajority: fail(waiter, .unreachable(waiter, at: now))
        case .contended: fail(waiter, .stillHeld(waiter, at: now, heldHere: false))
        case nil: fail(waiter, neverAsked(waiter))
        }
    }

    /// The first waiter in line asks for all behind it: it knows whether the lock or the nodes are the problem.
    private func neverAsked(_ waiter: Waiter) -> LockError {
        let heads = waiter.terms.names.lazy.compactMap { self.line.first(for: $0) }.compactMap { self.line.waiter($0) }
        for case .tooFar(let roundTrip)? in heads.map(\.refusal) { return .tooFar(waiter, roundTrip: roundTrip) }
        guard let head = heads.first(where: { $0.refusal == .unreachable || self.isCutOff(waiter, behind: $0) }) else {
            return .stillHeld(waiter, at: now, heldHere: true)
        }
        // Its older reports do not say why no node answers now.
        waiter.notes.reports = head.refusal == .unreachable ? head.reports : []
        if waiter.reports.isEmpty {
            waiter.notes.reports = zip(labels, absences).map { NodeReport(node: $0, outcome: $1 ?? .notNeeded) }
        }
        return .unreachable(waiter, at: now)
    }

    /// Whether too few nodes answer, even if the first in line, which has more time, has not been refused yet.
    private func isCutOff(_ waiter: Waiter, behind head: Waiter) -> Bool {
        // To connect takes its time: before the first answer, silence says something when it has lasted as long as a request may.
        guard case .known = readiness else { return now - waiter.started >= waiter.terms.times.nodeTimeout }
        // A node that was silent longer ago may be back: it has not been asked since.
        let earliest = (head.attempt?.firstSend ?? now) - waiter.terms.times.nodeTimeout
        let silent = nodes.indices.count { index in
            guard absences[index] != nil, let silence = silences[index] else { return false }
            return silence >= earliest
        }
        return silent > (nodes.count - 1) / 2
    }

    /// Answers the waiter, and cleans up behind an attempt that is under way.
    func fail(_ waiter: Waiter, _ error: LockError) {
        recallRelays(of: waiter.terms.names)
        guard line.contains(waiter) else { return }
        let attempt = waiter.attempt
        // With a timer, the attempt only waits to be sent once more.
        let isUnderWay = attempt != nil && waiter.timer == nil
        unschedule(waiter)
        setAttempt(nil, of: waiter)
        let next = line.leave(waiter.id)
        if waiter.refusal == nil { leavePlaceInRow(of: waiter, to: next) }
        // The next waiters start with what the one that leaves has learnt of the nodes.
        if waiter.refusal == .unreachable {
            for id in next { line.waiter(id)?.inherit(waiter) }
        }
        var isTakenOver = false
        for id in next where isUnderWay && !isTakenOver { isTakenOver = takesOver(attempt, from: waiter, id) }
        if let attempt, !isTakenOver { abandon(attempt, of: waiter) }
        if !isTakenOver, !(attempt != nil && Mutant.isOn(.wakeUpEndsWithItsTask)) {
            advance(next.filter { !inheritsRest(of: waiter, $0) })
        }
        updateDemand()
        if Mutant.isOn(.refusalUntold) { return }
        waiter.answer(.failed(error))
    }

    /// The waiter behind one that leaves goes on with its request. Otherwise each of many that are cancelled while a server is
    /// slow would send it two more.
    ///
    /// Only if it had begun to wait when the request was sent: its token must be greater than all that were granted before.
    private func takesOver(_ attempt: Attempt?, from predecessor: Waiter, _ id: WaitLine.ID) -> Bool {
        guard let attempt, !isClosing, let waiter = line.waiter(id), waiter.terms == predecessor.terms,
            waiter.started <= attempt.firstSend, !Mutant.isOn(.wakeUpEndsWithItsTask)
        else { return false }
        unschedule(waiter)
        waiter.inherit(predecessor)
        waiter.attempts = predecessor.attempts
        attempt.heir = waiter
        attempt.machine.budgetEnd = waiter.budgetEnd
        if attempt.machine.looksUntil != nil { attempt.machine.looksUntil = waiter.budgetEnd }
        setAttempt(attempt, of: waiter)
        return true
    }

    // MARK: Attempts

    func attempt(_ waiter: Waiter) {
        guard waiter.attempt == nil else { return }
        guard isInReach(waiter.terms.times) else { return measureDistance(for: waiter) }
        waiter.attempts &+= 1
        let (terms, start) = (waiter.terms, now)
        var request = AcquireRequest(terms, owner: OwnerID(using: &generator))
        request.block = block(for: waiter)
        let isProbablyFree = isProbablyFree(for: waiter)
        var machine = AcquireMachine(nodes: nodes.count, terms: terms, start: start, budgetEnd: waiter.budgetEnd)
        // After a notification: all but one of those who were told lose, and shall not ask twice for that.
        if isProbablyFree, waiter.attempts > 1, isTold { machine.looksUntil = waiter.budgetEnd }
        let attempt = Attempt(request: request, machine: machine, now: start, nodes: nodes.count, of: waiter, in: self)
        attempt.outlook = outlook(for: waiter, isProbablyFree: isProbablyFree)
        setAttempt(attempt, of: waiter)
        updateLending()
        waiter.known?.outlook = nil
        send(attempt, of: waiter)
    }

    private func send(_ attempt: Attempt, of waiter: Waiter) {
        if nodes.count > 1 { attempt.request.top = proposedTop(for: attempt, waiter.terms) }
        for (index, node) in nodes.enumerated() {
            let request = attempt.request(to: node)
            let deadline = attempt.sent + waiter.terms.times.timeout(at: node)
            let tag = attempt.tag(of: index)
            ask(node, .acquire(request), deadline: deadline) { attempt.answered($0, tag: tag) }
        }
    }

    /// The last fencing token of a block, for several nodes.
    private func proposedTop(for attempt: Attempt, _ terms: LockTerms) -> Int64 {
        let lead = Proposals.lead(inRound: attempt.round, took: attempt.took, times: terms.times)
        return proposals.next(
            attempt.request.block, for: terms.names, at: clocks.time(at: now), lead: lead,
            covered: terms.times.coveredLead)
    }

    func acquireAnswered(_ attempt: Attempt, by index: Int, with response: NodeResponse) {
        let waiter = attempt.heir ?? attempt.waiter
        // The current attempt is noted below, unless this answer grants it. A tracked one is noted here in any case.
        let isNotedBelow = waiter.attempt === attempt && attempt.outlook == nil
        if !isNotedBelow, line.contains(waiter) { waiter.notes.note(response, of: index, labels: labels) }
        let vote = trusted(response, from: index, in: attempt, waiter.terms)
        noteAbstention(vote, at: index)
        if case .reply(.passed(let top)) = vote { attempt.passed = max(attempt.passed, top) }
        // What does not count as a vote is no sign that the names may be free, either.
        attempt.outlook?.answered(by: index, with: vote, at: self.now)
        if let outlook = attempt.outlook, let heir = heir(of: outlook, waiter) { reconsider(heir) }
        guard !attempt.isAbandoned else { return releaseLateGrant(of: attempt, by: index, response, waiter.terms) }
        // Granted without this node.
        guard waiter.attempt === attempt else { return answeredAfterGrant(attempt, waiter.terms, by: index, response) }
        let now = now
        attempt.heardFrom.insert(index)
        if runtime.timesNodes { attempt.latencies[index] = now - attempt.sent }
        if retriesAlone(attempt, of: waiter, after: response) { return }
        var action = attempt.machine.acquireAnswered(by: index, with: vote, at: now)
        if action == .wait { action = attempt.machine.doWithout(absences) }
        if case .reply(.granted) = vote {
            // If the attempt fails all the same, its end tells of all votes.
            waiter.known?.refusing.remove(index)
        } else {
            waiter.notes.note(vote, of: index, labels: labels)
        }
        perform(action, for: attempt, of: waiter, at: now)
    }

    /// The RELEASE of an abandoned attempt may have overtaken its ACQUIRE: a server that does not know the script is sent it
    /// again, behind whatever followed. To release once more what was released in order does no harm. And a node that was away has
    /// not been sent any yet.
    private func releaseLateGrant(
        of attempt: Attempt, by index: Int, _ response: NodeResponse, _ terms: LockTerms
    ) {
        switch response {
        case .reply(.granted), .reply(.passed):
            releaseQuietly(terms, owner: attempt.owner, at: index, mayGrantLater: false)
        case .failure(let failure) where failure.effect == .ambiguous || attempt.round > 0:
            releaseQuietly(terms, owner: attempt.owner, at: index, mayGrantLater: true)
        default: break
        }
    }

    /// A lone node whose answer got lost is asked again with the same owner value.
    ///
    /// At least once, and until the budget ends or the ttl has passed since the first request.
    private func retriesAlone(_ attempt: Attempt, of waiter: Waiter, after response: NodeResponse) -> Bool {
        guard nodes.count == 1, case .failure(let failure) = response else { return false }
        let isUncertain = failure.effect == .ambiguous || (attempt.retries > 0 && failure.effect == .notApplied)
        guard isUncertain else { return false }
        let end = min(waiter.budgetEnd, attempt.firstSend + waiter.terms.times.ttl)
        guard attempt.retries == 0 || now < end else { return false }
        attempt.retries += 1
        waiter.notes.note(response, of: 0, labels: labels)
        if attempt.retries == 1 {
            resend(attempt, of: waiter)
        } else {
            let delay = BackOff.delay(failures: attempt.retries, hint: nil, using: &generator)
            schedule(waiter, at: min(now + delay, max(end, now)), to: .resend)
        }
        return true
    }

    private func resend(_ attempt: Attempt, of waiter: Waiter) {
        guard !attempt.isAbandoned else { return }
        attempt.restart(at: now)
        let room = Proposals.room(
            after: attempt.passed, at: clocks.time(at: now), refusals: attempt.machine.rounds, took: attempt.took,
            times: waiter.terms.times)
        proposals.passed(attempt.passed + room, waiter.terms.names)
        send(attempt, of: waiter)
    }

    private func perform(_ action: AcquireMachine.Action, for attempt: Attempt, of waiter: Waiter, at now: Instant) {
        switch action {
        case .wait: break
        case .askAgain: resend(attempt, of: waiter)
        case .granted(let top, let deadline): grant(waiter, attempt, top: top, deadline: deadline, at: now)
        case .refused(let refusal): refuse(waiter, attempt, refusal)
        }
    }

    private func refuse(_ waiter: Waiter, _ attempt: Attempt, _ refusal: AcquireMachine.Refusal) {
        if let relay = waiter.relayLine?.relay { recall(relay) }
        abandon(attempt, of: waiter)
        setAttempt(nil, of: waiter)
        updateLending()
        // An attempt may be decided before the last of those has answered that make it hopeless.
        waiter.notes.refusal = waiter.notes.refusing.count > (nodes.count - 1) / 2 ? .misconfigured : refusal
        // What decided it, besides the answers that were noted as they came.
        for (index, outcome) in attempt.machine.outcomes.enumerated() {
            if let outcome { waiter.notes.note(outcome, of: index, labels: labels) }
        }
        if waiter.refusal == .misconfigured { return giveUp(waiter) }
        guard now < waiter.budgetEnd else {
            if isUndecided(waiter, after: attempt, refusal) { return tryLate(waiter, after: attempt) }
            leaveRest(of: waiter, after: attempt, refusal)
            if case .contended = refusal { refusedLately.refused(waiter.terms.names) }
            return giveUp(waiter)
        }
        pause(waiter, after: attempt, refusal)
    }

    /// Forgets the attempt. RELEASE goes behind its ACQUIRE on the same connection, so nothing of it stays.
    private func abandon(_ attempt: Attempt, of waiter: Waiter) {
        attempt.isAbandoned = true
        for index in attempt.machine.nodesToRelease where !isReleasedLater(attempt, at: index) {
            // If the ACQUIRE is still unanswered, its answer decides later: see `releaseLateGrant`.
            let mayGrantLater = attempt.heardFrom.contains(index) && attempt.machine.effect(at: index) == .ambiguous
            releaseQuietly(waiter.terms, owner: attempt.owner, at: index, mayGrantLater: mayGrantLater)
        }
    }

    /// Whether to send a RELEASE to this node only if the ACQUIRE turns out to have reached it. Otherwise a node that was away would
    /// get one for every try when it comes back, and be busy with nothing else.
    ///
    /// Only if a minority is away: then the other nodes can grant the names to others meanwhile. And not while the client closes, as
    /// nothing is sent afterwards.
    private func isReleasedLater(_ attempt: Attempt, at index: Int) -> Bool {
        guard absences[index] != nil, !attempt.heardFrom.contains(index), !isClosing else { return false }
        return absences.count { $0 != nil } <= (nodes.count - 1) / 2
    }

    // MARK: Timers

    func schedule(_ waiter: Waiter, at deadline: Instant, to alarm: Waiter.Alarm) {
        unschedule(waiter)
        waiter.wake(at: deadline, by: runtime.timers, to: alarm)
    }

    func wokeUp(_ waiter: Waiter) {
        switch waiter.alarm {
        case .giveUp: giveUp(waiter)
        case .attempt: attempt(waiter)
        case .resend: if let attempt = waiter.attempt { resend(attempt, of: waiter) }
        }
    }

    func unschedule(_ waiter: Waiter) {
        if let timer = waiter.takeTimer() { runtime.timers.cancel(timer) }
    }
}
