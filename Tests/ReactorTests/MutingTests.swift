import Foundation
import TestSupport
import Testing

@testable import Reactor

/// While a caller glances, its socket does not wake the reactor's thread. No answer may get lost by that.
@Suite(.timeLimit(.minutes(5)))
struct MutingTests {
    /// A client of a server on a TCP connection, which has no timer that would wake the thread.
    private final class Client: Sendable {
        let reactor: Reactor
        let ends: (client: CInt, server: CInt)
        /// The threads on which answers were told.
        let heard = Record<UInt>()
        /// The socket's `SO_RCVLOWAT` right after each glance.
        let marks = Record<CInt>()
        private let watch = OnReactor<Watch?>(nil)

        init(_ reactor: Reactor) async throws {
            self.reactor = reactor
            ends = try LoopbackPort.connection()
            await reactor.perform { [self] in
                let made = reactor.watch(ends.client, handler: Handler { [self] _ in receive() })
                made.isTCP = true
                reactor.setInterest(.readable, of: made)
                watch.value = made
            }
            reactor.isLendingTurns = true
        }

        private func receive() {
            var byte: UInt8 = 0
            guard recv(ends.client, &byte, 1, CInt(MSG_DONTWAIT)) == 1 else { return }
            reactor.isLendingTurns = true
            reactor.afterTurn { self.heard.append(Platform.currentThread) }
        }

        var mark: CInt {
            var (value, size) = (CInt(0), socklen_t(MemoryLayout<CInt>.size))
            getsockopt(ends.client, SOL_SOCKET, SO_RCVLOWAT, &value, &size)
            return value
        }

        /// The answer comes when the caller has found nothing, and has not returned the turn yet.
        func askAndAnswerLate() {
            reactor.executeInline { [self] in
                reactor.isLendingTurns = false
                reactor.atEndOfTurn { [self] in
                    reactor.execute { [self] in
                        marks.append(mark)
                        answer()
                    }
                }
            }
        }

        func askAndAnswerAtOnce() {
            reactor.executeInline { [self] in
                reactor.isLendingTurns = false
                reactor.atEndOfTurn { self.answer() }
            }
        }

        private func answer() {
            var byte: UInt8 = 1
            send(ends.server, &byte, 1, 0)
        }

        /// Whether the answer was told on this thread, before `ask` returned.
        func isAnsweredHere(_ ask: () -> Void) async throws -> Bool {
            let asked = heard.elements.count + 1
            ask()
            let isHere = heard.elements.dropFirst(asked - 1) == [Platform.currentThread]
            try await waitUntil("it is heard") { heard.elements.count == asked }
            return isHere
        }

        func stop() async {
            await reactor.perform { [self] in
                if let made = watch.value.take() { reactor.unwatch(made) }
                close(ends.client)
                close(ends.server)
            }
        }
    }

    @Test("an answer that comes right behind the glance is heard all the same")
    func behindTheGlance() async throws {
        try await withReactor { reactor in
            let client = try await Client(reactor)
            var asked = 0
            // Not each time: while the reactor's thread is awake, it runs the requests itself; and callers who miss glance rarely.
            while Platform.canMute ? client.marks.elements.count(where: { $0 > 1 }) < 12 : asked < 100 {
                try Task.checkCancellation()
                client.askAndAnswerLate()
                asked += 1
                try await waitUntil("it is heard") { client.heard.elements.count == asked }
            }
            #expect(await reactor.perform { client.mark } == 1)
            await client.stop()
        }
    }

    @Test(
        "a caller looks a second time where answers have been there at once, and only there",
        .enabled(if: Platform.canMute))
    func secondLook() async throws {
        try await withReactor { reactor in
            let client = try await Client(reactor)
            for _ in 0..<5 { #expect(try await !client.isAnsweredHere(client.askAndAnswerLate)) }
            // Not each time: the reactor's thread may be awake, or the machine too busy to give way.
            repeat {
                try Task.checkCancellation()
                _ = try await client.isAnsweredHere(client.askAndAnswerAtOnce)
            } while try await !client.isAnsweredHere(client.askAndAnswerLate)
            #expect(client.mark == 1)
            await client.stop()
        }
    }

    @Test("a descriptor that is not watched any more is left alone: it may be another socket's")
    func removed() async throws {
        try await withReactor { reactor in
            let client = try await Client(reactor)
            let mark = await reactor.perform {
                let watch = reactor.watch(client.ends.client, handler: Handler { _ in })
                watch.isTCP = true
                reactor.unwatch(watch)
                watch.setMuted(true)
                return client.mark
            }
            #expect(mark == 1)
            await client.stop()
        }
    }
}
