import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("Connection lifecycle", .timeLimit(.minutes(5)))
struct ConnectionLifeTests {
    @Test("The client reconnects, without waiting for a command, when a killed server restarts")
    func serverKilled() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                let health = await client.recordHealth()
                await client.keepConnected()
                await health.wait { $0.contains(.ready) }
                try server.kill()
                let reason = await health.wait { $0.contains(where: \.isBackingOff) }.compactMap(\.reason).first
                #expect(reason?.code == .connectionLost)
                try server.restart()
                await health.wait { $0.filter(\.isReady).count == 2 }
                #expect(await client.generation == 2)
                #expect(try await client.command("PING") == .status("PONG"))
            }
        }
    }

    @Test(
        "When the server dies, a command in flight fails as possibly executed, and a later command waits for the reconnection"
    )
    func lossWithCommandsUnderWay() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                async let lost = client.failure(of: "BLPOP", "nothing", "0")
                try await waitUntil("the command blocks") {
                    try server.command("INFO", "clients").contains("blocked_clients:1")
                }
                try server.kill()
                let error = await lost
                #expect(error?.code == .connectionLost)
                #expect(error?.mayHaveBeenExecuted == true)
                async let waiting = client.command("SET", "x", "y")
                try server.restart()
                let outcome = try await waiting
                #expect(outcome == .status("OK"))
            }
        }
    }

    @Test("A connection closed by CLIENT KILL is replaced")
    func clientKill() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                let health = await client.recordHealth()
                await client.keepConnected()
                for round in 1...5 {
                    await health.wait { $0.filter(\.isReady).count == round }
                    let id = try await client.command("CLIENT", "ID").integer ?? 0
                    #expect(try server.command("CLIENT", "KILL", "ID", "\(id)") == "1")
                }
                await health.wait { $0.filter(\.isReady).count == 6 }
                #expect(await client.generation == 6)
            }
        }
    }

    @Test("An idle connection that is lost is not replaced until the next command")
    func noDemand() async throws {
        let end = Gate()
        try await FakePeer.with { peer in
            try peer.shakeHands()
            _ = try peer.readCommand()
            try peer.send("+fine\r\n")
            end.waitBlocking()
        } _: { peer in
            try await withClient(peer.url) { client in
                let health = await client.recordHealth()
                #expect(try await client.command("GET", "x") == .status("fine"))
                end.open()
                await health.wait { $0.last == .idle }
                #expect(peer.acceptedCount == 1)
                let next = try await client.command("GET", "x")
                #expect(next == .status("fine"))
            }
        }
    }

    @Test("`close` does not wait for commands that are queued for an unreachable server")
    func closingWithoutServer() async throws {
        try await withClient("redis://127.0.0.1:\(try LoopbackPort.findFree())") { client in
            async let error = client.failure(of: "GET", "x", timeout: .seconds(3600))
            try await client.waitForPending(1)
            // If `close` waited for this hour, the suite's time limit would fail the test.
            await client.close(timeout: .seconds(3600))
            #expect(await error?.code == .closed)
        }
    }

    @Test("A client that replaces its connection 300 times leaves none open")
    func manyConnections() async throws {
        try await FakePeer.with {
            try $0.shakeHands()
            try $0.hang()
        } _: { peer in
            try await withClient(peer.url, testConfiguration { $0.backOffCeiling = .milliseconds(1) }) { client in
                let health = await client.recordHealth()
                await client.keepConnected()
                for round in 1...300 {
                    await health.wait { $0.filter(\.isReady).count == round }
                    await client.withConnection {
                        $0.replaceConnection(because: RedisError(.connectionLost, "A test."))
                    }
                }
            }
            #expect(peer.acceptedCount >= 300)
            try await waitUntil("the peer has seen the end of each connection") { peer.runningCount == 0 }
        }
    }

    @Test("A hundred clients, each with its own reactor, leave no connection open")
    func manyClients() async throws {
        try await FakePeer.with {
            try $0.answerOnce("+fine\r\n")
        } _: { peer in
            for _ in 0..<100 {
                try await withClient(peer.url) { client in
                    let reply = try await client.command("GET", "x")
                    #expect(reply == .status("fine"))
                }
            }
            #expect(peer.acceptedCount == 100)
            try await waitUntil("the peer has seen the end of each connection") { peer.runningCount == 0 }
        }
    }

    @Test("An idle connection does not wake the reactor")
    func idle() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                for _ in 0..<10 { _ = try await client.command("PING") }
                // The last command's deadline still wakes the reactor. A connection that polls is never quiet.
                await #expect(throws: Never.self) {
                    try await waitUntil("300 ms pass without a wake-up") {
                        let before = client.reactor.wakeUpCount
                        try await Task.sleep(for: .milliseconds(300))  // sleep: that nothing happens is the subject
                        return client.reactor.wakeUpCount == before
                    }
                }
            }
        }
    }

    @Test("A graceful close waits for outstanding replies and accepts no more commands")
    func gracefulClose() async throws {
        let (received, release) = (Gate(), Gate())
        try await FakePeer.with { peer in
            try peer.shakeHands()
            _ = try peer.readCommand()
            received.open()
            release.waitBlocking()
            try peer.send("+late\r\n")
            try peer.hang()
        } _: { peer in
            let client = try RedisClient(url: RedisURL(peer.url), configuration: testConfiguration())
            async let reply = client.command("GET", "x")
            await received.wait()
            async let closed: Void = client.close(timeout: .seconds(100))
            while await client.failure(of: "GET", "y", timeout: .milliseconds(1))?.code != .closed {
                try Task.checkCancellation()
            }
            release.open()
            let outcome = try await reply
            #expect(outcome == .status("late"))
            await closed
            #expect(await client.health == .closed)
            #expect(await client.failure(of: "GET", "x")?.code == .closed)
        }
    }

    @Test("When `close` times out, each command's error says whether the command may have been executed")
    func hardClose() async throws {
        let received = Gate()
        try await FakePeer.with { peer in
            try peer.shakeHands()
            _ = try peer.readCommand()
            received.open()
            try peer.hang()
        } _: { peer in
            let client = try RedisClient(url: RedisURL(peer.url), configuration: testConfiguration())
            async let sent = client.failure(of: "GET", "x")
            await received.wait()
            await client.close(timeout: .milliseconds(1))
            let error = await sent
            #expect(error?.code == .closed)
            #expect(error?.mayHaveBeenExecuted == true)
        }
        let client = try RedisClient(
            url: RedisURL("redis://127.0.0.1:\(try LoopbackPort.findFree())"), configuration: testConfiguration())
        async let unsent = client.failure(of: "GET", "x")
        try await client.waitForPending(1)
        await client.close(timeout: .milliseconds(1))
        #expect(await unsent?.mayHaveBeenExecuted == false)
    }

    @Test("A connection that was never used is deallocated without being closed")
    func unused() async throws {
        let reactor = try Reactor()
        let url = try RedisURL("redis://127.0.0.1:1")
        let isGone = await reactor.perform {
            var connection = try? RedisConnection(url: url, configuration: testConfiguration(), reactor: reactor)
            weak var ghost: RedisConnection?
            ghost = connection
            let wasThere = ghost != nil
            connection = nil
            return wasThere && ghost == nil
        }
        #expect(isGone)
        await reactor.stopAndWait()
    }
}
