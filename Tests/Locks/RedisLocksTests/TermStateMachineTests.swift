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
        Row("An unknown term is inquired", [.inquire], .inquiring(nil), .inquire),
        Row("One inquiry serves all who ask meanwhile", [.inquire, .inquire], .inquiring(nil)),
        Row("A known term needs no timer", known + [.time(9), .used], .known(open)),
        Row("While it is used, replicas are counted again", known + [.time(10), .used], .inquiring(open), .inquire),
        Row(
            "A pause is read again each second", [.inquire, .found(paused)], .pausing(paused),
            .inquireAfter(.seconds(1))),
        Row("Until it has ended", [.inquire, .found(paused)] + known, .known(open)),
        Row("A script that meets another term ends it", known + [.forget("a")], .unknown),
        Row("Also during an inquiry", known + [.inquire, .forget("a")], .inquiring(nil)),
        Row("A late answer about an earlier term does not", known + [.forget("earlier")], .known(open)),
        Row("A failed inquiry is repeated", failure, .retrying, .inquireAfter(.milliseconds(50))),
        Row("Later each time", failure + failure, .retrying, .inquireAfter(.milliseconds(100))),
        Row("Up to a second", Array(repeatElement(failure, count: 9).joined()), .retrying, .inquireAfter(.seconds(1))),
        Row("But not for an idle client", [.inquire, .failed(isWanted: false)], .unknown),
        Row("Nor after a refusal for good", known + [.inquire, .failed(.permanent)], .unknown),
        Row("A failure keeps a known term", known + [.inquire, .failed(read: "a")], .known(open)),
        Row(
            "Unless the master has another", known + [.inquire, .failed(read: "b")], .retrying,
            .inquireAfter(.milliseconds(50))),
        Row(
            "Or too many replicas", known + [.inquire, .failed(read: "a", replicas: 3)], .retrying,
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
