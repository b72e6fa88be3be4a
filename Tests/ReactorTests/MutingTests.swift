import Foundation
import Synchronization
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
        let heard = Record<UInt8>()
        /// The socket's `SO_RCVLOWAT` right after each glance.
        let marks = Record<CInt>()
        let hasEnded = Atomic(false)
        private let watch = OnReactor<Watch?>(nil)

        /// After any other, the client expects more.
        static let lastAnswer: UInt8 = 0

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
            let count = recv(ends.client, &byte, 1, CInt(MSG_DONTWAIT))
            if count == 0, let made = watch.value {
                reactor.setInterest([], of: made)
                hasEnded.store(true, ordering: .releasing)
            }
            guard count == 1 else { return }
            watch.value?.isIdle = byte == Self.lastAnswer
            reactor.isLendingTurns = true
            reactor.afterTurn { [byte] in self.heard.append(byte) }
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
                        answer(1)
                    }
                }
            }
        }

        func answer(_ byte: UInt8) {
            var byte = byte
            send(ends.server, &byte, 1, 0)
        }

        /// On the reactor: a request has left.
        func expectAnswer() { watch.value?.isIdle = false }

        /// Asks until the caller itself has taken an answer, at a glance. Returns how many were heard.
        func hit(_ byte: UInt8) async throws -> Int {
            while true {
                try Task.checkCancellation()
                let asked = heard.elements.count + 1
                let caller = Platform.currentThread
                let isHere = Mutex(false)
                reactor.executeInline { [self] in
                    isHere.withLock { $0 = Platform.currentThread == caller }
                    reactor.isLendingTurns = false
                    expectAnswer()
                    reactor.atEndOfTurn { self.answer(byte) }
                }
                let isHit = isHere.withLock(\.self) && heard.elements.count == asked
                if isHit, byte != Self.lastAnswer || !Platform.canMute || mark > 1 { return asked }
                try await waitUntil("it is heard") { heard.elements.count == asked }
            }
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

    @Test("a socket that was left muted hears the answer to the next request", arguments: [true, false])
    func nextRequest(isInline: Bool) async throws {
        try await withReactor { reactor in
            let client = try await Client(reactor)
            for _ in 0..<20 {
                let heard = try await client.hit(Client.lastAnswer)
                // Nobody waits for it, as for a renewal, or a release that is pipelined.
                if isInline {
                    reactor.executeInline { client.expectAnswer() }
                } else {
                    await reactor.perform { client.expectAnswer() }
                }
                client.answer(Client.lastAnswer)
                try await waitUntil("it is heard") { client.heard.elements.count == heard + 1 }
            }
            await client.stop()
        }
    }

    @Test("a socket that owes more than the caller's answer is not left muted")
    func moreToCome() async throws {
        try await withReactor { reactor in
            let client = try await Client(reactor)
            for _ in 0..<20 {
                _ = try await client.hit(1)
                #expect(client.mark == 1)
            }
            await client.stop()
        }
    }

    @Test("a socket that was left muted hears the end of its connection")
    func end() async throws {
        try await withReactor { reactor in
            let client = try await Client(reactor)
            _ = try await client.hit(Client.lastAnswer)
            shutdown(client.ends.server, CInt(SHUT_WR))
            try await waitUntil("the end is heard") { client.hasEnded.load(ordering: .acquiring) }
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
