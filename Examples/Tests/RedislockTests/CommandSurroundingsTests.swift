import RedislockSupport

#if os(Linux)
    import Subprocess
    import TestSupport
    import Testing

    /// Tests the process environment that the command inherits. They need Linux's /proc and script(1).
    @Suite("The process environment of the command", .timeLimit(.minutes(5)))
    struct CommandSurroundingsTests {
        @Test("The command starts with default signal dispositions and an empty signal mask")
        func defaults() async throws {
            try await RedisTestServer.with { server in
                let result = try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--", "cat", "/proc/self/status")
                for mask in ["SigBlk", "SigIgn", "SigCgt"] {
                    let line = try #require(result.output.split(separator: "\n").first { $0.hasPrefix(mask) })
                    let bits = try #require(line.split(separator: "\t").last.flatMap { UInt64($0, radix: 16) })
                    // Signals 32 and 33 are the C library's own.
                    #expect(bits & 0x7FFF_FFFF == 0, "\(line)")
                }
                // SIGPIPE ends a writer whose reader has gone.
                let script =
                    #""$0" run --node "$1" --key job \#(Tool.patience) -- sh -c 'yes; echo "$?" >&2' | head -n 1"#
                let piped = try await Tool.run(.name("sh"), ["-c", script, "\(Tool.path)", server.url])
                #expect(piped.output == "y\n")
                #expect(piped.errors == "141\n")
            }
        }

        @Test("A signal that was ignored when redislock started, as under nohup, is also ignored in the command")
        func ignored() async throws {
            try await RedisTestServer.with { server in
                let script = """
                    trap '' HUP; exec "$0" run --node "$1" --key job \(Tool.patience) -- grep SigIgn: /proc/self/status
                    """
                let result = try await Tool.run(.name("sh"), ["-c", script, "\(Tool.path)", server.url])
                let bits = try #require(
                    result.output.split(whereSeparator: \.isWhitespace).last.flatMap { UInt64($0, radix: 16) })
                #expect(bits & 0x7FFF_FFFF == 1)
            }
        }

        @Test("redislock reports the command's status even if it was started with SIGCHLD ignored")
        func childSignalIgnored() async throws {
            try await RedisTestServer.with { server in
                let script = #"trap '' CHLD; exec "$0" run --node "$1" --key job \#(Tool.patience) -- sh -c 'exit 3'"#
                let result = try await Tool.run(.name("bash"), ["-c", script, "\(Tool.path)", server.url])
                #expect(result.status == 3, "\(result.errors)")
            }
        }

        @Test("The command inherits every descriptor that redislock was given, and none that redislock opened")
        func descriptors() async throws {
            try await RedisTestServer.with { server in
                let script = """
                    exec 7</dev/null; exec "$0" run --node "$1" --key job \(Tool.patience) -- sh -c 'ls /proc/$$/fd'
                    """
                let result = try await Tool.run(.name("sh"), ["-c", script, "\(Tool.path)", server.url])
                #expect(Set(result.output.split(separator: "\n")) == ["0", "1", "2", "7"])
            }
        }

        @Test(
            "The command gets Ctrl-C from the terminal, and redislock forwards it only to a command in another process group",
            arguments: ["", "timeout 60 ", "setsid "])
        func terminal(wrapper: String) async throws {
            try await RedisTestServer.with { server in
                try await withTemporaryDirectory { folder in
                    // If a signal arrives before its fork has returned, GNU timeout exits without passing it on.
                    // The child can start before then, so it reports that it is ready only when its parent sleeps.
                    let inner = """
                        trap 'echo got; exit 5' INT
                        until grep -q '^State:.S' /proc/$PPID/status; do sleep 0.02; done
                        echo ready > '\(folder)/ready'; while :; do sleep 0.05; done
                        """
                    try writeText(inner, to: "\(folder)/inner")
                    let line =
                        "exec \(Tool.path) run -v --node \(server.url) --key job \(Tool.patience) -- \(wrapper)sh \(folder)/inner"
                    // Not in the background: shells start such processes with SIGINT ignored.
                    let outer = """
                        cd '\(folder)' || exit 1
                        { while [ ! -e ready ]; do sleep 0.02; done; printf '\\003'; } | \(Tool.inTerminal(line))
                        echo "status ${PIPESTATUS[1]}"
                        """
                    let result = try await Tool.run(.name("bash"), ["-c", outer])
                    #expect(result.output.contains("status 5"), "\(result)")
                    #expect(result.output.contains("got"))
                    #expect(!result.output.contains("Sending a signal"))
                }
            }
        }

        @Test("Ctrl-C terminates both redislock and the script that called it", arguments: [true, false])
        func scriptInterrupted(isFree: Bool) async throws {
            try await RedisTestServer.with { server in
                let folder = server.folder
                if !isFree { try server.command("SET", "job", "somebody") }
                let steps = """
                    \(Tool.path) run -v --node \(server.url) --key job \(Tool.patience) -- sh -c 'echo running; exec sleep 600'
                    echo next step
                    """
                try writeText(steps, to: "\(folder)/steps")
                // If the lock is held, a GET shows that redislock is waiting and has looked up the holder.
                let sign =
                    isFree
                    ? "grep -q running seen" : "redis-cli -p \(server.port) info commandstats | grep -q cmdstat_get:"
                let outer = """
                    cd '\(folder)' || exit 1
                    : > seen
                    { until \(sign); do sleep 0.02; done; printf '\\003'; } |
                        \(Tool.inTerminal("exec bash steps")) > seen
                    echo "status ${PIPESTATUS[1]}"; cat seen
                    """
                let result = try await Tool.run(.name("bash"), ["-c", outer])
                #expect(result.output.contains("status 130"), "\(result)")
                #expect(!result.output.contains("next step"), "\(result)")
            }
        }

        @Test(
            "When a lost lock terminates the command, the terminal's settings and foreground process group are restored"
        )
        func terminalRestored() async throws {
            try await RedisTestServer.with { server in
                let folder = server.folder
                // With -m, the processes that bash starts become the terminal's foreground group.
                let command = "stty -echo; redis-cli -p \(server.port) del job > /dev/null; sleep 600"
                let steps = """
                    \(Tool.path) run --node \(server.url) --key job \(Tool.renewing) -- bash -mc '\(command)'
                    echo "status $?"
                    read -r _ _ _ _ group _ _ front _ < /proc/$$/stat
                    [ "$group" = "$front" ] && echo in front
                    stty -a
                    """
                try writeText(steps, to: "\(folder)/steps")
                let outer = "\(Tool.inTerminal("exec bash \(folder)/steps")) < /dev/null"
                let result = try await Tool.run(.name("bash"), ["-c", outer])
                #expect(result.output.contains("status 74"), "\(result)")
                #expect(result.output.contains("in front"), "\(result)")
                #expect(result.output.contains(" echo "), "\(result)")
            }
        }

        @Test("When the terminal is closed, redislock forwards SIGHUP to the command")
        func terminalClosed() async throws {
            try await RedisTestServer.with { server in
                let folder = server.folder
                let inner = """
                    trap 'echo told > \(folder)/told; exit 0' HUP; echo ready > \(folder)/ready; while :; do sleep 0.05; done
                    """
                try writeText(inner, to: "\(folder)/inner")
                let line = "exec \(Tool.path) run --node \(server.url) --key job \(Tool.patience) -- sh \(folder)/inner"
                let outer = """
                    \(Tool.inTerminal(line)) >/dev/null </dev/null &
                    while [ ! -s '\(folder)/ready' ]; do sleep 0.02; done
                    kill -KILL $!
                    """
                #expect(try await Tool.run(.name("bash"), ["-c", outer]).errors == "")
                try await waitUntil("the command has received SIGHUP") { (try? readText("\(folder)/told")) == "told\n" }
                try await waitUntil("the lock is free") { try server.command("EXISTS", "job") == "0" }
            }
        }

        @Test("The command can read from the terminal")
        func readsTerminal() async throws {
            try await RedisTestServer.with { server in
                let line =
                    "exec \(Tool.path) run --node \(server.url) --key job \(Tool.patience) -- sh -c \"read x; echo read=\\$x\""
                let outer = "echo typed | \(Tool.inTerminal(line))"
                let result = try await Tool.run(.name("bash"), ["-c", outer])
                #expect(result.output.contains("read=typed"), "\(result)")
            }
        }

        @Test("The command gets SIGTERM when redislock is killed")
        func killed() async throws {
            try await RedisTestServer.with { server in
                let told = "\(server.folder)/told"
                let script = "trap 'echo told > \(told); exit 0' TERM; echo ready; while :; do sleep 0.05; done"
                let result = try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--", "sh", "-c", script
                ) { running, lines in
                    #expect(try await lines.next() == "ready")
                    try running.send(.kill)
                }
                try await waitUntil("the command has received SIGTERM") { (try? readText(told)) == "told\n" }
                #expect(result.status == 137)
                #expect(result.wasSignalled)
                // The lock was not released, so it stays until its ttl expires.
                #expect(try server.command("EXISTS", "job") == "1")
            }
        }
    }
#endif
