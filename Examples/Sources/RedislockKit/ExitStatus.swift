import CSpawn

/// What the process answers to whoever started it. The numbers are sysexits(3) where that has one, and a shell's elsewhere.
package struct ExitStatus: Hashable, Sendable {
    /// As a shell has it in `$?`.
    package let code: Int32
    /// The signal that this process ends by, if any.
    private let signal: Int32?

    package init(code: Int32) { (self.code, signal) = (code, nil) }

    private init(signal: Int32) { (code, self.signal) = (128 + signal, signal) }

    package static let success = ExitStatus(code: 0)
    /// EX_USAGE: bad arguments, a bad URL among them.
    package static let usage = ExitStatus(code: 64)
    /// EX_UNAVAILABLE: too few nodes answered.
    package static let unreachable = ExitStatus(code: 69)
    /// EX_SOFTWARE: a mistake of ours.
    package static let software = ExitStatus(code: 70)
    /// EX_IOERR: the lease was lost while the command ran.
    package static let leaseLost = ExitStatus(code: 74)
    /// EX_TEMPFAIL: somebody else held the lock for the whole wait, its queue is full, or the job has run already.
    package static let notObtained = ExitStatus(code: 75)
    /// EX_CONFIG: the server, or its answer to our credentials, cannot work.
    package static let configuration = ExitStatus(code: 78)
    package static let notExecutable = ExitStatus(code: 126)
    package static let notFound = ExitStatus(code: 127)

    /// For a process that `signal` has ended.
    package static func signalled(_ signal: Int32) -> ExitStatus { ExitStatus(signal: signal) }

    /// Ends this process by the signal that has ended the command, if one has.
    ///
    /// After Ctrl-C a shell script goes on with its next step if the program that it waits for exits, whatever the status:
    /// then the key press counts as handled.
    package func raiseSignal() {
        // Returns in the first process of a container, which its own signals do not end.
        if let signal { cspawn_end_by(signal) }
    }
}
