import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// What `redislock run` does, as decisions only: the shell around it acquires, starts, signals and waits.
package struct Supervision {
    package enum Event: Sendable {
        /// The lock is ours.
        case acquired
        /// The lock was not obtained.
        case notAcquired(Failure)
        /// A signal for us; `fromTerminal` when a key press sent it to the whole foreground process group.
        case signal(Int32, fromTerminal: Bool)
        case leaseLost(LeaseLossReason)
        /// The command itself has ended.
        case ended(CommandEnd)
        /// After that: nothing is left either of what it had started.
        case noneLeft
        /// The command could not be started: `errno`; ETIMEDOUT when the lease was over before.
        case notStarted(Int32)
    }

    package enum Action: Equatable {
        case stopAcquiring
        case start
        case send(Int32)
        /// To remember who runs now: the terminal has sent them this signal.
        case noteKeyPress(Int32)
        /// The command is asked to end now, and what it has started after half of the grace: it may pass on what it is
        /// told, and a second signal makes many programs drop what they are putting in order. Who is left after the
        /// grace is killed. Answered by `noneLeft`.
        case endAll
        /// To ask the command's descendants now, and not only after half of the grace. Those that just got a key press
        /// have time to clean up: half of the grace since then; while the lock is held, as long as `endAll` gives them.
        case askOthers(isHeld: Bool)
        case finish(Outcome)
    }

    package enum Outcome: Equatable {
        case notAcquired(Failure)
        /// A signal came before the command was started.
        case interrupted(Int32)
        case notStarted(Int32)
        case ended(CommandEnd)
        case leaseLost(LeaseLossReason, CommandEnd)
        /// The machine stood still between the grant and the start.
        case leaseLostBeforeStart
    }

    private enum State {
        case acquiring
        case interrupted(Int32)
        case running
        /// The lease is lost, and the command has yet to end.
        case stopping(LeaseLossReason)
        /// The command has ended, and what it has started has yet to.
        case clearing(Outcome)
        case finished
    }

    private var state = State.acquiring
    /// Whether a signal came that asks for the end. From then on nothing that the command has started outlives it, and
    /// the lock is not kept for longer than that takes.
    package var isToldToEnd: Bool { endingSignal != nil }
    private(set) var endingSignal: Int32?

    package init() {}

    /// The other signals, USR1 and USR2, mean something to the command alone.
    package static func asksForEnd(_ signal: Int32) -> Bool { [SIGINT, SIGTERM, SIGHUP, SIGQUIT].contains(signal) }

    package mutating func handle(_ event: Event) -> [Action] {
        switch (state, event) {
        case (.acquiring, .acquired):
            state = .running
            return [.start]
        case (.acquiring, .notAcquired(let failure)):
            return finish(.notAcquired(failure))
        case (.acquiring, .signal(let signal, _)):
            state = .interrupted(signal)
            return [.stopAcquiring]

        case (.interrupted(let signal), .acquired), (.interrupted(let signal), .notAcquired):
            return finish(.interrupted(signal))

        case (.running, .signal(let signal, let fromTerminal)), (.stopping, .signal(let signal, let fromTerminal)):
            if Self.asksForEnd(signal) { endingSignal = signal }
            // The terminal has sent it to the command already, if that is in our process group.
            return fromTerminal ? [.noteKeyPress(signal)] : [.send(signal)]
        case (.running, .leaseLost(let reason)):
            state = .stopping(reason)
            return [.endAll]
        case (.running, .ended(let end)):
            // What goes on after a normal end does so on purpose: a daemon, say. After any other it works on without
            // whoever was to wait for it.
            if case .exited = end, !isToldToEnd { return finish(.ended(end)) }
            state = .clearing(.ended(end))
            return [.endAll, .askOthers(isHeld: true)]
        case (.running, .notStarted(ETIMEDOUT)), (.stopping, .notStarted(ETIMEDOUT)):
            return finish(.leaseLostBeforeStart)
        case (.running, .notStarted(let errno)), (.stopping, .notStarted(let errno)):
            return finish(.notStarted(errno))

        case (.stopping(let reason), .ended(let end)):
            state = .clearing(.leaseLost(reason, end))
            return [.askOthers(isHeld: false)]
        case (.clearing(.ended(let end)), .leaseLost(let reason)):
            state = .clearing(.leaseLost(reason, end))
            return [.askOthers(isHeld: false)]
        case (.clearing, .signal(let signal, _)):
            if Self.asksForEnd(signal) { endingSignal = signal }
            return []
        case (.clearing(let outcome), .noneLeft):
            return finish(outcome)

        case (.interrupted, .signal), (.stopping, .leaseLost), (.finished, _):
            return []
        case (_, _):
            preconditionFailure("\(event) cannot happen while \(state)")
        }
    }

    private mutating func finish(_ outcome: Outcome) -> [Action] {
        state = .finished
        return [.finish(outcome)]
    }
}
