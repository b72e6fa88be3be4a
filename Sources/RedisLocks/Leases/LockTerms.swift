import Reactor

/// What a request for locks asks for: the names, the checked settings, and the kind of lease.
///
/// This is a class because every part of the engine keeps it, and copying the times would cost more than a reference.
package final class LockTerms: Sendable, Equatable {
    package let names: [LockName]
    package let times: LockTimes
    package let kind: LeaseKind
    /// Whether the lock is granted during a single server's pause, because a store checks every write's token. Such a
    /// lease is never reclaimed, since another may have had its names in the meantime.
    let ignoresPause: Bool

    package init(names: [LockName], times: LockTimes, kind: LeaseKind = .exclusive, ignoresPause: Bool = false) {
        self.names = names
        self.times = times
        self.kind = kind
        self.ignoresPause = ignoresPause
    }

    package var nameStrings: [String] { names.map(\.string) }

    /// The same terms, except for what you pass.
    package func with(
        names: [LockName]? = nil, times: LockTimes? = nil, kind: LeaseKind? = nil, ignoresPause: Bool? = nil
    ) -> LockTerms {
        LockTerms(
            names: names ?? self.names, times: times ?? self.times, kind: kind ?? self.kind,
            ignoresPause: ignoresPause ?? self.ignoresPause)
    }

    package static func == (left: LockTerms, right: LockTerms) -> Bool {
        left.names == right.names && left.times == right.times && left.kind == right.kind
            && left.ignoresPause == right.ignoresPause
    }
}

/// Everything that an attempt, an extension and a lease need to know about time.
package struct LockTimes: Sendable, Equatable {
    package var ttl: Duration
    package var drift: Duration
    package var minimumValidity: Duration
    /// The minimum timeout for one request to a node.
    package var nodeTimeout: Duration
    /// Whether the user has set `nodeTimeout`, in which case it does not adapt to the round trip.
    package var isNodeTimeoutFixed = false
    package var earlyWarning: Duration
    package var maximumHold: Duration?
    /// How long a node that may have lost data stays in quarantine; `nil` when the restart guard is off.
    package var guardTime: Duration?
    package var expiryGrace: Duration = .zero

    /// How long a server keeps a key that is not renewed.
    package var keyLifetime: Duration { ttl + expiryGrace }

    /// The time between two renewals, before 10% jitter is applied.
    package var renewalInterval: Duration { .milliseconds(ttl.milliseconds / 3) }

    /// The maximum timeout for one request. A later grant would have too little validity left, or its renewal would
    /// come after the deadline.
    var longestNodeTimeout: Duration {
        if isNodeTimeoutFixed { return nodeTimeout }
        return max(nodeTimeout, min(ttl - drift - minimumValidity, (ttl - drift - ttl * 11 / 30) / 2))
    }

    /// Returns the timeout for a request to a node with the given recent round trip.
    func timeout(roundTrip: Duration?) -> Duration {
        let threeTrips = Duration(nanoseconds: (roundTrip?.nanoseconds ?? 0) * 3)
        return threeTrips > nodeTimeout ? min(threeTrips, longestNodeTimeout) : nodeTimeout
    }

    /// Whether a node with this round trip answers too late to be of use.
    func isTooLong(roundTrip: Duration) -> Bool { roundTrip > nodeTimeout && roundTrip > longestNodeTimeout }

    /// The local end of validity of a lease whose successful attempt began at `start`.
    package func deadline(from start: Instant) -> Instant { start + ttl - drift }
}
