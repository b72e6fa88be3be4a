import RedislockSupport

#if os(Linux)
    import CSpawn
    import Glibc
    import Subprocess
    import TestSupport
    import Testing

    @testable import RedislockKit

    /// Tests the processes that a command starts and leaves running. redislock can find them only on Linux.
    @Suite("Descendants of the command", .timeLimit(.minutes(5)))
    struct LeftBehindTests {
        /// Whether the process exists, even as a zombie.
        private func exists(_ process: pid_t) -> Bool { kill(process, 0) == 0 }

        private func process(_ line: String?) throws -> pid_t { try #require(line.flatMap { pid_t($0) }) }

        private func process(_ pid: pid_t, of parent: pid_t) -> cspawn_process {
            cspawn_process(
                pid: pid, parent: parent, started: UInt64(pid) * 100, has_ended: false, ignores_hangup: false)
        }

        @Test("The command's descendants are terminated when the lock is lost")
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

        @Test(
            "After a signal, the command's descendants are terminated before the lock is released",
            arguments: [Signal.terminate, .interrupt])
        func signalled(signal: Signal) async throws {
            try await RedisTestServer.with { server in
                var started: pid_t = 0
                // A shell starts background jobs with SIGINT ignored.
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

        @Test("A descendant that the command waits for gets SIGTERM before the grace period ends")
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
            "After a signal to the whole process group, descendants are terminated, whichever process handles it first",
            arguments: [("-", Int32(143)), ("'exit 0'", 0)])
        func groupSignalled(answer: String, status: Int32) async throws {
            try await RedisTestServer.with { server in
                // The child ignores the signal. `setsid` keeps the signal away from the process group of these tests.
                let script = """
                    trap '' TERM; sleep 600 >/dev/null 2>&1 & echo $!
                    trap \(answer) TERM; kill -TERM 0
                    """
                let arguments = [
                    "run", "--node", server.url, "--key", "job", "--grace", "100ms", "--", "sh", "-c", script,
                ]
                // Repeat, because redislock's handling of its own signal races with the command's exit.
                for _ in 0..<10 {
                    let result = try await Tool.run(
                        .name("setsid"), ["--wait", "\(Tool.path)"] + Tool.patient(arguments))
                    let started = try process(result.output.split(separator: "\n").first.map(String.init))
                    #expect(kill(started, SIGKILL) == -1)
                    #expect(result.status == status)
                }
            }
        }

        @Test("The command's descendants are terminated when the command is killed")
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

        @Test("A descendant that ignores SIGTERM is killed after the grace period, even if it has its own session")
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

        @Test("A descendant keeps running if the command exits by itself")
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
            "When the lock is lost, a descendant that did not get the last Ctrl-C is signalled at once",
            arguments: [
                (early: "", late: "sleep 600 &"),
                // Until the child has its own session it would get the Ctrl-C, so wait for that.
                (
                    early: "setsid sh -c 'echo > there; exec sleep 600' & until [ -s there ]; do sleep 0.02; done",
                    late: ""
                ),
            ])
        func untoldByKeyPress(started: (early: String, late: String)) async throws {
            try await RedisTestServer.with { server in
                let folder = server.folder
                // The script survives Ctrl-C, and starts its late child only after redislock has logged the key press.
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
                // Half of this grace period is longer than these tests may take.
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

        @Test("After Ctrl-C, a descendant may start programs to clean up, even if the command exits first")
        func cleanUp() async throws {
            try await RedisTestServer.with { server in
                let folder = server.folder
                // The command exits when the clean-up has begun. The clean-up ends when `other` reports that redislock
                // has sent it SIGTERM. `other` did not get the Ctrl-C, because it is in another session.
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

        @Test("Each descendant is asked to exit only once, and not while it may still be handling a Ctrl-C")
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
            // This time the old process got the Ctrl-C long ago, and is still running.
            #expect(
                later.next(of: [old, new], in: tree, patience: .seconds(2), at: start + .seconds(2)) == [old, new])
        }

        @Test("Processes that got Ctrl-C and their new children are spared at first, and those that missed it are not")
        func startedToCleanUp() {
            let tree = ProcessTree([process(2, of: 1), process(3, of: 2), process(4, of: 2), process(5, of: 3)])
            let all = tree.descendants(of: 1)
            var requests = RequestsToEnd()
            requests.noteKeyPress(heardBy: all.filter { $0.pid == 2 }, missedBy: Set(all.filter { $0.pid == 3 }))
            #expect(Set(requests.next(of: all, in: tree, patience: nil).map(\.pid)) == [3, 5])
            #expect(Set(requests.next(of: all, in: tree, patience: .zero).map(\.pid)) == [2, 4])
        }

        @Test("Descendants are no longer spared when the last Ctrl-C is old enough to be forgotten")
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

        @Test("A process's age is computed from its start time in /proc")
        func age() async throws {
            let before = cspawn_now()
            let status = try await Tool.run(.name("cat"), ["/proc/self/stat"]).output.split(separator: " ")
            let age = ProcessTree.Member(pid: 2, started: try #require(UInt64(status[21]))).age
            // /proc rounds down to a hundredth of a second.
            #expect(age >= .zero && age <= .nanoseconds(cspawn_now() - before) + .milliseconds(10))
        }

        @Test("Processes that a shell started before it exec'd redislock are not terminated")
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

        @Test("ProcessTree finds descendants at any depth, and tolerates a cycle of parents")
        func tree() {
            let tree = ProcessTree([
                process(2, of: 1), process(3, of: 2), process(4, of: 3), process(5, of: 2), process(6, of: 5),
                process(7, of: 1), process(8, of: 9), process(9, of: 8),
            ])
            #expect(Set(tree.descendants(of: 2).map(\.pid)) == [3, 4, 5, 6])
            #expect(tree.descendants(of: 2, except: [.init(pid: 5, started: 500)]).map(\.pid) == [3, 4])
            #expect(
                tree.descendants(of: 2, except: [.init(pid: 5, started: 499)]).count == 4,
                "a different process with the same pid")
            #expect(Set(tree.descendants(of: 8).map(\.pid)) == [8, 9])
            #expect(tree.descendants(of: 4).isEmpty)
        }

        @Test("A signal is not sent to a process that has reused the target's pid")
        func numbers() throws {
            let own = try #require(ProcessTree.now().descendants(of: getppid()).first { $0.pid == getpid() })
            #expect(own.send(0))
            #expect(!ProcessTree.Member(pid: own.pid, started: own.started + 1).send(0))
        }
    }
#endif
