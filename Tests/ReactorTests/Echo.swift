import Foundation
import Reactor

/// Sends to a pipe and is answered by it, as the client of a lock is by a server.
final class Echo: Sendable {
    let reactor: Reactor
    let pipe: TestPipe
    /// The threads on which answers were told.
    let heard = Record<ObjectIdentifier>()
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

    func stop() async {
        await reactor.perform { [self] in
            if let made = watch.value { reactor.unwatch(made) }
            watch.value = nil
        }
    }
}
