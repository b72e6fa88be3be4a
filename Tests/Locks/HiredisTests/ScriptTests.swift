import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("Scripts", .timeLimit(.minutes(5)))
struct ScriptTests {
    static let increment = RedisScript(source: "return redis.call('INCRBY', KEYS[1], ARGV[1])")

    @Test("a script is sent by its source once, and by its digest from then on")
    func loadedOnce() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                for round in 1...5 {
                    let reply = try await client.evaluate(
                        Self.increment, keys: ["n"], arguments: ["2"], timeout: .seconds(100))
                    #expect(reply == .integer(Int64(2 * round)))
                }
                let counts = try server.commandCounts()
                #expect(counts["eval"] == 1)
                #expect(counts["evalsha"] == 5)
            }
        }
    }

    @Test("A script loaded by the preamble needs no EVAL, even after a flush and a reconnection")
    func preamble() async throws {
        try await RedisTestServer.with { server in
            let preamble = RedisPreamble(commands: [Self.increment.loadCommand]) { replies in
                replies.first?.string == Self.increment.sha1 ? nil : RedisError(.refused, "Another digest.")
            }
            try await withClient(server.url, preamble: preamble) { client in
                for round in 1...3 {
                    try server.command("SCRIPT", "FLUSH")
                    await client.withConnection {
                        $0.replaceConnection(because: RedisError(.connectionLost, "A test."))
                    }
                    let reply = try await client.evaluate(
                        Self.increment, keys: ["n"], arguments: ["1"], timeout: .seconds(100))
                    #expect(reply == .integer(Int64(round)))
                }
                #expect(try server.commandCounts()["eval"] == nil)
            }
        }
    }

    @Test("A script's arguments are computed for the connection that sends it, not when the call is made")
    func argumentsOfTheConnection() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                let script = RedisScript(source: "return ARGV[1]")
                let replies = Record<String?>()
                _ = await client.withConnection { connection in
                    // There is no connection yet, so the call waits for the first one, whose generation is 1.
                    let call = RedisScriptCall(script, keys: 0) {
                        $0.append(Int64(connection.generation))
                    }
                    connection.evaluate(call, deadline: .now + .seconds(100)) {
                        replies.append((try? $0.get())?.string)
                    }
                }
                #expect(await replies.wait { $0.count == 1 } == ["1"])
            }
        }
    }

    @Test("Each script call takes effect exactly once while SCRIPT FLUSH runs concurrently")
    func flush() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for _ in 0..<8 {
                        group.addTask {
                            for _ in 0..<50 {
                                _ = try await client.evaluate(
                                    Self.increment, keys: ["n"], arguments: ["1"], timeout: .seconds(100))
                            }
                        }
                    }
                    group.addTask { for _ in 0..<20 { try server.command("SCRIPT", "FLUSH") } }
                    try await group.waitForAll()
                }
                #expect(try await client.command("GET", "n").string == "400")
                #expect(await client.withConnection { $0.pendingCount } == 0)
            }
        }
    }

    @Test("Script calls take effect in order, even after SCRIPT FLUSH")
    func orderAfterFlush() async throws {
        let take = RedisScript(source: "return redis.call('SETNX', KEYS[1], '')")
        let giveBack = RedisScript(source: "return redis.call('DEL', KEYS[1])")
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                for _ in 1...2 {
                    try server.command("SCRIPT", "FLUSH")
                    let taken = try await client.evaluate(take, keys: ["x"], arguments: [], timeout: .seconds(100))
                    #expect(taken == .integer(1))
                    let replies = Record<RedisValue?>()
                    _ = await client.withConnection { connection in
                        for script in [giveBack, take, giveBack] {
                            let call = RedisScriptCall(script, keys: ["x"], arguments: [])
                            connection.evaluate(call, deadline: .now + .seconds(100)) { replies.append(try? $0.get()) }
                        }
                    }
                    #expect(await replies.wait { $0.count == 3 } == [.integer(1), .integer(1), .integer(1)])
                }
            }
        }
    }

    @Test("An error that a script returns arrives as a reply with its error code")
    func scriptError() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                let script = RedisScript(source: "return redis.error_reply('EXHAUSTED fencing tokens')")
                let reply = try await client.evaluate(script, keys: [], arguments: [], timeout: .seconds(100))
                #expect(reply.serverError?.code == "EXHAUSTED")
                #expect(reply.serverError?.outcome == .misconfigured)
            }
        }
    }

    @Test("NOSCRIPT in reply to a script's source is returned to the caller instead of being retried")
    func noScriptForEver() async throws {
        try await FakePeer.with { peer in
            try peer.shakeHands()
            while true {
                _ = try peer.readCommand()
                try peer.send("-NOSCRIPT No matching script.\r\n")
            }
        } _: { peer in
            try await withClient(peer.url) { client in
                let reply = try await client.evaluate(Self.increment, keys: [], arguments: [], timeout: .seconds(100))
                #expect(reply.serverError?.code == "NOSCRIPT")
            }
        }
    }

    @Test("A script call by an ACL user without EVALSHA permission returns NOPERM")
    func withoutPermission() async throws {
        var options = RedisTestServer.Options()
        options.users = ["worker on >secret ~* -@all +get"]
        try await RedisTestServer.with(options) { server in
            try await withClient(server.url(user: "worker", password: "secret")) { client in
                let reply = try await client.evaluate(Self.increment, keys: [], arguments: [], timeout: .seconds(100))
                #expect(reply.serverError?.code == "NOPERM")
                #expect(reply.serverError?.outcome == .misconfigured)
            }
        }
    }

    @Test("A real server's out-of-memory, read-only and unknown-command errors have the expected outcomes")
    func realErrors() async throws {
        var options = RedisTestServer.Options()
        options.maxMemory = "100kb"
        options.maxMemoryPolicy = "noeviction"
        try await RedisTestServer.with(options) { server in
            try await withClient(server.url) { client in
                let full = try await client.command("SET", "x", "y").serverError
                #expect(full?.code == "OOM" && full?.outcome == .notApplied)
                let unknown = try await client.command("NOSUCHCOMMAND", "0").serverError
                #expect(unknown?.outcome == .misconfigured)
            }
            var replicaOptions = RedisTestServer.Options()
            replicaOptions.replicaOf = server
            try await RedisTestServer.with(replicaOptions) { replica in
                try await withClient(replica.url) { client in
                    let readOnly = try await client.command("SET", "x", "y").serverError
                    #expect(readOnly?.code == "READONLY" && readOnly?.outcome == .notApplied)
                }
            }
        }
    }

    @Test("Every error in the error table arrives with its expected outcome and leaves the connection open")
    func errorTable() async throws {
        let table = ValueTests.errorTable.filter { !$0.0.isEmpty }
        try await FakePeer.with { peer in
            try peer.shakeHands()
            for (line, _) in table {
                _ = try peer.readCommand()
                try peer.send("-\(line)\r\n")
            }
            try peer.hang()
        } _: { peer in
            try await withClient(peer.url) { client in
                for (line, outcome) in table {
                    let error = try await client.command("EVALSHA", "x").serverError
                    #expect(error == RedisServerError(line))
                    #expect(error?.outcome == outcome, "\(line)")
                }
            }
            #expect(peer.acceptedCount == 1)
        }
    }

    @Test("A real server's BUSY, NOREPLICAS and in-script ACL errors have the expected outcomes")
    func moreRealErrors() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["min-replicas-to-write 1", "busy-reply-threshold 1"]
        options.users = ["worker on >secret ~* -@all +eval +evalsha +ping"]
        try await RedisTestServer.with(options) { server in
            try await withClient(server.url) { client in
                let lonely = try await client.command("SET", "x", "y").serverError
                #expect(lonely?.code == "NOREPLICAS" && lonely?.outcome == .notApplied)
            }
            try await withClient(server.url(user: "worker", password: "secret")) { client in
                let script = RedisScript(source: "return redis.call('GET', KEYS[1])")
                let denied = try await client.evaluate(script, keys: ["x"], arguments: [], timeout: .seconds(100))
                #expect(denied.serverError?.outcome == .misconfigured, "\(denied)")
            }
            try await withClient(server.url) { looping in
                async let endless = looping.command("EVAL", "while true do end", "0")
                try await withClient(server.url) { client in
                    var busy: RedisServerError?
                    while busy == nil {
                        try Task.checkCancellation()
                        busy = try await client.command("GET", "x").serverError
                    }
                    #expect(busy?.code == "BUSY" && busy?.outcome == .notApplied)
                    let killed = try await client.command("SCRIPT", "KILL")
                    #expect(killed == .status("OK"))
                }
                let ended = try await endless
                #expect(ended.serverError != nil)
            }
        }
    }
}
