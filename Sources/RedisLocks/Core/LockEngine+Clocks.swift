import Reactor

/// Which answers count, as far as that depends on the clocks of the nodes.
extension LockEngine {
    /// Sends a request, and keeps what its answer says of the node's clock.
    func ask(
        _ node: any LockNode, _ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse) -> Void
    ) {
        node.send(request, deadline: deadline) { response, reading in
            if let reading { self.readings[ObjectIdentifier(node)] = reading }
            completion(response)
        }
    }

    /// Notes whether a node answered, and what it said of its clock.
    func heard(_ response: NodeResponse, from index: Int) {
        guard nodes.indices.contains(index) else { return }
        let failure = response.failure
        if failure != nil || absences[index] != nil { note(failure?.outcome, at: index) }
        // A node that refuses a name, or this client, has answered: it is not silent.
        if let failure { silences[index] = failure.effect == .permanent ? nil : now }
        switch response {
        case .reply(.granted), .reply(.passed): voters.insert(index)
        case .failure: voters.remove(index)
        case .reply: break
        }
        guard let reading = readings[ObjectIdentifier(nodes[index])], clocks.isWorthALook(at: reading, of: index) else {
            return
        }
        let step = clocks.observe(reading, of: index)
        if step > .zero { clocks.noteStep(of: index, at: now) }
        if step > Self.stepWorthTelling { report(.clockStepped(node: labels[index], by: step)) }
    }

    /// Moves the list out while it changes: see ``ClockWatch``.
    private func note(_ absence: NodeReport.Outcome?, at index: Int) {
        var changing: [NodeReport.Outcome?] = []
        swap(&changing, &absences)
        changing[index] = absence
        swap(&changing, &absences)
    }

    private static var stepWorthTelling: Duration { .milliseconds(100) }

    /// A grant is no vote if the node's clock is off. Its key may stay; a failed attempt's RELEASE deletes it.
    func trusted(_ response: NodeResponse, from index: Int, in attempt: Attempt, _ terms: LockTerms) -> NodeResponse {
        switch response {
        case .reply(.granted), .reply(.passed):
            guard ClockWatch.canCompare(nodes.count) else { return response }
            let skew =
                (Mutant.isOn(.clockSkewIgnored) ? nil : clocks.skew(of: index))
                ?? (Mutant.isOn(.clockStepIgnored)
                    ? nil : clocks.step(of: index, beyond: terms.times.drift, at: now))
            guard let skew else { return response }
            return .failure(NodeFailure(.ambiguous, .clockSkewed(by: skew)))
        case .failure(let failure) where Mutant.isOn(.timeoutCountsAsVote) && failure.outcome == .timedOut:
            return .reply(.granted(top: attempt.request.top))
        default: return response
        }
    }

    /// Remembers a node that does not vote: if it is the last to answer, no grant ever waits to hear that.
    func noteAbstention(_ vote: NodeResponse, at index: Int) {
        guard runtime.timesNodes else { return }
        let outcome = vote.acquireOutcome
        switch outcome {
        case .quarantined, .clockSkewed: abstentions[index] = outcome
        default: if abstentions[index] != nil { abstentions[index] = nil }
        }
    }
}

extension LockEngine {
    /// Whether a node's yes to an extension counts. When its clock and ours have come apart since the last extension by more
    /// than the drift that the lease allows for, the assumption on which its deadline rests does not hold there.
    func isSteady(_ index: Int, for lease: LeaseRecord) -> Bool {
        if Mutant.isOn(.clockStepIgnoredInExtend) { return true }
        return clocks.step(of: index, beyond: lease.terms.times.drift, since: lease.lastConfirmed) == nil
    }
}

extension ClockWatch {
    init(_ settings: EngineSettings, nodes: Int, origin: Instant) {
        self.init(
            nodes: nodes, maximumSkew: settings.maximumClockSkew, driftFactor: settings.driftFactor,
            memory: settings.maximumTTL * (1 + settings.driftFactor), origin: origin)
    }
}
