import Reactor
import Synchronization
import TestSupport
import Testing

@testable import Hiredis

@Suite("Host name resolution", .timeLimit(.minutes(5)))
struct ResolverTests {
    @Test("The client connects to localhost, whichever of its addresses the server listens on")
    func localhost() async throws {
        try await RedisTestServer.with { server in
            try await withClient("redis://localhost:\(server.port)") { client in
                let reply = try await client.command("PING")
                #expect(reply == .status("PONG"))
            }
        }
    }

    @Test("all addresses are tried, in order, until one answers")
    func severalAddresses() async throws {
        try await FakePeer.with {
            try $0.answerOnce("+fine\r\n")
        } _: { peer in
            let url = "redis://several.test:\(peer.port)"
            // No server listens on the first two addresses. 127.0.0.2 would not do, because macOS ignores it.
            try await withClient(url, lookup: { _ in .success(["0::1", "::1", "127.0.0.1"]) }) { client in
                let health = await client.recordHealth()
                let reply = try await client.command("GET", "x")
                #expect(reply == .status("fine"))
                #expect(health.elements.compactMap(\.reason).isEmpty)
            }
        }
    }

    @Test(
        "A hanging lookup fails at the connect timeout, is not started twice, and lets the client connect when it finishes"
    )
    func hangingLookup() async throws {
        let release = Gate()
        let started = Gate()
        let lookups = Atomic<Int>(0)
        try await FakePeer.with {
            try $0.answerOnce("+fine\r\n")
        } _: { peer in
            let configuration = testConfiguration { $0.connectTimeout = .milliseconds(10) }
            try await withClient(
                "redis://slow.test:\(peer.port)", configuration,
                lookup: { _ in
                    lookups.wrappingAdd(1, ordering: .relaxed)
                    started.open()
                    release.waitBlocking()
                    return .success(["127.0.0.1"])
                }
            ) { client in
                let health = await client.recordHealth()
                await client.keepConnected()
                // On a stalled machine, an attempt can time out before it gets to the lookup.
                let failures = { (changes: [RedisHealth]) -> [RedisError] in
                    changes.compactMap(\.reason).filter { !$0.message.hasPrefix("The provider of the address") }
                }
                let reasons = failures(await health.wait { failures($0).count >= 3 })
                #expect(reasons.allSatisfy { $0.code == .resolutionFailed })
                await started.wait()
                #expect(lookups.load(ordering: .relaxed) == 1)
                release.open()
                await health.wait { $0.contains(.ready) }
                let reply = try await client.command("GET", "x")
                #expect(reply == .status("fine"))
            }
        }
    }

    @Test("`close` returns at once during a hanging lookup, and the late result is ignored")
    func closedDuringLookup() async throws {
        let release = Gate()
        let started = Gate()
        let client = try RedisClient(
            url: RedisURL("redis://slow.test:1"), configuration: testConfiguration(), preamble: .none, reactor: nil,
            lookup: { _ in
                started.open()
                release.waitBlocking()
                return .success(["127.0.0.1"])
            })
        await client.keepConnected()
        await started.wait()
        await client.close(timeout: .zero)
        #expect(await client.health == .closed)
        release.open()
    }

    @Test("A failed lookup is retried until the name service recovers")
    func flap() async throws {
        let lookups = Atomic<Int>(0)
        try await FakePeer.with {
            try $0.answerOnce("+fine\r\n")
        } _: { peer in
            try await withClient(
                "redis://flap.test:\(peer.port)",
                lookup: { _ in
                    lookups.wrappingAdd(1, ordering: .relaxed).newValue < 4
                        ? .failure(Resolver.LookupFailure(text: "Temporary failure")) : .success(["127.0.0.1"])
                }
            ) { client in
                let health = await client.recordHealth()
                let reply = try await client.command("GET", "x")
                #expect(reply == .status("fine"))
                #expect(health.elements.compactMap(\.reason).first?.message.contains("Temporary failure") == true)
                #expect(lookups.load(ordering: .relaxed) == 4)
            }
        }
    }

    @Test("`isNumeric` distinguishes IP addresses from host names")
    func numeric() {
        for text in ["127.0.0.1", "::1", "2001:db8::1"] { #expect(Resolver.isNumeric(text)) }
        for text in ["localhost", "example.com", "1.2.3.4.5", "", "::g"] { #expect(!Resolver.isNumeric(text)) }
    }

    @Test("The system lookup returns addresses, or an error with a reason")
    func systemLookup() throws {
        let found = try Resolver.systemLookup("localhost").get()
        #expect(found.contains("127.0.0.1") || found.contains("::1"))
        let failure = #expect(throws: Resolver.LookupFailure.self) {
            try Resolver.lookUp("localhost", asksNameService: false).get()
        }
        #expect(failure?.text.isEmpty == false)
    }
}
