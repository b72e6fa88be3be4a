extension RedisLocks.Configuration {
    /// The modes of the failover guard, which keeps locks exclusive when a replica is promoted to master.
    ///
    /// ```swift
    /// var configuration = RedisLocks.Configuration()
    /// configuration.failoverGuard = .on(replicas: 4)  // Two of the four replicas must confirm each grant.
    /// ```
    ///
    /// Under the guard, a grant or a renewal counts only after enough replicas have confirmed it. In addition, a new
    /// master that may lack some locks grants none until those have expired. This pause lasts up to ``maximumTTL`` x (1
    /// + ``driftFactor``) + 2 s.
    ///
    /// All processes must use the same mode. You cannot turn the guard on for Redlock, whose servers have no replicas.
    /// See `docs/operating/failover.md` for the guarantees and what they cost.
    public struct FailoverGuard: Sendable, Hashable {
        enum Mode: Hashable {
            case automatic, pauseOnly, off
            case on(replicas: Int)
        }

        let mode: Mode

        /// The default mode, which means `.on(replicas: 2)` for Sentinel and Cluster, and no failover guard for any other
        /// set-up. The restart guard then covers a promotion behind a plain URL, and a plain URL of a Cluster is refused.
        public static let automatic = FailoverGuard(mode: .automatic)

        /// Turns the guard on for masters that each have the given number of replicas.
        ///
        /// Half of the replicas, rounded up, must confirm each grant and renewal. With one replica, no lock is granted
        /// or renewed while either server is down. With no replicas, a master pauses after each restart.
        ///
        /// Do not declare fewer replicas than you have. A master stops granting locks if it has more replicas than the
        /// declared number, rounded up to an even number.
        ///
        /// - Parameter replicas: how many replicas each master has, from 0 to 16.
        /// - Returns: the mode to assign to the configuration's `failoverGuard`.
        public static func on(replicas: Int) -> FailoverGuard { FailoverGuard(mode: .on(replicas: replicas)) }

        /// A mode in which a new master pauses, but replicas do not confirm grants or renewals.
        ///
        /// An old master that is cut off or stalled may then grant the same lock as its successor.
        public static let unsafePauseOnly = FailoverGuard(mode: .pauseOnly)

        /// A mode that turns the guard off, so a lock may have two holders after a failover.
        public static let unsafeOff = FailoverGuard(mode: .off)
    }
}

extension LockStatus {
    /// The replication state of the master that stores a lock, as the failover guard knows it.
    public struct Replication: Sendable, Hashable {
        /// The master's host and port.
        public let master: String
        /// The master's replication id, which changes with each promotion and each restart.
        public let term: String
        /// The number of replicas that follow the master.
        public let replicas: Int
        /// The number of replicas that must confirm a grant or a renewal.
        public let neededConfirmations: Int

        package init(master: String, term: String, replicas: Int, neededConfirmations: Int) {
            self.master = master
            self.term = term
            self.replicas = replicas
            self.neededConfirmations = neededConfirmations
        }
    }
}
