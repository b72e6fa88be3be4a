import Subprocess

#if canImport(System)
    import System
#else
    import SystemPackage
#endif

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

extension DemoStage {
    /// A contestant that repeatedly runs `redislock run -- sh -c ...` as a separate process.
    func contestantProcess(_ name: String) async throws {
        while !isOver.isSet, !Task.isCancelled {
            let script = ledger.script(hold: hold.lowerBound, ignoresTermination: false)
            tellLoss(name, try await runOnce(name, script: script) { _ in })
            try? await pause(hold)
        }
    }

    /// A contestant whose `redislock` and command are both suspended until the lease has expired, and then continue.
    func frozenProcess(_ name: String) async throws {
        let script = ledger.script(hold: .milliseconds(600), ignoresTermination: true)
        let end = try await runOnce(name, script: script) { child in
            narrator.say(
                name, "is FROZEN (SIGSTOP) while holding the lock, and cannot renew its lease of \(ttl.forPeople)")
            let mine = ledger.tokens.last
            try child.send(.suspend)
            child.signalCommand(SIGSTOP)
            do {
                while ledger.tokens.last == mine { try await Task.sleep(for: .milliseconds(20)) }
                narrator.say(name, "is resumed (SIGCONT), unaware that someone else has taken the lock meanwhile")
            } catch {
                // The demo was interrupted. The process must still be resumed.
            }
            // Resume the command first, because `redislock` would kill it before its late write.
            if !child.signalCommand(SIGCONT) || Task.isCancelled { try child.send(.resume) }
        }
        tellLoss(name, end)
    }

    private func tellLoss(_ name: String, _ end: TerminationStatus) {
        guard end == .exited(ExitStatus.leaseLost.code) else { return }
        narrator.lostLease(name, "stops with exit status 74: redislock noticed that the lease had expired")
    }

    /// A script that runs its arguments, and kills the whole process group when the pipe on its standard input closes,
    /// because the demo cannot clean up if it is killed. `exec` keeps `$$` as the id of the process that is run.
    private static let lifeline = """
        exec 3<&0 </dev/null
        {
            trap '' HUP INT QUIT TERM
            read -r _ <&3
            kill -s KILL 0
        } >/dev/null 2>&1 &
        exec "$@" 3<&-
        """

    private struct Child {
        /// The process id of the shell that runs under the lock, once it has printed it.
        var command: pid_t?
        /// Sends a signal to `redislock`.
        let send: (Signal) throws -> Void

        /// Returns `false` if the command has already ended.
        @discardableResult
        func signalCommand(_ signal: CInt) -> Bool {
            guard let command else { return false }
            return kill(command, signal) == 0
        }
    }

    /// Runs `redislock run` around a script, and narrates what the script prints.
    @discardableResult
    private func runOnce(
        _ name: String, script: String, whenHeld: (Child) async throws -> Void
    ) async throws -> TerminationStatus {
        narrator.waits(name)
        defer { narrator.waitsNoMore(name) }
        let start = ContinuousClock.now
        var options = PlatformOptions()
        // In its own process group, the child can be killed as a whole, and Ctrl-C reaches it only through us.
        options.processGroupID = 0
        options.teardownSequence = [.gracefulShutDown(allowedDurationToNextStep: .seconds(2))]
        let run =
            [Self.ownPath, "run", "--key", key, "--ttl", "\(ttl.wholeMilliseconds)ms", "--grace", "0"] + nodes.arguments
        var complaints: [String] = []
        let result = try await Subprocess.run(
            .path("/bin/sh"),
            arguments: Arguments(["-c", Self.lifeline, "sh"] + run + ["--", "sh", "-c", script]),
            // The URLs are not passed as arguments, because a password would show in the process list.
            environment: FleetVariables.cleared.updating(["REDISLOCK_NODES": nodes.environmentValue]),
            platformOptions: options,
            input: .inputWriter, output: .sequence, error: .combinedWithOutput
        ) { execution in
            var child: Child = Child { try execution.send(signal: $0, toProcessGroup: false) }
            var token: Int64 = 0
            for try await line in execution.standardOutput.strings() {
                let words = line.split(separator: " ")
                let value = words.count == 2 ? Int64(words[1]) : nil
                switch (words.first, value) {
                case ("pid", .some(let value)): child.command = pid_t(exactly: value)
                case ("holds", .some(let value)):
                    token = value
                    narrator.holds(name, token: value, waited: ContinuousClock.now - start)
                    try await whenHeld(child)
                case ("wrote", .some(let value)): narrator.wrote(name, Int(value))
                case ("refused", .some(let value)): narrator.wasRefused(name, token: token, last: value)
                default: complaints.append(line)
                }
                // After the command's last line, resume a suspended `redislock`. One that was not suspended may already
                // have exited.
                if words.first == "wrote" || words.first == "refused" { try? child.send(.resume) }
            }
        }
        // The caller narrates a lost lease in its own words.
        if result.terminationStatus != .exited(ExitStatus.leaseLost.code) {
            for line in complaints { narrator.say(name, line) }
        }
        return result.terminationStatus
    }

    /// The path of this executable.
    private static var ownPath: String {
        #if os(Linux)
            var buffer = [CChar](repeating: 0, count: Int(PATH_MAX))
            let count = readlink("/proc/self/exe", &buffer, buffer.count)
            if count > 0 { return String(decoding: buffer[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self) }
        #endif
        return CommandLine.arguments[0]
    }
}
