import Reactor

/// Passing a lease on inside the process: lock cohorting (Dice, Marathe, Shavit 2012).
///
/// The next task in line gets the names with the next token of the block that was reserved when they were acquired, without a
/// message. The token is unique always; it is greater than all before it while exclusion held, and where that was broken the
/// store refuses the late one.
extension LockEngine {
    /// How many tokens an attempt asks for. Enough for a full row of hand-offs if the next waiter wants the same, or if
    /// nobody waits but a local task has just released the names: that one often comes back soon.
    func block(for waiter: Waiter) -> Int64 {
        let most = settings.handOff.maximumCount
        guard most > 0 else { return 1 }
        let isFollowed: Bool
        if let next = line.successor(of: waiter.id) {
            isFollowed = line.waiter(next)?.terms == waiter.terms
        } else {
            isFollowed = waiter.known?.stoodBehindHolder ?? false
        }
        return isFollowed ? Int64(most) + 1 : 1
    }

    /// From now on the holder may pass the lease on by itself, if allowed: to those behind it, and to later tasks.
    ///
    /// - Parameter kept: the relay in which the tasks behind the holder have waited for this lease.
    func openRelay(for lease: LeaseRecord, keeping kept: RelayLine? = nil) {
        guard !isClosing, lease.block > 1 || Mutant.isOn(.handOffWithoutEnd), let bounds = bounds(of: lease) else {
            if let kept { recall(kept.relay) }
            return
        }
        if let kept, kept.relay.run(from: lease.id, lease.state, most: bounds.most, until: bounds.end) {
            if let timer = kept.haltTimer.take() { runtime.timers.cancel(timer) }
            kept.end = bounds.end
            lease.relayLine = kept
            return
        }
        // Tasks that wait in other relays join the line first.
        recallRelays(of: lease.terms.names)
        // To look at all of very many each time would make them slow.
        let isCrowd = line.length(for: lease.terms.names[0]) > Self.crowd
        let behind = line.successors(of: lease.id, most: isCrowd ? bounds.most : Self.crowd)
        let heirs = heirs(of: lease, among: behind)
        // New tasks may join only if they are next: not behind other waiters. For several names, that is unknown.
        let isOpenEnded = heirs.count == behind.count && !isCrowd && lease.terms.names.count == 1
        guard isOpenEnded || !heirs.isEmpty else { return }
        // Two round trips for the others' turn, one to ask, and one to spare.
        let patience = Self.longestRelay + min(lease.latency * 4, Self.longestRoundTrips)
        let relay = Relay(
            lease.terms, waiters: heirs, isOpenEnded: isOpenEnded, end: bounds.end, patience: patience)
        _ = relay.run(from: lease.id, lease.state, most: bounds.most, until: bounds.end)
        lease.relayLine = RelayLine(relay, heirs: heirs, end: bounds.end)
        relays.add(relay)
    }

    /// The first of them who want the same. Not lazily: of a thousand, each look would cost as much as the first.
    private func heirs(of lease: LeaseRecord, among ids: [WaitLine.ID]) -> [Waiter] {
        var heirs: [Waiter] = []
        heirs.reserveCapacity(ids.count)
        for id in ids {
            guard let waiter = line.waiter(id) else { continue }
            guard waiter.terms == lease.terms else { break }
            heirs.append(waiter)
        }
        return heirs
    }

    /// How often, and until when, tasks may pass a lease on without the engine; `nil` if they may not.
    private func bounds(of lease: LeaseRecord) -> (most: Int, end: Instant)? {
        let now = now
        let status = lease.state.status(at: now)
        // Requests under way concern the present holder's lease: no hand-off before their answers.
        guard !lease.isExtending, lease.planting.isEmpty, !lease.isBehind else { return nil }
        if Mutant.isOn(.handOffAfterLoss), case .lost(.expired) = status { return (1, now + Self.longestRelay) }
        guard status == .held else { return nil }
        let limits = settings.handOff
        // Without known rivals, a lease taken again right behind our own release begins a new row.
        let isContended = contended.contains(anyOf: lease.terms.names)
        let (count, began) = isContended ? (lease.row.handOffs, lease.row.began) : (lease.handOffs, lease.cohortBegan)
        let tokens = Int(lease.top - lease.state.token)
        var most = min(limits.maximumCount - count, tokens)
        var rowEnd = Mutant.isOn(.handOffTimeIgnored) ? lease.state.deadline : began + limits.maximumTime
        if Mutant.isOn(.handOffWithoutEnd) { (most, rowEnd) = (1, lease.state.deadline) }
        let end = min(rowEnd, lease.state.deadline - lease.terms.times.minimumValidity, now + Self.longestRelay)
        return most > 0 && end > now ? (most, end) : nil
    }

    private static var crowd: Int { 1024 }
    /// Short, since a task whose wait ends before the relay does cannot join it.
    private static var longestRelay: Duration { .milliseconds(5) }

    /// Closes the relay: from here on the engine knows again who has the lease, and who waits for it.
    func recall(_ relay: Relay) {
        guard relays.remove(relay) else { return }
        let (leg, waiting) = relay.close()
        if let leg { learn(leg) }
        for waiter in waiting { admit(waiter, mayQueue: true) }
        updateDemand()
    }

    /// The engine must know who stands in line for these names.
    func recallRelays(of names: [LockName]) {
        for name in names {
            if let relay = relays.find(name) { recall(relay) }
        }
    }

    /// Updates the engine's records with the hand-offs that the relay has made.
    @discardableResult
    private func learn(_ leg: Relay.Leg) -> RelayLine? {
        guard let lease = leases[leg.leaseID], let relayLine = lease.relayLine else { return nil }
        lease.relayLine = nil
        guard let holder = leg.holder else { return relayLine }
        leases.remove(lease.id)
        _ = line.leave(lease.id)
        let served = min(leg.passed, relayLine.heirs.count)
        for heir in relayLine.heirs.prefix(served) {
            heir.forget()
            unschedule(heir)
            if heir.id == holder.id { line.becomesHolder(heir) } else { _ = line.leave(heir.id) }
        }
        relayLine.heirs.removeFirst(served)
        // This holder joined the relay only, so the engine's line does not have it yet.
        if leg.passed > served { _ = line.join(holder.id, names: lease.terms.names) }
        lease.pass(to: holder, leg.state, times: leg.passed)
        leases.insert(lease, as: lease.id)
        return relayLine
    }

    /// The holder releases, and the relay has not passed the lease on. If that is because the row is full, the next
    /// task asks the nodes, and the others stay in the relay.
    func halt(_ relay: Relay) {
        guard !isClosing, let (leg, next, end) = relay.halt(at: now) else { return recall(relay) }
        guard let relayLine = learn(leg) else {
            preconditionFailure("A lease is passed on that the engine does not have.")
        }
        // If the next lease takes too long, the engine takes the waiting tasks back.
        relayLine.haltTimer = runtime.timers.schedule(at: end) {
            if relay.isOver(at: self.now) { self.recall(relay) }
        }
        if let heir = relayLine.heirs.popFirst() {
            heir.notes.relayLine = relayLine
        } else {
            next.notes.relayLine = relayLine
            admit(next, mayQueue: true)
        }
    }

    /// Passes a released lease on to the next local task. Returns whether that worked.
    func passOn(_ lease: LeaseRecord) -> Bool {
        guard let next = line.successor(of: lease.id), line.waiter(next)?.terms == lease.terms else { return false }
        // Before the relay begins: where this thread stands still for a moment, it may be over already.
        let start = now
        openRelay(for: lease)
        guard let relay = lease.relayLine?.relay else { return false }
        arm(lease)
        if relay.pass(from: lease.id, at: start) { return true }
        recall(relay)
        return false
    }

    // MARK: The others' turn

    /// Whether this process must pause after this release: it has had the names for as long as it may.
    ///
    /// Nobody tells us whether others wait. So if the names were refused to us lately, it pauses each time; otherwise
    /// only now and then, since a pause that nobody uses is lost.
    func endsCohort(_ lease: LeaseRecord, at now: Instant) -> Bool {
        guard mayPause, isRowOver(lease, at: now) else { return false }
        if contended.contains(anyOf: lease.terms.names) { return true }
        return lastStepBack.map { now - $0 >= Self.stepBackInterval } ?? true
    }

    /// One lease by itself is no row, however long it was held.
    private func isRowOver(_ lease: LeaseRecord, at now: Instant) -> Bool {
        let limits = settings.handOff
        return (lease.handOffs > 0 || lease.row.isContinued)
            && (lease.row.handOffs >= limits.maximumCount || now - lease.row.began >= limits.maximumTime)
    }

    /// The next waiters ask right behind the release, mostly in the same write: on one node, hardly any other process can
    /// come in between. Their lease continues the row; otherwise many short rows would keep other processes out for ever.
    func follow(_ lease: LeaseRecord, _ ids: [WaitLine.ID], at now: Instant) {
        // A full row is over, even if no pause follows it.
        let row = isRowOver(lease, at: now) ? nil : lease.row
        if ids.isEmpty, mayPause, wasReleased(lease, at: now) { interrupt(row, of: lease, at: now) }
        for id in ids {
            line.waiter(id)?.follows = row
            line.waiter(id)?.notes.stoodBehindHolder = true
        }
        advance(ids)
    }

    /// No task of this process waits. One that comes back needs the round trips that another process needs, so nothing is saved by
    /// letting it go before those that probably wait.
    private func interrupt(_ row: Row?, of lease: LeaseRecord, at now: Instant) {
        let names = lease.terms.names
        if now - lease.row.began >= Self.shortestTurn, contended.givesWay(names) {
            rows.ended(names, pausingUntil: nextStep(behind: lease, isLong: false), at: now)
        } else {
            rows.interrupted(names, row, at: now)
        }
    }

    /// A request that comes right after a release, behind which no local task stood, continues the row too, or waits
    /// until the other processes have had their turn.
    func takePlaceInRow(_ waiter: Waiter) {
        guard mayPause else { return }
        switch rows.past(of: waiter.terms.names, at: waiter.started) {
        case .gap: break
        case .row(let row): waiter.follows = row
        case .pause(let end): waiter.notes.pausesUntil = end
        }
    }

    /// A waiter that leaves before it was refused leaves its place in the row to the next ones. Otherwise a process
    /// that cancels requests now and then would never pause.
    func leavePlaceInRow(of waiter: Waiter, to next: [WaitLine.ID]) {
        for id in next {
            line.waiter(id)?.follows = waiter.follows
            if let end = waiter.known?.pausesUntil { line.waiter(id)?.notes.pausesUntil = end }
        }
    }

    func continueRow(of waiter: Waiter, _ lease: LeaseRecord) {
        if waiter.attempts == 1, let before = waiter.follows { lease.row = before.next }
    }

    /// If the lease was lost, others may have had the names meanwhile.
    private func wasReleased(_ lease: LeaseRecord, at now: Instant) -> Bool {
        lease.state.status(at: now) == .released
    }

    private var mayPause: Bool { hasRivals && settings.handOff.maximumCount > 0 }

    /// Lets the next waiters try, but only after the waiters of other processes, which hear of the release.
    func stepBack(_ ids: [WaitLine.ID], behind lease: LeaseRecord, at now: Instant) {
        guard !isClosing else { return }
        lastStepBack = now
        let isLong = isLongPauseDue(after: now - lease.row.began)
        if ids.isEmpty, mayPause, wasReleased(lease, at: now) {
            rows.ended(lease.terms.names, pausingUntil: nextStep(behind: lease, isLong: isLong), at: now)
        }
        for id in ids {
            guard let waiter = line.waiter(id) else { continue }
            waiter.notes.stoodBehindHolder = true
            waiter.notes.pausesUntil = nextStep(behind: lease, isLong: isLong)
            begin(waiter)
        }
    }

    /// Other processes may be further from the server than this one, or ask only from time to time. The usual pause is too
    /// short for them. So one is long, for every ten seconds of rows.
    private func isLongPauseDue(after row: Duration) -> Bool {
        timeInRows += row
        guard timeInRows >= Self.longPauseInterval else { return false }
        timeInRows = .zero
        return true
    }

    /// Other processes hear of the release after half a round trip; their request takes another half.
    private func nextStep(behind lease: LeaseRecord, isLong: Bool) -> Instant {
        if isLong { return now + .milliseconds(Int64.random(in: Self.longPauseRange, using: &generator)) }
        let roundTrips = min(lease.latency * 2, Self.longestRoundTrips)
        return now + roundTrips + .microseconds(Int64.random(in: Self.stepBackRange, using: &generator))
    }

    /// Longer than it takes to wake another process, so that changes do not take most of the time.
    private static var shortestTurn: Duration { .milliseconds(1) }
    private static var longestRoundTrips: Duration { .milliseconds(100) }
    private static var longPauseInterval: Duration { .seconds(10) }
    /// Milliseconds.
    private static var longPauseRange: ClosedRange<Int64> { 5...50 }
    private static var stepBackInterval: Duration { .milliseconds(20) }
    /// Microseconds: about what it takes to wake up, and to ask.
    private static var stepBackRange: ClosedRange<Int64> { 500...1500 }
}
