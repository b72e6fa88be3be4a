@_spi(Redislock) import RedisLocks
import RedislockKit
import RedislockSupport
import Subprocess
import SuiteSupport
import TestSupport
import Testing

@Suite("Compatibility of redislock with its released versions", .timeLimit(.minutes(5)))
struct ReleasedCommandTests {
    @Test("All released subcommands and flags of redislock still exist")
    func flags() async throws {
        let dump = try await Tool.run("--experimental-dump-help").output
        try Released.expect("command", "flag", of: "redislock.txt", in: Released.commandLine(dump))
    }

    @Test("redislock --version prints a later version than that of the latest release")
    func version() async throws {
        func numbers(in version: String) -> [Int] {
            version.split { !$0.isNumber }.compactMap { Int($0) }
        }
        let released = try Released.latestVersion()
        let printed = try await Tool.run("--version").output
        #expect(numbers(in: released).lexicographicallyPrecedes(numbers(in: printed)), "\(printed), after \(released)")
    }

    @Test("redislock still reads and sets all released environment variables")
    func variables() async throws {
        try await RedisTestServer.with { server in
            var environment = Dictionary(uniqueKeysWithValues: FleetSettings.Key.allCases.map { ($0.variable, "") })
            environment["REDISLOCK_NODES"] = server.url
            environment["REDISLOCK_KEY_PREFIX"] = "shop:"
            let result = try await Tool.run("run", "--key", "job", "--", "env", environment: environment)
            #expect(try server.command("RANDOMKEY").hasPrefix("shop:"))
            let found = result.output.split(separator: "\n").filter { $0.hasPrefix("REDISLOCK_") }.map { line in
                "variable \(line.prefix { $0 != "=" })"
            }
            try Released.expect("variable", of: "redislock.txt", in: found)
        }
    }

    @Test("All released exit statuses of redislock keep their meaning")
    func statuses() async throws {
        try await RedisTestServer.with { server in
            try server.command("SET", "held", "by another")
            // Each pair is an expected status and the arguments that cause it, in shell syntax.
            var causes = [
                (0, "run --key a -- true"), (3, "run --key a -- sh -c 'exit 3'"),
                (9, "run --key held --wait 0s --conflict-exit-code 9 -- true"), (64, "run --key a"),
                (
                    74,
                    "run --key lost \(Tool.renewing) -- sh -c '\"$0\" break --key lost --yes && exec sleep 600' \"$0\""
                ),
                (75, "run --key held --wait 0s -- true"), (126, "run --key a -- /dev/null"),
                (127, "run --key a -- /nowhere"), (143, "run --key a -- sh -c 'kill $$'"),
                (64, "status"), (64, "leader"), (64, "break --key a"), (64, "init --nonsense"),
                (64, "demo --seconds 0"), (64, "list --nonsense"), (64, "forget --key a"),
                (75, "forget --key held --yes"),
                (3, "run --key job --occurrence 1000 -- sh -c 'exit 3'"),
                (76, "run --key job --occurrence 1000 -- true"),
            ]
            let nobody = "--node redis://127.0.0.1:1"
            let refusing = "--node \(server.url(user: "nobody", password: "wrong"))"
            causes += [(69, "run --key a --wait 0s \(nobody) -- true"), (78, "run --key a \(refusing) -- true")]
            let commands = [
                "status --key a", "leader --key a", "break --key a --yes", "init --force", "list",
                "forget --key a --yes",
            ]
            for command in commands {
                causes += [(0, command), (69, "\(command) \(nobody)"), (78, "\(command) \(refusing)")]
                causes.append((70, "\(command) 1</dev/null"))
            }
            var found: [String] = []
            for (status, words) in causes {
                // The case's own options come later, and override these.
                let line = words.contains(nobody) ? words : words.replacing(#/^run /#, with: "run \(Tool.patience) ")
                let result = try await Tool.run(
                    .name("sh"), ["-c", "exec \"$0\" \(line)", "\(Tool.path)"],
                    environment: ["REDISLOCK_NODES": server.url])
                #expect(Int(result.status) == status, "redislock \(words): \(result.errors)")
                if result.status == status { found.append("status \(words.prefix { $0 != " " }) \(status)") }
            }
            // These are not provoked: the first needs a bug in redislock, and the others need a whole demonstration.
            found.append("status run \(ExitStatus.software.code)")
            let help = try await Tool.run("demo", "--help").output
            found += [0, 1].filter { help.contains(" \($0) when ") }.map { "status demo \($0)" }
            try Released.expect("status", of: "redislock.txt", in: found)
        }
    }
}
