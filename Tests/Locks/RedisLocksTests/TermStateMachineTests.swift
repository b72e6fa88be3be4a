import Hiredis
import Reactor
import Testing

@testable import RedisLocks

@Suite("TermStateMachine")
struct TermStateMachineTests {
    enum Event {
        case inquire, used
        case found(Term)
        /// `read` is the term that the inquiry read from the master, and `replicas` is the number of its replicas.
        case failed(NodeFailure.Effect = .notApplied, read: String? = nil, replicas: Int = 2, isWanted: Bool = true)
        case forget(String)
        case time(Int)
    }

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let events: [Event]
        let state: TermStateMachine.State
        /// The actions that the last event returns, without reports.
        let actions: [TermStateMachine.Action]

        init(_ title: String, _ events: [Event], _ state: TermStateMachine.State, _ actions: TermStateMachine.Action...)
        {
            testDescription = title
            self.events = events
            self.state = state
            self.actions = actions
        }
    }

    static let start = Instant.now
    /// The master's clock shows 1,000 ms.
    static let open = Term(id: "a", pauseEnd: 0)
    static let paused = Term(id: "a", pauseEnd: 5000)
    static let known: [Event] = [.inquire, .found(open)]
    static let failure: [Event] = [.inquire, .failed()]

    static let rows = [
        Row("An unknown term starts an inquiry", [.inquire], .inquiring(nil), .inquire),
        Row("Concurrent callers share one inquiry", [.inquire, .inquire], .inquiring(nil)),
        Row("A known term needs no timer", known + [.time(9), .used], .known(open)),
        Row(
            "Replicas are counted again periodically while a term is in use", known + [.time(10), .used],
            .inquiring(open), .inquire),
        Row(
            "A pause is read again each second", [.inquire, .found(paused)], .pausing(paused),
            .inquireAfter(.seconds(1))),
        Row("A term becomes known when its pause has ended", [.inquire, .found(paused)] + known, .known(open)),
        Row("A known term is forgotten when a script finds another term", known + [.forget("a")], .unknown),
        Row("A known term can be forgotten during an inquiry", known + [.inquire, .forget("a")], .inquiring(nil)),
        Row("A late reply about an earlier term keeps the known term", known + [.forget("earlier")], .known(open)),
        Row("A failed inquiry is repeated", failure, .retrying, .inquireAfter(.milliseconds(50))),
        Row(
            "The retry delay doubles after a second failed inquiry", failure + failure, .retrying,
            .inquireAfter(.milliseconds(100))),
        Row(
            "The retry delay is capped at one second", Array(repeatElement(failure, count: 9).joined()), .retrying,
            .inquireAfter(.seconds(1))),
        Row("An idle client does not repeat a failed inquiry", [.inquire, .failed(isWanted: false)], .unknown),
        Row("An inquiry is not repeated after a permanent refusal", known + [.inquire, .failed(.permanent)], .unknown),
        Row("A failure keeps a known term", known + [.inquire, .failed(read: "a")], .known(open)),
        Row(
            "A failed inquiry that read another term drops the known term", known + [.inquire, .failed(read: "b")],
            .retrying,
            .inquireAfter(.milliseconds(50))),
        Row(
            "A failed inquiry that found too many replicas drops the known term",
            known + [.inquire, .failed(read: "a", replicas: 3)], .retrying,
            .inquireAfter(.milliseconds(50))),
    ]

    private static func reading(_ term: String, replicas: Int = 2) -> MasterReading {
        var reading = MasterReading(address: "master", term: term, now: 1000)
        reading.replicas = (0..<replicas).map { .tcp(host: "replica", port: $0 + 1) }
        return reading
    }

    private static func run(_ events: [Event]) throws -> (machine: TermStateMachine, actions: [TermStateMachine.Action])
    {
        var machine = TermStateMachine(try #require(TermRules(.init(), isDiscovered: true)), at: start)
        var now = start
        var actions: [TermStateMachine.Action] = []
        for event in events {
            actions = []
            switch event {
            case .inquire: actions = machine.inquire(at: now)
            case .used: actions = machine.used(at: now)
            case .found(let term): actions = machine.inquired(.success(term), reading(term.id), isWanted: true)
            case .failed(let effect, let term, let replicas, let isWanted):
                let last = term.map { reading($0, replicas: replicas) }
                actions = machine.inquired(.failure(NodeFailure(effect, .timedOut)), last, isWanted: isWanted)
            case .forget(let id): machine.forget(id)
            case .time(let seconds): now = start + .seconds(seconds)
            }
        }
        return (machine, actions)
    }

    @Test(arguments: rows)
    func transitions(_ row: Row) throws {
        let (machine, actions) = try Self.run(row.events)
        #expect(machine.state == row.state)
        #expect(actions.filter { if case .report = $0 { false } else { true } } == row.actions)
    }

    @Test("A status is reported when it changes")
    func reports() throws {
        let (machine, actions) = try Self.run(Self.known)
        #expect(actions == [.report(try #require(machine.status))])
        #expect(try Self.run(Self.known + Self.known).actions.isEmpty)
    }

    @Test("The end of a pause is tracked on the local clock")
    func endOfPause() throws {
        let machine = try Self.run([.inquire, .found(Self.paused)]).machine
        #expect(machine.isPausing(at: Self.start + .seconds(3)) && !machine.isPausing(at: Self.start + .seconds(4)))
    }
}
