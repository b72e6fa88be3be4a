import Foundation
import Reactor

/// Sends to a pipe and is answered by it, as the client of a lock is by a server.
final class Echo: Sendable {
    let reactor: Reactor
    let pipe: TestPipe
    /// The threads on which answers were told.
    let heard = Record<ObjectIdentifier>()
    /// How many were read, told or not.
    let reads = OnReactor(0)
    private let watch = OnReactor<Watch?>(nil)

    init(_ reactor: Reactor) throws {
        self.reactor = reactor
        pipe = try TestPipe()
    }

    func start() async {
        await reactor.perform { [self] in
            let made = reactor.watch(
                pipe.readEnd,
                handler: Handler { [self] _ in
                    guard pipe.readIfThere() else { return }
                    reads.value += 1
                    reactor.isLendingTurns = true
                    reactor.isAwaited = false
                    reactor.afterTurn { self.heard.append(ObjectIdentifier(Thread.current)) }
                })
            reactor.setInterest(.readable, of: made)
            watch.value = made
        }
        reactor.isLendingTurns = true
    }

    func ask(isAnswered: Bool = true) {
        reactor.executeInline { [self] in
            reactor.isLendingTurns = false
            reactor.isAwaited = true
            if isAnswered { pipe.write() }
        }
    }

    /// The answer comes when the caller has looked once, and has not returned the turn yet.
    func askAndAnswerLate() {
        reactor.executeInline { [self] in
            reactor.isLendingTurns = false
            reactor.isAwaited = true
            reactor.atEndOfTurn { self.reactor.execute { self.pipe.write() } }
        }
    }

    /// Whether the answer was told on this thread, before `ask` returned. Returns when it has been told anywhere.
    func isAnsweredHere(_ ask: () -> Void) async throws -> Bool {
        let asked = heard.elements.count + 1
        ask()
        let isHere = heard.elements.dropFirst(asked - 1) == [Self.thisThread]
        _ = await heard.wait(for: asked)
        try Task.checkCancellation()
        return isHere
    }

    private static var thisThread: ObjectIdentifier { ObjectIdentifier(Thread.current) }

    func stop() async {
        await reactor.perform { [self] in
            if let made = watch.value { reactor.unwatch(made) }
            watch.value = nil
        }
    }
}
