import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("Timeouts of lookups, handshakes and probes", .timeLimit(.minutes(5)))
struct ConnectionTimeoutTests {
    @Test("an address that never answers takes only its share of the connect timeout")
    func silentAddressInRealTime() async throws {
        try await FakePeer.with { peer in
            if peer.index == 1 { try peer.hang() }
            try peer.answerOnce("+fine\r\n")
        } _: { peer in
            let configuration = testConfiguration { $0.connectTimeout = .milliseconds(200) }
            let url = "redis://several.test:\(peer.port)"
            try await withClient(url, configuration, lookup: { _ in .success(["127.0.0.1", "localhost"]) }) { client in
                let reply = try await client.command("GET", "x")
                #expect(reply == .status("fine"))
                #expect(peer.acceptedCount >= 2)
            }
        }
    }

    @Test("A command that times out during a hanging lookup fails with `resolutionFailed`")
    func commandDuringLookupInRealTime() async throws {
        let release = Gate()
        defer { release.open() }
        let lookup: Resolver.Lookup = { _ in
            release.waitBlocking()
            return .success(["127.0.0.1"])
        }
        try await withClient("redis://slow.test:1", lookup: lookup) { client in
            let error = await client.failure(of: "GET", "x", timeout: .milliseconds(50))
            #expect(error?.code == .resolutionFailed)
            #expect(error?.outcome == .notApplied)
        }
    }

    @Test(
        "A command that times out during a hanging lookup fails with `timedOut` if the server refused an earlier connection"
    )
    func commandDuringLaterLookupInRealTime() async throws {
        let release = Gate()
        defer { release.open() }
        let lookups = Record<String>()
        let lookup: Resolver.Lookup = { host in
            lookups.append(host)
            if lookups.elements.count > 1 { release.waitBlocking() }
            return .success(["127.0.0.1"])
        }
        try await withClient("redis://slow.test:\(try LoopbackPort.findFree())", lookup: lookup) { client in
            await client.keepConnected()
            _ = await lookups.wait { $0.count == 2 }
            #expect(await client.failure(of: "GET", "x", timeout: .milliseconds(50))?.code == .timedOut)
        }
    }

    @Test("If no server is listening, a command waits until its deadline and then times out as not applied")
    func nobodyListensInRealTime() async throws {
        try await withClient("redis://127.0.0.1:\(try LoopbackPort.findFree())") { client in
            let error = await client.failure(of: "GET", "x", timeout: .milliseconds(100))
            #expect(error?.code == .timedOut)
            #expect(error?.outcome == .notApplied)
            let reason = await client.waitForHealth { $0.isBackingOff || $0.isIdle }
            if let reason = reason?.reason { #expect(reason.code == .connectFailed) }
        }
    }

    @Test("a handshake that is not answered ends with the connect timeout")
    func connectTimeoutInRealTime() async throws {
        try await FakePeer.with {
            try $0.hang()
        } _: { peer in
            try await withClient(peer.url, testConfiguration { $0.connectTimeout = .milliseconds(30) }) { client in
                let health = await client.recordHealth()
                let error = await client.failure(of: "GET", "x", timeout: .milliseconds(200))
                #expect(error?.code == .timedOut)
                #expect(error?.mayHaveBeenExecuted == false)
                let reasons = await health.wait { $0.contains(where: \.isBackingOff) }.compactMap(\.reason)
                #expect(reasons.first?.code == .connectTimedOut)
            }
        }
    }

    @Test(
        "No error contains the password, even if the server's reply does",
        arguments: [
            "ERR unknown command 'AUTH', with args beginning with: 'hunter2' ", "ERR what is hunter2",
            "ERR unknown command `AUTH`, with args beginning with: `hunter2`, ", "ERR invalid password hunter2",
            "WRONGPASS hunter2", "hunter2 is wrong", "NOAUTH hunter2", "ERR max number of clients hunter2",
        ])
    func secretInRealTime(reply: String) async throws {
        try await FakePeer.with { peer in
            _ = try peer.readCommand()
            try peer.send("-\(reply)\r\n")
        } _: { peer in
            try await withClient(peer.url.replacing("redis://", with: "redis://:hunter2@")) { client in
                // Transient errors are retried until this timeout.
                let error = await client.failure(of: "GET", "x", timeout: .seconds(2))
                #expect(error != nil)
                #expect(!"\(String(reflecting: error))".contains("hunter2"))
            }
        }
    }

    @Test("a silent connection is probed, and replaced when the probe is not answered")
    func silenceInRealTime() async throws {
        let confirmation = "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n"
        let answered = Record<Int>()
        try await FakePeer.with { peer in
            try peer.shakeHands()
            _ = try peer.readCommand()
            try peer.send(confirmation)
            if peer.index == 1 { try peer.hang() }
            while true {
                // Probes of later connections are answered.
                _ = try peer.readCommand()
                try peer.send(confirmation)
                answered.append(peer.index)
            }
        } _: { peer in
            try await withSubscriber(peer.url, probeInterval: .milliseconds(100)) { subscriber in
                let events = Record<RedisSubscriptionEvent>()
                await subscriber.subscribe("a", events)
                let start = await events.wait { $0.count >= 3 }.prefix(3)
                #expect(start.first == .subscribed && start.last == .subscribed)
                guard case .interrupted(let error) = start[1] else { return #expect(Bool(false), "\(start)") }
                #expect(error.code == .connectionLost)
                // A connection that answers is kept, so the same connection answers several probes.
                await answered.wait { probes in probes.contains { index in probes.count { $0 == index } >= 3 } }
            }
        }
    }
}
