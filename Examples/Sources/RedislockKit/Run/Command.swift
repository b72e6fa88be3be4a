import CSpawn
import Synchronization

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// How the command ended.
package enum CommandEnd: Sendable, Hashable, CustomStringConvertible {
    case exited(Int32)
    case signalled(Int32)
    /// Somebody else reaped it.
    case unseen

    /// From the status that `waitpid` answers.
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

/// The one child process that `redislock run` supervises, and what descends from it.
///
/// This process must have no other use for its children: all that end are reaped.
///
/// swift-subprocess, which the demonstration and the tests use, cannot start it: it closes every descriptor but the first
/// three (a make job server's among them), resets a SIGHUP that nohup has ignored, and has no parent-death signal.
package final class Command: Sendable {
    private enum Phase {
        case starting(pending: [Int32])
        case running(pid_t)
        case reaped
    }

    private struct State {
        var phase = Phase.starting(pending: [])
        /// Children that this process had before, from the shell that became it by exec: none of the command's.
        var strangers: Set<ProcessTree.Member> = []
        var requests = RequestsToEnd()

        /// What the command has started, whether or not it still runs itself.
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
    private let state = Mutex(State())

    /// - Parameter variables: `NAME=value` each, in place of what this process's environment has under these names.
    package init(_ line: CommandLineBytes, variables: [String]) {
        self.line = line
        self.variables = variables
    }

    /// Lets this process find descendants of the command whose own parent has ended. Linux only.
    package static func adoptOrphans() {
        cspawn_adopt_orphans()
    }

    /// Starts the command and reports its end from a thread of its own, which outlives it: on Linux, the command gets
    /// SIGTERM when that thread ends before it, that is, when this process is killed.
    ///
    /// `onEnd` must not call this object.
    ///
    /// - Parameter remaining: how much longer it makes sense to start it. When that is nothing, `onFailure` gets ETIMEDOUT.
    package func start(
        remaining: @escaping @Sendable () -> Duration = { .seconds(86_400) },
        onEnd: @escaping @Sendable (CommandEnd) -> Void,
        onFailure: @escaping @Sendable (Int32) -> Void
    ) {
        let error = Thread.start {
            switch self.spawn(remaining) {
            case .failure(let error): onFailure(error.errno)
            case .success(let pid): self.reap(pid, onEnd)
            }
        }
        if error != 0 { onFailure(error) }
    }

    /// Sends a signal to the command alone, at once or as soon as it has started. Does nothing when it has ended.
    ///
    /// Answers `false` when it runs as another user, and may not be told anything.
    @discardableResult
    package func send(_ signal: Int32) -> Bool {
        state.withLock { state in
            switch state.phase {
            case .starting(let pending): state.phase = .starting(pending: pending + [signal])
            // The process is not reaped while the lock is held, so the number is still its own.
            case .running(let pid): return kill(pid, signal) == 0 || errno != EPERM
            case .reaped: break
            }
            return true
        }
    }

    /// Asks the command alone to end. `false` when it runs as another user.
    package func askToEnd() -> Bool {
        let isAllowed = send(SIGTERM)
        // A stopped process handles SIGTERM only after SIGCONT.
        send(SIGCONT)
        return isAllowed
    }

    /// Notes that the terminal has just sent a signal to the command, and to what descends from it.
    package func noteKeyPress(_ signal: Int32) {
        // It tells our process group alone: not what `timeout` or `setsid` has put into another.
        let group = getpgrp()
        state.withLock { state in
            switch state.phase {
            // When the key was pressed, it was not there yet, or in a group of its own: `timeout` makes one for itself.
            case .starting(let pending): state.phase = .starting(pending: pending + [signal])
            case .running(let pid) where getpgid(pid) != group: kill(pid, signal)
            case .running, .reaped: break
            }
            let others = state.others
            let heard = others.filter { getpgid($0.pid) == group }
            // In another group there may also be the first step of a clean-up, such as `timeout 60 undo`: whoever got the
            // key press may have been quicker than we are. So what has just been started counts as started afterwards.
            let missed = Set(others).subtracting(heard).filter { $0.age > .seconds(1) }
            state.requests.noteKeyPress(heardBy: heard, missedBy: missed)
        }
    }

    /// No longer spares who got a key press, if that is longer ago than this.
    package func forgetKeyPress(olderThan age: Duration) {
        state.withLock { $0.requests.forgetKeyPress(olderThan: age) }
    }

    /// Asks all that descends from the command to end, nobody twice.
    ///
    /// - Parameter patience: how long after a key press to spare the processes that got it, and what they have started
    ///   since to clean up; `nil`: do not ask them.
    package func askOthersToEnd(patience: Duration? = .zero) {
        let others = state.withLock { state in
            let tree = ProcessTree.now()
            return state.requests.next(of: state.others(in: tree), in: tree, patience: patience)
        }
        for signal in [SIGTERM, SIGCONT] {
            for process in others { _ = process.send(signal) }
        }
    }

    /// Kills the command and all that descends from it. Answers how many of the latter could be killed.
    package func killAll() -> Int {
        send(SIGKILL)
        return state.withLock { $0.others }.count { $0.send(SIGKILL) }
    }

    /// Whether the command, or anything that descends from it, is still there.
    package var isAnythingLeft: Bool {
        isRunning || !state.withLock { $0.others }.isEmpty
    }

    /// Also while it is being started.
    package var isRunning: Bool {
        state.withLock { if case .reaped = $0.phase { false } else { true } }
    }

    private struct SpawnError: Error { let errno: Int32 }

    private func spawn(_ remaining: () -> Duration) -> Result<pid_t, SpawnError> {
        var pid: pid_t = 0
        var info = siginfo_t()
        // Succeeds when there is any child, which is rare.
        if waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 {
            let strangers = ProcessTree.now().descendants(of: getpid())
            state.withLock { $0.strangers = Set(strangers) }
        }
        // Before `remaining` is asked: a pause in between then makes it end earlier, not later.
        let now = cspawn_now()
        let latest = now + remaining().wholeMilliseconds * 1_000_000
        let error = withCStrings(line.words) { argv in
            withCStrings(variables.map { Array($0.utf8CString) }) { variables in
                cspawn_start(argv, variables, latest, &pid)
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
            // What ended it may have been for our whole group, and then more than the command is to end.
            if child == command { SignalRelay.catchUp() }
            let isOver = state.withLock { state in
                var status: Int32 = 0
                let isSeen = child > 0 && waitpid(child, &status, 0) == child
                if child == command || child < 0, case .running = state.phase {
                    state.phase = .reaped
                    // Under the lock: when `isAnythingLeft` is false, the end must have been reported.
                    onEnd(isSeen ? CommandEnd(waitStatus: status) : .unseen)
                }
                return child < 0
            }
            if isOver { return }
        }
    }
}

/// A program and its arguments as the bytes they were given in: file names need not be UTF-8.
package struct CommandLineBytes: Sendable {
    /// Each ends with a zero.
    let words: [[CChar]]

    /// What follows the first `--` of this process's own command line; `nil` when that is nothing.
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

    /// The program's name or path, for sentences.
    package var program: String {
        String(decoding: words[0].dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}

/// Calls `body` with a C array of C strings that ends with a null pointer, as exec wants it. It owns the copies.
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
