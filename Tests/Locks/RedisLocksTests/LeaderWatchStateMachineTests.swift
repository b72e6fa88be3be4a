import Testing

@testable import RedisLocks

@Suite("LeaderWatchStateMachine")
struct LeaderWatchStateMachineTests {
    typealias Machine = LeaderWatchStateMachine

    enum Event {
        case read(tracked: NodeSet = [])
        case answer(NodeResponse, node: Int = 0, read: Int = 1)
        case told(NodeChange)
        case cancel
    }

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let nodes: Int
        let question: Machine.Question
        let events: [Event]
        let state: Machine.State
        let action: String

        init(
            _ title: String, nodes: Int = 1, _ question: Machine.Question, _ events: [Event], _ state: Machine.State,
            _ action: String
        ) {
            testDescription = title
            self.nodes = nodes
            self.question = question
            self.events = events
            self.state = state
            self.action = action
        }
    }

    static func led(by token: Int64?, for seconds: Int = 60) -> NodeResponse {
        let ticket = LockTicket(role: .candidate, metadata: "ann")
        let holders = token.map { [LockStatus.Holder(ticket, token: $0, remaining: .seconds(seconds))] } ?? []
        return .reply(.queue(LockStatus.Queue(holders: holders, admitted: holders.count, waiting: 0)))
    }

    static let next = Machine.Question.successor(of: Leader(metadata: "ann", fencingToken: 1))
    static let silent = NodeResponse.failure(NodeFailure(.ambiguous, .timedOut))
    static let refusal = NodeResponse.failure(NodeFailure(.permanent, .refused("NOPERM")))
    static let change = Event.told(.changed([Array("job".utf8)]))
    static let unchanged: [Event] = [.read(tracked: [0]), .answer(led(by: 1))]

    static let rows = [
        Row("A query returns the current leader", .now, [.read(), .answer(led(by: 1))], .finished, "leader 1"),
        Row("A query returns nil if there is no leader", .now, [.read(), .answer(led(by: nil))], .finished, "nobody"),
        Row(
            "One node of three does not decide a query", nodes: 3, .now, [.read(), .answer(led(by: 1))], .reading,
            "none"),
        Row(
            "Two agreeing nodes of three decide a query", nodes: 3, .now,
            [.read(), .answer(led(by: 1)), .answer(led(by: 1), node: 2)], .finished,
            "leader 1"),
        Row(
            "A query returns nil if the nodes disagree", nodes: 3, .now,
            [.read(), .answer(led(by: 1)), .answer(led(by: 2), node: 1), .answer(led(by: 3), node: 2)], .finished,
            "nobody"),
        Row(
            "A query fails if the nodes do not answer", .now, [.read(), .answer(silent)], .finished,
            "quorumUnreachable"),
        Row("An observer retries if the nodes do not answer", next, [.read(), .answer(silent)], .waiting, "wait 500"),
        Row(
            "An observer fails after a permanent refusal", next, [.read(), .answer(refusal)], .finished, "misconfigured"
        ),
        Row("An observer reports a new leader", next, [.read(), .answer(led(by: 2))], .finished, "leader 2"),
        Row(
            "An observer waits for a notification while the leader is unchanged", next, unchanged, .waiting,
            "wait 10000"),
        Row(
            "An observer polls if there are no notifications", next, [.read(), .answer(led(by: 1))], .waiting,
            "wait 500"),
        Row(
            "An observer reads again when the leader's ticket expires", next,
            [.read(tracked: [0]), .answer(led(by: 1, for: 2))],
            .waiting, "wait 2001"),
        Row("A change of the name makes an observer read", next, unchanged + [change], .waiting, "read"),
        Row(
            "An observer ignores a change of another name", next, unchanged + [.told(.changed([[1]]))], .waiting, "none"
        ),
        Row("A change during a read is noted", next, [.read(), change], .readingOutdated, "none"),
        Row(
            "A read is repeated if the name changed during it", next, [.read(), change, .answer(led(by: 1))], .waiting,
            "read"),
        Row(
            "An answer to an earlier read is ignored", next, unchanged + [.read(), .answer(led(by: 2))], .reading,
            "none"),
        Row("A watch can be cancelled", next, [.read(), .cancel], .finished, "cancelled"),
        Row(
            "A finished watch ignores all events", next, [.read(), .cancel, .answer(led(by: 2)), change, .cancel],
            .finished, "none"
        ),
    ]

    @Test(arguments: rows)
    func transitions(_ row: Row) throws {
        var machine = Machine(try LockName("job"), row.question, labels: (0..<row.nodes).map { "node \($0)" })
        var action = Machine.Action.none
        for event in row.events {
            switch event {
            case .read(let tracked): _ = machine.beginRead(tracked: tracked)
            case .answer(let response, let node, let read):
                action = machine.answered(read: read, by: node, with: response)
            case .told(let change): action = machine.told(change)
            case .cancel: action = machine.finish(.failure(.cancelledWait(["job"])))
            }
        }
        let summary =
            switch action {
            case .none, .read: "\(action)"
            case .wait(let delay): "wait \(delay.milliseconds)"
            case .finish(.success(let leader)): leader.map { "leader \($0.fencingToken)" } ?? "nobody"
            case .finish(.failure(let error)): "\(error.code)"
            }
        #expect(machine.state == row.state)
        #expect(summary == row.action)
    }
}
