#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// A moment of `ContinuousClock`, whose time goes on while the machine sleeps.
///
/// The compiler does not know the size of that clock's own type: whatever holds one is laid out, copied and compared
/// through tables that are read at run time, and a lock does so a hundred times. So public interfaces use that type,
/// and the locks and the clients use this one inside.
///
/// One word, not the 128 bits of a `Duration`: objects that hold those are aligned to 16 bytes, for which Linux takes the
/// slow way to memory.
///
/// Inlinable, as other modules would compare it through tables, too: the compiler does not look into `package` code by itself.
@usableFromInline
package struct Instant: Hashable, Comparable, Sendable {
    /// Nanoseconds since the machine started, the same for all its processes (but not across time namespaces).
    @usableFromInline package let nanoseconds: Int64

    @inlinable
    init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    package static var now: Instant {
        var time = timespec()
        // The one that `ContinuousClock` reads.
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

    /// What is further away than this clock counts becomes the last instant, or the first one.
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

    /// After an overflow, the sign is the wrong one.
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
    /// `.nanoseconds(_:)` does the same, through generic code.
    @inlinable
    package init(nanoseconds: Int64) { self.init(attoseconds: Int128(nanoseconds) &* 1_000_000_000) }

    /// Without what is less than one; the nearest number there is for more than 292 years.
    @inlinable
    package var nanoseconds: Int64 {
        // A division of 128 bits is dear. But 10^9 = 2^9 x 1,953,125, and after the shift, 78 minutes fit 64 bits.
        let units = attoseconds >> 9
        let small = Int64(truncatingIfNeeded: units)
        if small >= 0, Int128(truncatingIfNeeded: small) == units { return small / 1_953_125 }
        return Int64(clamping: attoseconds / 1_000_000_000)
    }
}

// MARK: In the interface

extension Instant {
    /// The start of this clock on `ContinuousClock`, which does not tell it in older standard libraries. Read once for
    /// each process, and early by the time between two readings, less than a microsecond: so no deadline looks later
    /// than it is.
    private static let beginning: ContinuousClock.Instant = {
        (0..<32).map { _ in
            let other = ContinuousClock.now
            return other - now.age
        }.max() ?? .now
    }()

    package init(_ instant: ContinuousClock.Instant) { self.init(nanoseconds: (instant - Self.beginning).nanoseconds) }

    package var onContinuousClock: ContinuousClock.Instant { Self.beginning + age }
}
