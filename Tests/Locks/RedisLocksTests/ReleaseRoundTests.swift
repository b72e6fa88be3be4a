import Testing

@testable import RedisLocks

@Suite("ReleaseRound")
struct ReleaseRoundTests {
    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var nodes = 3
        var unreached: NodeSet = []
        var away: NodeSet = []
        /// Each reply, with the actions that it must cause.
        let steps: [(node: Int, response: NodeResponse, actions: [ReleaseRound.Action])]
    }

    static let deleted = NodeResponse.reply(.released(1))
    static let nothing = NodeResponse.reply(.released(0))
    static let lost = NodeResponse.failure(NodeFailure(.ambiguous, .timedOut))
    static let unsent = NodeResponse.failure(NodeFailure(.notApplied, .timedOut))

    static let rows = [
        Row(
            testDescription: "A majority confirms a release, and a failed node is retried in the background",
            steps: [(0, deleted, []), (1, deleted, [.finish(.released)]), (2, lost, [.retryInBackground(at: 2)])]),
        Row(
            testDescription: "A majority without the key means a loss",
            steps: [(0, nothing, []), (2, nothing, [.finish(.taken)])]),
        Row(
            testDescription: "After a lost reply, a missing key counts as released", nodes: 1,
            steps: [(0, lost, [.send(to: 0)]), (0, nothing, [.finish(.released)])]),
        Row(
            testDescription: "A silent node is asked three times, and then retried in the background", nodes: 1,
            steps: [
                (0, lost, [.send(to: 0)]), (0, lost, [.send(to: 0)]),
                (0, lost, [.retryInBackground(at: 0), .finish(.unknown([.timedOut]))]),
            ]),
        Row(
            testDescription: "A repeated or malformed answer is no vote",
            steps: [
                (0, deleted, []), (0, deleted, []), (1, .reply(.pong), [.retryInBackground(at: 1)]),
                (2, unsent, [.retryInBackground(at: 2), .finish(.unknown([nil, nil, .timedOut]))]),
            ]),
        Row(
            testDescription: "A node that never had the lease denies it without being asked", unreached: [2],
            steps: [(0, nothing, [.finish(.taken)])]),
        Row(
            testDescription: "A node that is down is asked only if its reply can prove a loss", unreached: [2],
            away: [2],
            steps: [(0, nothing, [.send(to: 2)]), (2, nothing, [.finish(.taken)])]),
    ]

    @Test(arguments: rows)
    func transitions(_ row: Row) {
        let quorum = Quorum(of: row.nodes)
        let absences = quorum.nodes.map { row.away.contains($0) ? NodeOutcome.timedOut : nil }
        var round = ReleaseRound(quorum, names: 1, unreached: row.unreached, absences: absences)
        #expect(round.requests == quorum.nodes.filter { !row.unreached.contains($0) }.map { .send(to: $0) })
        for step in row.steps { expect(round.answered(by: step.node, with: step.response), is: step.actions) }
        #expect(round.state == .decided)
    }
}
