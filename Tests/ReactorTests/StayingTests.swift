import Foundation
import Testing

@testable import Reactor

/// When callers stay for their answers, and the reactor's thread leaves them the sockets.
@Suite
struct StayingTests {
    /// What `#expect` may change.
    private final class Subject {
        var staying: Staying

        init(patience: Duration = .microseconds(100)) { staying = Staying(patience: patience) }

        func lieDown(_ mayNap: Bool = true, at now: Instant) -> Instant? {
            staying.thread(liesDown: mayNap, at: now)
        }

        func leave(awaiting: Bool, at now: Instant) -> Bool {
            staying.callerLeaves(awaiting: awaiting, at: now)
        }
    }

    private let start = Instant.now

    @Test("the thread naps after a caller has come, for as long as others follow")
    func naps() {
        let subject = Subject()
        #expect(subject.lieDown(at: start) == nil)
        #expect(!subject.leave(awaiting: true, at: start), "It watches the sockets already.")
        #expect(subject.lieDown(at: start) == start + Staying.longestNap)
        #expect(subject.staying.isThreadNapping)
        #expect(!subject.leave(awaiting: false, at: start))
        #expect(subject.lieDown(at: start) != nil)
        #expect(subject.lieDown(at: start) == nil, "Nobody has come since.")
        #expect(!subject.staying.isThreadNapping)
    }

    @Test("a caller that leaves without an answer wakes the thread, and nobody stays for a while, which grows")
    func inVain() {
        let subject = Subject()
        _ = subject.leave(awaiting: false, at: start)
        var now = start
        for pause in [10, 20, 40, 80, 160, 320, 640, 1_000, 1_000].map(Duration.milliseconds) {
            #expect(subject.lieDown(at: now) != nil)
            #expect(subject.leave(awaiting: true, at: now))
            #expect(subject.lieDown(at: now + pause - .microseconds(1)) == nil)
            now += pause
        }
        #expect(subject.lieDown(at: now) != nil)
        #expect(!subject.leave(awaiting: false, at: now), "It was answered.")
        #expect(subject.lieDown(at: now) != nil)
        #expect(subject.leave(awaiting: true, at: now))
        #expect(subject.lieDown(at: now + .milliseconds(10)) != nil, "The first pause is short again.")
    }

    @Test("the thread does not nap while somebody waits for what may come in, nor where nobody may stay")
    func awaited() {
        let subject = Subject()
        _ = subject.leave(awaiting: false, at: start)
        #expect(subject.lieDown(false, at: start) == nil)
        #expect(subject.lieDown(at: start) != nil, "It is remembered that one has come.")

        let never = Subject(patience: .zero)
        _ = never.leave(awaiting: false, at: start)
        #expect(never.lieDown(at: start) == nil)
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
        var asked = 0
        var isHere = false
        // Not the first: the thread does not leave the socket alone before a caller has come.
        while !isHere {
            try Task.checkCancellation()
            let here = Self.thisThread
            echo.ask()
            asked += 1
            isHere = echo.heard.elements.count == asked && echo.heard.elements.last == here
            _ = await echo.heard.wait(for: asked)
        }
        #expect(asked > 1)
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
        let reactor = try Reactor(name: "test", callerPatience: .seconds(3_600))
        let echo = try Echo(reactor)
        await echo.start()
        for round in 1...50 {
            echo.ask()
            _ = await echo.heard.wait(for: round)
        }
        // It may stay for an hour, unless the reactor is wanted.
        let waits = Task.detached { echo.ask(isAnswered: false) }
        #expect(await reactor.perform { true })
        await waits.value
        await echo.stop()
        await reactor.stopAndWait()
    }

    @Test("unexpected data is read although callers that wait for nothing come and go")
    func unread() async throws {
        let reactor = try Reactor(name: "test", callerPatience: .milliseconds(1))
        let echo = try Echo(reactor)
        await echo.start()
        for round in 1...150 {
            // A caller, then work that wakes the thread: when it lies down again, it leaves the sockets to callers.
            for _ in 0..<3 {
                reactor.executeInline {}
                _ = await reactor.perform { true }
            }
            echo.pipe.write()
            while echo.heard.elements.count < round {
                try Task.checkCancellation()
                reactor.executeInline {}
                await Task.yield()
            }
        }
        #expect(echo.heard.elements.count == 150)
        await echo.stop()
        await reactor.stopAndWait()
    }

    private static var thisThread: ObjectIdentifier { ObjectIdentifier(Thread.current) }
}
