import Reactor

/// Slows down a waiter that keeps getting change notifications, only to find the names held as before.
///
/// A server whose table of registered names is full evicts one name for each new one, and announces that as a change.
/// With more names waited for than the table has room for, all waiters would ask all the time.
struct NotificationThrottle: Equatable {
    /// The expiry of the holder's lease. It was first seen at `since`, and `count` more attempts have found it
    /// unchanged.
    private var expiry: Instant?
    /// The measurement error of `expiry`, which is the latency of the answer.
    private var uncertainty: Duration = .zero
    private var since: Instant?
    private var count = 0

    /// An acquire or a renewal moves the expiry by more than this, plus the errors of both measurements.
    private static let tolerance: Duration = .milliseconds(5)
    /// If holders really change quickly, the expiry will have moved within this many attempts.
    private static let unthrottledAttempts = 32
    private static let longest: Duration = .seconds(1)
    private static let longestOfSeveral: Duration = .milliseconds(50)

    /// - Parameters:
    ///   - expiry: `nil` if it is unknown, as for a lock that never expires. The change then counts as real.
    ///   - latency: how long the answer took.
    mutating func refused(
        until expiry: Instant?, at now: Instant, after latency: Duration = .zero
    ) {
        let tolerance = Self.tolerance + uncertainty + latency
        if let expiry, let known = self.expiry, max(expiry, known) - min(expiry, known) <= tolerance {
            count += 1
        } else {
            self.expiry = expiry
            since = now
            count = 0
            uncertainty = latency
        }
    }

    /// How long the expiry has been unchanged; `nil` while that may still be a coincidence.
    func age(at now: Instant) -> Duration? {
        guard count > Self.unthrottledAttempts, let since else { return nil }
        return now - since
    }

    /// When to make the next attempt; `nil` for at once. Each attempt doubles the time since the first.
    ///
    /// - Parameter isOneHolder: whether the lock is one name on one node. With several keys, one may change hands while
    ///   the expiry stays the same, so the next attempt comes sooner.
    func earliest(at now: Instant, isOneHolder: Bool) -> Instant? {
        guard count > Self.unthrottledAttempts, let since else { return nil }
        let earliest = since + .milliseconds(1 << min(count - Self.unthrottledAttempts, 40))
        guard earliest > now else { return nil }
        let longest: Duration = isOneHolder ? Self.longest : Self.longestOfSeveral
        return min(earliest, now + longest)
    }
}
