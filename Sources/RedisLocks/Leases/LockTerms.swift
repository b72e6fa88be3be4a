import Reactor

/// What a request for locks asks for: the names, the checked settings, and the kind of lease.
///
/// A class, because every part of the engine keeps it, and a copy of the times would cost more than a reference.
package final class LockTerms: Sendable, Equatable {
    package let names: [LockName]
    package let times: LockTimes
    package let kind: LeaseKind

    package init(names: [LockName], times: LockTimes, kind: LeaseKind = .exclusive) {
        self.names = names
        self.times = times
        self.kind = kind
    }

    package var nameStrings: [String] { names.map(\.string) }

    /// The same terms, except for what you pass.
    package func with(names: [LockName]? = nil, times: LockTimes? = nil, kind: LeaseKind? = nil) -> LockTerms {
        LockTerms(names: names ?? self.names, times: times ?? self.times, kind: kind ?? self.kind)
    }

    package static func == (left: LockTerms, right: LockTerms) -> Bool {
        left.names == right.names && left.times == right.times && left.kind == right.kind
    }
}

/// Everything that an attempt, an extension and a lease need to know about time.
package struct LockTimes: Sendable, Equatable {
    package var ttl: Duration
    package var drift: Duration
    package var minimumValidity: Duration
    /// The least time for an answer.
    package var nodeTimeout: Duration
    /// Whether the user has set it: then it does not follow the round trip.
    package var isNodeTimeoutFixed = false
    package var earlyWarning: Duration
    package var maximumHold: Duration?
    /// How long a node abstains that may have forgotten what it granted; `nil` when the restart guard is off.
    package var guardTime: Duration?
    package var expiryGrace: Duration = .zero

    /// How long a server keeps a key that is not renewed.
    package var keyLifetime: Duration { ttl + expiryGrace }

    /// Renewal is tried after this much of the ttl, give or take a tenth of it.
    package var renewalInterval: Duration { .milliseconds(ttl.milliseconds / 3) }

    /// The most time for an answer: a later grant would have too little validity, or its renewal would come after the deadline.
    var longestNodeTimeout: Duration {
        if isNodeTimeoutFixed { return nodeTimeout }
        return max(nodeTimeout, min(ttl - drift - minimumValidity, (ttl - drift - ttl * 11 / 30) / 2))
    }

    /// How long a request may take to a node whose answers have lately taken so long.
    func timeout(roundTrip: Duration?) -> Duration {
        let threeTrips = Duration(nanoseconds: (roundTrip?.nanoseconds ?? 0) * 3)
        return threeTrips > nodeTimeout ? min(threeTrips, longestNodeTimeout) : nodeTimeout
    }

    /// Whether such answers come too late to be of use.
    func isTooLong(roundTrip: Duration) -> Bool { roundTrip > nodeTimeout && roundTrip > longestNodeTimeout }

    /// The local end of validity of a lease whose successful attempt began at `start`.
    package func deadline(from start: Instant) -> Instant { start + ttl - drift }
}
