/// Detects jumps of a server's clock by comparing it with the local monotonic clock.
package struct ServerClock {
    private var connection: UInt64?
    private var anchor: (milliseconds: Int64, at: ContinuousClock.Instant)?
    /// When the last jump was detected, or `nil` if there was none.
    package private(set) var jumpedAt: ContinuousClock.Instant?

    package init() {}

    /// Records a reading as the baseline for later comparisons, unless there already is one.
    package mutating func begin(_ milliseconds: Int64, at now: ContinuousClock.Instant) {
        anchor = anchor ?? (milliseconds, now)
    }

    /// - Parameter tolerance: the largest difference that is attributed to a slow reply or a gradual correction, and
    ///   not to a jump.
    package mutating func note(_ milliseconds: Int64, at now: ContinuousClock.Instant, tolerance: Duration) {
        if let estimate = estimate(at: now) {
            let difference = Duration.milliseconds(milliseconds - estimate)
            if difference > tolerance || difference < .zero - tolerance { jumpedAt = now }
        }
        anchor = (milliseconds, now)
    }

    /// A new connection counts as a jump, because the server may have restarted with older presence records.
    ///
    /// - Parameter number: a number that is different for each connection.
    package mutating func note(connection number: UInt64, at now: ContinuousClock.Instant) {
        if let connection, connection != number { jumpedAt = now }
        connection = number
    }

    /// Estimates the server's time in milliseconds, or returns `nil` if its clock was not read within `age`.
    package func estimate(at now: ContinuousClock.Instant, within age: Duration? = nil) -> Int64? {
        guard let anchor, age.map({ now - anchor.at <= $0 }) ?? true else { return nil }
        return anchor.milliseconds + Int64((now - anchor.at) / .milliseconds(1))
    }

    /// Whether no jump was detected within the last `duration`.
    package func isSteady(for duration: Duration, at now: ContinuousClock.Instant) -> Bool {
        jumpedAt.map { now - $0 > duration } ?? true
    }
}

/// Tracks how long this process has run without a pause. During a pause, callers cannot show that they are present.
struct Attendance {
    private var seenAt: ContinuousClock.Instant
    /// The start of the current uninterrupted period.
    private(set) var since: ContinuousClock.Instant

    init(at now: ContinuousClock.Instant) {
        seenAt = now
        since = now
    }

    /// Call this about once a second, while the process runs.
    ///
    /// - Parameter gap: a longer time between two calls is a pause.
    mutating func note(at now: ContinuousClock.Instant, gap: Duration) {
        if now - seenAt > gap { since = now }
        seenAt = max(seenAt, now)
    }

    /// Records that callers could not show their presence until now.
    mutating func interrupt(at now: ContinuousClock.Instant) {
        since = max(since, now)
    }
}
