import RedislockKit
import RedislockSupport
import TestSupport
import Testing

@Suite("A password in a file", .timeLimit(.minutes(5)))
struct PasswordFileTests {
    private func withFile(_ text: String, _ body: (String) async throws -> Void) async throws {
        try await withTemporaryDirectory { folder in
            try writeText(text, to: folder + "/password")
            try await body(folder + "/password")
        }
    }

    @Test(
        "The password is the file's one non-empty line, without a byte order mark or line ending",
        arguments: ["a #b ", "a #b \n", "\u{FEFF}a #b \r\n", "\na #b \n\n"])
    func saved(text: String) async throws {
        try await withFile(text) { path throws in #expect(try PasswordFile(path).password == "a #b ") }
    }

    @Test(
        "An invalid password file is refused with the reason, and its contents are not shown",
        arguments: [
            ("\n", 1, "0 lines"), ("geheim\n", 2, "2 lines"), ("g\0", 1, "UTF-8"), ("geheim", 20_000, "64 KiB"),
        ])
    func refused(text: String, times: Int, reason: String) async throws {
        try await withFile(String(repeating: text, count: times)) { path in
            let failure = try #require(throws: Failure.self) { try PasswordFile(path) }
            #expect(failure.sentence.contains(reason) && !failure.sentence.contains("geheim"))
        }
    }

    @Test("The password file is reread, and the last password is kept while the file is being rewritten")
    func rotation() async throws {
        try await withFile("first") { path in
            let file = try PasswordFile(path)
            let seen = try ["", "second\n"].map { text in
                try writeText(text, to: path)
                return file.password
            }
            #expect(seen == ["first", "second"])
        }
    }

    @Test("run releases its lock after the password in the file has changed and the connection was closed")
    func run() async throws {
        var options = RedisTestServer.Options()
        options.users = ["locks on >first ~* &* +@all"]
        try await RedisTestServer.with(options) { server in
            try await withFile("first\n") { path in
                let cli = "redis-cli -p \(server.port)"
                let rotate = """
                    echo second >"$0" && \(cli) ACL SETUSER locks resetpass '>second' && \(cli) CLIENT KILL USER locks
                    """
                let result = try await Tool.run(
                    "run", "--node", "redis://locks@127.0.0.1:\(server.port)", "--password-file", path, "--key", "job",
                    "--ttl", "60", "--node-timeout", "15", "--", "sh", "-c", rotate, path)
                #expect(result.status == 0, "\(result.errors)")
                #expect(result.output == "OK\n1\n")
                #expect(try server.command("EXISTS", "job") == "0")
            }
        }
    }
}
