import Reactor

/// Questions to every node that are no part of taking a lock: for set-up, for operators, and for tokens that are behind.
extension LockEngine {
    /// Connects and probes every node. Answers what each of them said.
    package func connect() async -> [NodeResponse] {
        if isClosing { return [] }
        let answers = await askAll { node, answer in self.reach(node, then: answer) }
        for (index, answer) in answers.enumerated() { heard(answer, from: index) }
        if case .unknown = readiness { readiness = .known }
        return answers
    }

    /// Asks every node that can be reached, and waits for all of them. The others answer with why they cannot.
    ///
    /// - Parameter limit: how long an answer may take, besides what it takes to connect.
    package func askReachable(_ request: NodeRequest, within limit: Duration) async -> [NodeResponse] {
        await askAll { node, answer in
            self.reach(node) { pong in
                guard case .reply = pong else { return answer(pong) }
                node.send(request, deadline: self.now + limit, completion: answer)
            }
        }
    }

    /// Waits for an answer from every node; there are none when the client is closing.
    ///
    /// - Parameter ask: must call what it is given, once.
    func askAll(_ ask: (any LockNode, @escaping (NodeResponse) -> Void) -> Void) async -> [NodeResponse] {
        if isClosing { return [] }
        openNodes()
        let answers = makeAnswers()
        return await withCheckedContinuation { continuation in
            for (index, node) in nodes.enumerated() {
                ask(node) { response in
                    answers.add(response, from: index)
                    if answers.isComplete { continuation.resume(returning: answers.responses) }
                }
            }
        }
    }

    /// Asks again where the connection turns out to be broken, or has gone silent, which nobody may have noticed before.
    private func reach(_ node: any LockNode, then answer: @escaping (NodeResponse) -> Void) {
        self.ask(node, .ping, deadline: now + settings.connectTimeout) { pong in
            guard pong.failure?.effect == .ambiguous else { return answer(pong) }
            // With time of its own: it takes all of the first one's to give a silent connection up.
            self.ask(node, .ping, deadline: self.now + self.settings.connectTimeout, completion: answer)
        }
    }

    /// Whether a majority may answer in time.
    func isInReach(_ times: LockTimes) -> Bool { !costsMajority(times.isOutOfReach) }

    /// Whether there are such nodes, and with those that are away too few others are left.
    private func costsMajority(_ isUseless: (any LockNode) -> Bool) -> Bool {
        let useless = nodes.count(where: isUseless)
        guard useless > 0 else { return false }
        let away = zip(nodes, absences).count { $0.roundTrip == nil && $1 != nil }
        return useless + away > (nodes.count - 1) / 2
    }

    /// Pings in place of an attempt, whose grants would be of no use, and would keep others out.
    func measureDistance(for waiter: Waiter) {
        let times = waiter.terms.times
        let far = nodes.indices.filter { times.isOutOfReach(nodes[$0]) }
        let roundTrip = far.compactMap { nodes[$0].roundTrip?.recent }.min() ?? .zero
        waiter.notes.outlook = nil
        waiter.notes.refusal = .tooFar(roundTrip: roundTrip)
        for index in far { waiter.notes.note(.timedOut, of: index, labels: labels) }
        let answers = makeAnswers()
        for index in far {
            ask(nodes[index], .ping, deadline: now + times.longestNodeTimeout) { response in
                self.heard(response, from: index)
                answers.add(response, from: index)
                guard answers.responses.count == far.count, self.line.contains(waiter) else { return }
                if self.isInReach(times) { return self.attempt(waiter) }
                let isDistant = self.costsMajority { $0.roundTrip?.hasAlwaysExceeded(times.longestNodeTimeout) == true }
                let isHopeless =
                    self.now >= waiter.budgetEnd || isDistant && self.now >= waiter.started + Self.slowStart
                if isHopeless { self.giveUp(waiter) } else { self.backOff(waiter, hint: nil) }
            }
        }
    }

    /// So long a server may be slow at first, and near after all.
    private static var slowStart: Duration { .seconds(5) }

    /// The nodes' addresses, without credentials.
    package func nodeLabels() -> [String] {
        if !isClosing { openNodes() }
        return labels
    }
}
