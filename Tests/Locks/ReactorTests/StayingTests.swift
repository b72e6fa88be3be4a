import TestSupport
import Testing

@testable import Reactor

/// When callers stay for their answers.
@Suite
struct StayingTests {
    private var staying = Staying(patience: .microseconds(100))
    private let start = Instant.now

    @Test("when a caller has stayed in vain, nobody stays for a while, which grows")
    mutating func inVain() {
        var now = start
        #expect(staying.isWorthANap(at: now))
        for pause in [10, 20, 40, 80, 160, 320, 640, 1_000, 1_000].map(Duration.milliseconds) {
            staying.stayedInVain(until: now)
            #expect(!staying.isWorthANap(at: now + pause - .microseconds(1)))
            now += pause
            #expect(staying.isWorthANap(at: now))
        }
        staying.wasAnswered()
        staying.stayedInVain(until: now)
        #expect(staying.isWorthANap(at: now + .milliseconds(10)), "The first pause is short again.")
    }
}

/// The same with a reactor, and a pipe in the place of a server.
@Suite(.timeLimit(.minutes(5)))
struct ReactorStayingTests {
    @Test("a lone caller that may stay is answered on its own thread, before its call returns")
    func answeredHere() async throws {
        let reactor = try Reactor(name: "test", callerPatience: .seconds(10))
        let echo = try Echo(reactor)
        await echo.start()
        // Not the first: the thread does not leave the socket alone before a caller has come.
        #expect(try await !echo.isAnsweredHere { echo.ask() })
        while try await !echo.isAnsweredHere({ echo.ask() }) { try Task.checkCancellation() }
        await echo.stop()
        await reactor.stopAndWait()
    }

    @Test("an answer that does not come while the caller stays is told by the reactor's thread")
    func answeredLater() async throws {
        let reactor = try Reactor(name: "test", callerPatience: .microseconds(100))
        let echo = try Echo(reactor)
        await echo.start()
        for round in 1...200 {
            echo.ask(isAnswered: round % 3 > 0)
            if round % 3 == 0 { echo.pipe.write() }
            #expect(await echo.heard.wait(for: round).count == round)
        }
        await echo.stop()
        await reactor.stopAndWait()
    }

    @Test("others are served while a caller stays")
    func others() async throws {
        let reactor = try Reactor(name: "test", callerPatience: .seconds(3_600), nap: .seconds(3_600))
        let echo = try Echo(reactor)
        await echo.start()
        var stays = false
        while !stays {
            while try await !echo.isAnsweredHere({ echo.ask() }) { try Task.checkCancellation() }
            let isNapping = Record<Bool>()
            // It stays for an hour, unless the reactor is wanted: not on a thread of the pool.
            let status = Platform.startThread(toBlockIn: {
                reactor.executeInline {
                    (reactor.isLendingTurns, reactor.isAwaited) = (false, true)
                    isNapping.append(reactor.isThreadNapping)
                }
            })
            try #require(status == 0)
            stays = await isNapping.wait(for: 1) == [true]
            let served = Record<Bool>()
            reactor.execute { served.append(true) }
            try await waitUntil("the other is served") { served.elements == [true] }
            _ = try await echo.isAnsweredHere { echo.pipe.write() }
        }
        await echo.stop()
        await reactor.stopAndWait()
    }
}
