import Reactor

/// The health of each node, judged by its latest answers.
struct NodeHealth {
    enum State: Equatable {
        /// The node has answered, or has not been asked yet.
        case voting
        /// The node answers, but its quarantine or its clock keeps it from voting.
        case abstaining(NodeOutcome)
        /// The node refuses requests until somebody changes a setting.
        case refusing(NodeOutcome)
        /// The node has failed to answer, most recently at the given instant.
        case silent(NodeOutcome, at: Instant)
    }

    private(set) var states: [State]
    /// Why each node did not answer the last time it was asked; `nil` where it did.
    private(set) var absences: [NodeOutcome?]

    init(_ quorum: Quorum) {
        states = Array(repeating: .voting, count: quorum.size)
        absences = Array(repeating: nil, count: quorum.size)
    }

    mutating func answered(by node: Int, with response: NodeResponse, at now: Instant) {
        absences[node] = response.failure?.outcome
        switch (response, states[node]) {
        case (.failure(let failure), _):
            states[node] = failure.effect == .permanent ? .refusing(failure.outcome) : .silent(failure.outcome, at: now)
        // Only an acquire shows whether the node votes again.
        case (.reply, .abstaining): break
        case (.reply, _): states[node] = .voting
        }
    }

    /// Records the outcome of an acquire. An abstention is remembered, because a grant does not wait for the slowest
    /// node and would otherwise never report it.
    mutating func voted(_ node: Int, _ outcome: NodeOutcome) {
        switch outcome {
        case .quarantined, .clockSkewed: states[node] = .abstaining(outcome)
        case .won, .heldByOther: states[node] = .voting
        case .refused, .timedOut, .unreachable, .unreplicated, .notNeeded: break
        }
    }

    /// Why the node did not vote in its last answer; `nil` if it did.
    func trouble(at node: Int) -> NodeOutcome? {
        switch states[node] {
        case .voting: nil
        case .abstaining(let outcome), .refusing(let outcome), .silent(let outcome, _): outcome
        }
    }

    /// How many nodes have failed to answer since `start`. A node that failed earlier may have recovered.
    func silentCount(since start: Instant) -> Int {
        states.count { if case .silent(_, let instant) = $0 { instant >= start } else { false } }
    }
}
