import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("Connecting to a server that has several addresses", .timeLimit(.minutes(5)))
struct AddressRaceTests {
    @Test(
        "The first of eight addresses wins although it responds after its share of the time, and the others are closed")
    func slowResponseInRealTime() async throws {
        let secondAccepted = Gate()
        defer { secondAccepted.open() }
        try await FakePeer.with { peer in
            guard peer.index == 1 else {
                secondAccepted.open()
                return try peer.hang()
            }
            secondAccepted.waitBlocking()
            try peer.answerOnce("+fine\r\n")
        } _: { peer in
            let name = try SharedHostName(Array(repeating: peer.port, count: 8))
            let configuration = testConfiguration { $0.connectTimeout = .seconds(8) }
            try await withClient("redis://\(name.location)", configuration, lookup: name.lookup) { client in
                let health = await client.recordHealth()
                async let reply = client.command("GET", "x")
                let first = await health.wait { $0.contains { $0 != .connecting } }.first { $0 != .connecting }
                try #require(first == .ready)
                #expect(try await reply == .status("fine"))
                try await waitUntil("only one connection is left") { peer.runningCount == 1 }
            }
        }
    }

    @Test("A late refusal by the first address does not end the handshake with the second")
    func lateRefusalInRealTime() async throws {
        let secondAccepted = Gate()
        let firstClosed = Gate()
        try await FakePeer.with { peer in
            guard peer.index == 1 else {
                secondAccepted.open()
                firstClosed.waitBlocking()
                return try peer.answerOnce("+fine\r\n")
            }
            defer { firstClosed.open() }
            secondAccepted.waitBlocking()
            try peer.send("-NOAUTH Authentication required.\r\n")
            try peer.hang()
        } _: { peer in
            defer { secondAccepted.open() }
            let name = try SharedHostName(Array(repeating: peer.port, count: 8))
            let configuration = testConfiguration { $0.connectTimeout = .seconds(8) }
            try await withClient("redis://\(name.location)", configuration, lookup: name.lookup) { client in
                let reply = try await client.command("GET", "x")
                #expect(reply == .status("fine"))
            }
        }
    }

    @Test("A refused login is not tried at the other addresses, and its error names the address")
    func refusedLogin() async throws {
        try await FakePeer.with { peer in
            try peer.send("-NOAUTH Authentication required.\r\n")
            try peer.hang()
        } _: { peer in
            let name = try SharedHostName([peer.port, peer.port])
            try await withClient("redis://\(name.location)", lookup: name.lookup) { client in
                let error = try #require(await client.failure(of: "GET", "x"))
                #expect(error.message.hasPrefix("\(name.location) (127.0.0.2) wants a password"), "\(error)")
                #expect(peer.acceptedCount == 1)
            }
        }
    }

    @Test("A refused login is reported once, although the name's addresses change their order")
    func repeatedRefusal() async throws {
        try await FakePeer.with { peer in
            try peer.send("-NOAUTH Authentication required.\r\n")
            try peer.hang()
        } _: { peer in
            let name = try SharedHostName([peer.port, peer.port])
            let reports = Record<String>()
            let logins = LoginHistory { reports.append($0) }
            logins.hasLoggedIn = true
            let configuration = testConfiguration { $0.logins = logins }
            try await withClient("redis://\(name.location)", configuration, lookup: name.lookup) { client in
                let health = await client.recordHealth()
                await client.keepConnected()
                await health.wait { $0.contains { $0.reason?.message.contains("127.0.0.2") == true } }
                name.resolve(to: ["127.0.0.3", "127.0.0.2"])
                await health.wait { $0.contains { $0.reason?.message.contains("127.0.0.3") == true } }
                #expect(reports.elements.count == 1)
            }
        }
    }

    @Test("After a lookup that hangs, a connection reaches the next of its hosts")
    func hangingLookupInRealTime() async throws {
        let release = Gate()
        defer { release.open() }
        try await RedisTestServer.with { server in
            let hosts = ["slow.test", "good.test"].map { RedisURL.Endpoint.tcp(host: $0, port: Int(server.port)) }
            let configuration = testConfiguration {
                $0.connectTimeout = .milliseconds(200)
                $0.endpoints = RotatingEndpoint { hosts }
            }
            let lookup: Resolver.Lookup = { host in
                if host == "slow.test" { release.waitBlocking() }
                return .success(["127.0.0.1"])
            }
            let reply = try await withClient(server.url, configuration, lookup: lookup) { try await $0.command("PING") }
            #expect(reply == .status("PONG"))
        }
    }

    @Test("An address that refuses the connection, or leads to a replica, is passed over at once")
    func replica() async throws {
        try await RedisTestServer.with { master in
            var options = RedisTestServer.Options()
            options.replicaOf = master
            try await RedisTestServer.with(options) { replica in
                let name = try SharedHostName([replica.port, master.port])
                name.resolve(to: ["127.0.0.9", "127.0.0.2", "127.0.0.3"])
                // No address's share of this time ends during the test.
                let configuration = testConfiguration { $0.connectTimeout = .seconds(3_600) }
                let url = "redis://\(name.location)"
                try await withClient(url, configuration, preamble: .masterOnly, lookup: name.lookup) { client in
                    let reply = try await client.command("SET", "x", "y")
                    #expect(reply == .status("OK"))
                }
            }
        }
    }

    @Test("If all addresses are silent, the error names each one with the time that it got")
    func silenceInRealTime() async throws {
        let name = try SharedHostName([1, 1])
        for relay in name.relays { relay.cut(.silent) }
        let configuration = testConfiguration { $0.connectTimeout = .seconds(2) }
        try await withClient("redis://\(name.location)", configuration, lookup: name.lookup) { client in
            await client.keepConnected()
            let error = try #require(await client.waitForHealth(\.isBackingOff)?.reason)
            let waits = error.message.matches(of: /\((127\.0\.0\.\d)\) did not answer within ([\d.]+) s/)
            try #require(waits.map(\.1) == ["127.0.0.2", "127.0.0.3"], "\(error)")
            let seconds = try waits.map { try #require(Double($0.2)) }
            #expect(seconds[0] <= 2 && seconds[1] <= seconds[0] / 2 + 0.01, "\(error)")
        }
    }
}
