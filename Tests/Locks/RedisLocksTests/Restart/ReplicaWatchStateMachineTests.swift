import Reactor
import Testing

@testable import RedisLocks

@Suite("ReplicaWatchStateMachine")
struct ReplicaWatchStateMachineTests {
    /// A time in ms since the handshake, and what happens then.
    typealias Step = (time: Int, event: ReplicaWatchStateMachine.Event)

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var replicas = 1
        let steps: [Step]
        /// The actions that the last step returns.
        let actions: String
        var allowsGrants = true
    }

    static func reading(_ replicas: Int, hasBacklog: Bool = true, isMaster: Bool = true, promotion: String = "")
        -> ReplicationReading
    {
        ReplicationReading(isMaster: isMaster, promotion: promotion, hasBacklog: hasBacklog, healthyReplicas: replicas)
    }

    static func check(finding reading: ReplicationReading?) -> [Step] {
        [(1_000, .timerFired), (1_000, .read(reading, epoch: 1))]
    }

    static let resumed: [Step] = [(60_000, .grantWanted)]
    static let asking = resumed + [(60_000, .read(reading(1), epoch: 2))]
    static let nextCheck: [Step] = [(61_000, .timerFired), (61_000, .read(reading(1), epoch: 2))]

    static let rows = [
        Row(testDescription: "A full count needs no question", steps: check(finding: reading(1)), actions: "timer"),
        Row(testDescription: "A missing replica does", steps: check(finding: reading(0)), actions: "timer ask"),
        Row(testDescription: "So does a server that is silent", steps: check(finding: nil), actions: "timer ask"),
        Row(
            testDescription: "Only one question is under way",
            steps: check(finding: nil) + [(2_000, .timerFired), (2_000, .read(nil, epoch: 1))], actions: "timer"),
        Row(
            testDescription: "The client leaves for another process",
            steps: check(finding: reading(0)) + [(1_000, .identified(runID: "other", epoch: 1))],
            actions: "cancel leave", allowsGrants: false),
        Row(
            testDescription: "It leaves a replica", steps: check(finding: reading(0, isMaster: false)),
            actions: "cancel leave", allowsGrants: false),
        Row(
            testDescription: "It leaves a server that was promoted again",
            steps: check(finding: reading(1, promotion: "term")), actions: "cancel leave", allowsGrants: false),
        Row(
            testDescription: "A response about an earlier connection is ignored",
            steps: check(finding: nil) + [(1_000, .disconnected), (1_000, .identified(runID: "other", epoch: 1))],
            actions: ""),
        Row(
            testDescription: "A check that is a little late stops nothing", steps: [(1_900, .grantWanted)], actions: ""),
        Row(
            testDescription: "An overdue check comes before the next grant", steps: resumed, actions: "cancel read",
            allowsGrants: false),
        Row(
            testDescription: "It does so even if its timer fires first", steps: [(60_000, .timerFired)],
            actions: "cancel read", allowsGrants: false),
        Row(
            testDescription: "A reading from before the suspension does not count",
            steps: [(1_000, .timerFired), (60_000, .read(reading(1), epoch: 1))], actions: "cancel read",
            allowsGrants: false),
        Row(
            testDescription: "Nor does an answer of the address",
            steps: check(finding: reading(0)) + asking + [(60_000, .identified(runID: "own", epoch: 1))], actions: "",
            allowsGrants: false),
        Row(
            testDescription: "An overdue check asks the address despite a full count", steps: asking,
            actions: "timer ask", allowsGrants: false),
        Row(
            testDescription: "It also asks if Redis has dropped its backlog meanwhile",
            steps: resumed + [(60_000, .read(reading(0, hasBacklog: false), epoch: 2))], actions: "timer ask",
            allowsGrants: false),
        Row(
            testDescription: "Grants resume if the address has not moved",
            steps: asking + [(60_000, .identified(runID: "own", epoch: 2))], actions: "resume"),
        Row(
            testDescription: "An address that does not respond delays them only once",
            steps: asking + [
                (61_000, .timerFired), (61_000, .read(reading(1), epoch: 2)),
                (61_500, .identified(runID: nil, epoch: 2)),
            ], actions: "resume"),
        Row(
            testDescription: "Such an address is asked again, despite a full count",
            steps: asking + [(60_000, .identified(runID: nil, epoch: 2))] + nextCheck, actions: "timer ask"),
        Row(
            testDescription: "One that has responded is not",
            steps: asking + [(60_000, .identified(runID: "own", epoch: 2))] + nextCheck, actions: "timer"),
        Row(
            testDescription: "If it has moved, grants wait until the connection is gone",
            steps: asking + [(60_000, .identified(runID: "other", epoch: 2)), (60_000, .disconnected)],
            actions: "cancel resume"),
        Row(
            testDescription: "Without replicas, an overdue check opens no connection", replicas: 0,
            steps: resumed + [(60_000, .read(reading(0, hasBacklog: false), epoch: 2))], actions: "timer resume"),
    ]

    private static func word(for action: ReplicaWatchStateMachine.Action) -> String {
        switch action {
        case .setTimer(let time): time == nil ? "cancel" : "timer"
        case .read: "read"
        case .askAddress: "ask"
        case .leave: "leave"
        case .resume: "resume"
        }
    }

    @Test(arguments: rows)
    func transitions(_ row: Row) {
        let start = Instant.now
        var machine = ReplicaWatchStateMachine(FixedTimers())
        let handshake = Self.reading(row.replicas, hasBacklog: row.replicas > 0)
        _ = machine.handle(.connected(ServerProcess.ID(runID: "own", promotion: ""), handshake), at: start)
        let actions = row.steps.map { machine.handle($0.event, at: start + .milliseconds($0.time)) }.last ?? []
        #expect(actions.map(Self.word).joined(separator: " ") == row.actions)
        #expect(machine.allowsGrants == row.allowsGrants)
    }
}
