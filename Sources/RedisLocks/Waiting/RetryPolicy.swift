import Reactor

/// How long one waiter waits between two attempts, where no notification decides it.
struct RetryPolicy {
    /// The window over which waiters that were notified together spread their attempts. Each split vote doubles it.
    private static let spread: Duration = .microseconds(256)
    /// The longest delay in favour of other processes: about twice what they need to hear of a release, and to ask.
    private static let longestCourtesy: Duration = .milliseconds(1)
    /// How many times in a row a split vote is tried again at once.
    private static let mostSplits = 8
    /// How often a split vote is retried after the wait has ended. Four retries were enough in each of tens of
    /// thousands of simulated starts with two to eight contenders, near and far.
    private static let mostLateTries = 5

    private var backOffs = 0
    /// How many attempts in a row have won some votes, but no majority.
    private var splits = 0
    private var lateTries = 0
    private(set) var throttle = NotificationThrottle()

    /// Records that others hold the names. `remaining` is the time until they expire, if the nodes know it.
    mutating func refused(remaining: Duration?, wasSplit: Bool, latency: Duration, at now: Instant) {
        splits = wasSplit ? splits + 1 : 0
        throttle.refused(until: remaining.map { now + $0 }, at: now, after: latency)
    }

    /// Whether attempts keep failing although a majority looks free, so that retrying at once does not help.
    var isFutile: Bool { splits > Self.mostSplits }

    mutating func resetBackOff() { backOffs = 0 }

    /// - Parameter hint: the time until the lock expires, according to the nodes.
    mutating func backOff(hint: Duration?, using generator: inout some RandomNumberGenerator) -> Duration {
        backOffs += 1
        // A longer wait would leave the lock idle. Its key exists until a millisecond past the expiry.
        let limit: Duration? = hint.map { max($0, .zero) + BackOff.nodes.shortest }
        return BackOff.nodes.delay(failures: backOffs, limit: limit, using: &generator)
    }

    /// The delay when a majority may be free; `nil` for none. With several nodes it is random: waiters that start
    /// together would take some nodes each, and none a majority.
    ///
    /// `courtesy`, from 0 to 1, says how strongly to defer to other processes.
    func delay(_ quorum: Quorum, courtesy: Double, using generator: inout some RandomNumberGenerator) -> Duration? {
        let courtesy = Self.longestCourtesy * courtesy
        guard quorum.size > 1 else { return courtesy > .zero ? courtesy : nil }
        return courtesy + Self.random(upTo: Self.spread * (1 << min(splits, 7)), using: &generator)
    }

    /// The delay when the wait has ended in a split vote; `nil` to give up. If all contenders gave up, a free lock would
    /// go to nobody. The limit doubles each time, so that one of them ends up alone.
    mutating func lateTry(
        latency: Duration, timeout: Duration, using generator: inout some RandomNumberGenerator
    ) -> Duration? {
        guard lateTries < Self.mostLateTries else { return nil }
        lateTries += 1
        return Self.random(upTo: min(max(latency, Self.spread) * (1 << lateTries), timeout), using: &generator)
    }

    private static func random(upTo limit: Duration, using generator: inout some RandomNumberGenerator) -> Duration {
        .microseconds(Int64.random(in: 0...limit.inMicroseconds, using: &generator))
    }
}
