import Dispatch
import Foundation
import Logging
import RedisLocks

/// Writes the log to stderr from a queue of its own.
///
/// Whoever reads it may stand still: a pager, a terminal after Ctrl-S, a collector that hangs. Then a write waits, and with
/// it would wait whoever is to end the command of a lost lock, or to answer a request.
package struct BackgroundLog: LogHandler {
    private static let queue = DispatchQueue(label: "redislock.log")
    /// How many entries may wait to be written; others are left out.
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

    /// Writes one line after what the log has so far, as ``Console/complain(_:)`` does.
    package static func complain(_ sentence: String) {
        queue.async { Console.complain(sentence) }
    }

    @Sendable static func complain(ofPause error: LockError) {
        complain("waiting for the servers' pause to end. \(Failure.namingFlags(in: error.message))")
    }

    /// Returns when all is written. If nobody reads it for a second, ends the process with this status: `exit` would wait for the
    /// reader, too.
    package static func finish(orEndWith status: ExitStatus) {
        let isWritten = DispatchSemaphore(value: 0)
        queue.async { isWritten.signal() }
        if isWritten.wait(timeout: .now() + .seconds(1)) == .timedOut {
            status.raiseSignal()
            _exit(status.code)
        }
    }
}
