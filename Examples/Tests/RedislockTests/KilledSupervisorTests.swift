#if os(Linux)
    import RedislockSupport
    import TestSupport
    import Testing

    @Suite("After kill -9 of redislock", .timeLimit(.minutes(5)))
    struct KilledSupervisorTests {
        private static let stubborn = "trap '' TERM; kill -KILL $SUPERVISOR; sleep 120; echo survived"

        /// Runs `script`, which starts `$WORKER`, which kills redislock. Returns the output once no process has it open.
        private func output(of script: String, worker: String, grace: String) async throws -> String {
            var output = ""
            try await JobLock.with { job in
                let line = """
                    "$0" run --key job \(Tool.patience) --maximum-ttl 5m --grace \(grace) -c "$1" 2>/dev/null | cat
                    """
                let arguments = ["-c", line, "\(Tool.path)", "export SUPERVISOR=$PPID; \(script)"]
                let environment = job.environment.merging(["WORKER": worker]) { $1 }
                output = try await Tool.run(.name("sh"), arguments, environment: environment).output
            }
            return output
        }

        /// In the last script, the worker gets TERM only after half of the grace.
        @Test(
            "Each descendant gets TERM, wherever it has gone",
            arguments: [
                (#"perl -e "$WORKER" & wait"#, "3m"), (#"setsid perl -e "$WORKER" & wait"#, "3m"),
                (#"(env -i SUPERVISOR=$PPID setsid perl -e "$WORKER" &); exec sleep 600"#, "3m"),
                (#"trap '' TERM; perl -e "$WORKER"; true"#, "10s"),
            ])
        func asked(script: String, grace: String) async throws {
            let worker = #"$SIG{TERM} = sub { print "told"; exit }; kill KILL => $ENV{SUPERVISOR}; sleep 1 while 1"#
            #expect(try await output(of: script, worker: worker, grace: grace) == "told")
        }

        /// Prints a line for each TERM, and works on until it is killed.
        private static let counter = """
            import ctypes, os, signal, sys, threading
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
            def work():
                for victim in os.environ["VICTIMS"].split(): os.kill(int(victim), signal.SIGKILL)
                while signal.sigwait([signal.SIGTERM]):
                    os.write(1, b"told\\n")
                    if sys.argv[1] == "alone": os._exit(0)
            def replace(): os.execvp("python3", ["python3", "-c", os.environ["WORKER"], "plain"])
            threading.Thread(target=replace if sys.argv[1] == "exec" else work).start()
            if sys.argv[1] == "thread": ctypes.CDLL(None).pthread_exit(0)
            """

        @Test(
            "The command gets one TERM, also after an exec from a second thread, and after the end of its first thread",
            arguments: ["plain", "exec", "thread"])
        func askedOnce(kind: String) async throws {
            let script = #"VICTIMS=$PPID exec python3 -c "$WORKER" \#(kind)"#
            #expect(try await output(of: script, worker: Self.counter, grace: "15s") == "told\n")
        }

        @Test("The command gets TERM even if the watchdog is killed first")
        func withoutWatchdog() async throws {
            let watchdog =
                #"$(cat /proc/[0-9]*/stat 2>/dev/null | awk -v p=$PPID -v c=$$ '$4 == p && $1 != c { print $1 }')"#
            let script = #"VICTIMS="\#(watchdog) $PPID" exec python3 -c "$WORKER" alone"#
            #expect(try await output(of: script, worker: Self.counter, grace: "3m") == "told\n")
        }

        @Test(
            "Processes that ignore TERM are killed after the grace, also under another redislock",
            arguments: [
                #"setsid sh -c "$WORKER" & wait"#,
                // As su does, this replaces the limit by which the watchdog knows the command's descendants.
                #"trap '' TERM; exec prlimit --locks=1024:1024 sh -c 'sh -c "$WORKER"; true'"#,
                #"'\#(Tool.path)' run --key inner \#(Tool.patience) --maximum-ttl 5m --grace 3m -c "$WORKER"; true"#,
            ])
        func killed(script: String) async throws {
            #expect(try await output(of: "echo up; \(script)", worker: Self.stubborn, grace: "200ms") == "up\n")
        }
    }
#endif
