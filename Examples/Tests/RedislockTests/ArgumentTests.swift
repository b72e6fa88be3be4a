import RedislockKit
import RedislockSupport
import Testing

@Suite("Arguments", .timeLimit(.minutes(5)))
struct ArgumentTests {
    /// A closed port, so that no server is contacted if the arguments are wrongly accepted.
    private static let node = "redis://127.0.0.1:1"
    /// This is loopback too, but the plaintext password check treats this spelling of ::1 as a remote host.
    private static let remote = "redis://:pw@[0::1]:1"
    private static let tenNodes = (1...10).flatMap { ["--node", "redis://127.0.0.\($0):1"] }

    private static let refusals: [([String], String)] = [
        (["run"], "--key"),
        (["run", "--key", "k", "--", "true"], "REDISLOCK_NODES"),
        (["run", "--node", node, "--key", "k"], "no command given"),
        (["run", "--node", node, "--key", "k", "true"], "no command given"),
        (["run", "--node", node, "--key", "k", "--"], "no command given"),
        (["run", "--node", node, "--key", "k", "--ttl", "soon", "--", "true"], "write a duration as"),
        (["run", "--node", node, "--key", "k", "-n", "-w", "5", "--", "true"], "cannot be combined"),
        (["run", "--node", node, "--key", "k", "-c", "true", "--", "true"], "one command"),
        (["run", "--node", node, "--key", "k", "--node-timeout", "9s", "--", "true"], "--node-timeout is 9 s"),
        (["status", "--node", node, "--key", "k", "--drift-factor", "2"], "--drift-factor is 2"),
        (["status", "--node", node, "--key", "k", "--maximum-clock-skew", "2"], "--maximum-clock-skew is 2 s"),
        (["status", "--node", node, "--key", "k", "--durable-node", "2"], "numbered from 1 to 1"),
        (["status", "--node", node, "--key", "k", "--password-file", "/"], "cannot be read"),
        (["status", "--node", "redis://ann@127.0.0.1:1", "--key", "k"], "--password-file"),
        (["run", "--node", node, "--key", "k", "--ttl", "99ms", "--", "true"], "between 100ms and"),
        (["run", "--node", node, "--key", "k", "--ttl", "2m", "--", "true"], "--maximum-ttl"),
        (["run", "--node", node, "--key", "k", "--wait", "9000h", "--", "true"], "a year"),
        (["run", "--node", node, "--key", "k", "--maximum-hold", "3s", "--", "true"], "at least --ttl"),
        (["run", "--node", node, "--key", "k", "--nope", "--", "true"], "--nope"),
        (["run", "--node", node, "--key", "{k", "--", "true"], "{"),
        (["run", "--node", node, "--key", "a", "--key", "b", "--", "true"], "--key was given 2 times"),
        (["run", "--node", node, "--key", "", "--", "true"], "is empty"),
        (["run", "--node", node, "--node", node, "--key", "k", "--", "true"], "different servers"),
        (["run", "--key", "k"] + Self.tenNodes + ["--", "true"], "10 lock nodes"),
        (["status", "--key", "k"] + Self.tenNodes, "10 lock nodes"),
        (["break", "--key", "k", "--yes"] + Self.tenNodes, "10 lock nodes"),
        (["init"] + Self.tenNodes, "10 lock nodes"),
        (["demo"] + Self.tenNodes, "10 lock nodes"),
        (["init"], "REDISLOCK_NODES"),
        (["status", "--node", node, "--key", "k", "--maximum-ttl", "25h"], "--maximum-ttl"),
        (
            ["status", "--node", node, "--key", "k", "--restart-guard", "--unsafe-no-restart-guard"],
            "cannot be combined"
        ),
        (["demo", "--private", "2"], "--private"),
        (["demo", "--private", "3", "--node", node], "--private"),
        (["demo", "--private", "3", "--maximum-ttl", "5s"], "--private"),
        (["run", "--node", "http://127.0.0.1:1", "--key", "k", "--", "true"], "scheme"),
        (["run", "--node", "rediss://127.0.0.1:1?cacert=/nowhere", "--key", "k", "--", "true"], "cacert"),
        (["run", "--node", "redis://127.0.0.1:65537", "--key", "k", "--", "true"], "port"),
        (["run", "--node", remote, "--key", "k", "--", "true"], "--unsafe-plaintext-password"),
        (["break", "--node", remote, "--key", "k"], "--unsafe-plaintext-password"),
        (["status", "--node", "redis://127.0.0.1:1x", "--key", "k"], "port"),
        (["status", "--key", "k"], "REDISLOCK_NODES"),
        (["break", "--key"], "--key"),
        (["demo", "--node", node, "--seconds", "1"], "--seconds"),
        (["dance"], "dance"),
    ]

    @Test("Invalid arguments are refused with status 64 and one line that says why", arguments: refusals)
    func refused(arguments: [String], hint: String) async throws {
        let result = try await Tool.run(.path(Tool.path), arguments)
        #expect(result.status == 64)
        #expect(result.errorLines.count == 1)
        #expect(result.errors.hasPrefix("redislock: "))
        #expect(result.errors.contains(hint), "\(result.errors)")
        #expect(result.output == "")
    }

    @Test(
        "Invalid or conflicting mode options are refused with a message that names them",
        arguments: [
            ("-sx", "--shared and --exclusive cannot be combined"),
            ("-x --limit 2", "--limit and --exclusive cannot be combined"),
            ("-s --metadata a", "--shared and --metadata cannot be combined"),
            ("--fair --once-per 1d", "--fair and --once-per"),
            ("--once-per 1d --occurrence 5", "--once-per and --occurrence"), ("--permits 2", "needs --limit"),
            ("--occurrence 5 --offset 1h", "--offset needs"), ("--until-done", "--until-done needs"),
            ("--limit 0", "--limit must"), ("--limit 2 --permits 3", "--permits must"),
            ("--once-per 0", "--once-per must"), ("--occurrence=-1", "--occurrence must"),
            ("-s --key other", "--key was given 2 times"),
            ("--metadata a --maximum-hold 1h", "--maximum-hold cannot be combined"),
            ("--once-per 1d --until-done --minimum-hold 1m", "--minimum-hold cannot be combined"),
            ("--limit 2 --node redis://127.0.0.1:2", "--limit above 1 is unsafe under Redlock"),
            ("--metadata \(String(repeating: "é", count: 513))", "--metadata has 1026 bytes"),
        ])
    func modes(options: String, hint: String) async throws {
        let line = "run --node \(Self.node) --key k \(options) -- true"
        let result = try await Tool.run(.path(Tool.path), line.split(separator: " ").map(String.init))
        #expect(result.status == 64 && result.errors.contains(hint), "\(result)")
    }

    @Test("A bad URL's password is not repeated in the error")
    func noPassword() async throws {
        let result = try await Tool.run("status", "--node", "redis://me:s3cret@127.0.0.1:1x", "--key", "k")
        #expect(result.status == 64)
        #expect(!result.errors.contains("s3cret"))
    }

    @Test(
        "The password of a URL in the wrong position is masked in the error",
        arguments: [
            ["--node", node, "redis://me:s3/cr@et@127.0.0.1:1"], ["--maximum-ttl=redis://me:s3/cr@et@127.0.0.1:1"],
        ])
    func noStrayPassword(arguments: [String]) async throws {
        let result = try await Tool.run(.path(Tool.path), ["status", "--key", "k"] + arguments)
        #expect(result.status == 64)
        #expect(result.errors.contains("'redis://***@127.0.0.1:1'"), "\(result.errors)")
    }

    @Test(
        "Each subcommand's --help documents its exit statuses and --node, within 80 columns",
        arguments: ["run", "status", "leader", "break", "init", "demo", "acquire", "release"])
    func help(command: String) async throws {
        let result = try await Tool.run(command, "--help", environment: ["COLUMNS": "80"])
        #expect(result.status == 0)
        #expect(result.output.contains("EXIT STATUS"))
        #expect(result.output.contains("--node"))
        let discussion = result.output.prefix { $0 != "\0" }.split(separator: "\n")
        #expect(discussion.allSatisfy { $0.count <= 80 || $0.hasPrefix("USAGE") })
        if command == "run" {
            for word in [
                "REDISLOCK_KEY", "REDISLOCK_FENCING_TOKEN", "REDISLOCK_DEADLINE", "75", "69", "74", "64", "78",
                "KillMode=mixed",
            ] {
                #expect(result.output.contains(word))
            }
            #expect(result.output.contains("--offset 15h \\\n"), "a command over two lines can be pasted")
        }
    }

    @Test("Nodes on the command line take precedence over those in the environment")
    func nodes() throws {
        #expect(try NodeList.resolve(options: ["redis://a"], environment: "redis://b") == ["redis://a"])
        #expect(
            try NodeList.resolve(options: ["redis://a", "redis://c"], environment: nil) == ["redis://a", "redis://c"])
        #expect(try NodeList.resolve(options: [], environment: " redis://b , ") == ["redis://b"])
        #expect(try NodeList.resolve(options: [], environment: "redis://a, redis://b") == ["redis://a", "redis://b"])
        #expect(throws: Failure.self) { try NodeList.resolve(options: [], environment: nil) }
    }
}
