import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("The handshake", .timeLimit(.minutes(5)))
struct HandshakeTests {
    private func serverWithUsers() throws -> RedisTestServer {
        var options = RedisTestServer.Options()
        options.password = "p@ss:w%rd"
        options.users = ["worker on >secret ~* -@all +get +set +ping +select"]
        return try RedisTestServer(options)
    }

    @Test("The handshake authenticates the default user, selects the database and sets the client name")
    func defaultUser() async throws {
        let server = try serverWithUsers()
        defer { server.cleanUp() }
        let url = "redis://:p%40ss%3Aw%25rd@127.0.0.1:\(server.port)/5"
        try await withClient(url, testConfiguration { $0.clientName = "a-name" }) { client in
            let info = try await client.command("CLIENT", "INFO").string ?? ""
            #expect(info.contains(" name=a-name "))
            #expect(info.contains(" db=5 "))
            #expect(info.contains(" user=default "))
        }
    }

    @Test("An ACL user without permission to set a client name can still connect")
    func aclUser() async throws {
        let server = try serverWithUsers()
        defer { server.cleanUp() }
        let configuration = testConfiguration { $0.clientName = "a-name" }
        try await withClient("redis://worker:secret@127.0.0.1:\(server.port)/1", configuration) { client in
            let reply = try await client.command("SET", "x", "y")
            #expect(reply == .status("OK"))
            let denied = try await client.command("DEL", "x").serverError
            #expect(denied?.code == "NOPERM")
            #expect(denied?.outcome == .misconfigured)
        }
    }

    @Test(
        "With wrong or missing credentials, commands fail at once, without reconnecting and without revealing the password",
        arguments: [":geheim@", "worker:geheim@", "nobody:geheim@", ""])
    func wrongCredentials(_ credentials: String) async throws {
        let server = try serverWithUsers()
        defer { server.cleanUp() }
        let configuration = testConfiguration { $0.backOffCeiling = .seconds(3_600) }
        let before = try connectionsReceived(by: server)
        try await withClient("redis://\(credentials)127.0.0.1:\(server.port)", configuration) { client in
            await client.keepConnected()
            for _ in 0..<20 {
                let error = await client.failure(of: "GET", "x")
                #expect(error?.code == .authenticationFailed)
                #expect(error?.outcome == .misconfigured)
                #expect(error?.message.contains("geheim") == false)
            }
            #expect(await client.health.isRefused)
            let after = try connectionsReceived(by: server)
            #expect(after == before + 1)
        }
    }

    private func connectionsReceived(by server: RedisTestServer) throws -> Int {
        let name = "total_connections_received:"
        let line = try server.command("INFO", "stats").split(whereSeparator: \.isNewline).first { $0.hasPrefix(name) }
        return try #require(line.flatMap { Int($0.dropFirst(name.count)) })
    }

    @Test(
        "After an authentication failure and the cool-down, the next command tries again and succeeds if the password is now valid"
    )
    func coolDown() async throws {
        let server = try serverWithUsers()
        defer { server.cleanUp() }
        let configuration = testConfiguration { $0.backOffCeiling = .milliseconds(1) }
        try await withClient("redis://worker:changed@127.0.0.1:\(server.port)", configuration) { client in
            #expect(await client.failure(of: "GET", "x")?.code == .authenticationFailed)
            try server.command("ACL", "SETUSER", "worker", ">changed")
            try await waitUntil("the refusal is forgotten") { await client.failure(of: "GET", "x") == nil }
        }
    }

    @Test("A password for a server that needs none fails authentication, and the error does not contain the password")
    func unneededPassword() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url(user: "", password: "geheim")) { client in
                let error = await client.failure(of: "GET", "x")
                #expect(error?.code == .authenticationFailed)
                #expect(error?.message.contains("geheim") == false)
                #expect(error?.message.contains("Leave the password out") == true)
            }
        }
    }

    @Test("Selecting a database that does not exist fails with a permanent error")
    func badDatabase() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url(database: 9_999)) { client in
                let error = await client.failure(of: "GET", "x")
                #expect(error?.code == .refused)
                #expect(error?.isPermanent == true)
            }
        }
    }

    @Test("Creating a client fails if it would send a plaintext password to another machine")
    func plaintextPassword() throws {
        let error = #expect(throws: RedisError.self) {
            // The check treats this spelling of ::1 as another machine.
            try RedisClient(url: RedisURL("redis://:geheim@[0::1]:1"))
        }
        #expect(error?.code == .insecureCredentials)
        #expect(error?.message.contains("unsafeAllowPlaintextPasswords") == true)
        #expect(error?.message.contains("geheim") == false)
    }

    @Test("Commands and pipelines work over a Unix socket, and a missing socket is a connection failure")
    func unixSocket() async throws {
        var options = RedisTestServer.Options()
        options.unixSocket = true
        try await RedisTestServer.with(options) { server in
            try await withClient("unix://\(server.unixSocketPath)?db=3") { client in
                let info = try await client.command("CLIENT", "INFO").string ?? ""
                #expect(info.contains(" db=3 "))
                let results = await client.pipeline(
                    (0..<500).map { RedisCommand("ECHO", "\($0)") }, timeout: .seconds(100))
                #expect(results.map { try? $0.get().string } == (0..<500).map { "\($0)" })
            }
            try await withClient("unix://\(server.folder)/nothing.sock") { client in
                let health = await client.recordHealth()
                // A command that expires before it is submitted starts no attempt.
                await client.keepConnected()
                #expect(await client.failure(of: "GET", "x", timeout: .milliseconds(50))?.code == .timedOut)
                let reason = await health.wait { $0.contains(where: \.isBackingOff) }.compactMap(\.reason).first
                #expect(reason?.code == .connectFailed)
            }
        }
    }

    @Test("Connecting to a Unix socket with a full backlog fails instead of staying in progress")
    func fullUnixSocket() async throws {
        var options = RedisTestServer.Options()
        options.unixSocket = true
        options.configuration = ["tcp-backlog 1"]
        try await RedisTestServer.with(options) { server in
            try server.pause()
            // Abandoned connections stay in the backlog, because the paused server does not accept them.
            var configuration = testConfiguration()
            configuration.connectTimeout = .milliseconds(20)
            try await withClient("unix://\(server.unixSocketPath)", configuration) { client in
                let health = await client.recordHealth()
                await client.keepConnected()
                let reasons = await health.wait { $0.contains { $0.reason?.code == .connectFailed } }.compactMap(
                    \.reason)
                #expect(reasons.allSatisfy { [.connectFailed, .connectTimedOut].contains($0.code) }, "\(reasons)")
            }
            try server.resume()
        }
    }

    @Test("The client retries a server that has reached maxclients until a connection is free")
    func maxClients() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["maxclients 2"]
        try await RedisTestServer.with(options) { server in
            // The fixture's own connection counts toward `maxclients`.
            try server.command("PING")
            let first = try RedisClient(url: RedisURL(server.url), configuration: testConfiguration())
            #expect(try await first.command("PING") == .status("PONG"))
            try await withClient(server.url) { second in
                let health = await second.recordHealth()
                async let reply = second.command("PING")
                let reason = await health.wait { $0.contains(where: \.isBackingOff) }.compactMap(\.reason).first
                #expect(reason?.serverError?.message.hasPrefix("ERR max number of clients") == true)
                #expect(reason?.isPermanent == false)
                await first.close(timeout: .zero)
                let outcome = try await reply
                #expect(outcome == .status("PONG"))
            }
        }
    }

    @Test("A server in protected mode fails commands with `refused`")
    func denied() async throws {
        try await FakePeer.with { peer in
            try peer.send("-DENIED Redis is running in protected mode\r\n")
            try peer.hang()
        } _: { peer in
            try await withClient(peer.url) { client in
                let error = await client.failure(of: "GET", "x")
                #expect(error?.code == .refused)
                #expect(error?.serverError?.code == "DENIED")
            }
        }
    }

    @Test("The preamble runs before any command on a connection, and commands fail if it rejects the server")
    func preamble() async throws {
        let preamble = RedisPreamble(commands: [RedisCommand("ROLE"), RedisCommand("INFO", "server")]) { replies in
            guard replies.count == 2, replies[0].array?.first?.string == "master" else {
                return RedisError(.refused, "That is no master.")
            }
            return replies[1].string?.contains("redis_version:") == true ? nil : RedisError(.refused, "No version.")
        }
        let configuration = testConfiguration { $0.backOffCeiling = .seconds(3_600) }
        try await RedisTestServer.with { server in
            try await withClient(server.url, configuration, preamble: preamble) { client in
                let reply = try await client.command("PING")
                #expect(reply == .status("PONG"))
            }
            var options = RedisTestServer.Options()
            options.replicaOf = server
            try await RedisTestServer.with(options) { replica in
                try await withClient(replica.url, configuration, preamble: preamble) { client in
                    for _ in 0..<3 {
                        let error = await client.failure(of: "GET", "x")
                        #expect(error?.code == .refused)
                        #expect(error?.message == "That is no master.")
                    }
                    #expect(await client.generation == 0)
                }
            }
        }
    }

    @Test("The client reconnects after the preamble fails with a transient error")
    func transientPreamble() async throws {
        try await FakePeer.with { peer in
            try peer.shakeHands()
            _ = try peer.readCommand()
            try peer.send(peer.index < 3 ? "-LOADING Redis is loading\r\n" : "+ready\r\n")
            _ = try peer.readCommand()
            try peer.send("+fine\r\n")
            try peer.hang()
        } _: { peer in
            let preamble = RedisPreamble(commands: [RedisCommand("GET", "x")]) {
                $0.first?.serverError.map { .refusal(of: "the preamble", by: "the peer", $0) }
            }
            try await withClient(peer.url, preamble: preamble) { client in
                let reply = try await client.command("GET", "x")
                #expect(reply == .status("fine"))
                #expect(peer.acceptedCount == 3)
            }
        }
    }
}
