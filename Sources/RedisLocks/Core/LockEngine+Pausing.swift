import Reactor

/// Between a refusal and the next try: waiting for what the nodes tell, rather than asking again and again.
extension LockEngine {
    /// Which nodes shall announce changes of the names after this attempt; `nil` for none. Only if it will probably be
    /// refused, because the last one was, or others had the names lately: a free lock shall not cost a second command.
    func outlook(for waiter: Waiter, isProbablyFree: Bool) -> Outlook? {
        guard !isProbablyFree else { return nil }
        // Who asks for the last time needs no news, but the next in line does.
        guard now < waiter.budgetEnd || line.successor(of: waiter.id) != nil else { return nil }
        var watched = NodeSet()
        for index in nodes.indices where nodes[index].isWatching(waiter.terms.names[0]) { watched.insert(index) }
        return watched.isEmpty ? nil : Outlook(nodes: nodes.count, watched: watched)
    }

    /// Whether the attempt will probably succeed: nobody had the names lately, or the name was announced as free and at most one
    /// rival wants it.
    func isProbablyFree(for waiter: Waiter) -> Bool {
        let names = waiter.terms.names
        if waiter.attempts == 1, !contended.contains(anyOf: names), !refusedLately.contains(anyOf: names) {
            return true
        }
        return waiter.advice == .tryNow && isOneHolder(waiter) && !contended.hasRivals(for: names)
    }

    /// Whether enough nodes announce changes, so that a waiter hears when it may get the names.
    var isTold: Bool { nodes.count { $0.isWatching(LockName(key: [])) } >= nodes.count / 2 + 1 }

    /// The attempt was refused, and there is time left.
    func pause(_ waiter: Waiter, after attempt: Attempt, _ refusal: AcquireMachine.Refusal) {
        guard case .contended(let hint) = refusal else {
            waiter.known?.outlook = nil
            return backOff(waiter, hint: nil)
        }
        contended.refused(waiter.terms.names)
        let wasTracked = attempt.outlook != nil
        // Plain commands do not tell the expiry; the look behind them does.
        let learnsExpiry = hint == nil && attempt.machine.looksUntil != nil
        if !learnsExpiry { noteExpiry(in: hint, for: waiter, asked: attempt.sent) }
        let outlook = attempt.outlook ?? Outlook(attempt.machine.outcomes, at: now)
        attempt.outlook = outlook
        waiter.notes.outlook = outlook
        waiter.notes.splits = outlook.wasSplit ? waiter.notes.splits + 1 : 0
        watchNodes()
        if !wasTracked, isTold { return register(waiter, learnsExpiry: learnsExpiry) }
        // Refused again and again although a majority looks free: whatever the reason, trying at once does not help.
        let isFutile = outlook.advice == .tryNow && waiter.notes.splits > Self.hurriedTries
        rest(waiter, isFutile ? .backOff : outlook.advice, hint: hint)
    }

    private func noteExpiry(in remaining: Duration?, for waiter: Waiter, asked: Instant) {
        waiter.notes.idleLooks.refused(until: remaining.map { now + $0 }, at: now, after: now - asked)
    }

    /// Reads the name once more, so that the node announces its next change. Several nodes or names are tried again.
    ///
    /// - Parameter isATry: it stands for an acquire, and counts as a refusal when the name is held.
    private func register(_ waiter: Waiter, learnsExpiry: Bool, isATry: Bool = false) {
        guard isOneHolder(waiter) else { return attempt(waiter) }
        let outlook = Outlook(nodes: 1, watched: [0])
        waiter.notes.outlook = outlook
        let asked = now
        let deadline = asked + waiter.terms.times.timeout(at: nodes[0])
        rest(waiter, .waitUntil(deadline), hint: nil)
        nodes[0].send(.look(waiter.terms.names[0]), deadline: deadline) { response in
            outlook.looked(at: 0, response, now: self.now)
            if learnsExpiry, self.line.contains(waiter), case .heldByOther(let remaining) = response.acquireOutcome {
                self.noteExpiry(in: remaining, for: waiter, asked: asked)
                // Perhaps it was a release after all, and another process was faster: then our turn comes nearer.
                if isATry { self.contended.refused(waiter.terms.names) }
            }
            if let heir = self.heir(of: outlook, waiter) { self.reconsider(heir) }
        }
    }

    /// Whether it is one name on one node, which is either held or free, never partly held.
    private func isOneHolder(_ waiter: Waiter) -> Bool { nodes.count == 1 && waiter.terms.names.count == 1 }

    /// How many times in a row a split vote is tried again at once.
    private static var hurriedTries: Int { 8 }

    private func rest(_ waiter: Waiter, _ advice: Outlook.Advice, hint: Duration?) {
        waiter.notes.advice = advice
        switch advice {
        case .tryNow: tryAgain(waiter)
        case .waitUntil(let expiry):
            waiter.notes.backOffs = 0
            checkSilence(for: waiter)
            // One millisecond past the expiry: before it, the key is still there.
            var end = min(expiry + BackOff.shortest, waiter.budgetEnd)
            if Mutant.isOn(.toldWithoutTimer) { end = waiter.budgetEnd }
            if Mutant.isOn(.polls) { end = min(end, now + BackOff.ceiling) }
            schedule(waiter, at: end, to: .attempt)
        case .backOff: backOff(waiter, hint: hint)
        }
    }

    func backOff(_ waiter: Waiter, hint: Duration?) {
        waiter.notes.advice = .backOff
        waiter.notes.backOffs += 1
        let delay = BackOff.delay(failures: waiter.notes.backOffs, hint: hint, using: &generator)
        schedule(waiter, at: min(now + delay, waiter.budgetEnd), to: .attempt)
    }

    /// On one node, asks at once, or a little later if it is rather the turn of other processes. With several nodes,
    /// adds a random delay: waiters that start together would take some nodes each, and none a majority.
    private func tryAgain(_ waiter: Waiter) {
        let isOneHolder = isOneHolder(waiter)
        if let earliest = waiter.known?.idleLooks.earliest(at: now, isOneHolder: isOneHolder) {
            // Only if certain: of several names, some may have changed, and quick changes look alike at first.
            if isOneHolder, let age = waiter.known?.idleLooks.age(at: now), age > .seconds(1) { noteToldInVain(waiter) }
            // Many were told at the same time.
            let delay = (earliest - now) * Double.random(in: 0.75...1, using: &generator)
            return schedule(waiter, at: min(now + delay, waiter.budgetEnd), to: .attempt)
        }
        let share = hasRivals ? contended.courtesy(for: waiter.terms.names) : 0
        let courtesy = share > 0 ? Self.courtesy * share : .zero
        guard nodes.count > 1 || courtesy > .zero else {
            unschedule(waiter)
            return attempt(waiter)
        }
        let longest = nodes.count > 1 ? Self.spread << min(waiter.notes.splits, 7) : 0
        let delay = courtesy + .microseconds(Int64.random(in: 0...longest, using: &generator))
        schedule(waiter, at: min(now + delay, waiter.budgetEnd), to: .attempt)
    }

    /// Whether the vote was split when the wait timed out: we had some nodes, and other waiters may have had the rest.
    ///
    /// If all of them gave up, a free lock would go to nobody, and each would report that somebody else has it. A
    /// waiter that got no node may give up, since those that got some ask again.
    func isUndecided(_ waiter: Waiter, after attempt: Attempt, _ refusal: AcquireMachine.Refusal) -> Bool {
        guard case .contended = refusal, waiter.notes.lateTries < Self.mostLateTries else { return false }
        return attempt.machine.outcomes.contains(.won)
    }

    /// Asks again after a random delay. Its limit doubles each time, so that one contender ends up alone.
    func tryLate(_ waiter: Waiter, after attempt: Attempt) {
        waiter.notes.lateTries += 1
        let longest = max(now - attempt.sent, .microseconds(Self.spread)) * (1 << waiter.notes.lateTries)
        let timeout = nodes.map(waiter.terms.times.timeout).max() ?? .zero
        let range = 0...min(longest, timeout).inMicroseconds
        schedule(waiter, at: now + .microseconds(Int64.random(in: range, using: &generator)), to: .attempt)
    }

    /// Four were enough in each of tens of thousands of simulated starts with two to eight contenders, on near nodes and far ones.
    private static var mostLateTries: Int { 5 }

    /// At most once a minute: it is for people who read the log.
    private func noteToldInVain(_ waiter: Waiter) {
        if let last = lastToldInVain, now - last < .seconds(60) { return }
        lastToldInVain = now
        report(.toldInVain(names: waiter.terms.nameStrings))
    }

    /// The longest delay in favour of other processes: about twice what they need to hear of a release, and to ask.
    private static var courtesy: Duration { .milliseconds(1) }

    /// Microseconds within which those who were told at the same time start.
    private static var spread: Int64 { 256 }

    /// The wait is over, and what the last attempt has registered is for the next in line.
    func leaveRest(of waiter: Waiter, after attempt: Attempt, _ refusal: AcquireMachine.Refusal) {
        guard case .contended = refusal, let outlook = attempt.outlook else { return }
        waiter.notes.outlook = outlook
        waiter.notes.advice = outlook.advice
    }

    /// The waiter behind one that leaves knows what that one knew, and need not ask while the nodes tell.
    func inheritsRest(of predecessor: Waiter, _ id: WaitLine.ID) -> Bool {
        guard !isClosing, let waiter = line.waiter(id), waiter.terms.names == predecessor.terms.names,
            let outlook = predecessor.outlook, case .waitUntil = predecessor.advice
        else { return false }
        waiter.inherit(predecessor)
        waiter.notes.outlook = outlook
        waiter.attempts = max(waiter.attempts, 1)
        rest(waiter, predecessor.advice, hint: nil)
        return true
    }

    /// The waiter that rests after this attempt: the one that made it, or its successor if that one has left.
    func heir(of outlook: Outlook, _ waiter: Waiter) -> Waiter? {
        if waiter.outlook === outlook, line.contains(waiter) { return waiter }
        return waiter.terms.names.lazy.compactMap { self.line.first(for: $0) }.compactMap { self.line.waiter($0) }
            .first { $0.outlook === outlook }
    }

    // MARK: What is told

    func checkSilence(for waiter: Waiter) {
        for node in nodes { node.checkSilence(within: waiter.budgetEnd - waiter.started, until: waiter.budgetEnd) }
    }

    private func watchNodes() {
        guard !isWatchingNodes else { return }
        isWatchingNodes = true
        for node in nodes { node.setWatched(true) }
    }

    func stopWatchingNodes() {
        isWatchingNodes = false
        for node in nodes { node.setWatched(false) }
    }

    func told(_ change: NodeChange, by index: Int) {
        guard !isClosing, nodes.indices.contains(index) else { return }
        switch change {
        case .changed(let keys):
            for key in keys { changed(LockName(key: key), at: index) }
            // Others were told as well. Once for all waiters: there may be many.
            nodes[index].hurry()
        case .emptied:
            for waiter in line.waiters { changed(waiter, at: index) }
            nodes[index].hurry()
        case .ended where Mutant.isOn(.registrationForgotten), .began where Mutant.isOn(.registrationForgotten): break
        case .ended: for waiter in line.waiters { unregister(waiter, at: index) }
        case .began: if isTold { registerAll(index) }
        }
    }

    /// Changes matter only to the first in line for a name: the waiters behind it have not asked.
    private func changed(_ name: LockName, at index: Int) {
        guard let id = line.first(for: name), let waiter = line.waiter(id) else { return }
        if expectsRenewal(waiter) { return register(waiter, learnsExpiry: true, isATry: true) }
        changed(waiter, at: index)
    }

    /// Redis does not say what has happened to a name. When its holder's renewal is due, it is probably that. Then a look is enough,
    /// which costs the server and us a fraction of an acquire; if the name is free after all, that look has cost a round trip.
    ///
    /// Those who want the same name mostly ask for the same ttl.
    private func expectsRenewal(_ waiter: Waiter) -> Bool {
        guard isOneHolder(waiter), case .waitUntil = waiter.advice, let expiry = waiter.outlook?.expiry else {
            return false
        }
        let now = now
        guard waiter.terms.times.isRenewalDue(remaining: expiry - now) else { return false }
        // Otherwise the node tells of changes that are none, and is asked more rarely.
        return waiter.known?.idleLooks.earliest(at: now, isOneHolder: true) == nil
    }

    private func changed(_ waiter: Waiter, at index: Int) {
        (waiter.attempt?.outlook ?? waiter.outlook)?.changed(at: index)
        reconsider(waiter)
    }

    private func unregister(_ waiter: Waiter, at index: Int) {
        (waiter.attempt?.outlook ?? waiter.outlook)?.stoppedWatching(at: index)
        reconsider(waiter)
    }

    /// Checks whether news of the nodes change what a resting waiter should do.
    func reconsider(_ waiter: Waiter) {
        guard line.contains(waiter), waiter.attempt == nil, let outlook = waiter.outlook else {
            return
        }
        let advice = outlook.advice
        guard advice != waiter.advice else { return }
        rest(waiter, advice, hint: outlook.expiry.map { $0 - now })
    }

    /// Makes those waiters ask once more whose names are not registered at this node: those that back off, and those
    /// whose last attempt did without the node.
    private func registerAll(_ index: Int) {
        let resting = line.waiters.filter { waiter in
            guard waiter.attempt == nil, let outlook = waiter.outlook else { return false }
            return waiter.advice == .backOff || outlook.isAway(index)
        }
        // Not all in one breath, where there are many.
        for waiter in resting {
            let delay = Duration.microseconds(Int64.random(in: 0...Int64(resting.count) * 20, using: &generator))
            schedule(waiter, at: min(now + delay, waiter.budgetEnd), to: .attempt)
        }
    }
}
