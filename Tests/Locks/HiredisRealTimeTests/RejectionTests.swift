import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("A server that turns a new connection away", .timeLimit(.minutes(5)))
struct RejectionTests {
    /// The step of the handshake that gets the server's first response.
    enum FirstStep: CaseIterable {
        case password, database, name, ping

        func url(_ port: UInt16) -> String {
            switch self {
            case .password: "redis://:hunter2@127.0.0.1:\(port)/1"
            case .database: "redis://127.0.0.1:\(port)/1"
            case .name, .ping: "redis://127.0.0.1:\(port)"
            }
        }
    }

    private static let tlsAdvice = "rediss://"

    /// Returns the error of the first attempt to connect, after checking that it has no password and blames no step.
    private func rejection(at port: UInt16, before step: FirstStep = .ping) async throws -> RedisError {
        let configuration = testConfiguration { $0.clientName = step == .name ? "test" : nil }
        return try await withClient(step.url(port), configuration) { client in
            let health = await client.recordHealth()
            await client.keepConnected()
            let error = try #require(await health.wait { $0.contains { $0.reason != nil } }.compactMap(\.reason).first)
            let blame = /hunter2|(refused |\()the (password|database|connection's name|first command)/
            #expect(!error.message.contains(blame), "\(error)")
            return error
        }
    }

    @Test(
        "A full server is no login failure, and the advice to raise `maxclients` works", arguments: FirstStep.allCases,
        [false, true])
    func full(step: FirstStep, isCluster: Bool) async throws {
        var options = RedisTestServer.Options()
        if isCluster { options.configuration = ["cluster-enabled yes", "cluster-port \(try LoopbackPort.findFree())"] }
        try await RedisTestServer.with(options) { server in
            // The fixture's own connection is the one client.
            try server.command("CONFIG", "SET", "maxclients", "1")
            let error = try await rejection(at: server.port, before: step)
            #expect(error.message.contains(/ERR max number of clients.* reached.*`maxclients`/), "\(error)")
            #expect(!error.isPermanent && !error.concernsLogin)
            try server.command("CONFIG", "SET", "maxclients", "10")
            #expect(try await withClient(server.url) { try await $0.command("PING") } == .status("PONG"))
        }
    }

    /// Servers exempt loopback from protected mode, so this replays how the responses of Redis and Valkey begin.
    @Test(
        "The error for protected mode has the remedy that the limit on a server's text cuts off",
        arguments: FirstStep.allCases,
        ["DENIED Redis is running in protected mode", "DENIED Running in protected mode"])
    func protectedMode(step: FirstStep, beginning: String) async throws {
        try await FakePeer.with { peer in
            try peer.send("-\(beginning) because \(String(repeating: "of a long reason ", count: 60))\r\n")
        } _: { peer in
            let error = try await rejection(at: peer.port, before: step)
            #expect(error.code == .refused)
            #expect(error.message.contains(/protected mode.*`requirepass`.*`protected-mode no`/), "\(error)")
        }
    }

    @Test(
        "A server that is busy or loading is not said to refuse the database or the password",
        arguments: [FirstStep.password, .database],
        [
            "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
            "BUSY Valkey is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
            "LOADING Valkey is loading the dataset in memory",
        ])
    func notReady(step: FirstStep, response: String) async throws {
        try await FakePeer.with { peer in
            while true { try peer.send(try peer.readCommand()[0] == "AUTH" ? "+OK\r\n" : "-\(response)\r\n") }
        } _: { peer in
            let error = try await rejection(at: peer.port, before: step)
            #expect(error.message.contains(response) && !error.concernsLogin && !error.isPermanent, "\(error)")
        }
    }

    @Test("An unknown rejection is quoted, or hidden with advice on how to see it", arguments: FirstStep.allCases)
    func unknown(step: FirstStep) async throws {
        try await FakePeer.with { peer in
            _ = try peer.readChunk()
            try peer.send("-ERR too many connections\r\n")
        } _: { peer in
            let configuration = testConfiguration { $0.clientName = step == .name ? "test" : nil }
            let preamble = RedisPreamble(commands: [RedisCommand("TIME")])
            try await withClient(step.url(peer.port), configuration, preamble: preamble) { client in
                await client.keepConnected()
                let error = try #require(await client.waitForHealth(\.isBackingOff)?.reason)
                #expect(error.message.contains(step == .password ? "redis-cli" : "too many connections"), "\(error)")
                #expect(!error.message.contains(Self.tlsAdvice), "\(error)")
                #expect(!error.message.prefix { $0 != "(" }.contains(/password|database/), "\(error)")
            }
        }
    }

    @Test("The error for a port that wants TLS suggests rediss://", arguments: FirstStep.allCases)
    func tlsPort(step: FirstStep) async throws {
        var options = RedisTestServer.Options()
        options.tls = RedisTestServer.TLS()
        try await RedisTestServer.with(options) { server in
            let error = try await rejection(at: server.tlsPort, before: step)
            #expect(error.message.contains(Self.tlsAdvice) && !error.isPermanent, "\(error)")
        }
    }

    @Test("The error for a TLS alert suggests rediss://")
    func tlsAlert() async throws {
        try await FakePeer.with { peer in
            try peer.send([0x15, 0x03, 0x01, 0x00, 0x02, 0x02, 0x46])
            try peer.hang()
        } _: { peer in
            let error = try await rejection(at: peer.port)
            #expect(error.message.contains(Self.tlsAdvice), "\(error)")
        }
    }

    @Test("TLS is not suggested for a port on which nothing listens")
    func closedPort() async throws {
        let error = try await rejection(at: try LoopbackPort.findFree())
        #expect(!error.message.contains(Self.tlsAdvice), "\(error)")
    }

    @Test("TLS is not suggested for a server that has responded to another connection of the client")
    func respondedBefore() async throws {
        try await FakePeer.with { peer in
            guard peer.index == 1 else {
                _ = try peer.readChunk()
                return
            }
            try peer.answerOnce("+fine\r\n")
        } _: { peer in
            let configuration = testConfiguration()
            _ = try await withClient(peer.url, configuration) { try await $0.command("GET", "x") }
            try await withClient(peer.url, configuration) { client in
                await client.keepConnected()
                let error = try #require(await client.waitForHealth(\.isBackingOff)?.reason)
                #expect(error.code == .connectionLost && !error.message.contains(Self.tlsAdvice), "\(error)")
            }
        }
    }
}
