import Configuration
@_spi(Redislock) import RedisLocks
import RedislockSupport
import TestSupport
import Testing

@Suite("Settings from the environment", .timeLimit(.minutes(5)))
struct SettingsTests {
    /// Turns `A=1&B=2` into the variables REDISLOCK_A and REDISLOCK_B.
    private func environment(_ pairs: String, nodes: String = "redis://127.0.0.1:1") -> [String: String] {
        pairs.split(separator: "&").reduce(into: ["REDISLOCK_NODES": nodes]) { variables, pair in
            variables["REDISLOCK_\(pair.prefix { $0 != "=" })"] = String(pair.drop { $0 != "=" }.dropFirst())
        }
    }

    private func read(_ variables: [String: String]) async throws -> RedisLocks.Settings {
        try await .init(reader: ConfigReader(provider: EnvironmentVariablesProvider(environmentVariables: variables)))
    }

    private func run(_ line: String, _ variables: [String: String]) async throws -> Tool.Finished {
        try await Tool.run(.path(Tool.path), line.split(separator: " ").map(String.init), environment: variables)
    }

    static let spellings: [(variables: String, options: String)] = [
        (
            "KEY_PREFIX=\"shop:\"\r&MAXIMUM_TTL= 5 min&RESTART_GUARD=True",
            "--key-prefix shop: --maximum-ttl 300s --restart-guard"
        ),
        (
            "DRIFT_FACTOR='0.05'&MAXIMUM_CLOCK_SKEW=0.5&REPLICAS=0",
            "--drift-factor 0.05 --maximum-clock-skew 500ms --replicas 0"
        ),
        (
            "DURABLE=yes&RESTART_GUARD=1&UNSAFE_NO_FAILOVER_GUARD=on",
            "--durable-node 1 --restart-guard --unsafe-no-failover-guard"
        ),
        (
            "DURABLE=false&DURABLE_NODES=1, &REPLICAS=&UNSAFE_NO_RESTART_GUARD=true&UNSAFE_FAILOVER_PAUSE_ONLY=true",
            "--durable-node 1 --unsafe-no-restart-guard --unsafe-failover-pause-only"
        ),
    ]

    @Test("An application and redislock take the same settings from the same variables", arguments: spellings)
    func agreement(variables: String, options: String) async throws {
        try await RedisTestServer.with { server in
            try server.command("CONFIG", "SET", "appendonly", "yes")
            let variables = environment(variables, nodes: server.url)
            let settings = try await read(variables)
            #expect(settings.nodes.arguments(for: settings.configuration).joined(separator: " ") == options)
            let job = try await run("run --key a -n -- true", variables)
            #expect(job.status == 69 && job.errors.contains("\(server.address)/0 \(options)`"), "\(job)")
        }
    }

    @Test(
        "A bad value is an error that names its variable",
        arguments: [
            "MAXIMUM_TTL=long", "MAXIMUM_TTL=0", "MAXIMUM_TTL=2d", "DRIFT_FACTOR=1%", "DRIFT_FACTOR=nan",
            "KEY_PREFIX=a*",
            "MAXIMUM_CLOCK_SKEW=5", "DURABLE=maybe", "DURABLE_NODES=2", "REPLICAS=17", "REPLICAS=redis://:secret@a",
            "REPLICAS=1&UNSAFE_NO_FAILOVER_GUARD=1", "RESTART_GUARD=1&UNSAFE_NO_RESTART_GUARD=1",
        ])
    func badValue(pairs: String) async throws {
        let variables = environment(pairs)
        let error = try await #require(throws: LockError.self) { try await read(variables) }
        let status = try await run("status --key a", variables)
        #expect(error.code == .misconfigured && status.status == 64)
        for name in variables.keys where name != "REDISLOCK_NODES" {
            #expect(error.message.contains(name) && status.errors.contains(name), "\(error) \(status)")
        }
        #expect(!"\(error) \(status)".contains("secret"))
    }

    @Test("A prefix with a comment is refused in a variable, but not as a flag")
    func commentedPrefix() async throws {
        try await RedisTestServer.with { server in
            let variables = environment("KEY_PREFIX=shop: # our keys", nodes: server.url)
            await #expect(throws: LockError.self) { try await read(variables) }
            let job = try await run("run --key a -- echo ran", variables)
            #expect(job.status == 64 && job.output.isEmpty && job.errors.contains("shop: # our keys"), "\(job)")
            let flagged = try await Tool.run(
                "run", "--key", "a", "--key-prefix", "shop: # our keys", "--", "true", environment: variables)
            #expect(flagged.status == 0 && flagged.errors.isEmpty, "\(flagged)")
        }
    }

    @Test("Missing or invalid servers are an error without the password", arguments: ["", "redis://:secret@a:port"])
    func badNodes(nodes: String) async throws {
        let error = try await #require(throws: LockError.self) { try await read(environment("", nodes: nodes)) }
        #expect(error.message.contains("REDISLOCK_NODES") && !error.message.contains("secret"))
    }

    @Test("A provider may supply numbers, Booleans and arrays, and the URLs are read as secrets")
    func typedValues() async throws {
        struct Reporter: AccessReporter {
            func report(_ event: AccessEvent) { #expect(!"\(event)".contains("hunter2")) }
        }
        let urls = ["redis://:hunter2@127.0.0.1:1", "redis://127.0.0.1:2"]
        var values: [AbsoluteConfigKey: ConfigValue] = [
            "redislock.nodes": ConfigValue(.stringArray(urls), isSecret: false), "redislock.maximumTTL": 5,
            "redislock.durableNodes": ConfigValue(.intArray([2]), isSecret: false), "redislock.driftFactor": 0.02,
            "redislock.restartGuard": true,
        ]
        let settings = try await RedisLocks.Settings(
            reader: ConfigReader(provider: InMemoryProvider(values: values), accessReporter: Reporter()))
        #expect(settings.nodes == .redlock([LockNodes.Node(urls[0]), LockNodes.Node(urls[1], isDurable: true)]))
        let configuration = settings.configuration
        #expect(configuration.maximumTTL == .seconds(5) && configuration.ttl == .seconds(5))
        #expect(configuration.driftFactor == 0.02 && configuration.restartGuard == .on)
        #expect(!"\(settings)".contains("hunter2"))

        values["redislock.replicas"] = ConfigValue(.bytes([1]), isSecret: false)
        let reader = ConfigReader(provider: InMemoryProvider(values: values))
        let error = try await #require(throws: LockError.self) { try await RedisLocks.Settings(reader: reader) }
        #expect(error.message.contains("redislock.replicas"))
    }

    @Test("A flag wins over all variables of its setting, even over invalid ones")
    func flagWins() async throws {
        try await RedisTestServer.with { server in
            let variables = environment("MAXIMUM_TTL=bad&UNSAFE_NO_RESTART_GUARD=1&REPLICAS=2", nodes: server.url)
            let options = "--maximum-ttl 90s --restart-guard --unsafe-no-failover-guard"
            let job = try await run("run --key a -n --ttl 80s \(options) -- true", variables)
            #expect(job.status == 69 && job.errors.contains("/0 \(options)`"), "\(job)")
        }
    }

    @Test("Variables that weaken a guard apply only to the servers of REDISLOCK_NODES")
    func otherServers() async throws {
        try await Quorum.withNew { quorum in
            let nodes = quorum.servers.map(\.url).joined(separator: ",")
            let line = "run --key a -n --node \(quorum.servers.reversed().map(\.url).joined(separator: ",")) -- true"
            let pairs = "UNSAFE_NO_RESTART_GUARD=1&MAXIMUM_TTL=5m&DRIFT_FACTOR=0"
            let other = try await run(line, environment(pairs + "&DURABLE=1"))
            #expect(other.status == 69 && other.errors.contains("/0 --maximum-ttl 300s`"), "\(other)")
            #expect(other.errors.ranges(of: "is ignored").count == 3)
            let same = try await run(line, environment(pairs, nodes: nodes.replacing("://", with: "://app:secret@")))
            #expect(same.status == 0 && same.errors.isEmpty, "\(same)")
            let guarded = try await run(
                "run --key a -n --node \(quorum.servers[0].url) -- true", environment("REPLICAS=0"))
            #expect(guarded.status == 69, "this variable turns a guard on")
        }
    }
}
