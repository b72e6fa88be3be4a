import Hiredis
import Reactor

/// What a request for locks asks for: the names, and the checked settings.
package struct LockTerms: Sendable, Equatable {
    package var names: [LockName]
    /// Shared: each request holds its terms several times over, and nearly all ask for the same times, and have no other names.
    private var shared: Shared

    private final class Shared: Sendable {
        let times: LockTimes
        let held: [LockName]

        init(_ times: LockTimes, held: [LockName] = []) {
            self.times = times
            self.held = held
        }
    }

    package init(names: [LockName], times: LockTimes) {
        self.names = names
        shared = Shared(times)
    }

    package var times: LockTimes {
        get { shared.times }
        set { shared = Shared(newValue, held: shared.held) }
    }

    /// Names that the task has already, and keeps until it has these as well. Whoever wants the same may have others.
    var held: [LockName] {
        get { shared.held }
        set { if !newValue.isEmpty || !held.isEmpty { shared = Shared(times, held: newValue) } }
    }

    package var nameStrings: [String] { names.map(\.string) }

    package static func == (left: LockTerms, right: LockTerms) -> Bool {
        left.names == right.names && (left.shared === right.shared || left.times == right.times)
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

    /// Renewal is tried after this much of the ttl, give or take a tenth of it.
    package var renewalInterval: Duration { .milliseconds(ttl.milliseconds / 3) }

    /// The most time for an answer: a later grant would have too little validity, or its renewal would come after the deadline.
    var longestNodeTimeout: Duration {
        if isNodeTimeoutFixed { return nodeTimeout }
        return max(nodeTimeout, min(ttl - drift - minimumValidity, (ttl - drift - ttl * 11 / 30) / 2))
    }

    /// How long a request to that node may take.
    func timeout(at node: any LockNode) -> Duration {
        guard let recent = node.roundTrip?.recent, recent * 3 > nodeTimeout else { return nodeTimeout }
        return min(recent * 3, longestNodeTimeout)
    }

    /// Whether the node's answers have lately come too late to be of use.
    func isOutOfReach(_ node: any LockNode) -> Bool {
        node.roundTrip.map { $0.recent > nodeTimeout && $0.recent > longestNodeTimeout } ?? false
    }

    /// Whether a lease is about to be renewed of which the nodes have so much left.
    func isRenewalDue(remaining: Duration) -> Bool {
        // Besides that tenth, renewals come a little earlier to be sent together, and later on a busy machine.
        let ttl = ttl.nanoseconds
        let percent = ttl / 3 / 100
        return (ttl - 115 * percent...ttl - 85 * percent).contains(remaining.nanoseconds)
    }

    /// The local end of validity of a lease whose successful attempt began at `start`.
    package func deadline(from start: Instant) -> Instant {
        Mutant.isOn(.driftSign) ? start + ttl + drift : start + ttl - drift
    }
}
