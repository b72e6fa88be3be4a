import Reactor
import Testing

@testable import RedisLocks

@Suite("ProcessCheckStateMachine")
struct ProcessCheckStateMachineTests {
    enum Step: Sendable {
        case event(ProcessCheckStateMachine.Event)
        /// The server answers the exchange under way, and applies its change.
        case serve
        /// The server has this state instead of its record, or none.
        case replace(String)
    }

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var takesLocks = true
        let steps: [Step]
        /// The actions that the last step returns.
        let actions: String
        var isCurrent = true
        var pause: Int64?
    }

    static let now = Instant.now
    static let timeout = NodeFailure(.notApplied, .timedOut)
    static let denial = NodeFailure(.permanent, .refused("NOPERM"))
    static let (failed, denied) = (Step.event(.exchanged(.failure(timeout))), Step.event(.exchanged(.failure(denial))))

    static func connected(_ runID: String, promotion: String = "") -> Step {
        let id = ServerProcess.ID(runID: runID, promotion: promotion)
        return .event(.connected(ServerProcess(id, uptime: .zero, at: now), lastResponse: nil))
    }

    static let checked = [connected("first"), .serve, .serve]
    static let emptied = checked + [.replace(""), connected("second")]
    static let unknown = Step.event(.exchanged(.failure(NodeFailure(.ambiguous, .refused("ERR odd")))))
    static let silence = [Step.event(.answered(nil)), .serve]
    static let lostRace = [Step.serve, .replace("first - new 1 0 0 0 0"), .serve]

    static let rows = [
        Row(
            testDescription: "A handshake reads the record", steps: [connected("first")], actions: "read",
            isCurrent: false),
        Row(
            testDescription: "A missing record is written", steps: [connected("first"), .serve], actions: "write",
            isCurrent: false),
        Row(testDescription: "The check ends when the server has the record", steps: checked, actions: "view finish"),
        Row(
            testDescription: "A client that takes no locks writes nothing", takesLocks: false,
            steps: [connected("first"), .serve], actions: "view finish"),
        Row(
            testDescription: "A client that loses the race accepts the other record",
            steps: [connected("first")] + lostRace, actions: "view finish"),
        Row(
            testDescription: "A caller need not wait for a checked process", steps: checked + [.event(.checkWanted)],
            actions: "finish"),
        Row(
            testDescription: "A caller waits for an exchange under way", steps: emptied + [.event(.checkWanted)],
            actions: "", isCurrent: false),
        Row(
            testDescription: "Another process without data gets a pause", steps: emptied + [.serve, .serve],
            actions: "view finish", pause: 12_100),
        Row(
            testDescription: "A process with an earlier record is asked whether it is durable",
            steps: checked + [connected("second"), .serve], actions: "isDurable", isCurrent: false),
        Row(
            testDescription: "A durable process gets no pause",
            steps: checked + [connected("second"), .serve, .event(.answered(true)), .serve, .serve],
            actions: "view finish"),
        Row(
            testDescription: "An answer does not count for the next process",
            steps: checked + [connected("second"), .serve, connected("third"), .event(.answered(true)), .serve],
            actions: "isDurable", isCurrent: false),
        Row(
            testDescription: "A promoted replica without a record is asked whether it was flushed",
            steps: [connected("first", promotion: "term"), .serve], actions: "wasFlushed", isCurrent: false),
        Row(
            testDescription: "A flush starts no pause",
            steps: checked + [.replace(""), .event(.refreshWanted), .serve, .serve], actions: "view finish"),
        Row(
            testDescription: "A failed read fails the callers, and is repeated", steps: emptied + [failed],
            actions: "retry failure", isCurrent: false),
        Row(
            testDescription: "Without a connection, nothing is repeated",
            steps: emptied + [.event(.disconnected), failed, .event(.retryTimerFired)], actions: "", isCurrent: false),
        Row(
            testDescription: "A pause whose write has failed applies, and is written again",
            steps: emptied + [.serve, failed], actions: "view retry finish", pause: 12_100),
        Row(
            testDescription: "A user who may not use the record pauses for what it has seen",
            steps: [connected("first"), denied, connected("second"), denied], actions: "view finish", pause: 12_100),
        Row(
            testDescription: "A lifetime that the record covers costs no request",
            steps: checked + [.event(.leasing(lifetime: 10_000))], actions: ""),
        Row(
            testDescription: "A longer lifetime is written at once",
            steps: checked + [.event(.leasing(lifetime: 30_000))], actions: "write"),
        Row(
            testDescription: "A lifetime that comes during an exchange is written after it",
            steps: checked + [.event(.refreshWanted), .event(.leasing(lifetime: 30_000)), .serve], actions: "write"),
        Row(
            testDescription: "An operator's initialization ends the pause",
            steps: emptied + [.serve, .serve, .event(.initialized), .serve, .serve], actions: "view finish"),
        Row(
            testDescription: "A question without a response is asked again",
            steps: checked + [connected("second"), .serve] + silence + silence, actions: "isDurable", isCurrent: false),
        Row(
            testDescription: "After the third, the process pauses",
            steps: checked + [connected("second"), .serve] + silence + silence + silence + [.serve],
            actions: "view finish", pause: 12_100),
        Row(
            testDescription: "After an unknown error, the record is read again at once", steps: emptied + [unknown],
            actions: "read", isCurrent: false),
        Row(
            testDescription: "After the third, the client goes on with its own pause, and tries again later",
            steps: emptied + [unknown, unknown, unknown], actions: "view retry finish", pause: 12_100),
        Row(
            testDescription: "A success ends those tries",
            steps: emptied + [unknown, unknown, unknown, .event(.retryTimerFired), .serve, .serve],
            actions: "view finish", pause: 12_100),
        Row(
            testDescription: "A user who may not write keeps its own pause when it reads the record again",
            steps: emptied + [.serve, denied, .serve, .event(.refreshWanted), .serve], actions: "view finish",
            pause: 12_100),
    ]

    private static func word(for action: ProcessCheckStateMachine.Action) -> String {
        switch action {
        case .exchange(let change): change == nil ? "read" : "write"
        case .ask(let question): "\(question)"
        case .publishView: "view"
        case .planRetry: "retry"
        case .finish(let failure): failure == nil ? "finish" : "failure"
        }
    }

    @Test(arguments: rows)
    func transitions(_ row: Row) throws {
        var configuration = RedisLocks.Configuration()
        configuration.takesLocks = row.takesLocks
        var machine = ProcessCheckStateMachine(try #require(PauseRules(configuration)), at: Self.now)
        var (state, pauseEnd) = ("", Int64(0))
        var pending: BootRecord.Change?
        var actions: [ProcessCheckStateMachine.Action] = []
        for step in row.steps {
            actions = []
            switch step {
            case .event(let event): actions = machine.handle(event, at: Self.now)
            case .replace(let text): (state, pauseEnd) = (text, 0)
            case .serve:
                if let pending, pending.expected == state { (state, pauseEnd) = (pending.state, pending.pauseEnd) }
                let reading = BootRecord.Reading(state: state, pauseEnd: "\(pauseEnd)", now: 100_000)
                actions = machine.handle(.exchanged(.success(reading)), at: Self.now)
            }
            for case .exchange(let change) in actions { pending = change }
        }
        #expect(actions.map(Self.word).joined(separator: " ") == row.actions)
        #expect(machine.isCurrent == row.isCurrent)
        #expect(machine.remainingPause(at: Self.now) == row.pause)
    }
}
