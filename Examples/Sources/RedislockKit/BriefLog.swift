import Dispatch
import Logging
import RedisLocks

/// The log without `-v`. It writes each warning and error to stderr as one line, like the tool's other messages.
///
/// A line waits for a moment, and is left out if one of those messages gives the same reason by then.
package struct BriefLog: LogHandler {
    private struct Entry {
        let line: String
        let reason: String?
    }

    /// Limits the memory that a stalled reader can cost.
    private static let maximumPending: Int = 10_000
    private static let pending: OutlinedMutex<[Entry]> = OutlinedMutex([])

    package var logLevel: Logger.Level = Console.isQuiet ? .error : .warning
    package var metadata: Logger.Metadata = [:]

    package init() {}

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        // A lock may reach its maximum hold after the command has ended. Otherwise the tool reports the loss itself.
        guard event.metadata?["reason"] != "\(LeaseLossReason.maximumHold)" else { return }
        let details: [String] = (event.metadata ?? [:]).map { "\($0): \($1)" }.sorted()
        let suffix: String = details.isEmpty ? "" : " (\(details.joined(separator: ", ")))"
        let entry = Entry(
            line: Failure.oneLine("\(event.level): \(event.message)\(suffix)"),
            reason: event.metadata?["reason"].map { Self.gist(of: Failure.oneLine("\($0)")) })
        Self.pending.withLock { entries in
            if entries.isEmpty {
                BackgroundLog.queue.asyncAfter(deadline: .now() + .milliseconds(500)) { Self.flush() }
            }
            if entries.count < Self.maximumPending { entries.append(entry) }
        }
    }

    /// Call this on the queue of ``BackgroundLog``, because the write may block.
    static func flush(before sentence: String = "") {
        let entries: [Entry] = pending.withLock { entries in
            defer { entries = [] }
            return entries
        }
        let said: String = gist(of: sentence)
        for entry in entries where entry.reason.map(said.contains) != true { Console.complain(entry.line) }
    }

    /// Two reports of one pause differ in its remaining time.
    private static func gist(of text: String) -> String { text.replacing(/[\d.]+ m?s\b/, with: "") }
}
