import CSpawn

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// A child process that terminates the command's processes if this one is killed. It exists only on Linux.
package final class Watchdog: Sendable {
    private struct State {
        var process: cspawn_watchdog?
        var latestKill: Int64 = .max
    }

    private let grace: Duration
    private let state: OutlinedMutex<State> = OutlinedMutex(State())

    /// `grace` is the time between TERM and KILL.
    package init(grace: Duration) {
        self.grace = grace
    }

    /// `nil` if no watchdog runs.
    var process: cspawn_watchdog? { state.withLock { $0.process } }
    var member: ProcessTree.Member? {
        process.map { ProcessTree.Member(pid: $0.process.pid, started: $0.process.started) }
    }

    /// Returns 0, or the `errno` of a failure.
    func start() -> Int32 {
        var process = cspawn_watchdog()
        let error: Int32 = cspawn_start_watchdog(grace.wholeMilliseconds * 1_000_000, CommandLine.unsafeArgv, &process)
        if error == 0 { update { [process] in $0.process = process } }
        return error == ENOTSUP ? 0 : error
    }

    /// Shortens the grace, so that the processes are gone before the lock expires.
    func kill(noLaterThan end: ContinuousClock.Instant) {
        let time: Int64 = cspawn_now() + (end - .now).wholeMilliseconds * 1_000_000
        update { $0.latestKill = time }
    }

    /// Whatever the command has left running from now on outlives this process.
    func dismiss() {
        guard let member, member.send(SIGKILL) else { return }
        // The first process of a container may reap no orphans.
        waitpid(member.pid, nil, 0)
    }

    private func update(_ change: (inout State) -> Void) {
        state.withLock { state in
            change(&state)
            if var process = state.process { cspawn_set_latest_kill(&process, state.latestKill) }
        }
    }
}
