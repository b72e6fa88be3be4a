/// Compares a server's clock with a steady one, to see it jump.
package struct ServerClock {
    private var connection: UInt64?
    private var anchor: (milliseconds: Int64, at: ContinuousClock.Instant)?
    /// When it was seen to have jumped; `nil` for never.
    package private(set) var jumpedAt: ContinuousClock.Instant?

    package init() {}

    /// Something to compare with later, if there is nothing yet.
    package mutating func begin(_ milliseconds: Int64, at now: ContinuousClock.Instant) {
        anchor = anchor ?? (milliseconds, now)
    }

    /// - Parameter tolerance: a smaller difference is no jump, but a slow answer or a gradual correction.
    package mutating func note(_ milliseconds: Int64, at now: ContinuousClock.Instant, tolerance: Duration) {
        if let estimate = estimate(at: now) {
            let difference = Duration.milliseconds(milliseconds - estimate)
            if difference > tolerance || difference < .zero - tolerance { jumpedAt = now }
        }
        anchor = (milliseconds, now)
    }

    /// A new connection counts as a jump: the server may have restarted with older data, in which times lie further back.
    ///
    /// - Parameter number: another one for each connection.
    package mutating func note(connection number: UInt64, at now: ContinuousClock.Instant) {
        if let connection, connection != number { jumpedAt = now }
        connection = number
    }

    /// What it should show now; `nil` when it was not read within `age`.
    package func estimate(at now: ContinuousClock.Instant, within age: Duration? = nil) -> Int64? {
        guard let anchor, age.map({ now - anchor.at <= $0 }) ?? true else { return nil }
        return anchor.milliseconds + Int64((now - anchor.at) / .milliseconds(1))
    }

    /// Whether it has not jumped for so long.
    package func isSteady(for duration: Duration, at now: ContinuousClock.Instant) -> Bool {
        jumpedAt.map { now - $0 > duration } ?? true
    }
}

/// Since when this process has run without a pause. During a pause, callers cannot show that they are present.
struct Attendance {
    private var seenAt: ContinuousClock.Instant
    /// Since when it has been there without a gap.
    private(set) var since: ContinuousClock.Instant

    init(at now: ContinuousClock.Instant) {
        (seenAt, since) = (now, now)
    }

    /// Call this about once a second, while the process runs.
    ///
    /// - Parameter gap: a longer time between two calls is a pause.
    mutating func note(at now: ContinuousClock.Instant, gap: Duration) {
        if now - seenAt > gap { since = now }
        seenAt = max(seenAt, now)
    }

    /// Callers could not show their presence until now.
    mutating func interrupt(at now: ContinuousClock.Instant) {
        since = max(since, now)
    }
}
