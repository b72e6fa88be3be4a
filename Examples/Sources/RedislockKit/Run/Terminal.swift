#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The terminal's settings from before the command ran. The command may be killed before it restores them, and a
/// password prompt would then leave echo off.
///
/// A shell restores the settings after a program is terminated by a signal, but not after a program exits, as redislock
/// does when the lock is lost.
struct Terminal {
    private var attributes = termios()

    /// Fails if there is no terminal, or if its settings belong to another process: the foreground job, or a pager at
    /// the end of our pipe.
    init?() {
        guard isatty(STDOUT_FILENO) == 1, tcgetpgrp(STDIN_FILENO) == getpgrp(),
            tcgetattr(STDIN_FILENO, &attributes) == 0
        else { return nil }
    }

    /// Call this after the command and all its descendants have ended.
    func restore() {
        // SIGTTOU would stop this process if it is not in the foreground.
        var signals = sigset_t()
        var before = sigset_t()
        sigemptyset(&signals)
        sigaddset(&signals, SIGTTOU)
        pthread_sigmask(SIG_BLOCK, &signals, &before)
        defer { pthread_sigmask(SIG_SETMASK, &before, nil) }

        let foreground = tcgetpgrp(STDIN_FILENO)
        // Take the terminal back if the command left it with a process group that no longer exists.
        if foreground > 0, kill(-foreground, 0) == -1, errno == ESRCH { tcsetpgrp(STDIN_FILENO, getpgrp()) }
        // If we were stopped and sent to the background, we must leave the terminal alone.
        guard tcgetpgrp(STDIN_FILENO) == getpgrp() else { return }
        var attributes = attributes
        tcsetattr(STDIN_FILENO, TCSANOW, &attributes)
    }
}
