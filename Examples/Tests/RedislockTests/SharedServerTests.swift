import RedislockSupport
import TestSupport
import Testing

@Suite("redislock on a server that others use too", .timeLimit(.minutes(5)))
struct SharedServerTests {
    @Test("list finds all locks among many other keys, including keys that look like locks")
    func list() async throws {
        try await RedisTestServer.with { server in
            let fill = """
                for i = 1, 10000 do
                  local name = ARGV[1] .. i
                  redis.call('SET', 'cache:' .. name, 'value', 'EX', 3600)
                  redis.call('SET', 'digest:' .. name, redis.sha1hex(name), 'EX', 3600)
                end
                redis.call('SET', 'lock:' .. ARGV[1], redis.sha1hex('') .. ':holder:web', 'EX', 3600)
                redis.call('SET', ARGV[1] .. string.rep('k', 100000), string.rep('v', 100000), 'EX', 3600)
                redis.call('HSET', 'hash:\\255' .. ARGV[1], 'a', 'b')
                redis.call('EXPIRE', 'hash:\\255' .. ARGV[1], 3600)
                return 1
                """
            for part in 10..<22 { try server.command("EVAL", fill, "0", "\(part)") }
            let result = try await Tool.ask("list --maximum 20", on: server.url)
            #expect(result.output.ranges(of: "lock:").count == 12 && result.output.ranges(of: "probable").count == 8)
            #expect(result.status == 0 && result.errors.contains("raise --maximum"), "\(result)")
            let narrowed = try await Tool.ask("list --prefix cache", on: server.url)
            #expect(narrowed.output == "no held lock was found\n" && narrowed.errors.isEmpty, "\(narrowed)")
        }
    }

    @Test(
        "A user who may only read can use status, list and leader",
        arguments: ["", "~* &* +@all -@write", "%R~* &* +@all"])
    func reader(_ rules: String) async throws {
        try await JobLock.with { job in
            try Manual.addUser("ACL SETUSER viewer", to: job.server)
            let own =
                rules.isEmpty ? ["~job", "~{job}*"] : ["resetkeys"] + rules.split(separator: " ").map(String.init)
            _ = try job.server.send(["ACL", "SETUSER", "viewer"] + own)
            try job.server.command("SET", "foreign", "value", "EX", "600")
            let url = job.server.url(user: "viewer", password: "secret")
            try await job.hold("--metadata address --holder web-3") { _ in
                for (line, answer) in [
                    ("status --key job", "web-3"), ("list", "web-3"), ("leader --key job", "address"),
                ] {
                    let result = try await Tool.ask(line, on: url)
                    #expect(result.status == 0 && result.output.contains(answer) && result.errors.isEmpty, "\(result)")
                }
                let refused = try await Tool.ask("run --key job -n -- true", on: url)
                #expect(refused.status == 78)
            }
            let follower = try await Tool.run("leader", "--node", url, "--key", "job", "--follow") { running, lines in
                #expect(try await lines.next() == "none")
                try await job.hold("--metadata next") { token in
                    let line = try await lines.next()
                    #expect(line == "\(token) next")
                }
                try running.send(.terminate)
            }
            #expect(follower.status == 143)
        }
    }

    @Test("A read-only user can inspect a Cluster under the failover guard, even before a term is recorded")
    func guardedReader() async throws {
        try await RedisTestCluster.with(.init(replicas: 1)) { cluster in
            for server in cluster.servers { try Manual.addUser("ACL SETUSER viewer", to: server) }
            let url = cluster.url.replacing("://", with: "://viewer:secret@")
            let early = try await Tool.ask("status --key seat:1", on: url)
            #expect(early.status == 69 && early.errors.contains("redislock init"), "\(early)")
            #expect(try await Tool.ask("init", on: cluster.url).status == 0)
            #expect(try await Tool.ask("acquire --ttl 1m --key seat:1 --holder web-3", on: cluster.url).status == 0)
            for line in ["status --key seat:1", "list"] {
                let result = try await Tool.ask(line, on: url)
                #expect(result.status == 0 && result.output.contains("web-3"), "\(result)")
            }
        }
    }

    @Test(
        "The manual's Redis user may lock the manual's hash-tagged name, and a refusal of another name lists the keys")
    func hashTag() async throws {
        try await RedisTestServer.with { server in
            try Manual.addUser("ACL SETUSER locks reset", to: server)
            let url = server.url(user: "locks", password: "secret")
            #expect(try await Tool.ask("run --key seat:{hall}:A12 --occurrence 1 -- true", on: url).status == 0)
            #expect(try server.send(["ACL", "LOG"]) == .array([]))
            let refused = try await Tool.ask("run --unsafe-no-restart-guard --key seat:{stage}:A1 -- true", on: url)
            #expect(refused.status == 78 && refused.errors.contains("\"{stage}:fence\""), "\(refused)")
        }
    }

    @Test("The subcommands work with --key-prefix or its variable, for a Redis user who is limited to that prefix")
    func keyPrefix() async throws {
        try await RedisTestServer.with { server in
            try Manual.addUser("ACL SETUSER shop", to: server)
            let url = server.url(user: "shop", password: "secret")
            let script = """
                REDISLOCK_KEY_PREFIX=other: redislock init --key-prefix shop: >/dev/null
                export REDISLOCK_KEY_PREFIX='"shop:"\r'
                redislock run --key job --occurrence 1 -- printenv REDISLOCK_KEY
                env $(redislock acquire --ttl 1m --key a) redislock release --key a
                redislock acquire --ttl 1m --key a --holder web-3 >/dev/null
                redislock list | grep -c '^a .*web-3'
                redislock status --key a | grep -c web-3
                redislock break --key a --yes >/dev/null
                """
            let result = try await Manual.run(script, on: url)
            #expect(result.status == 0 && result.output == "job\n1\n1\n", "\(result)")
            #expect(try server.send(["ACL", "LOG"]) == .array([]))
            let refused = try await Tool.ask("run --key a --key-prefix shop:* -- true", on: url)
            #expect(refused.status == 64 && refused.errors.contains("--key-prefix \"shop:*\""), "\(refused)")
        }
    }
}
