import RedislockKit
import RedislockSupport
import Subprocess
import TestSupport
import Testing

@Suite("redislock with Sentinels and in a Cluster", .serialized, .timeLimit(.minutes(5)))
struct TopologyTests {
    private func run(_ line: String, on url: String) async throws -> Tool.Finished {
        let words = line.split(separator: " ").map(String.init)
        return try await Tool.run(
            .path(Tool.path), words,
            environment: ["REDISLOCK_NODES": url])
    }

    @Test(
        "A list of nodes is not split between the hosts of one URL, even after a round trip through the environment",
        arguments: [
            ("redis+sentinel://a,b:1,c/main", ["redis+sentinel://a,b:1,c/main"]),
            (" Rediss+Cluster://:p,,w@a, [::1]:2 , ", ["Rediss+Cluster://:p,,w@a, [::1]:2"]),
            ("\"redis+cluster://a,b\"\r\n", ["redis+cluster://a,b"]),
            ("redis+cluster://a,b, redis://c", ["redis+cluster://a,b", "redis://c"]),
            ("redis://a,b", ["redis://a,b"]),
            ("redis://:pa,ss@a,redis://:p;w@b", ["redis://:pa,ss@a", "redis://:p;w@b"]),
            ("\u{FEFF}'redis://a redis://b;unix:///c,d'", ["redis://a", "redis://b", "unix:///c,d"]),
            ("redis://a\r\nredis://b\r\n", ["redis://a", "redis://b"]),
        ])
    func list(text: String, urls: [String]) {
        #expect(NodeList.list(text) == urls && NodeList.given(options: [text], environment: nil) == urls)
        #expect(NodeList.list(NodeSet(urls).environmentValue) == urls)
    }

    @Test(
        "Invalid or conflicting failover options are refused with a message that names them",
        arguments: [
            ("--replicas 17", "--replicas must be"), ("--replicas 2 --unsafe-no-failover-guard", "cannot be combined"),
            ("--restart-guard", "leave --restart-guard out"),
            ("--node redis://127.0.0.1:1 --node redis://127.0.0.1:2 --replicas 2", "--replicas only for one node"),
        ])
    func refusals(options: String, words: String) async throws {
        let result = try await run("status --key k \(options)", on: "redis+cluster://127.0.0.1:1")
        #expect(result.status == 64 && result.errors.contains(words), "\(result)")
    }

    @Test(
        "The error for a misplaced URL does not show the passwords in its query parameters",
        arguments: [
            "redis+sentinel://127.0.0.1:1/main?sentinel_password=secret",
            "redis+sentinel://:secret@127.0.0.1:1/main?sentinel_password=a@secret&db=1",
            "postgres://127.0.0.1:1/shop?password=secret",
        ])
    func strayURL(url: String) async throws {
        let result = try await run("status --key k \(url)", on: "redis://127.0.0.1:1")
        #expect(result.status == 64 && !result.errors.contains("secret"), "\(result)")
    }

    @Test("A new Sentinel group asks for redislock init, and afterwards a command keeps its lock when the master dies")
    func sentinel() async throws {
        var options = RedisTestGroup.Options(sentinels: 3)
        (options.server.password, options.sentinel.password) = ("secret1", "secret2")
        try await RedisTestGroup.with(options) { group in
            for line in ["run --key k -n --ttl 55s -- true", "status --key k"] {
                let early = try await run(line, on: group.url)
                #expect(early.status == 69 && early.errors.contains("redislock init"), "\(early)")
                #expect(!"\(early)".contains("secret"))
            }
            #expect(try await run("init", on: group.url).status == 0)
            let holder = try await Tool.run(
                "run", "--node", group.url, "--key", "k", "--ttl", "55s", "--", "sh", "-c", "echo held; exec sleep 600"
            ) { running, lines in
                #expect(try await lines.next() == "held")
                try await group.waitForReplicas()
                let expiry = try #require(Int(try group.master.command("PEXPIRETIME", "k")))
                try group.master.kill()
                let successor = try await group.waitForFailover()
                let status = try await run("status --key k --json", on: group.url)
                for part in ["\"held\"", successor.address, "\"needed_confirmations\" : 1"] {
                    #expect(status.output.contains(part), "\(status)")
                }
                try await waitUntil("the lease is renewed at the new master") {
                    (try? Int(successor.command("PEXPIRETIME", "k"))) ?? 0 > expiry
                }
                try running.send(.terminate)
            }
            #expect(
                holder.status == 143 && holder.errorLines.allSatisfy { $0.hasPrefix("redislock: warning: ") },
                "\(holder)")
            try await waitUntil("the lock is released", within: .seconds(30)) {
                (try? group.master.command("EXISTS", "k")) == "0"
            }
        }
    }

    @Test("init, run, status and break reach every shard")
    func cluster() async throws {
        try await RedisTestCluster.with(.init(replicas: 1)) { cluster in
            #expect(try await run("init", on: cluster.url).status == 0)
            for shard in cluster.shards.indices {
                let (name, master) = ("job:{\(try cluster.name(onShard: shard))}", try cluster.master(ofShard: shard))
                #expect(try await run("run --key \(name) -- echo ran", on: cluster.url).output == "ran\n")
                try master.command("SET", name, "another", "EX", "600")
                let status = try await run("status --key \(name)", on: cluster.url).output
                for part in [": held", "\(master.address)  \(try master.term().prefix(8))  1", "add a second"] {
                    #expect(status.contains(part), "\(status)")
                }
                #expect(try await run("break --key \(name) --yes", on: cluster.url).output.contains("removed"))
                #expect(try master.command("EXISTS", name) == "0")
            }
            #expect(try await run("init", on: cluster.url).status == 78)
        }
    }

    @Test("init names the shard that lacks its replica, and succeeds once the replica is back")
    func lateReplica() async throws {
        try await RedisTestCluster.with(.init(replicas: 1)) { cluster in
            let (master, replica) = (cluster.shards[2][0], cluster.shards[2][1])
            try replica.kill()
            try await waitUntil("the master is alone") { try master.info("replication")["connected_slaves"] == "0" }
            let early = try await run("init", on: cluster.url)
            #expect(early.status == 69 && early.output.contains("\(master.address) has 0 of 1"), "\(early)")
            try await cluster.restart(replica)
            #expect(try await run("init", on: cluster.url).status == 0)
        }
    }

    @Test("Masters without replicas are refused with a hint at --replicas 0, and each override option takes effect")
    func noReplicas() async throws {
        try await RedisTestCluster.with { cluster in
            let once = "run --key k -n --ttl 55s"
            for line in ["init", "\(once) -v -- true", "status --key k"] {
                let result = try await run(line, on: cluster.url)
                #expect(result.status == 69 && result.errors.contains("--replicas 0"), "\(result)")
                #expect(!result.errors.contains("failoverGuard"), "\(result)")
            }
            let paused = try await run("\(once) --unsafe-failover-pause-only -- true", on: cluster.url)
            #expect(paused.status == 69 && paused.errors.contains("grants none for another"), "\(paused)")
            #expect(try await run("run --key k --unsafe-no-failover-guard -- true", on: cluster.url).status == 0)
            #expect(try await run("init --force --replicas 0", on: cluster.url).status == 0)
            #expect(try await run("run --key k --replicas 0 -- true", on: cluster.url).status == 0)
        }
    }
}
