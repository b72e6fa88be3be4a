import Dispatch
import Synchronization

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Receives the signals that are meant for the command as well as for this process.
///
/// The signals are blocked in every thread, and one thread waits for them. That needs no handler, and avoids races with
/// the signal masks of a thread pool.
package struct SignalRelay: Sendable {
    private static let relayed = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2]

    private static let isInstalled = Atomic(false)
    private static let caughtUp = DispatchSemaphore(value: 0)
    #if os(Linux)
        /// SIGRTMIN, which `catchUp` sends to mark the end of the pending signals.
        private static let marker = __libc_current_sigrtmin()
    #endif

    private let signals: [Int32]

    /// Blocks the signals, so that their default actions do not run. Call this before the process has a second thread,
    /// so that all threads inherit the mask.
    ///
    /// A signal that was ignored when this process started (nohup, a shell's `&`) stays ignored, in the command too.
    /// SIGPIPE is ignored in this process only, so that a closed log pipe cannot cost us the lock.
    package static func install() -> SignalRelay {
        signal(SIGPIPE, SIG_IGN)
        // We may have inherited an ignored SIGCHLD. The kernel would then reap our children itself, and the command's
        // exit status would be lost.
        signal(SIGCHLD, SIG_DFL)
        let relay = SignalRelay(signals: relayed.filter { !isIgnored($0) })
        var set = relay.set
        pthread_sigmask(SIG_BLOCK, &set, nil)
        isInstalled.store(true, ordering: .releasing)
        return relay
    }

    /// Returns when the relay's thread has delivered all signals that this process got before the call.
    ///
    /// The kernel signals a whole process group before any member can be seen to exit, but the thread that sees the
    /// exit may be faster than the thread that fetches our own signal. This method does nothing except on Linux,
    /// because on other systems the command's descendants cannot be found anyway.
    static func catchUp() {
        #if os(Linux)
            guard isInstalled.load(ordering: .acquiring) else { return }
            // Discard earlier markers, which any process may have sent.
            while caughtUp.wait(timeout: .now()) == .success {}
            // Pending signals are fetched in order of their numbers, so the marker comes after all others.
            kill(getpid(), marker)
            // This takes microseconds. The timeout is for a kernel that uses another order or loses the marker.
            _ = caughtUp.wait(timeout: .now() + .seconds(5))
        #endif
    }

    /// Waits for signals on the calling thread, for ever.
    package func forward(to receive: (_ signal: Int32, _ fromTerminal: Bool) -> Void) -> Never {
        var set = self.set
        while true {
            #if os(Linux)
                var info = siginfo_t()
                let signal = sigwaitinfo(&set, &info)
                if signal == Self.marker {
                    Self.caughtUp.signal()
                    continue
                }
                // The kernel signals the whole foreground process group after a key press or a hangup, except that a
                // hangup reaches only us if we are the session leader. 0x80 is SI_KERNEL, which is a C enumeration case
                // on some systems and a macro on others.
                let isForUsAlone = signal == SIGHUP && getsid(0) == getpid()
                if signal > 0 { receive(signal, info.si_code == 0x80 && !isForUsAlone) }
            #else
                // The sender is unknown here: after Ctrl-C, the command gets the signal twice.
                var signal: Int32 = 0
                if sigwait(&set, &signal) == 0 { receive(signal, false) }
            #endif
        }
    }

    private var set: sigset_t {
        var set = sigset_t()
        sigemptyset(&set)
        for signal in signals { sigaddset(&set, signal) }
        #if os(Linux)
            sigaddset(&set, Self.marker)
        #endif
        return set
    }

    static func isIgnored(_ signal: Int32) -> Bool {
        var action = sigaction()
        guard sigaction(signal, nil, &action) == 0 else { return false }
        #if os(Linux)
            let handler = unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
        #else
            let handler = unsafeBitCast(action.__sigaction_u.__sa_handler, to: Int.self)
        #endif
        return handler == unsafeBitCast(SIG_IGN, to: Int.self)
    }
}
