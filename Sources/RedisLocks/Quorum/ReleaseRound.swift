/// Decides one release: asks every node, asks again where the answer got lost, and ends in bounded time.
struct ReleaseRound: Equatable {
    enum State: Equatable {
        case voting
        /// The verdict is known. Answers from the remaining nodes are still handled.
        case decided
    }

    enum Action: Equatable {
        case send(to: Int)
        /// The node did not answer. Send another release when it reconnects, so that waiters need not wait for the
        /// expiry.
        case retryInBackground(at: Int)
        case finish(Verdict)
    }

    enum Verdict: Equatable {
        case released
        /// A majority did not have the lease.
        case taken
        /// Why each node did not answer; `nil` where it did.
        case unknown([NodeOutcome?])
    }

    private enum Vote: Equatable {
        case pending(retries: Int)
        case released, denied
        case silent(NodeOutcome?)
        /// The node is not asked, because it is unresponsive and never got the acquire. Otherwise it would get a
        /// release for each such lock when it recovers.
        case spared(NodeOutcome)
    }

    private static let retries = 2

    private(set) var state = State.voting
    private let quorum: Quorum
    private let names: Int
    private var votes: [Vote]
    /// The nodes where a request whose answer was lost may have deleted the key. There, a missing key counts as
    /// released.
    private var ambiguous: NodeSet = []
    /// The nodes that have reported how many keys they deleted.
    private(set) var confirmed: NodeSet = []

    /// - Parameters:
    ///   - quorum: the nodes.
    ///   - names: the number of names that the lease covers.
    ///   - unreached: the nodes that no acquire has reached, so that there is nothing to release.
    ///   - absences: why each node did not answer the last time it was asked; `nil` where it did.
    init(_ quorum: Quorum, names: Int, unreached: NodeSet, absences: [NodeOutcome?]) {
        self.quorum = quorum
        self.names = names
        votes = quorum.nodes.map { node in
            unreached.contains(node) ? absences[node].map(Vote.spared) ?? .denied : .pending(retries: Self.retries)
        }
    }

    /// The first requests to send.
    var requests: [Action] { quorum.nodes.compactMap { isPending($0) ? .send(to: $0) : nil } }

    mutating func answered(by node: Int, with response: NodeResponse) -> [Action] {
        guard case .pending(let retries) = votes[node] else { return [] }
        if case .reply(.released(let count)) = response {
            confirmed.insert(node)
            votes[node] = count == names || ambiguous.contains(node) ? .released : .denied
            return decide()
        }
        if response.failure?.effect == .ambiguous {
            ambiguous.insert(node)
            if retries > 0, state == .voting {
                votes[node] = .pending(retries: retries - 1)
                return [.send(to: node)]
            }
        }
        votes[node] = .silent(response.failure?.outcome)
        return [.retryInBackground(at: node)] + decide()
    }

    private func isPending(_ node: Int) -> Bool { if case .pending = votes[node] { true } else { false } }

    private mutating func decide() -> [Action] {
        guard state == .voting else { return [] }
        let denied = votes.count { $0 == .denied }
        if quorum.isReached(by: votes.count { $0 == .released }) { return finish(.released) }
        if quorum.isPrevented(by: denied) { return finish(.taken) }
        let isOver = !quorum.nodes.contains(where: isPending)
        guard isOver || denied > 0 else { return [] }
        // Once a node denies having the lease, the spared nodes may prove that it was lost. Ask them at once if they
        // can decide the result, because another node may stay silent until the timeout.
        let spared = quorum.nodes.filter { if case .spared = votes[$0] { true } else { false } }
        if denied > 0, !spared.isEmpty, isOver || quorum.isPrevented(by: denied + spared.count) {
            for node in spared { votes[node] = .pending(retries: 0) }
            return spared.map(Action.send)
        }
        guard isOver else { return [] }
        let failures: [NodeOutcome?] = votes.map { vote in
            switch vote {
            case .silent(let outcome): outcome
            case .spared(let outcome): outcome
            case .pending, .released, .denied: nil
            }
        }
        return finish(.unknown(failures))
    }

    private mutating func finish(_ verdict: Verdict) -> [Action] {
        state = .decided
        return [.finish(verdict)]
    }
}
