import Testing

@testable import Reactor

/// When the reactor's thread leaves the sockets to callers.
@Suite
struct NappingTests {
    /// What `#expect` may change.
    private final class Subject {
        var napping = Napping(length: .seconds(1))
        let now = Instant.now

        func naps(mayNap: Bool = true) -> Bool {
            let end = napping.thread(liesDown: mayNap, at: now)
            #expect(end == (napping.isOn ? now + .seconds(1) : nil))
            return napping.isOn
        }

        func wakes(awaiting: Bool) -> Bool { napping.callerLeaves(awaiting: awaiting) }
    }

    private let subject = Subject()

    @Test("the thread naps after a caller has come, for as long as others follow")
    func naps() {
        #expect(!subject.naps())
        #expect(!subject.wakes(awaiting: true), "It watches the sockets already.")
        #expect(subject.naps())
        #expect(!subject.wakes(awaiting: false))
        #expect(subject.naps())
        #expect(!subject.naps(), "Nobody has come since.")
    }

    @Test("a caller that leaves without its answer wakes the thread, which naps again when nothing is awaited")
    func awaited() {
        _ = subject.wakes(awaiting: false)
        #expect(subject.naps())
        #expect(subject.wakes(awaiting: true))
        #expect(!subject.naps(mayNap: false))
        #expect(subject.naps(), "It is remembered that one has come.")
    }

    @Test("a nap ends when the thread has the turn")
    func isUp() {
        _ = subject.wakes(awaiting: false)
        #expect(subject.naps())
        let (first, second) = (subject.napping.threadIsUp(), subject.napping.threadIsUp())
        #expect(first && !second)
    }

    @Test("the thread does not nap after work of its own")
    func worked() {
        _ = subject.wakes(awaiting: false)
        subject.napping.threadHasWorked()
        #expect(!subject.naps())
    }
}

/// The same with a reactor, and pipes in the place of servers. Most naps last an hour: what is not heard in spite of one, is never.
@Suite(.timeLimit(.minutes(5)))
struct ReactorNappingTests {
    struct Setting: Sendable, CustomTestStringConvertible {
        var patience: Duration
        var sockets: Int

        var testDescription: String { "\(sockets) socket(s), callers \(patience > .zero ? "stay" : "glance")" }

        static let all = [Duration.zero, .milliseconds(1)].flatMap { patience in
            [1, 2].map { Setting(patience: patience, sockets: $0) }
        }
    }

    private func withEcho(
        _ setting: Setting, nap: Duration? = .seconds(3_600), _ body: (Echo) async throws -> Void
    ) async throws {
        let reactor = try Reactor(name: "test", callerPatience: setting.patience, nap: nap)
        let echoes = try (0..<setting.sockets).map { _ in try Echo(reactor) }
        for echo in echoes { await echo.start() }
        try await body(echoes[0])
        for echo in echoes { await echo.stop() }
        await reactor.stopAndWait()
    }

    /// Asks until a caller finds the thread napping, and lets that one do `work`. Returns how many answers were heard before.
    private func inNap(_ echo: Echo, _ work: @escaping @Sendable () -> Void = {}) async throws -> Int {
        while true {
            try Task.checkCancellation()
            for _ in 0..<20 { _ = try await echo.isAnsweredHere { echo.ask() } }
            let (heard, isNapping) = (echo.heard.elements.count, Record<Bool>())
            echo.reactor.executeInline {
                let found = echo.reactor.isThreadNapping
                if found { work() }
                isNapping.append(found)
            }
            if await isNapping.wait(for: 1) == [true] { return heard }
        }
    }

    @Test("what nobody has asked for is read before the next caller sends anything", arguments: Setting.all)
    func unasked(_ setting: Setting) async throws {
        try await withEcho(setting) { echo in
            for _ in 0..<20 {
                let heard = try await inNap(echo) { echo.pipe.write() }
                let reads = Record<Int>()
                echo.reactor.executeInline { reads.append(echo.reads.value) }
                #expect(await reads.wait(for: 1) == [heard + 1])
                _ = await echo.heard.wait(for: heard + 1)
            }
        }
    }

    @Test("what nobody has asked for is read at the end of the nap, if no caller comes", arguments: Setting.all)
    func end(_ setting: Setting) async throws {
        try await withEcho(setting, nap: nil) { echo in
            let heard = try await inNap(echo) { echo.pipe.write() }
            #expect(await echo.heard.wait(for: heard + 1).count == heard + 1)
        }
    }

    @Test("an answer that is awaited does not wait for the end of the nap", arguments: Setting.all)
    func awaited(_ setting: Setting) async throws {
        try await withEcho(setting) { echo in
            let heard = try await inNap(echo) { echo.reactor.isAwaited = true }
            echo.pipe.write()
            #expect(await echo.heard.wait(for: heard + 1).count == heard + 1)
        }
    }

    @Test("the answer to what a job has sent does not wait for the end of a nap", arguments: Setting.all)
    func job(_ setting: Setting) async throws {
        try await withEcho(setting) { echo in
            let heard = try await inNap(echo)
            echo.reactor.execute { echo.pipe.write() }
            #expect(await echo.heard.wait(for: heard + 1).count == heard + 1)
        }
    }

    @Test("a timer finds read what came before it, and the answer to what it sends is heard", arguments: Setting.all)
    func timer(_ setting: Setting) async throws {
        try await withEcho(setting) { echo in
            let reads = Record<Int>()
            let heard = try await inNap(echo) {
                echo.pipe.write()
                _ = echo.reactor.schedule(at: .now) {
                    reads.append(echo.reads.value)
                    echo.pipe.write()
                }
            }
            #expect(await reads.wait(for: 1) == [heard + 1])
            #expect(await echo.heard.wait(for: heard + 2).count == heard + 2)
        }
    }
}
