import Reactor

/// The clock that all records of a history share, in nanoseconds.
package struct HistoryClock: Sendable {
    private let currentInstant: @Sendable () -> Int64
    private let conversion: @Sendable (ContinuousClock.Instant) -> Int64

    /// - Parameters:
    ///   - now: returns the current time.
    ///   - nanoseconds: converts an instant of `ContinuousClock`, which leases use, to this clock.
    package init(
        now: @escaping @Sendable () -> Int64, nanoseconds: @escaping @Sendable (ContinuousClock.Instant) -> Int64
    ) {
        currentInstant = now
        conversion = nanoseconds
    }

    /// Creates a clock that counts from `origin`, using a source of instants such as a manual clock.
    package init(origin: ContinuousClock.Instant, now: @escaping @Sendable () -> ContinuousClock.Instant) {
        self.init(now: { (now() - origin).nanoseconds }, nanoseconds: { ($0 - origin).nanoseconds })
    }

    package var now: Int64 { currentInstant() }

    package func nanoseconds(_ instant: ContinuousClock.Instant) -> Int64 { conversion(instant) }

    /// The system clock that underlies `ContinuousClock`.
    ///
    /// It counts from the machine's boot, so the records of all processes are comparable, unless the processes are in
    /// different time namespaces.
    package static let system = HistoryClock(
        now: { Instant.now.nanoseconds }, nanoseconds: { Instant($0).nanoseconds })
}
