extension RedisLocks.Configuration {
    /// Whether locks stay exclusive when a replica replaces its master. The whole fleet must agree on it.
    ///
    /// With the guard, a grant or a renewal counts only when enough replicas have confirmed it, and a master that may lack
    /// locks grants none until they have ended: for ``maximumTTL`` x (1 + ``driftFactor``) + 2 s. `docs/failover.md` has the
    /// guarantees and their price.
    public struct FailoverGuard: Sendable, Hashable {
        enum Mode: Hashable {
            case automatic, pauseOnly, off
            case on(replicas: Int)
        }

        let mode: Mode

        /// `.on(replicas: 2)` for Sentinel and Cluster, otherwise off.
        public static let automatic = FailoverGuard(mode: .automatic)

        /// On, for masters that have so many replicas each: 0 ... 16. Half of them, rounded up, must confirm.
        ///
        /// With one replica nothing is granted or renewed while either server is away. With none, a master pauses after each restart.
        public static func on(replicas: Int) -> FailoverGuard { FailoverGuard(mode: .on(replicas: replicas)) }

        /// A new master pauses, but no replica confirms: a master that is cut off or stalled may grant what its successor grants.
        public static let unsafePauseOnly = FailoverGuard(mode: .pauseOnly)

        /// Off. After a failover two may hold a lock.
        public static let unsafeOff = FailoverGuard(mode: .off)
    }
}

extension LockStatus {
    /// What the failover guard knows of the master that has a name.
    public struct Replication: Sendable, Hashable {
        /// Its host and port.
        public let master: String
        /// Its replication id, which changes with each promotion and each restart.
        public let term: String
        /// How many replicas follow it.
        public let replicas: Int
        /// How many of them must confirm a grant or a renewal.
        public let neededConfirmations: Int

        package init(master: String, term: String, replicas: Int, neededConfirmations: Int) {
            self.master = master
            self.term = term
            self.replicas = replicas
            self.neededConfirmations = neededConfirmations
        }
    }
}
