#if os(Linux)
    import RedislockSupport
    import Subprocess
    import TestSupport
    import Testing

    @Suite("Requests to stop a job", .timeLimit(.minutes(5)))
    struct StopRequestTests {
        /// Waits until redislock has forwarded the signal, and so has handled all earlier ones.
        private static let catchUp = "trap 'seen=1' USR1; kill -USR1 $PPID; until [ $seen ]; do sleep 0.05; done"

        @Test(
            "A HUP that the command ignores spares its daemon, and its run succeeds",
            arguments: ["", " --until-done"])
        func ignoredHangup(guarantee: String) async throws {
            try await JobLock.with { job in
                let script = "trap '' HUP; sleep 600 >/dev/null 2>&1 & echo $!; kill -HUP $PPID; \(Self.catchUp)"
                let result = try await job.run("--occurrence 1000\(guarantee)", script)
                #expect(result.status == 0 && result.errors.isEmpty, "\(result)")
                #expect(try await Tool.run(.name("sh"), ["-c", "kill \(result.output)"]).status == 0)
                #expect(try await job.run("--occurrence 1000").status == 75)
            }
        }

        @Test(
            "Under a nested redislock, its command decides what a HUP means",
            arguments: [("''", 0), (":", 129)] as [(String, Int32)])
        func nested(trap: String, status: Int32) async throws {
            try await JobLock.with { job in
                let inner = "trap \(trap) HUP; kill -HUP $OUTER; \(Self.catchUp.replacing("PPID", with: "OUTER"))"
                let line =
                    #"OUTER=$PPID exec '\#(Tool.path)' run --key inner \#(Tool.patience) -c "\#(inner.replacing("$", with: #"\$"#))""#
                let result = try await job.run("--occurrence 1000", line)
                #expect(result.status == status, "\(result)")
            }
        }

        @Test(
            "A job that handles the request and exits with 0 has failed, and redislock tells what it has terminated",
            arguments: [("TERM", 143), ("HUP", 129)] as [(String, Int32)],
            [("", 76), (" --until-done", 0)] as [(String, Int32)])
        func handled(signal: (name: String, status: Int32), guarantee: (flag: String, next: Int32)) async throws {
            try await JobLock.with { job in
                let options = "--occurrence 1000\(guarantee.flag)"
                let result = try await job.run(
                    options, "sleep 600 & trap 'exit 0' \(signal.name); kill -\(signal.name) $PPID; wait")
                #expect(result.status == signal.status, "\(result)")
                #expect(
                    result.reasons.first == "redislock: terminated 1 process that the command had started", "\(result)")
                #expect(result.reasons.last?.contains("the run of job") == true, "\(result)")
                #expect(try await job.run(options).status == guarantee.next)
            }
        }

        @Test("A command that is no job keeps its status, and nothing is reported if it leaves nothing behind")
        func plain() async throws {
            try await JobLock.with { job in
                let result = try await job.run("", "trap 'exit 0' TERM; kill $PPID; while :; do sleep 0.05; done")
                #expect(result.status == 0 && result.errors.isEmpty, "\(result)")
            }
        }

        @Test(
            "With --wait forever, a command starts once the lock is free",
            arguments: ["run -c true", "run --fair -c true", "run --occurrence 1 -c true", "acquire --ttl 50s"])
        func forever(line: String) async throws {
            try await JobLock.with { job in
                try job.server.command("SET", "job", "somebody", "EX", "600")
                async let waiter = job.ask("\(line) --wait forever")
                try await waitUntil("redislock has asked for the lock") {
                    try job.server.commandCounts()["pttl"] != nil
                }
                try job.server.command("DEL", "job")
                let result = try await waiter
                #expect(result.status == 0, "\(result)")
            }
        }

        @Test("The manual's weekly backup is still due after a TERM that came while it waited for the database")
        func waitingBackup() async throws {
            try await RedisTestServer.with { server in
                let recipe = try Manual.recipe(with: "--once-per 1w")
                let backup = String(
                    recipe[try #require(recipe.firstRange(of: "redislock run --key weekly")).lowerBound...])
                try server.command("SET", "database", "somebody", "EX", "600")
                let interruption = """
                    \(backup) &
                    until [ "$(redis-cli -p \(server.port) EXISTS '{database}:database:{waiters}:fence')" = 1 ]; do sleep 0.05; done
                    kill $!; wait $!
                    """
                let stopped = try await Manual.run(interruption, on: server.url)
                #expect(stopped.status == 143 && stopped.output.isEmpty, "\(stopped)")
                try server.command("DEL", "database")
                #expect(try await Manual.run(backup, on: server.url).output == "backup\n")
            }
        }
    }
#endif
