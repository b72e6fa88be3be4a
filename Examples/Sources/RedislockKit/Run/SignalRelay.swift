import Dispatch
import Synchronization

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The signals that are for the command as much as for us.
///
/// They are blocked in every thread and fetched by one that waits for them: no handler, no race with a pool's own masks.
package struct SignalRelay: Sendable {
    private static let relayed = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2]

    private static let isInstalled = Atomic(false)
    private static let caughtUp = DispatchSemaphore(value: 0)
    #if os(Linux)
        /// SIGRTMIN, by which `catchUp` finds its place among the others.
        private static let marker = __libc_current_sigrtmin()
    #endif

    private let signals: [Int32]

    /// Takes the signals from their default action. To be called before the process has a second thread, which then
    /// inherits the mask.
    ///
    /// A signal that was ignored when this process started (nohup, a shell's `&`) stays so, for the command as well.
    /// SIGPIPE is ignored here and not in the command: a log whose reader has gone must not cost the lock.
    package static func install() -> SignalRelay {
        signal(SIGPIPE, SIG_IGN)
        // Our parent process may ignore it, and that is inherited: the kernel then reaps our children itself, and
        // nobody learns how the command ended.
        signal(SIGCHLD, SIG_DFL)
        let relay = SignalRelay(signals: relayed.filter { !isIgnored($0) })
        var set = relay.set
        pthread_sigmask(SIG_BLOCK, &set, nil)
        isInstalled.store(true, ordering: .releasing)
        return relay
    }

    /// Returns when all signals that this process got before the call were received, on another thread.
    ///
    /// The kernel signals a whole process group before anybody can see that a member has ended; but who sees that may be
    /// quicker than the thread that fetches our own signal. Does nothing but on Linux: elsewhere, what the command has
    /// started is not found anyway.
    static func catchUp() {
        #if os(Linux)
            guard isInstalled.load(ordering: .acquiring) else { return }
            // Anybody may have sent one before.
            while caughtUp.wait(timeout: .now()) == .success {}
            // Of those that wait, the signal with the lowest number is fetched first, and this one after all others.
            kill(getpid(), marker)
            // Takes microseconds; the limit is for a kernel that keeps another order, or loses it.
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
                // The kernel sends for a key press or a lost terminal, and then to the whole foreground process group; but of
                // a lost one the session's leader alone hears, where that is us.
                // SI_KERNEL, a C enumeration case on some systems and a macro on others.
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
