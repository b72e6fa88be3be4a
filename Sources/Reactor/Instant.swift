#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// A moment of `ContinuousClock`, whose time goes on while the machine sleeps.
///
/// The compiler does not know the size of `ContinuousClock.Instant`, so values that contain one are laid out, copied
/// and compared through witness tables at run time, a hundred times for each lock. Public interfaces therefore use that
/// type, while the locks and the clients use this one internally.
///
/// An instant is one word instead of a 128-bit `Duration`. Objects that contain a `Duration` need 16-byte alignment,
/// which takes the allocator's slow path on Linux.
///
/// The operators are inlinable because the compiler does not otherwise optimize `package` code across modules, and
/// other modules would compare instants through witness tables, too.
@usableFromInline
package struct Instant: Hashable, Comparable, Sendable {
    /// Nanoseconds since the machine started, the same for all its processes (but not across time namespaces).
    @usableFromInline package let nanoseconds: Int64

    @inlinable
    init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    package static var now: Instant {
        var time = timespec()
        // This is the system clock that `ContinuousClock` reads.
        #if canImport(Darwin)
            let result = clock_gettime(CLOCK_MONOTONIC_RAW, &time)
        #else
            let result = clock_gettime(CLOCK_BOOTTIME, &time)
        #endif
        precondition(result == 0, "The system has no clock that goes on while it sleeps.")
        return Instant(nanoseconds: Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec))
    }

    @inlinable
    package static func == (left: Instant, right: Instant) -> Bool { left.nanoseconds == right.nanoseconds }

    @inlinable
    package static func < (left: Instant, right: Instant) -> Bool { left.nanoseconds < right.nanoseconds }

    /// A result that is out of range is clamped to the first or the last instant.
    @inlinable
    package static func + (instant: Instant, duration: Duration) -> Instant {
        Instant(nanoseconds: clamped(instant.nanoseconds.addingReportingOverflow(duration.nanoseconds)))
    }

    @inlinable
    package static func - (instant: Instant, duration: Duration) -> Instant {
        Instant(nanoseconds: clamped(instant.nanoseconds.subtractingReportingOverflow(duration.nanoseconds)))
    }

    @inlinable
    package static func - (left: Instant, right: Instant) -> Duration {
        Duration(nanoseconds: left.nanoseconds(since: right))
    }

    @inlinable
    package func nanoseconds(since other: Instant) -> Int64 {
        Self.clamped(nanoseconds.subtractingReportingOverflow(other.nanoseconds))
    }

    /// An overflow flips the sign, so a negative partial value means that the result was too large.
    @inlinable
    static func clamped(_ result: (partialValue: Int64, overflow: Bool)) -> Int64 {
        guard result.overflow else { return result.partialValue }
        return result.partialValue < 0 ? .max : .min
    }

    @inlinable
    package static func += (instant: inout Instant, duration: Duration) { instant = instant + duration }

    private var age: Duration { Duration(nanoseconds: nanoseconds) }
}

extension Duration {
    /// Equivalent to `.nanoseconds(_:)`, but avoids its generic code.
    @inlinable
    package init(nanoseconds: Int64) { self.init(attoseconds: Int128(nanoseconds) &* 1_000_000_000) }

    /// The duration in whole nanoseconds, truncated. It is clamped beyond 292 years.
    @inlinable
    package var nanoseconds: Int64 {
        // A 128-bit division is slow. But 10^9 = 2^9 x 1,953,125, and after the shift, 78 minutes fit in 64 bits.
        let units = attoseconds >> 9
        let small = Int64(truncatingIfNeeded: units)
        if small >= 0, Int128(truncatingIfNeeded: small) == units { return small / 1_953_125 }
        return Int64(clamping: attoseconds / 1_000_000_000)
    }
}

// MARK: Converting to and from ContinuousClock

extension Instant {
    /// This clock's zero on `ContinuousClock`, which older standard libraries do not expose. It is measured once for
    /// each process. The result is early by the time between two readings, less than a microsecond, so no deadline
    /// appears later than it is.
    private static let origin: ContinuousClock.Instant = {
        (0..<32).map { _ in
            let other = ContinuousClock.now
            return other - now.age
        }.max() ?? .now
    }()

    package init(_ instant: ContinuousClock.Instant) { self.init(nanoseconds: (instant - Self.origin).nanoseconds) }

    package var onContinuousClock: ContinuousClock.Instant { Self.origin + age }
}
