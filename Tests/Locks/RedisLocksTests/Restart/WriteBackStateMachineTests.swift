import Testing

@testable import RedisLocks

@Suite("WriteBackStateMachine")
struct WriteBackStateMachineTests {
    typealias Event = WriteBackStateMachine.Event

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        /// They follow a connection to the process "first", on which the client has seen one job.
        let events: [Event]
        /// The actions that the last event returns.
        let actions: String
        var isCurrent = true
    }

    static let timeout = Event.written(NodeFailure(.ambiguous, .timedOut))
    static let denial = Event.written(NodeFailure(.permanent, .refused("NOPERM")))
    static let unknown = Event.written(NodeFailure(.ambiguous, .refused("ERR odd")))
    static let second = connected("second")
    static let refused = [second, unknown, unknown, unknown]

    static func connected(_ runID: String) -> Event { .connected(ServerProcess.ID(runID: runID, promotion: "")) }

    static let rows = [
        Row(
            testDescription: "The same process gets nothing", events: [.disconnected, connected("first")], actions: ""),
        Row(testDescription: "Another process gets the jobs", events: [second], actions: "write", isCurrent: false),
        Row(testDescription: "Callers wait for that", events: [second, .checkWanted], actions: "", isCurrent: false),
        Row(testDescription: "They go on when it has them", events: [second, .written(nil)], actions: "finish"),
        Row(
            testDescription: "An outage fails the callers, and the write is repeated", events: [second, timeout],
            actions: "retry(200) failure", isCurrent: false),
        Row(
            testDescription: "Without a connection, nothing is repeated",
            events: [second, .disconnected, timeout, .retryTimerFired], actions: "", isCurrent: false),
        Row(
            testDescription: "A process that comes during the write gets its own",
            events: [second, connected("third"), .written(nil)], actions: "write", isCurrent: false),
        Row(testDescription: "A denial holds nothing up", events: [second, denial], actions: "warn finish"),
        Row(
            testDescription: "Only the first refusal is a warning",
            events: [second, denial, connected("third"), denial], actions: "finish"),
        Row(
            testDescription: "After an unknown error, the write is repeated at once", events: [second, unknown],
            actions: "write", isCurrent: false),
        Row(testDescription: "After the third, the callers go on", events: refused, actions: "warn retry(200) finish"),
        Row(
            testDescription: "Further tries come ever later", events: refused + [.retryTimerFired, unknown],
            actions: "retry(400) finish"),
        Row(
            testDescription: "A success ends them", events: refused + [.retryTimerFired, .written(nil)],
            actions: "finish"),
    ]

    private static func word(for action: WriteBackStateMachine.Action) -> String {
        switch action {
        case .write: "write"
        case .warn: "warn"
        case .planRetry(let delay): "retry(\(delay.milliseconds))"
        case .finish(let failure): failure == nil ? "finish" : "failure"
        }
    }

    @Test(arguments: rows)
    func transitions(_ row: Row) {
        var machine = WriteBackStateMachine()
        _ = machine.handle(Self.connected("first"))
        machine.remember(JobMemoryTests.recorded.reply, to: JobMemoryTests.recorded.request)
        let actions = row.events.map { machine.handle($0) }.last ?? []
        #expect(actions.map(Self.word).joined(separator: " ") == row.actions)
        #expect(machine.isCurrent == row.isCurrent)
    }

    @Test("What a new process says before a successful write-back is not remembered", arguments: [[second], refused])
    func uncheckedProcess(events: [Event]) {
        var machine = WriteBackStateMachine()
        _ = machine.handle(Self.connected("first"))
        machine.remember(JobMemoryTests.recorded.reply, to: JobMemoryTests.recorded.request)
        for event in events { _ = machine.handle(event) }
        let missing = JobMemoryTests.reading("")
        machine.remember(missing.reply, to: missing.request)
        #expect(machine.jobs.all.map(\.run) == ["5 run"])
    }
}
