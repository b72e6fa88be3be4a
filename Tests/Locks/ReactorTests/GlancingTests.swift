import Testing

@testable import Reactor

/// Callers that take an answer which is there at once.
@Suite(.timeLimit(.minutes(5)))
struct GlancingTests {
    /// Whether each caller has glanced, where each one's answer is there or not.
    private func glances(answers: [Bool]) -> [Bool] {
        var glancing = Glancing()
        return answers.map { isThere in
            let glances = glancing.isWorthIt
            glancing.callerLeaves(isAnswered: glances && isThere)
            return glances
        }
    }

    @Test("where answers take their time, few callers glance")
    func farAway() {
        let glances = glances(answers: Array(repeating: false, count: 100))
        #expect(glances.indices.filter { glances[$0] } == Array(0..<8) + [32, 64, 96])
    }

    @Test("all callers glance again once one has found its answer")
    func nearAgain() {
        let glances = glances(answers: (0..<50).map { $0 >= 20 && $0.isMultiple(of: 2) })
        #expect(glances.indices.filter { glances[$0] } == Array(0..<8) + Array(32..<50))
    }

    @Test("a task whose answers are always there gives up its thread now and then")
    func alwaysThere() {
        let glances = glances(answers: Array(repeating: true, count: 60))
        #expect(glances.indices.filter { !glances[$0] } == [16, 33, 50])
    }

    @Test("callers give way only while answers have lately been there at once")
    func givingWay() {
        var glancing = Glancing()
        let givesWay = (0..<20).map { caller in
            defer { glancing.callerLeaves(isAnswered: caller == 2) }
            return glancing.givesWay(at: .now)
        }
        #expect(givesWay.indices.filter { givesWay[$0] } == Array(3..<11))
    }

    @Test(
        "when the core has gone to other work, nobody gives way for a hundred times as long, within a limit",
        arguments: [
            (Duration.microseconds(500), Duration.zero), (.milliseconds(3), .milliseconds(300)),
            (.seconds(60), .seconds(2)),
        ])
    func busyMachine(took: Duration, pause: Duration) {
        var glancing = Glancing()
        glancing.callerLeaves(isAnswered: true)
        let end = Instant.now
        glancing.gaveWay(from: end - took, until: end)
        #expect(glancing.givesWay(at: end + pause))
        #expect(glancing.givesWay(at: end + pause - .nanoseconds(1)) == (pause == .zero))
    }

    @Test(
        "the thread may nap always where few callers leave something to be awaited, and never where half do",
        arguments: [(1, false), (2, false), (4, true), (17, true)])
    func worthANap(oneOf: Int, isWorthIt: Bool) {
        var glancing = Glancing()
        #expect(!glancing.isWorthANap)
        let verdicts = (1...100).map { caller in
            glancing.turnIsReturned(awaiting: caller.isMultiple(of: oneOf))
            return glancing.isWorthANap
        }
        #expect(Set(verdicts.dropFirst(20)) == [isWorthIt])
        for _ in 0..<4 { glancing.turnIsReturned(awaiting: true) }
        #expect(!glancing.isWorthANap, "however long it went well before")
    }

    @Test("an answer that is there at once is told once, on the caller's thread, before its call returns")
    func answeredHere() async throws {
        try await withReactor { reactor in
            let echo = try Echo(reactor)
            await echo.start()
            var (asked, answeredHere) = (0, 0)
            // Not each one: while the reactor's thread is awake, it runs the requests itself.
            while answeredHere < 100 {
                try Task.checkCancellation()
                if try await echo.isAnsweredHere({ echo.ask() }) { answeredHere += 1 }
                asked += 1
                await Task.yield()
            }
            await echo.stop()
            #expect(echo.heard.elements.count == asked)
        }
    }

    @Test("a caller does not wait for an answer that is not there")
    func answeredLater() async throws {
        try await withReactor { reactor in
            let echo = try Echo(reactor)
            await echo.start()
            for round in 1...200 {
                echo.ask(isAnswered: false)
                #expect(echo.heard.elements.count == round - 1)
                _ = await reactor.perform { true }
                echo.pipe.write()
                _ = await echo.heard.wait(for: round)
            }
            await echo.stop()
        }
    }

    @Test("a caller looks a second time where answers have been there at once, and only there")
    func secondLook() async throws {
        try await withReactor { reactor in
            let echo = try Echo(reactor)
            await echo.start()
            for _ in 0..<5 { #expect(try await !echo.isAnsweredHere(echo.askAndAnswerLate)) }
            // Not each time: the reactor's thread may be awake, or the machine too busy to give way.
            repeat {
                try Task.checkCancellation()
                _ = try await echo.isAnsweredHere { echo.ask() }
            } while try await !echo.isAnsweredHere(echo.askAndAnswerLate)
            await echo.stop()
        }
    }
}
