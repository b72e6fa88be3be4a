/// A run of a periodic job that has really started.
public struct RunAttempt: Sendable, Hashable {
    /// How a run has ended. New cases may come: always have a `default`.
    public enum Result: String, Sendable, Hashable {
        /// No end is recorded: the run is under way, or it has lost its lock, or its process has died.
        case unfinished
        /// The body has returned.
        case succeeded
        /// The body has thrown an error, or was cancelled.
        case failed
    }

    /// The occurrence for which it ran, in milliseconds since 1970.
    public let occurrence: Int64
    /// The period of its schedule; `nil` if its caller named the occurrence.
    public let period: Duration?
    /// When it started, in milliseconds since 1970 by the clock of its machine.
    public let started: Int64
    /// How it has ended.
    public internal(set) var result: Result
    /// The ``RedisLocks/Configuration/holderName`` of its process, if that has one.
    public let holderName: String?
}

extension RunAttempt {
    /// As the nodes store it. The holder's name comes last, because it may have spaces.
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

    /// How long the nodes keep it, in ms.
    package var retention: Int64 { Occurrence.retention(period: period?.milliseconds ?? 0) }

    /// The latest that several nodes remember. Older versions record no attempts, so one from before `run` is outdated.
    static func latest(of attempts: [RunAttempt], since run: LockStatus.Run?) -> RunAttempt? {
        attempts.filter { $0.occurrence >= run?.occurrence ?? 0 }.max {
            ($0.started, $0.result == .unfinished ? 0 : 1) < ($1.started, $1.result == .unfinished ? 0 : 1)
        }
    }
}
