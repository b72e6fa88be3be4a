#if os(Linux)
    import CSpawn
    import Glibc
    import Subprocess
    import TestSupport
    import Testing

    @testable import RedislockKit

    /// What the command has started, and does not take along when it ends. On Linux, where it can be found.
    @Suite("What a command has started", .timeLimit(.minutes(5)))
    struct LeftBehindTests {
        /// Whether it is there, also as one that has ended and was not reaped.
        private func exists(_ process: pid_t) -> Bool { kill(process, 0) == 0 }

        private func process(_ line: String?) throws -> pid_t { try #require(line.flatMap { pid_t($0) }) }

        private func process(_ pid: pid_t, of parent: pid_t) -> cspawn_process {
            cspawn_process(pid: pid, parent: parent, started: UInt64(pid) * 100)
        }

        @Test("ends with it when the lock is lost")
        func lockLost() async throws {
            try await RedisTestServer.with { server in
                var started: pid_t = 0
                let result = try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--ttl", "15s", "--grace", "1m", "--maximum-ttl", "5m",
                    "--", "sh", "-c",
                    "sleep 600 & echo $!; wait"
                ) { _, lines in
                    started = try process(await lines.next())
                    let broken = try await Tool.run("break", "--node", server.url, "--key", "job", "--yes")
                    #expect(broken.status == 0)
                }
                #expect(result.status == 74)
                #expect(!exists(started))
            }
        }

        @Test("ends with it after a signal, before the lock is free", arguments: [Signal.terminate, .interrupt])
        func signalled(signal: Signal) async throws {
            try await RedisTestServer.with { server in
                var started: pid_t = 0
                // A shell starts what is in the background with SIGINT ignored.
                let result = try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--ttl", "55s", "--grace", "1m", "--maximum-ttl", "5m",
                    "--", "sh", "-c",
                    "sleep 600 & echo $!; wait"
                ) { running, lines in
                    started = try process(await lines.next())
                    try running.send(signal)
                }
                #expect(result.status == 128 + signal.rawValue)
                #expect(!exists(started))
                #expect(try server.command("EXISTS", "job") == "0")
            }
        }

        @Test("is told before the grace is over when the command waits for it")
        func awaited() async throws {
            try await RedisTestServer.with { server in
                // The first `wait` returns at the signal.
                let script = "sleep 600 & trap : TERM; echo ready; wait; wait; echo waited"
                let result = try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--ttl", "15s", "--grace", "8s", "--", "sh", "-c",
                    script
                ) { _, lines in
                    #expect(try await lines.next() == "ready")
                    try server.command("DEL", "job")
                }
                #expect(result.output == "waited")
                #expect(result.status == 74)
            }
        }

        @Test(
            "ends with it after a signal to all of them, whoever is told first",
            arguments: [("-", Int32(143)), ("'exit 0'", 0)])
        func groupSignalled(answer: String, status: Int32) async throws {
            try await RedisTestServer.with { server in
                // What it starts ignores the signal, and the group is not that of these tests.
                let script = """
                    trap '' TERM; sleep 600 >/dev/null 2>&1 & echo $!
                    trap \(answer) TERM; kill -TERM 0
                    """
                let arguments = [
                    "run", "--node", server.url, "--key", "job", "--grace", "100ms", "--", "sh", "-c", script,
                ]
                // Whether redislock has fetched its signal when the command has ended is a matter of luck.
                for _ in 0..<10 {
                    let result = try await Tool.run(
                        .name("setsid"), ["--wait", "\(Tool.path)"] + Tool.patient(arguments))
                    let started = try process(result.output.split(separator: "\n").first.map(String.init))
                    #expect(kill(started, SIGKILL) == -1)
                    #expect(result.status == status)
                }
            }
        }

        @Test("ends with it when that is killed")
        func killed() async throws {
            try await RedisTestServer.with { server in
                let result = try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--ttl", "55s", "--grace", "1m", "--maximum-ttl", "5m",
                    "--", "sh", "-c",
                    "sleep 600 >/dev/null 2>&1 & echo $!; kill -KILL $$")
                let started = try process(result.output.split(separator: "\n").first.map(String.init))
                #expect(kill(started, SIGKILL) == -1)
                #expect(result.status == 137)
                #expect(try server.command("EXISTS", "job") == "0")
            }
        }

        @Test("is killed after the grace when it ignores TERM, in a session of its own, too")
        func stubborn() async throws {
            try await RedisTestServer.with { server in
                var started: pid_t = 0
                let script = "setsid sh -c 'trap \"\" TERM; echo $$; exec sleep 600' & wait"
                let result = try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--grace", "200ms", "--", "sh", "-c", script
                ) { running, lines in
                    started = try process(await lines.next())
                    try running.send(.terminate)
                }
                #expect(result.status == 143)
                #expect(!exists(started))
            }
        }

        @Test("goes on when the command has ended by itself")
        func daemon() async throws {
            try await RedisTestServer.with { server in
                let result = try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--", "sh", "-c", "sleep 600 >/dev/null 2>&1 & echo $!"
                )
                let daemon = try process(result.output.split(separator: "\n").first.map(String.init))
                #expect(result.status == 0)
                #expect(kill(daemon, SIGKILL) == 0)
                #expect(try server.command("EXISTS", "job") == "0")
            }
        }

        @Test(
            "is told at once when the lock is lost, if it has not heard the last Ctrl-C",
            arguments: [
                (early: "", late: "sleep 600 &"),
                // It hears the key press until it has a session of its own: wait for that.
                (
                    early: "setsid sh -c 'echo > there; exec sleep 600' & until [ -s there ]; do sleep 0.02; done",
                    late: ""
                ),
            ])
        func untoldByKeyPress(started: (early: String, late: String)) async throws {
            try await RedisTestServer.with { server in
                let folder = server.folder
                // Goes on after Ctrl-C, and starts something only when redislock has noted who heard it.
                let inner = """
                    cd '\(folder)' || exit 1
                    trap 'heard=1' INT; \(started.early)
                    echo ready > '\(folder)/ready'
                    while [ -z "$heard" ]; do sleep 0.05; done
                    while ! grep -q 'key press' '\(folder)/log'; do sleep 0.02; done
                    \(started.late)
                    redis-cli -p \(server.port) del job > /dev/null; wait
                    """
                try writeText(inner, to: "\(folder)/inner")
                // Half of the grace is more than these tests may take.
                let options = "-v --node \(server.url) --key job \(Tool.renewing) --grace 2m --maximum-ttl 5m"
                let line = "exec \(Tool.path) run \(options) -- sh \(folder)/inner 2> \(folder)/log"
                let outer = """
                    { while [ ! -s '\(folder)/ready' ]; do sleep 0.02; done; printf '\\003'; } |
                        \(Tool.inTerminal(line))
                    echo "status ${PIPESTATUS[1]}"
                    """
                let result = try await Tool.run(.name("bash"), ["-c", outer])
                #expect(result.output.contains("status 74"), "\(result)")
            }
        }

        @Test("may clean up after Ctrl-C with programs that it starts only then, also when the command ends before")
        func cleanUp() async throws {
            try await RedisTestServer.with { server in
                let folder = server.folder
                // The command ends when the clean-up has begun. The clean-up ends when redislock has asked the others to end:
                // one of them tells. It has not heard the key press, because it is in another session.
                let scripts = [
                    "command": """
                    trap 'while [ ! -s cleaning ]; do sleep 0.02; done; exit 130' INT
                    sh worker &
                    setsid sh other &
                    while :; do sleep 0.05; done
                    """,
                    "worker": """
                    echo > working
                    while ! grep -q 'key press' log; do sleep 0.02; done; sh cleanup; echo $? > status
                    """,
                    "cleanup": "echo > cleaning; while [ ! -s asked ]; do sleep 0.02; done",
                    "other": "trap 'echo > asked; exit' TERM; echo > ready; while :; do sleep 0.05; done",
                ]
                for (name, script) in scripts { try writeText(script, to: "\(folder)/\(name)") }
                let line =
                    "exec \(Tool.path) run -v --node \(server.url) --key job \(Tool.patience) --grace 2m --maximum-ttl 5m -- sh command 2> log"
                let outer = """
                    cd '\(folder)' || exit 1
                    { until [ -s ready ] && [ -s working ]; do sleep 0.02; done; printf '\\003'; } |
                        \(Tool.inTerminal(line))
                    echo "status ${PIPESTATUS[1]}"
                    """
                let result = try await Tool.run(.name("bash"), ["-c", outer])
                #expect(result.output.contains("status 130"), "\(result)")
                #expect(try readText("\(folder)/status") == "0\n")
            }
        }

        @Test("is asked once, and not while it may be busy with what a key press has asked for")
        func requests() {
            let (old, new) = (ProcessTree.Member(pid: 2, started: 200), ProcessTree.Member(pid: 3, started: 300))
            let tree = ProcessTree([process(2, of: 1), process(3, of: 1)])
            let start = ContinuousClock.now
            var requests = RequestsToEnd()
            requests.noteKeyPress(heardBy: [old], at: start)
            var later = requests
            #expect(requests.next(of: [old, new], in: tree, patience: .seconds(2), at: start + .seconds(1)) == [new])
            #expect(requests.next(of: [old, new], in: tree, patience: .zero, at: start + .seconds(1)) == [old])
            #expect(requests.next(of: [old, new], in: tree, patience: .zero, at: start + .seconds(9)) == [])
            // It has heard the key press long ago, and works on.
            #expect(
                later.next(of: [old, new], in: tree, patience: .seconds(2), at: start + .seconds(2)) == [old, new])
        }

        @Test("is spared after a key press with what it starts then, not with what ran before and has missed it")
        func startedToCleanUp() {
            let tree = ProcessTree([process(2, of: 1), process(3, of: 2), process(4, of: 2), process(5, of: 3)])
            let all = tree.descendants(of: 1)
            var requests = RequestsToEnd()
            requests.noteKeyPress(heardBy: all.filter { $0.pid == 2 }, missedBy: Set(all.filter { $0.pid == 3 }))
            #expect(Set(requests.next(of: all, in: tree, patience: nil).map(\.pid)) == [3, 5])
            #expect(Set(requests.next(of: all, in: tree, patience: .zero).map(\.pid)) == [2, 4])
        }

        @Test("is asked when the command has ended after a signal, if the last key press was long before that")
        func oldKeyPress() {
            let tree = ProcessTree([process(2, of: 1), process(3, of: 2)])
            let all = tree.descendants(of: 1)
            let start = ContinuousClock.now
            var requests = RequestsToEnd()
            requests.noteKeyPress(heardBy: all.filter { $0.pid == 2 }, at: start)
            // The same key press, passed on by a parent process.
            requests.forgetKeyPress(olderThan: .seconds(5), at: start + .seconds(1))
            #expect(requests.next(of: all, in: tree, patience: nil) == [])
            requests.forgetKeyPress(olderThan: .seconds(5), at: start + .seconds(3_600))
            #expect(Set(requests.next(of: all, in: tree, patience: nil)) == Set(all))
        }

        @Test("has the age that /proc tells")
        func age() async throws {
            let before = cspawn_now()
            let status = try await Tool.run(.name("cat"), ["/proc/self/stat"]).output.split(separator: " ")
            let age = ProcessTree.Member(pid: 2, started: try #require(UInt64(status[21]))).age
            // /proc rounds down to a hundredth of a second.
            #expect(age >= .zero && age <= .nanoseconds(cspawn_now() - before) + .milliseconds(10))
        }

        @Test("is told from what a shell had started before it became redislock")
        func strangers() async throws {
            try await RedisTestServer.with { server in
                let script = """
                    sleep 600 >/dev/null 2>&1 & echo $!
                    exec "$0" run --node "$1" --key job \(Tool.patience) -- sh -c 'kill -TERM $PPID; exec sleep 600'
                    """
                let result = try await Tool.run(.name("sh"), ["-c", script, "\(Tool.path)", server.url])
                let stranger = try process(result.output.split(separator: "\n").first.map(String.init))
                #expect(result.status == 143)
                #expect(kill(stranger, SIGKILL) == 0)
            }
        }

        @Test("is found at any depth, and a circle in what was read does no harm")
        func tree() {
            let tree = ProcessTree([
                process(2, of: 1), process(3, of: 2), process(4, of: 3), process(5, of: 2), process(6, of: 5),
                process(7, of: 1), process(8, of: 9), process(9, of: 8),
            ])
            #expect(Set(tree.descendants(of: 2).map(\.pid)) == [3, 4, 5, 6])
            #expect(tree.descendants(of: 2, except: [.init(pid: 5, started: 500)]).map(\.pid) == [3, 4])
            #expect(
                tree.descendants(of: 2, except: [.init(pid: 5, started: 499)]).count == 4, "another with that number")
            #expect(Set(tree.descendants(of: 8).map(\.pid)) == [8, 9])
            #expect(tree.descendants(of: 4).isEmpty)
        }

        @Test("gets no signal that was meant for who had its number before")
        func numbers() throws {
            let own = try #require(ProcessTree.now().descendants(of: getppid()).first { $0.pid == getpid() })
            #expect(own.send(0))
            #expect(!ProcessTree.Member(pid: own.pid, started: own.started + 1).send(0))
        }
    }
#endif
