import RedislockSupport
import TestSupport
import Testing

@Suite("Long command lines, and arguments that are not UTF-8", .timeLimit(.minutes(5)))
struct TypedArgumentTests {
    private static let files = (1...20_000).map { "\($0).log" }

    @Test("A command gets 20,000 arguments unchanged, also those that look like options")
    func manyArguments() async throws {
        try await RedisTestServer.with { server in
            let arguments = ["--help", "--", "--key"] + Self.files
            let result = try await Tool.run(
                .path(Tool.path), ["run", "--node", server.url, "--key", "k", "--", "echo"] + arguments)
            #expect(result.status == 0, "\(result.errors)")
            #expect(result.output == arguments.joined(separator: " ") + "\n")
        }
    }

    @Test(
        "20,000 arguments that belong to no option are refused with the form of a command",
        arguments: ["run --key k gzip", "run --key k -c gzip", "status --key k --"])
    func strayArguments(line: String) async throws {
        let result = try await Tool.run(.path(Tool.path), line.split(separator: " ").map(String.init) + Self.files)
        #expect(result.status == 64)
        #expect(result.errors.contains("redislock run --key NAME -- COMMAND"), "\(result.errors)")
    }

    @Test(
        "A name that is not UTF-8 is changed with a warning, and a valid one gets no warning",
        arguments: [
            (#"run --key "$LATIN""#, "", "--key", "caf\u{FFFD}"), (#"run "--key=$LATIN""#, "", "--key", "caf\u{FFFD}"),
            (#"run --key k --key-prefix "$LATIN:""#, "", "--key-prefix", "k"),
            ("run --key k", #"REDISLOCK_KEY_PREFIX="$LATIN:""#, "REDISLOCK_KEY_PREFIX", "k"),
            ("run --key caf\u{FFFD}", "", nil, "caf\u{FFFD}"), ("run --key café", "", nil, "café"),
        ] as [(String, String, String?, String)])
    func invalidUTF8(options: String, variables: String, culprit: String?, name: String) async throws {
        try await RedisTestServer.with { server in
            // The command's own argument is not UTF-8 either, and is no reason for a warning.
            let script = """
                LATIN=$(printf 'caf\\351')
                \(variables) "$0" \(options) --node "$1" \(Tool.patience) -- sh -c 'echo "$REDISLOCK_KEY"' "$LATIN"
                """
            let result = try await Tool.run(.name("sh"), ["-c", script, "\(Tool.path)", server.url])
            #expect(result.status == 0 && result.output == name + "\n", "\(result)")
            let warnings = result.errorLines.map { $0.prefix { $0 != "," } }
            #expect(warnings == culprit.map { ["redislock: warning: \($0) is not valid UTF-8"] } ?? [])
        }
    }
}
