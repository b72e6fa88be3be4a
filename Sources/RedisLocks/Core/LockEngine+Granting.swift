import Reactor

/// An attempt has succeeded: its waiter becomes a holder.
extension LockEngine {
    func grant(_ waiter: Waiter, _ attempt: Attempt, top: Int64, deadline: Instant, at now: Instant) {
        let maximumHold = Mutant.isOn(.maximumHoldIgnored) ? nil : waiter.terms.times.maximumHold
        // The holder gets the first token of the block, those behind it the rest. No token is smaller than a block.
        let block = min(attempt.request.block, top)
        let state = LeaseState(
            names: waiter.terms.names, token: top - block + 1, deadline: deadline,
            latestDeadline: maximumHold.map { attempt.sent + $0 })
        // A task that has waited for another process sleeps soundly: it begins to wake while the lease is booked. Whatever it asks for
        // then comes behind this turn. One that got the names at once may be back so soon that it would have to wait for the turn.
        // A block of tokens needs a relay first.
        if waiter.attempts > 1, block == 1, waiter.isTask {
            waiter.resumeAtOnce(.granted(makeGrant(state, to: waiter, attempt, relay: nil, at: now)))
            _ = book(state, for: waiter, attempt, top: top, block: block, at: now)
            return waiter.forget()
        }
        let relay = book(state, for: waiter, attempt, top: top, block: block, at: now)
        waiter.answer(.granted(makeGrant(state, to: waiter, attempt, relay: relay, at: now)))
    }

    /// Returns the relay in which the lease is passed on, if there is one.
    private func book(
        _ state: LeaseState, for waiter: Waiter, _ attempt: Attempt, top: Int64, block: Int64, at now: Instant
    ) -> Relay? {
        line.becomesHolder(waiter)
        setAttempt(nil, of: waiter)
        unschedule(waiter)
        contended.granted(waiter.terms.names, atOnce: waiter.attempts == 1)
        refusedLately.granted(waiter.terms.names)
        if nodes.count > 1 { proposals.answered(after: now - attempt.sent) }
        let lease = LeaseRecord(
            id: waiter.id, terms: waiter.terms, owner: attempt.owner, top: top, block: block, state: state,
            hasBody: waiter.hasBody, latestDeadline: state.latestDeadline,
            nextRenewal: renewalInstant(after: attempt.sent, waiter.terms), confirmed: now,
            latency: now - attempt.sent, in: self)
        continueRow(of: waiter, lease)
        noteMissing(lease, after: attempt)
        leases.insert(lease, as: lease.id)
        openRelay(for: lease, keeping: waiter.relayLine)
        arm(lease)
        updateDemand()
        return lease.relayLine?.relay
    }

    private func makeGrant(
        _ state: LeaseState, to waiter: Waiter, _ attempt: Attempt, relay: Relay?, at now: Instant
    ) -> Grant {
        Grant(
            id: waiter.id, state: state, at: now, attempts: Int(waiter.attempts), waited: now - waiter.started,
            tokenRounds: attempt.machine.rounds, nodes: timings(of: attempt), relay: relay)
    }

    /// A loop, since each call of a closure here would check that it runs on the engine's executor.
    private func timings(of attempt: Attempt) -> [NodeTiming] {
        guard runtime.timesNodes else { return [] }
        var timings: [NodeTiming] = []
        timings.reserveCapacity(labels.count)
        for (index, label) in labels.enumerated() {
            // A node that was away or did not vote the last time is not "not needed": else a missing minority would go unnoticed.
            let outcome = attempt.machine.outcome(of: index) ?? absences[index] ?? abstentions[index] ?? .notNeeded
            let report = NodeReport(node: label, outcome: outcome)
            timings.append(NodeTiming(report: report, latency: attempt.latencies[index]))
        }
        return timings
    }
}
