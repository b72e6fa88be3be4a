import RedislockSupport

#if os(Linux)
    import TestSupport
    import Testing

    @Suite("A system whose waitid also reports stopped children, as macOS does", .timeLimit(.minutes(2)))
    struct StoppedCommandTests {
        /// Prints a line for each report of a stopped child.
        private static let shim = """
            #include <sys/syscall.h>
            #include <sys/wait.h>
            #include <unistd.h>
            int waitid(idtype_t type, id_t id, siginfo_t *info, int options) {
                int result = syscall(SYS_waitid, type, id, info, options | WSTOPPED, 0);
                if (result == 0 && (options & WEXITED) && info->si_code == CLD_STOPPED) write(1, "stopped\\n", 8);
                return result;
            }
            """

        @Test("A command that was stopped and continued is terminated when the lock is lost")
        func stoppedAndContinued() async throws {
            let folder = try makeTemporaryDirectory()
            defer { removeRecursively(folder) }
            let library = "\(folder)/shim.so"
            let compiled = try await Tool.run(
                .name("cc"), ["-shared", "-fPIC", "-o", library, "-x", "c", "-"], input: Self.shim)
            try #require(compiled.status == 0, "\(compiled)")
            try await RedisTestServer.with { server in
                let result = try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--ttl", "15s", "--", "sh", "-c",
                    "echo $$; kill -STOP $$; exec sleep 600", environment: ["LD_PRELOAD": library]
                ) { _, lines in
                    let command = try #require(try await lines.next())
                    #expect(try await lines.next() == "stopped")
                    _ = try await Tool.run(.name("sh"), ["-c", "kill -CONT \(command)"])
                    try server.command("DEL", "job")
                }
                #expect(result.status == 74 && result.output.isEmpty, "\(result)")
            }
        }
    }
#endif
