import Foundation
import Reactor
import Synchronization
import Testing

/// Turns that callers borrow while the reactor's thread sleeps.
@Suite(.timeLimit(.minutes(5)))
struct ReactorInlineTests {
    private static var thisThread: ObjectIdentifier { ObjectIdentifier(Thread.current) }

    /// Whether the work ran on the calling thread: seen right after the call, and only if it has run by then.
    private static func ranHere(_ reactor: Reactor, _ work: @escaping @Sendable () -> Void) -> Bool {
        let place = Mutex<ObjectIdentifier?>(nil)
        let shared = Shared(place)
        let caller = thisThread
        reactor.executeInline {
            shared.place.withLock { $0 = thisThread }
            work()
        }
        return shared.place.withLock { $0 } == caller
    }

    /// Carries a mutex into a closure.
    private final class Shared: Sendable {
        let place: Mutex<ObjectIdentifier?>

        init(_ place: consuming Mutex<ObjectIdentifier?>) {
            self.place = place
        }
    }

    /// Tries until the work has run on its caller, for which the thread must be asleep. Returns the number of that try; what
    /// an earlier one did, on the thread, is undone.
    private func inline(
        _ reactor: Reactor, undo: @escaping @Sendable () -> Void = {}, _ work: @escaping @Sendable (Int) -> Void
    ) async throws -> Int {
        var number = 1
        while !Self.ranHere(reactor, { [number] in work(number) }) {
            try Task.checkCancellation()
            await reactor.perform { undo() }
            await Task.yield()
            number += 1
        }
        return number
    }

    @Test("a lone caller's work runs on its own thread, before the call returns, as the reactor")
    func onCaller() async throws {
        try await withReactor { reactor in
            #expect(await reactor.perform { true })
            reactor.isLendingTurns = true
            let log = Record<Bool>()
            let tries = try await inline(reactor) { _ in log.append(reactor.isOnReactor) }
            #expect(log.elements == Array(repeating: true, count: tries))
            #expect(!reactor.isOnReactor)
        }
    }

    @Test("nobody's work runs on its caller while turns are not lent")
    func notLent() async throws {
        try await withReactor { reactor in
            let log = Record<Bool>()
            for _ in 0..<1_000 {
                log.append(Self.ranHere(reactor) {})
            }
            #expect(await log.wait(for: 1_000).allSatisfy { !$0 })
        }
    }

    @Test("a timer set in a borrowed turn goes off although the thread slept for longer, or for ever")
    func timer() async throws {
        try await withReactor { reactor in
            _ = await reactor.perform { reactor.schedule(at: .now + .seconds(3_600)) {} }
            reactor.isLendingTurns = true
            let fired = Record<Int>()
            let number = try await inline(reactor) { number in
                _ = reactor.schedule(at: .now + .milliseconds(1)) { fired.append(number) }
            }
            #expect(await fired.wait(for: number).contains(number))
        }
    }

    @Test("a descriptor watched in a borrowed turn is heard")
    func descriptor() async throws {
        let pipe = try TestPipe()
        try await withReactor { reactor in
            _ = await reactor.perform { true }
            reactor.isLendingTurns = true
            let heard = Record<Readiness>()
            let watch = OnReactor<Watch?>(nil)
            let unwatch: @Sendable () -> Void = {
                if let made = watch.value { reactor.unwatch(made) }
            }
            _ = try await inline(reactor, undo: unwatch) { _ in
                let handler = Handler { readiness in
                    pipe.read()
                    heard.append(readiness)
                }
                let made = reactor.watch(pipe.readEnd, handler: handler)
                reactor.setInterest(.readable, of: made)
                watch.value = made
            }
            pipe.write()
            #expect(await heard.wait(for: 1) == [.readable])
            await reactor.perform { unwatch() }
        }
    }

    @Test("a descriptor that was let go of in a borrowed turn is let go of by the sleeping thread, too")
    func closing() async throws {
        let pipe = try TestPipe()
        try await withReactor { reactor in
            let watch = OnReactor<Watch?>(nil)
            let start: @Sendable () -> Void = {
                let made = reactor.watch(pipe.writeEnd, handler: Handler { _ in })
                watch.value = made
            }
            await reactor.perform { start() }
            reactor.isLendingTurns = true
            // Of the try that counts: those before it, which ran on the thread, have woken it.
            let before = OnReactor<UInt64>(0)
            _ = try await inline(reactor, undo: start) { _ in
                if let made = watch.value { reactor.unwatch(made) }
                before.value = reactor.wakeUpCount
            }
            let count = before.value
            while reactor.wakeUpCount == count {
                try Task.checkCancellation()
                await Task.yield()
            }
            #expect(reactor.wakeUpCount > count)
        }
    }

    @Test("work that borrowed work hands in, and its end of turn, are not forgotten")
    func followUps() async throws {
        try await withReactor { reactor in
            _ = await reactor.perform { true }
            reactor.isLendingTurns = true
            let log = Record<Int>()
            let number = try await inline(reactor) { number in
                reactor.atEndOfTurn {
                    reactor.execute { log.append(number) }
                }
            }
            #expect(await log.wait(for: number).contains(number))
        }
    }

    @Test("what another thread hands in while a turn is borrowed runs in it, without waking the reactor's own")
    func serving() async throws {
        try await withReactor { reactor in
            _ = await reactor.perform { true }
            reactor.isLendingTurns = true
            let log = Record<(number: Int, wasHere: Bool)>()
            let last = try await inline(reactor) { number in
                let (here, wakeUps) = (Self.thisThread, reactor.wakeUpCount)
                let isHandedIn = DispatchSemaphore(value: 0)
                Thread.detachNewThread {
                    reactor.execute { log.append((number, Self.thisThread == here && reactor.wakeUpCount == wakeUps)) }
                    isHandedIn.signal()
                }
                isHandedIn.wait()
            }
            #expect(await log.wait(for: last).contains { $0.number == last && $0.wasHere })
        }
    }

    @Test("callers and the thread never run at the same time, and each caller's work stays in order")
    func exclusion() async throws {
        try await withReactor { reactor in
            reactor.isLendingTurns = true
            let count = OnReactor(0)
            let log = Record<(caller: Int, number: Int)>()
            await withTaskGroup { group in
                for caller in 0..<8 {
                    group.addTask {
                        for number in 0..<2_000 {
                            reactor.executeInline {
                                count.value += 1
                                log.append((caller, number))
                            }
                            if number % 64 == 0 { await Task.yield() }
                        }
                    }
                }
            }
            let elements = await log.wait(for: 16_000)
            #expect(await reactor.perform { count.value } == 16_000)
            for caller in 0..<8 {
                #expect(elements.filter { $0.caller == caller }.map(\.number) == Array(0..<2_000))
            }
        }
    }

    @Test("actions after a turn run outside the reactor, in order, and may call it again at once")
    func afterTurn() async throws {
        try await withReactor { reactor in
            reactor.isLendingTurns = true
            let log = Record<String>()
            for round in 0..<200 {
                reactor.executeInline {
                    reactor.afterTurn {
                        log.append(reactor.isOnReactor ? "inside" : "first")
                        reactor.executeInline { log.append("back") }
                    }
                    reactor.afterTurn { log.append(reactor.isOnReactor ? "inside" : "second") }
                }
                let told = await log.wait(for: (round + 1) * 3).suffix(3)
                #expect(told.contains("back") && !told.contains("inside"))
                #expect(told.filter { $0 != "back" } == ["first", "second"])
            }
        }
    }

    @Test("a reactor is not quiet until its actions after the turn have run")
    func quiet() async throws {
        try await withReactor { reactor in
            let isQuiet = await reactor.perform {
                reactor.afterTurn {}
                return reactor.isQuiet
            }
            #expect(!isQuiet)
        }
    }

    @Test("work after the end still runs, whether turns are lent or not")
    func afterStop() async throws {
        let reactor = try Reactor(name: "test")
        reactor.isLendingTurns = true
        _ = await reactor.perform { true }
        await reactor.stopAndWait()
        let log = Record<Int>()
        reactor.executeInline { log.append(1) }
        #expect(await log.wait(for: 1) == [1])
        await reactor.stopAndWait()
    }
}

@Suite
struct SystemEntropyTests {
    @Test("numbers differ within a page, across pages and between generators")
    func distinct() {
        var one = SystemEntropy()
        var other = SystemEntropy()
        let numbers = (0..<1_000).flatMap { _ in [one.next(), other.next()] }
        #expect(Set(numbers).count == numbers.count)
        #expect(numbers.reduce(0, |) == .max && numbers.reduce(.max, &) == 0)
    }
}
