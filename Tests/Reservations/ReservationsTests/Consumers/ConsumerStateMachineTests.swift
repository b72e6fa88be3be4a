import ReservationStoreConformance
import ReservationsSupport
import Testing

@testable import Reservations

@Suite("What a consumer's leader does next", .timeLimit(.minutes(5)))
struct ConsumerStateMachineTests {
    /// A machine that has taken over at the bookmark 0, on a feed whose events have the cursors 1 and 2.
    private struct Leader {
        let start = ContinuousClock.now
        let events: [ReservationEvent]
        var machine: ConsumerStateMachine
        var time = 0.0

        init(failures: ConsumerStateMachine.Failures = .init(), takesOver: Bool = true) async throws {
            let store = InMemoryReservationStore()
            let service = try ReservationService(store: store)
            try await store.stock(.counted("a"), 9)
            for holder in ["ann", "bob"] { _ = try await service.reserve([Line(.counted("a"))], for: holder) }
            events = try await service.feed.page().events
            machine = ConsumerStateMachine(token: 7, failures: failures, at: start)
            #expect(actions() == ["take over"])
            if takesOver { #expect(receive(.tookOver(bookmark: "0")) == ["read after 0"]) }
        }

        func page(_ range: Range<Int>) -> ConsumerStateMachine.Input {
            .read(
                EventPage(events: Array(events[range]), cursor: range.isEmpty ? 0 : events[range.upperBound - 1].cursor)
            )
        }

        /// Returns the actions that follow the input, without the timer.
        mutating func receive(_ input: ConsumerStateMachine.Input, at seconds: Double? = nil) -> [String] {
            time = seconds ?? time
            machine.receive(input, at: start + .seconds(time))
            return actions()
        }

        private mutating func actions() -> [String] {
            machine.actions(at: start + .seconds(time)).compactMap {
                switch $0 {
                case .takeOver: "take over"
                case .check: "check"
                case .save(let bookmark, let previous): "save \(name(bookmark)) over \(name(previous))"
                case .read(let bookmark): "read after \(name(bookmark))"
                case .handle(let event): "handle \(event.actor)"
                case .pause(let duration): "pause \(duration / .seconds(1))"
                case .wake: nil
                }
            }
        }

        private func name(_ bookmark: String) -> String { events.first { $0.bookmark == bookmark }?.actor ?? bookmark }
    }

    @Test("A leader handles the events in order, handles none during a save, and saves at most once a second")
    func saving() async throws {
        var leader = try await Leader()
        #expect(leader.receive(leader.page(0..<2)) == ["handle ann"])
        #expect(leader.receive(.handled(leader.events[0])) == ["save ann over 0"])
        #expect(leader.receive(.saved(isAccepted: true)) == ["handle bob"])
        #expect(leader.receive(.handled(leader.events[1])) == ["read after bob"])
        #expect(leader.machine.lastSave?.bookmark == leader.events[1].bookmark)
        #expect(leader.receive(.woke, at: 1) == ["save bob over ann"])
    }

    @Test(
        "A check that finds another token or bookmark leads to a reload",
        arguments: [("0", 7, false), ("0", 8, true), ("5", 7, true)] as [(String, Int64, Bool)])
    func check(bookmark: String, token: Int64, reloads: Bool) async throws {
        var leader = try await Leader()
        #expect(leader.receive(.woke, at: 2) == ["check"])
        #expect(leader.receive(.checked(ConsumerPosition(bookmark: bookmark, token: token))) == [])
        #expect(leader.machine.end == (reloads ? .reload : nil))
    }

    @Test("A refused save is checked, because an earlier try may have taken effect")
    func refusedSave() async throws {
        var leader = try await Leader()
        _ = leader.receive(leader.page(0..<2))
        _ = leader.receive(.handled(leader.events[0]))
        #expect(leader.receive(.callFailed) == [])
        #expect(leader.receive(.woke, at: 0.25) == ["save ann over 0"])
        #expect(leader.receive(.saved(isAccepted: false)) == ["check"])
        let stored = ConsumerPosition(bookmark: leader.events[0].bookmark, token: 7)
        #expect(leader.receive(.checked(stored)) == ["handle bob"])
    }

    @Test("A leader repeats a failed takeover with growing pauses, and resigns after 15 s")
    func failingCalls() async throws {
        var leader = try await Leader(takesOver: false)
        #expect(leader.receive(.callFailed, at: 3) == [])
        #expect(leader.receive(.woke, at: 5.9) == [])
        #expect(leader.receive(.woke, at: 6) == ["take over"])
        #expect(leader.receive(.woke, at: 14.9) == [] && leader.machine.end == nil)
        #expect(leader.receive(.woke, at: 15) == [] && leader.machine.end == .silentStore)
    }

    @Test("A leader whose reads fail for 15 s resigns, although its calls succeed", arguments: [true, false])
    func failingReads(recovers: Bool) async throws {
        var leader = try await Leader()
        #expect(leader.receive(.readFailed) == ["pause 0.25"])
        #expect(leader.receive(.paused, at: 1) == ["read after 0"])
        #expect(
            leader.receive(recovers ? leader.page(0..<0) : .readFailed) == [recovers ? "read after 0" : "pause 1.0"])
        _ = leader.receive(.woke, at: 15)
        #expect(leader.machine.end == (recovers ? nil : .silentStore))
    }

    @Test("An event that fails is read again after growing pauses, and its leader resigns after 15 s")
    func failingHandler() async throws {
        var leader = try await Leader()
        _ = leader.receive(leader.page(0..<2))
        #expect(leader.receive(.handlerFailed(leader.events[0])) == ["pause 0.25"])
        #expect(leader.receive(.paused, at: 1) == ["read after 0"])
        #expect(leader.receive(leader.page(0..<2)) == ["handle ann"])
        #expect(leader.receive(.handlerFailed(leader.events[0])) == ["pause 0.5"])
        #expect(leader.receive(.paused, at: 15) == [] && leader.machine.end == .failingHandler)
        #expect(leader.machine.failures.count == 2)
    }

    @Test("An interrupted event is not counted as handled, and a lost position leads to a reload")
    func interruptions() async throws {
        var leader = try await Leader()
        _ = leader.receive(leader.page(0..<2))
        #expect(leader.receive(.interrupted) == ["read after 0"] && leader.machine.lastSave == nil)
        #expect(leader.receive(.positionLost) == [] && leader.machine.end == .reload)
    }
}
