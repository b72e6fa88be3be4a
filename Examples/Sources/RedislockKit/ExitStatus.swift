import CSpawn

/// The exit status of the process. The codes follow sysexits(3) where it has one, and shell conventions otherwise.
package struct ExitStatus: Hashable, Sendable {
    /// The value that a shell shows in `$?`.
    package let code: Int32
    /// The signal with which this process terminates itself, if any.
    private let signal: Int32?

    package init(code: Int32) { (self.code, signal) = (code, nil) }

    private init(signal: Int32) { (code, self.signal) = (128 + signal, signal) }

    package static let success = ExitStatus(code: 0)
    /// EX_USAGE: invalid arguments, including an invalid URL.
    package static let usage = ExitStatus(code: 64)
    /// EX_UNAVAILABLE: too few nodes answered.
    package static let unreachable = ExitStatus(code: 69)
    /// EX_SOFTWARE: an internal error.
    package static let software = ExitStatus(code: 70)
    /// EX_IOERR: the lease was lost while the command ran.
    package static let leaseLost = ExitStatus(code: 74)
    /// EX_TEMPFAIL: somebody else held the lock for the whole wait, its queue is full, or the job has run already.
    package static let notObtained = ExitStatus(code: 75)
    /// The job has had its one run, which has recorded no success. In sysexits(3), this is EX_PROTOCOL.
    package static let alreadyAttempted: ExitStatus = ExitStatus(code: 76)
    /// EX_CONFIG: the server's configuration is unusable, or the server rejects our credentials.
    package static let configuration = ExitStatus(code: 78)
    package static let notExecutable = ExitStatus(code: 126)
    package static let notFound = ExitStatus(code: 127)

    /// The status of a process that was terminated by `signal`.
    package static func signalled(_ signal: Int32) -> ExitStatus { ExitStatus(signal: signal) }

    /// Terminates this process with the signal that terminated the command, if any.
    ///
    /// If we exited normally after Ctrl-C, with any status, a calling shell script would consider the key press handled
    /// and continue with its next step.
    package func raiseSignal() {
        // This call returns in the first process of a container, which cannot be terminated by its own signals.
        if let signal { cspawn_end_by(signal) }
    }
}
