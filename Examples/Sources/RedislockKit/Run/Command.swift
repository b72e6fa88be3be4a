import CSpawn
import Dispatch

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// How the command ended.
package enum CommandEnd: Sendable, Hashable, CustomStringConvertible {
    case exited(Int32)
    case signalled(Int32)
    /// The command was reaped elsewhere, so its status is unknown.
    case unseen

    /// Decodes a status from `waitpid`.
    init(waitStatus: Int32) {
        let signal = waitStatus & 0x7F
        self = signal == 0 ? .exited((waitStatus >> 8) & 0xFF) : .signalled(signal)
    }

    package var status: ExitStatus {
        switch self {
        case .exited(let code): ExitStatus(code: code)
        case .signalled(let signal): .signalled(signal)
        case .unseen: .software
        }
    }

    package var description: String {
        switch self {
        case .exited(let code): "exited with status \(code)"
        case .signalled(let signal): "was terminated by signal \(signal)"
        case .unseen: "has exited, but its exit status is unknown"
        }
    }
}

/// The child process that `redislock run` supervises, together with its descendants.
///
/// This process must not wait for any other children, because this class reaps every child that exits.
///
/// swift-subprocess, which the demo and the tests use, cannot start the command. It closes all descriptors except the
/// first three (including those of a make job server), resets a SIGHUP that nohup has ignored, and cannot join the
/// watchdog.
package final class Command: Sendable {
    private enum Phase {
        case starting(pending: [Int32])
        case running(pid_t)
        case reaped
    }

    private struct State {
        var phase = Phase.starting(pending: [])
        /// The watchdog, and children inherited from a shell that started this process with exec.
        var strangers: Set<ProcessTree.Member> = []
        var requests = RequestsToEnd()
        /// The descendants to which this process has sent SIGTERM or SIGKILL.
        var terminated: Set<ProcessTree.Member> = []

        /// The processes that the command has started, whether or not the command is still running.
        var others: [ProcessTree.Member] { others(in: .now()) }

        func others(in tree: ProcessTree) -> [ProcessTree.Member] {
            let family = tree.descendants(of: getpid(), except: strangers)
            return switch phase {
            case .starting: []
            case .running(let pid): family.filter { $0.pid != pid }
            case .reaped: family
            }
        }
    }

    private let line: CommandLineBytes
    private let variables: [String]
    private let watchdog: Watchdog?
    private let state = OutlinedMutex(State())
    /// The command may already run, and signal this process, before the state has its id.
    private let spawning: DispatchGroup = DispatchGroup()

    /// - Parameter variables: Entries of the form `NAME=value`, which override this process's environment.
    package init(_ line: CommandLineBytes, variables: [String], watchdog: Watchdog? = nil) {
        self.watchdog = watchdog
        self.line = line
        self.variables = variables
    }

    /// Lets this process find descendants of the command whose own parent has ended. Linux only.
    package static func adoptOrphans() {
        cspawn_adopt_orphans()
    }

    /// Starts the command and reports its end from a dedicated thread.
    ///
    /// `onEnd` must not call this object.
    ///
    /// - Parameter remaining: The time left for starting the command. If none is left, `onFailure` gets ETIMEDOUT.
    package func start(
        remaining: @escaping @Sendable () -> Duration = { .seconds(86_400) },
        onEnd: @escaping @Sendable (CommandEnd) -> Void,
        onFailure: @escaping @Sendable (Int32) -> Void
    ) {
        spawning.enter()
        let error = Thread.start {
            let result: Result<pid_t, SpawnError> = self.spawn(remaining)
            self.spawning.leave()
            switch result {
            case .failure(let error): onFailure(error.errno)
            case .success(let pid): self.reap(pid, onEnd)
            }
        }
        guard error != 0 else { return }
        spawning.leave()
        onFailure(error)
    }

    /// Sends a signal to the command only, now or as soon as it has started. Does nothing if it has ended.
    ///
    /// Returns `false` if the command runs as another user and cannot be signalled.
    @discardableResult
    package func send(_ signal: Int32) -> Bool {
        state.withLock { state in
            switch state.phase {
            case .starting(let pending): state.phase = .starting(pending: pending + [signal])
            // The process is not reaped while the mutex is held, so its id cannot have been reused.
            case .running(let pid): return kill(pid, signal) == 0 || errno != EPERM
            case .reaped: break
            }
            return true
        }
    }

    /// Sends SIGTERM to the command only. Returns `false` if it runs as another user.
    package func askToEnd() -> Bool {
        let isAllowed = send(SIGTERM)
        // A stopped process handles SIGTERM only after SIGCONT.
        send(SIGCONT)
        return isAllowed
    }

    /// Records that the terminal has just sent a signal to the command and its descendants.
    package func noteKeyPress(_ signal: Int32) {
        // The terminal signals only our process group, not processes that `timeout` or `setsid` has moved to another.
        let group = getpgrp()
        state.withLock { state in
            switch state.phase {
            // Forward the signal if the command had not started yet, or is in its own group, as `timeout` is.
            case .starting(let pending): state.phase = .starting(pending: pending + [signal])
            case .running(let pid) where getpgid(pid) != group: kill(pid, signal)
            case .running, .reaped: break
            }
            let others = state.others
            let heard = others.filter { getpgid($0.pid) == group }
            // A process in another group may also be a clean-up step, such as `timeout 60 undo`, that a signalled
            // process started before we got here. So a very young process counts as started after the key press.
            let missed = Set(others).subtracting(heard).filter { $0.age > .seconds(1) }
            state.requests.noteKeyPress(heardBy: heard, missedBy: missed)
        }
    }

    /// Stops sparing the processes that got the last key press, if it is older than `age`.
    package func forgetKeyPress(olderThan age: Duration) {
        state.withLock { $0.requests.forgetKeyPress(olderThan: age) }
    }

    /// Sends SIGTERM to the command's descendants, at most once to each.
    ///
    /// - Parameter patience: How long after a key press to spare the processes that got it, and any clean-up processes
    ///   that they have started since. With `nil`, they are always spared.
    package func askOthersToEnd(patience: Duration? = .zero) {
        let others = state.withLock { state in
            let tree = ProcessTree.now()
            return state.requests.next(of: state.others(in: tree), in: tree, patience: patience)
        }
        _ = terminate(others, with: SIGTERM)
        for process in others { _ = process.send(SIGCONT) }
    }

    /// Kills the command and its descendants. Returns the number of descendants that could be killed.
    package func killAll() -> Int {
        send(SIGKILL)
        return terminate(state.withLock { $0.others }, with: SIGKILL)
    }

    /// Returns the number of processes that got the signal.
    private func terminate(_ processes: [ProcessTree.Member], with signal: Int32) -> Int {
        // The mutex is held meanwhile, so that a process is counted before its end can be seen.
        state.withLock { state in
            processes.count { process in
                let isWorking: Bool = !process.hasEnded
                guard process.send(signal) else { return false }
                if isWorking { state.terminated.insert(process) }
                return true
            }
        }
    }

    /// How many of the command's descendants this process has terminated.
    var terminatedCount: Int { state.withLock { $0.terminated.count } }

    /// Whether the command ignores SIGHUP at this moment, as it does under `nohup`. This waits for a start that is under way.
    var ignoresHangup: Bool {
        spawning.wait()
        return state.withLock { state in
            guard case .running(let pid) = state.phase else { return false }
            return ProcessTree.now().ignoresHangup(pid)
        }
    }

    /// Whether the command or any of its descendants still exists.
    package var isAnythingLeft: Bool {
        isRunning || !state.withLock { $0.others }.isEmpty
    }

    /// Also true while the command is being started.
    package var isRunning: Bool {
        state.withLock { if case .reaped = $0.phase { false } else { true } }
    }

    private struct SpawnError: Error { let errno: Int32 }

    private func spawn(_ remaining: () -> Duration) -> Result<pid_t, SpawnError> {
        var pid: pid_t = 0
        var info = siginfo_t()
        // This succeeds if this process has any child, which is rare.
        if waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 {
            let strangers = ProcessTree.now().descendants(of: getpid())
            state.withLock { $0.strangers = Set(strangers) }
        }
        let watchdogError: Int32 = watchdog?.start() ?? 0
        guard watchdogError == 0 else { return .failure(SpawnError(errno: watchdogError)) }
        if let member = watchdog?.member { state.withLock { _ = $0.strangers.insert(member) } }
        // Read the clock before calling `remaining`, so that a pause in between makes the deadline earlier, not later.
        let now = cspawn_now()
        let latest = now + remaining().wholeMilliseconds * 1_000_000
        let error = withCStrings(line.words) { argv in
            withCStrings(variables.map { Array($0.utf8CString) }) { variables in
                guard var process = watchdog?.process else { return cspawn_start(argv, variables, latest, nil, &pid) }
                return cspawn_start(argv, variables, latest, &process, &pid)
            }
        }
        guard error == 0 else { return .failure(SpawnError(errno: error)) }
        state.withLock { [pid] state in
            if case .starting(let pending) = state.phase {
                for signal in pending { kill(pid, signal) }
            }
            state.phase = .running(pid)
        }
        return .success(pid)
    }

    /// Reaps the command, and orphans that this process has adopted, until there is no child left.
    private func reap(_ command: pid_t, _ onEnd: (CommandEnd) -> Void) {
        while true {
            let child = cspawn_ended_child()
            // The signal that ended the command may have gone to our whole group. Handle it first, because the
            // command's descendants must then end too.
            if child == command { SignalRelay.catchUp() }
            let isOver = state.withLock { state in
                var status: Int32 = 0
                let isSeen = child > 0 && waitpid(child, &status, 0) == child
                if child == command || child < 0, case .running = state.phase {
                    state.phase = .reaped
                    // Report while holding the mutex, so that the end has been reported once `isAnythingLeft` is false.
                    onEnd(isSeen ? CommandEnd(waitStatus: status) : .unseen)
                }
                return child < 0
            }
            if isOver { return }
        }
    }
}

/// A program and its arguments as raw bytes, because file names need not be UTF-8.
package struct CommandLineBytes: Sendable {
    /// Each word is null-terminated.
    let words: [[CChar]]

    /// Takes the words after the first `--` of this process's command line. Fails if there are none.
    package init?(afterTerminatorOf argv: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>, count: Int32) {
        let words = (0..<Int(count)).compactMap { argv[$0] }.map { word in
            Array(UnsafeBufferPointer(start: word, count: strlen(word) + 1))
        }
        let terminator = Array("--".utf8CString)
        guard let index = words.firstIndex(of: terminator), index + 1 < words.count else { return nil }
        self.words = Array(words[(index + 1)...])
    }

    package init(_ program: String, _ arguments: String...) {
        words = ([program] + arguments).map { Array($0.utf8CString) }
    }

    /// The program's name or path, for messages.
    package var program: String {
        String(decoding: words[0].dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}

/// Calls `body` with a null-terminated array of C strings, as exec expects. The strings are freed afterwards.
private func withCStrings<Result>(
    _ strings: [[CChar]],
    _ body: (UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>) -> Result
) -> Result {
    let pointers = UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>.allocate(capacity: strings.count + 1)
    for (index, string) in strings.enumerated() { (pointers + index).initialize(to: strdup(string)) }
    (pointers + strings.count).initialize(to: nil)
    defer {
        for index in strings.indices { free(pointers[index]) }
        pointers.deallocate()
    }
    return body(pointers)
}
