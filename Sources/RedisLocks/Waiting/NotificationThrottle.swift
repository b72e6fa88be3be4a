import Reactor

/// Slows down a waiter that is told of changes, asks, and finds the names held as before.
///
/// A server whose table of registered names is full evicts one name for each new one, and announces that as a change.
/// With more names waited for than the table has room for, all waiters would ask all the time.
struct NotificationThrottle: Equatable {
    /// The expiry of the holder's lease as first seen, when that was, and how many looks have found the same.
    private var expiry: Instant?
    /// The error of `expiry`: as long as the answer took.
    private var doubt: Duration = .zero
    private var since: Instant?
    private var count = 0

    /// An acquire or a renewal moves the expiry by more than this, plus the errors of both measurements.
    private static let tolerance: Duration = .milliseconds(5)
    /// So many looks are free: if holders change quickly, the expiry has moved by then.
    private static let free = 32
    private static let longest: Duration = .seconds(1)
    private static let longestOfSeveral: Duration = .milliseconds(50)

    /// - Parameters:
    ///   - expiry: `nil` when nobody knows, as with a lock without expiry: then the change counts as one.
    ///   - latency: how long the answer took.
    mutating func refused(
        until expiry: Instant?, at now: Instant, after latency: Duration = .zero
    ) {
        let tolerance = Self.tolerance + doubt + latency
        if let expiry, let known = self.expiry, max(expiry, known) - min(expiry, known) <= tolerance {
            count += 1
        } else {
            (self.expiry, since, count, doubt) = (expiry, now, 0, latency)
        }
    }

    /// For how long the same has been found; `nil` while it may still be chance.
    func age(at now: Instant) -> Duration? {
        guard count > Self.free, let since else { return nil }
        return now - since
    }

    /// When the next look is worth it; `nil` for at once. The time since the first look doubles with each.
    ///
    /// - Parameter isOneHolder: one name, on one node. Of several, one may change hands while the expiry stays the
    ///   same, so the next look comes sooner.
    func earliest(at now: Instant, isOneHolder: Bool) -> Instant? {
        guard count > Self.free, let since else { return nil }
        let earliest = since + .milliseconds(1 << min(count - Self.free, 40))
        return earliest > now ? min(earliest, now + (isOneHolder ? Self.longest : Self.longestOfSeveral)) : nil
    }
}
