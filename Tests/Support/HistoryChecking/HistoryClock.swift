import Reactor

/// The one clock of a history, in nanoseconds.
package struct HistoryClock: Sendable {
    private let currentInstant: @Sendable () -> Int64
    private let conversion: @Sendable (ContinuousClock.Instant) -> Int64

    /// - Parameters:
    ///   - now: the time.
    ///   - nanoseconds: the time at an instant of the clock that leases are measured on.
    package init(
        now: @escaping @Sendable () -> Int64, nanoseconds: @escaping @Sendable (ContinuousClock.Instant) -> Int64
    ) {
        currentInstant = now
        conversion = nanoseconds
    }

    /// A clock that tells instants and counts from `origin`, such as one that is moved by hand.
    package init(origin: ContinuousClock.Instant, now: @escaping @Sendable () -> ContinuousClock.Instant) {
        self.init(now: { (now() - origin).nanoseconds }, nanoseconds: { ($0 - origin).nanoseconds })
    }

    package var now: Int64 { currentInstant() }

    package func nanoseconds(_ instant: ContinuousClock.Instant) -> Int64 { conversion(instant) }

    /// The clock below `ContinuousClock`.
    ///
    /// It counts from the start of the machine, for all of its processes: what they record can be compared. (Not across
    /// time namespaces.)
    package static let system = HistoryClock(
        now: { Instant.now.nanoseconds }, nanoseconds: { Instant($0).nanoseconds })
}
