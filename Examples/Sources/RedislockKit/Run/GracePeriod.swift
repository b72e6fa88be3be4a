import RedisLocks

/// How long a command has between TERM and KILL. If its lease has run out, it must be gone before the lock's key expires.
package struct GracePeriod: Sendable {
    /// For KILL to be sent and to take effect.
    private static let killMargin: Duration = .milliseconds(50)

    /// What `--grace` asks for.
    let requested: Duration
    /// By how much the key outlives the lease.
    let afterExpiry: Duration
    private let ttl: Duration
    private let driftFactor: Double

    package init(_ requested: Duration, in configuration: RedisLocks.Configuration) {
        self.requested = requested
        ttl = configuration.ttl
        afterExpiry = min(requested, configuration.maximumTTL - ttl)
        driftFactor = configuration.driftFactor
    }

    /// For stderr, if the grace does not fit.
    var warning: String? {
        guard afterExpiry < requested else { return nil }
        return
            "warning: --ttl and --grace together exceed --maximum-ttl (\((ttl + afterExpiry).forPeople)), so "
            + "if the lease expires, the command gets KILL after \(afterExpiry.forPeople) instead of "
            + "\(requested.forPeople); lower --ttl or --grace, or raise --maximum-ttl on all clients"
    }

    /// When to kill a command that was asked to end at `start`.
    func end(from start: ContinuousClock.Instant, under lease: Lease) -> ContinuousClock.Instant {
        // A lease that is still renewed gives all the time that is needed.
        lease.isValid ? start + requested : min(start + requested, latestKill(after: lease.deadline))
    }

    private func latestKill(after deadline: ContinuousClock.Instant) -> ContinuousClock.Instant {
        deadline + afterExpiry * (1 - driftFactor) - min(Self.killMargin, afterExpiry / 2)
    }
}

extension Lease {
    /// Why it is not valid; `nil` while it is.
    var loss: LockError? {
        do {
            try checkValid()
            return nil
        } catch {
            return error
        }
    }
}
