import RedisLocks

/// How long a command has between TERM and KILL. If its lease has run out, it must be gone before the lock's key expires.
package struct GracePeriod: Sendable {
    /// The time allowed for KILL to be sent and to take effect.
    private static let killMargin: Duration = .milliseconds(50)

    /// The value of `--grace`.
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

    /// A warning for stderr if the grace period does not fit within the maximum ttl.
    var warning: String? {
        guard afterExpiry < requested else { return nil }
        return
            "warning: --ttl and --grace together exceed --maximum-ttl (\((ttl + afterExpiry).forPeople)), so "
            + "if the lease expires, the command gets KILL after \(afterExpiry.forPeople) instead of "
            + "\(requested.forPeople); lower --ttl or --grace, or raise --maximum-ttl on all clients"
    }

    /// When to kill a command that was asked to end at `start`.
    func end(from start: ContinuousClock.Instant, under lease: Lease) -> ContinuousClock.Instant {
        // While the lease is being renewed, the command gets the full grace period.
        lease.isValid ? start + requested : min(start + requested, latestKill(after: lease.deadline))
    }

    func latestKill(after deadline: ContinuousClock.Instant) -> ContinuousClock.Instant {
        deadline + afterExpiry * (1 - driftFactor) - min(Self.killMargin, afterExpiry / 2)
    }
}

extension Lease {
    /// The reason why the lease is invalid, or `nil` while it is valid.
    var loss: LockError? {
        do {
            try checkValid()
            return nil
        } catch {
            return error
        }
    }
}
