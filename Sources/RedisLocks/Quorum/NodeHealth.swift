import Reactor

/// What each node's last answers say of it.
struct NodeHealth {
    enum State: Equatable {
        /// It answered, or has not been asked.
        case voting
        /// It answers, but its quarantine or its clock keeps it from voting.
        case abstaining(NodeReport.Outcome)
        /// It refuses until somebody changes a setting.
        case refusing(NodeReport.Outcome)
        /// It failed to answer, last at that instant.
        case silent(NodeReport.Outcome, at: Instant)
    }

    private(set) var states: [State]
    /// Why each node did not answer the last time it was asked; `nil` where it did.
    private(set) var absences: [NodeReport.Outcome?]

    init(_ quorum: Quorum) {
        states = Array(repeating: .voting, count: quorum.size)
        absences = Array(repeating: nil, count: quorum.size)
    }

    mutating func answered(by node: Int, with response: NodeResponse, at now: Instant) {
        absences[node] = response.failure?.outcome
        switch (response, states[node]) {
        case (.failure(let failure), _):
            states[node] = failure.effect == .permanent ? .refusing(failure.outcome) : .silent(failure.outcome, at: now)
        // Only an acquire tells whether it votes again.
        case (.reply, .abstaining): break
        case (.reply, _): states[node] = .voting
        }
    }

    /// What came of an acquire. An abstention is remembered: if that node is the last to answer, no grant waits to hear it.
    mutating func voted(_ node: Int, _ outcome: NodeReport.Outcome) {
        switch outcome {
        case .quarantined, .clockSkewed: states[node] = .abstaining(outcome)
        case .won, .heldByOther: states[node] = .voting
        case .refused, .timedOut, .unreachable, .unreplicated, .notNeeded: break
        }
    }

    /// Why the node's last answer was no vote; `nil` if it was one.
    func trouble(at node: Int) -> NodeReport.Outcome? {
        switch states[node] {
        case .voting: nil
        case .abstaining(let outcome), .refusing(let outcome), .silent(let outcome, _): outcome
        }
    }

    /// How many nodes have failed to answer since then. One that was silent longer ago may be back.
    func silentCount(since start: Instant) -> Int {
        states.count { if case .silent(_, let instant) = $0 { instant >= start } else { false } }
    }
}
