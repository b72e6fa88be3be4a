import RedislockSupport
import TestSupport
import Testing

@Suite("The remedies that redislock suggests", .timeLimit(.minutes(5)))
struct RemedyTests {
    @Test("While Sentinels disagree, no command advises fewer replicas", arguments: ["status", "acquire --ttl 1m -n"])
    func disagreement(command: String) async throws {
        try await RedisTestGroup.with(.init(replicas: 0, sentinels: 1)) { stray in
            try await RedisTestGroup.with(.init(replicas: 0, sentinels: 1)) { other in
                let alone = try await Tool.ask("\(command) --key a", on: stray.url)
                #expect(alone.status == 69 && alone.errors.contains("--replicas 0"), "\(alone)")
                // The stray Sentinel has two of the three votes.
                let hosts = "\(stray.sentinelAddresses),localhost:\(stray.sentinels[0].port),\(other.sentinelAddresses)"
                try await waitUntil("the third Sentinel has responded in time") {
                    let result = try await Tool.ask("\(command) --key a", on: "redis+sentinel://\(hosts)/locks")
                    // A warning that was written before that response cannot know of the disagreement.
                    let firstLine = result.errorLines.first ?? ""
                    guard firstLine.contains("names \(other.master.address) (epoch 0)") else { return false }
                    #expect(result.status == 69 && !result.errors.contains("--replicas"), "\(result)")
                    return true
                }
            }
        }
    }

    /// The `redislock` line that an alert's description quotes, without the program's name.
    private func advice(of alert: String) throws -> String {
        let rule = try #require(Manual.page("operating/alerts.yml").split(separator: "- alert: \(alert)\n").last)
        let line = try #require(rule.firstMatch(of: /`redislock ([^`]+)`/)).1
        return String(line).replacing("NAME", with: "unused")
    }

    @Test(
        "The command that the alert on unavailable locks advises shows why a server refuses",
        arguments: [
            (["CONFIG", "SET", "maxmemory", "1"], "OOM"),
            (["CONFIG", "SET", "min-replicas-to-write", "1"], "NOREPLICAS"),
            (["ACL", "SETUSER", "default", "-@scripting"], "NOPERM"),
        ])
    func unavailable(fault: [String], cause: String) async throws {
        try await RedisTestServer.with { server in
            let line = try advice(of: "RedisLocksUnavailable")
            #expect(try await Tool.ask(line, on: server.url).status == 0)
            #expect(try server.send(fault) == .text("OK"))
            let result = try await Tool.ask(line, on: server.url)
            #expect(result.status != 0 && result.errors.contains(cause), "\(result)")
        }
    }

    @Test(
        "The commands that the alerts advise show a server that is down",
        arguments: ["RedisLocksUnavailable", "RedisLocksNodeFailing"])
    func serverDownInRealTime(alert: String) async throws {
        let result = try await Tool.run(
            arguments: advice(of: alert).split(separator: " ").map(String.init),
            environment: ["REDISLOCK_NODES": "redis://127.0.0.1:1"]
        ) { _, _ in }
        #expect(result.status == 69 && result.errors.contains("Could not connect to 127.0.0.1:1"), "\(result)")
    }

    @Test("A command that takes no lock does not decide how long a new master pauses")
    func bareCommands() async throws {
        try await RedisTestServer.with { server in
            let lock = try await Tool.ask("acquire --ttl 1m --key a", on: server.url)
            let status = try await Tool.ask("status --key b --replicas 0", on: server.url)
            #expect(status.status == 69 && status.errors.contains("pause has not begun"), "\(status)")
            let others: [(String, Int32)] = [
                ("list", 0), ("leader --key b", 0), ("break --key b", 64), ("break --key b --yes", 0),
                ("forget --key b", 64), ("init", 78),
            ]
            for (line, expected) in others {
                #expect(try await Tool.ask("\(line) --replicas 0", on: server.url).status == expected, "\(line)")
            }
            let release = try await Manual.run(
                "\(lock.output.prefix { $0 != "\n" }) redislock release --key a --replicas 0", on: server.url)
            #expect(release.status == 0, "\(release)")
            #expect(try server.command("HEXISTS", "{redis-locks:terms}:fence", server.term()) == "0")

            let job = try await Tool.ask("run --key b -n --replicas 0 --maximum-ttl 10m -- true", on: server.url)
            let later = try await Tool.ask("status --key b --replicas 0", on: server.url)
            #expect(job.status == 69 && later.status == 69 && later.errors.contains(#/another \d+ min/#), "\(later)")
            #expect(!later.output.contains("has not begun"))
        }
    }

    @Test(
        "The command that a job's error suggests for new servers lets the job run", arguments: ["shop:", "-it's{x}$:"])
    func initAdvice(prefix: String) async throws {
        try await Quorum.withNew { quorum in
            let options = "--key a --key-prefix=\(prefix) --node \(quorum.servers.map(\.url).joined(separator: ","))"
            let early = try await Tool.ask("run \(options) -n -- true", on: "")
            let advice = try #require(early.errors.firstMatch(of: /`(redislock init.*)`/)).1
            let done = try await Manual.run(String(advice), on: "")
            let status = try await Tool.ask("status \(options)", on: "")
            for result in [done, status] {
                #expect(result.status == 0 && result.output.contains("key prefix: \"\(prefix)\""), "\(result)")
            }
            #expect(try await Tool.ask("run \(options) -n -- true", on: "").status == 0)
        }
    }

    private func expectRefusalForWaiters(_ options: String, on url: String, _ servers: [RedisTestServer]) async throws {
        let candidate = "run --key indexer --fair --metadata me \(options) -- true".split(separator: " ").map(
            String.init)
        _ = try await Tool.run(arguments: candidate, environment: ["REDISLOCK_NODES": url]) { running, _ in
            try await waitUntil("the candidate waits") {
                try servers.contains { try $0.send(["KEYS", "*tickets*"]) != .array([]) }
            }
            let result = try await Tool.ask("init \(options)", on: url)
            #expect(result.status == 78 && result.output.contains(#/already waiting.*lasts another \d/#), "\(result)")
            #expect(!"\(result)".contains("--force") && !"\(result)".contains("fencing tokens"))
            try running.send(.terminate)
        }
    }

    @Test(
        "init says that clients are waiting, and for how long",
        arguments: ["--replicas 0", "--restart-guard", "--restart-guard --key-prefix shop:"])
    func waiters(options: String) async throws {
        try await RedisTestServer.with { try await expectRefusalForWaiters(options, on: $0.url, [$0]) }
    }

    @Test("init finds the waiters of its key prefix in a Cluster")
    func waitersInCluster() async throws {
        try await RedisTestCluster.with(.init(replicas: 0)) {
            try await expectRefusalForWaiters("--replicas 0 --key-prefix shop:", on: $0.url, $0.servers)
        }
    }

    @Test(
        "A standby and an observer say on stderr that their password no longer works",
        arguments: ["run --key job --fair --metadata me -- true", "leader --key job --follow"])
    func changedPassword(line: String) async throws {
        try await RedisTestServer.with { server in
            try server.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all")
            try server.command("SET", "job", "another")
            let environment = ["REDISLOCK_NODES": server.url(user: "app", password: "secret")]
            let result = try await Tool.run(
                arguments: line.split(separator: " ").map(String.init), environment: environment
            ) { running, lines in
                if line.hasPrefix("leader") { #expect(try await lines.next() == "none") }
                try await waitUntil("the client waits") { try server.command("CLIENT", "LIST").contains(" sub=1") }
                try server.command("ACL", "SETUSER", "app", "resetpass", ">new")
                try server.command("CLIENT", "KILL", "USER", "app")
                try await waitUntil("the client has tried many times") {
                    try Int(server.info("errorstats")["errorstat_WRONGPASS"]?.trimmingPrefix("count=") ?? "") ?? 0 >= 14
                }
                try running.send(.terminate)
            }
            #expect(result.status == 143 && result.errors.ranges(of: "WRONGPASS").count == 1, "\(result)")
            #expect(!result.errors.contains("secret"))
        }
    }
}
