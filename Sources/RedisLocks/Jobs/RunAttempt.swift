/// The record of a run of a periodic job that has started. A call that skips the job leaves no such record.
///
/// ```swift
/// if let attempt = try await locks.status(of: "report").lastAttempt {
///     print(attempt.occurrence, attempt.result, attempt.holderName ?? "unnamed")
/// }
/// ```
public struct RunAttempt: Sendable, Hashable {
    /// The way in which a run has ended.
    ///
    /// New cases may come, so include a `default` when you switch over this type.
    public enum Result: String, Sendable, Hashable {
        /// No end is recorded. The run is still in progress, has lost its lock or could not record its end, or its
        /// process has died.
        case unfinished
        /// The body returned without having been cancelled.
        case succeeded
        /// The body threw an error or was cancelled. With ``RunGuarantee/untilDone``, it may also have returned during a
        /// graceful shutdown.
        case failed
    }

    /// The occurrence for which the job ran, in milliseconds since 1970.
    public let occurrence: Int64
    /// The period of the job's schedule, or `nil` for a calendar or cron schedule, and if the caller passed `occurrence:`
    /// instead of `every:`.
    public let period: Duration?
    /// The time at which the run started, in milliseconds since 1970 by the clock of the machine that ran it.
    public let started: Int64
    /// The way in which the run has ended, as far as that is recorded.
    public internal(set) var result: Result
    /// The ``RedisLocks/Configuration/holderName`` of the process that ran the job, or `nil` if it has none.
    public let holderName: String?
}

extension RunAttempt {
    /// The attempt as the nodes store it. The holder's name comes last, because it may contain spaces.
    package var record: String {
        "\(occurrence) \(period?.milliseconds ?? 0) \(started) \(result.rawValue) \(holderName ?? "")"
    }

    package init?(record: [UInt8]) {
        let words = record.split(separator: UInt8(ascii: " "), maxSplits: 4, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        guard words.count == 5, let occurrence = Int64(words[0]), let period = Int64(words[1]),
            let started = Int64(words[2]), let result = Result(rawValue: words[3])
        else { return nil }
        self.init(
            occurrence: occurrence, period: period > 0 ? .milliseconds(period) : nil, started: started, result: result,
            holderName: words[4].isEmpty ? nil : words[4])
    }

    /// Returns the latest attempt that any node has. A run can be stored without its attempt, which leaves the attempt
    /// of an earlier occurrence behind. That one is ignored.
    static func latest(of attempts: [RunAttempt], since run: LockStatus.Run?) -> RunAttempt? {
        attempts.filter { $0.occurrence >= run?.occurrence ?? 0 }.max {
            ($0.started, $0.result == .unfinished ? 0 : 1) < ($1.started, $1.result == .unfinished ? 0 : 1)
        }
    }
}
