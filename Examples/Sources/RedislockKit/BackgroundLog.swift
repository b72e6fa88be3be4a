import Dispatch
import Logging
import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Writes the log to stderr from its own queue.
///
/// The log's reader may stall: a pager, a terminal after Ctrl-S, or a collector that hangs. A direct write would then
/// block the task that must terminate the command after its lock is lost, or that must answer a request.
package struct BackgroundLog: LogHandler {
    static let queue = DispatchQueue(label: "redislock.log")
    /// Limits the number of entries that wait to be written. Further entries are dropped.
    private static let room = DispatchSemaphore(value: 10_000)

    private var writer: StreamLogHandler

    package init(label: String) {
        writer = .standardError(label: label)
    }

    package var logLevel: Logger.Level {
        get { writer.logLevel }
        set { writer.logLevel = newValue }
    }

    package var metadata: Logger.Metadata {
        get { writer.metadata }
        set { writer.metadata = newValue }
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { writer[metadataKey: key] }
        set { writer[metadataKey: key] = newValue }
    }

    package func log(event: LogEvent) {
        guard Self.room.wait(timeout: .now()) == .success else { return }
        Self.queue.async { [writer] in
            var event = event
            for key in ["reason", "caveat", "error"] {
                guard case .string(let advice)? = event.metadata?[key] else { continue }
                event.metadata?[key] = .string(Failure.namingFlags(in: advice))
            }
            writer.log(event: event)
            Self.room.signal()
        }
    }

    /// Writes one line as ``Console/complain(_:)`` does, after the log entries that are already queued.
    package static func complain(_ sentence: String) {
        queue.async {
            BriefLog.flush(before: sentence)
            Console.complain(sentence)
        }
    }

    static func warn(_ sentence: String) {
        if !Console.isQuiet { complain(sentence) }
    }

    @Sendable static func warn(ofPause error: LockError) {
        warn("waiting for the pause to end. \(Failure.namingFlags(in: error.message))")
    }

    /// Returns when the whole log has been written. If that takes more than a second, ends the process immediately with
    /// `status`, because `exit` would also wait for the log's reader.
    package static func finish(orEndWith status: ExitStatus) {
        let isWritten = DispatchSemaphore(value: 0)
        queue.async {
            BriefLog.flush()
            isWritten.signal()
        }
        if isWritten.wait(timeout: .now() + .seconds(1)) == .timedOut {
            status.raiseSignal()
            _exit(status.code)
        }
    }
}
