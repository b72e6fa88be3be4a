import Foundation
import Reactor
import TestSupport
import Testing

@testable import Hiredis

/// What a connection does on threads that are not the Reactor's own.
@Suite("Borrowed turns", .timeLimit(.minutes(5)))
struct BorrowedTurnTests {
    #if TLS
        private static let encryptions = [false, true]
    #else
        private static let encryptions = [false]
    #endif

    @Test("a connection goes on when it is told of data that a caller has taken meanwhile", arguments: encryptions)
    func staleReadiness(isEncrypted: Bool) async throws {
        var options = RedisTestServer.Options()
        if isEncrypted { options.tls = RedisTestServer.TLS() }
        try await RedisTestServer.with(options) { server in
            try await withClient(isEncrypted ? server.tlsURL() : server.url) { client in
                _ = try await client.command("PING")
                let isReady = await client.withConnection {
                    $0.connector.readyLink?.ready(.readable)
                    return $0.connector.isReady
                }
                #expect(isReady)
                #expect(try await client.command("PING") == .status("PONG"))
                #expect(await client.generation == 1)
            }
        }
    }

    @Test("a write to a peer that is gone is an error, no signal, also where SIGPIPE is not blocked")
    func brokenPipe() async throws {
        var wasHere = false
        while !wasHere {
            try Task.checkCancellation()
            let go = DispatchSemaphore(value: 0)
            wasHere = try await FakePeer.with { peer in
                try peer.shakeHands()
                go.wait()
                // First an end, then a reset: what a broken pipe is made of.
                peer.halfClose()
                peer.resetOnClose()
            } _: { peer in
                // Whatever happens, the peer's thread must not wait for ever.
                defer { go.signal() }
                return try await withClient(peer.url) { client in try await writeToTheDead(client, peer, go) }
            }
        }
        #expect(wasHere)
    }

    /// Holds the turn until the peer is gone, lest the Reactor see that first, and submits a command then.
    ///
    /// Returns whether all that happened on the calling thread.
    private func writeToTheDead(_ client: RedisClient, _ peer: FakePeer, _ go: DispatchSemaphore) async throws -> Bool {
        await client.keepConnected()
        await client.waitForHealth(\.isReady)
        await client.keepConnected(false)
        let reactor = client.reactor
        reactor.isLendingTurns = true
        let result = Record<RedisError.Code?>()
        let place = Record<Bool>()
        let caller = currentThread()
        let others = peer.runningCount - 1
        reactor.executeInline {
            place.append(caller == currentThread())
            go.signal()
            let limit = Instant.now + .seconds(100)
            while peer.runningCount > others && .now < limit { sched_yield() }
            client.assumeIsolated { client in
                _ = client.connection.submit(RedisCommand("GET", "x"), deadline: .now + .seconds(100)) { reply in
                    if case .failure(let error) = reply { result.append(error.code) } else { result.append(nil) }
                }
            }
        }
        #expect(await result.wait { $0.count == 1 } == [.connectionLost])
        return await place.wait { $0.count == 1 } == [true]
    }

    @Test("a client whose callers borrow turns answers each its own")
    func replies() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                client.reactor.isLendingTurns = true
                let reactor = client.reactor
                await withTaskGroup { group in
                    for caller in 0..<4 {
                        group.addTask {
                            for number in 0..<500 {
                                let text = "\(caller)-\(number)"
                                let reply: String? = await withCheckedContinuation { continuation in
                                    reactor.executeInline {
                                        client.assumeIsolated { client in
                                            _ = client.connection.submit(
                                                RedisCommand("ECHO", text), deadline: .now + .seconds(100)
                                            ) { reply in
                                                reactor.afterTurn {
                                                    continuation.resume(returning: (try? reply.get())?.string)
                                                }
                                            }
                                        }
                                    }
                                }
                                #expect(reply == text)
                            }
                        }
                    }
                }
                #expect(await client.withConnection { $0.pendingCount } == 0)
            }
        }
    }
}

private func currentThread() -> ObjectIdentifier { ObjectIdentifier(Thread.current) }
