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
        Row("It tells the present leader", .now, [.read(), .answer(led(by: 1))], .finished, "leader 1"),
        Row("Or that there is none", .now, [.read(), .answer(led(by: nil))], .finished, "nobody"),
        Row("One node of three is not enough", nodes: 3, .now, [.read(), .answer(led(by: 1))], .reading, "none"),
        Row(
            "Two are", nodes: 3, .now, [.read(), .answer(led(by: 1)), .answer(led(by: 1), node: 2)], .finished,
            "leader 1"),
        Row(
            "Nodes that disagree name nobody", nodes: 3, .now,
            [.read(), .answer(led(by: 1)), .answer(led(by: 2), node: 1), .answer(led(by: 3), node: 2)], .finished,
            "nobody"),
        Row(
            "A single question fails if the nodes are silent", .now, [.read(), .answer(silent)], .finished,
            "quorumUnreachable"),
        Row("An observer tries again", next, [.read(), .answer(silent)], .waiting, "wait 500"),
        Row("Unless they refuse for good", next, [.read(), .answer(refusal)], .finished, "misconfigured"),
        Row("It tells a successor", next, [.read(), .answer(led(by: 2))], .finished, "leader 2"),
        Row("Without one it waits to be told", next, unchanged, .waiting, "wait 10000"),
        Row("Or polls, if nobody will tell", next, [.read(), .answer(led(by: 1))], .waiting, "wait 500"),
        Row(
            "It looks when the leader's ticket expires", next, [.read(tracked: [0]), .answer(led(by: 1, for: 2))],
            .waiting, "wait 2001"),
        Row("A change makes it read", next, unchanged + [change], .waiting, "read"),
        Row("One of another name does not", next, unchanged + [.told(.changed([[1]]))], .waiting, "none"),
        Row("A change during a read is noted", next, [.read(), change], .readingOutdated, "none"),
        Row("And the read is repeated", next, [.read(), change, .answer(led(by: 1))], .waiting, "read"),
        Row(
            "An answer to an earlier read is ignored", next, unchanged + [.read(), .answer(led(by: 2))], .reading,
            "none"),
        Row("It can be cancelled", next, [.read(), .cancel], .finished, "cancelled"),
        Row(
            "Nothing follows the end", next, [.read(), .cancel, .answer(led(by: 2)), change, .cancel], .finished, "none"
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
