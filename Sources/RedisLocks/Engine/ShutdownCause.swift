/// Why a client has ended.
package enum ShutdownCause: Sendable {
    /// The program has called ``RedisLocks/shutdown()``, or has left the scope of the client.
    case requested
    case gracefulShutdown
    /// The task of ``RedisLocks/run()`` was cancelled.
    case cancelled
    /// ``RedisLocks/run()`` has thrown this error.
    case failedStart(LockError)

    /// The error for a call that the end of the client has interrupted or prevented.
    func error(for names: [String]) -> LockError { LockError(.closed, sentence, names: names) }

    private var sentence: String {
        switch self {
        case .requested:
            "The lock client was shut down, by `shutdown()` or at the end of its scope; make a new one to go on."
        case .gracefulShutdown:
            "The lock client was shut down by the graceful shutdown of its service group."
        case .cancelled:
            "The lock client was shut down, because the task of its `run()` was cancelled."
        case .failedStart(let error):
            "The lock client was shut down, because it could not start. Correct this, and make a new one: \(error)"
        }
    }
}
