/// The failover guard's numbers, and when a term may begin to grant. `docs/internals/design.md#the-failover-guard`
/// says why that is enough.
package struct TermRules: Sendable, Equatable {
    /// How many replicas make a majority with their master. This comes from the configuration, because a master that is
    /// cut off would report no replicas.
    package let confirmations: Int
    /// With more replicas than this, two masters could both get confirmations; `nil` if the guard only pauses.
    package let mostReplicas: Int?
    let longestReplicaWait: Duration
    /// The time after which all previously granted leases have ended.
    package let pause: Duration
    /// Keys outlive their leases by this much: they expire at an instant, which a replica's clock may reach earlier.
    package let clockSkew: Duration
    /// Whether the replica addresses that a master reports are reachable. Behind a managed endpoint they are not.
    package let asksReplicas: Bool
    /// Whether the client takes locks. Otherwise it only estimates the pause of a term without a record.
    let needsTerm: Bool
    /// A record decides the pause for the whole fleet, and an operator's command may lack the fleet's `maximumTTL`.
    let recordsTerms: Bool
    var initAdvice: InitAdvice = InitAdvice()

    /// Servers report ages as differences of whole clock seconds, so an age may be up to a second too high.
    private static let rounding: Duration = .seconds(1)

    /// `nil` when the guard is off.
    ///
    /// - Parameters:
    ///   - configuration: a validated configuration.
    ///   - isDiscovered: whether the URL is one of Sentinels or of a Cluster.
    package init?(_ configuration: RedisLocks.Configuration, isDiscovered: Bool) {
        switch configuration.failoverGuard.mode {
        case .automatic where isDiscovered:
            confirmations = 1
            mostReplicas = 2
        case .automatic, .off: return nil
        case .on(let replicas):
            confirmations = (replicas + 1) / 2
            mostReplicas = (replicas + 1) / 2 * 2
        case .pauseOnly:
            confirmations = 0
            mostReplicas = nil
        }
        pause = configuration.longestLeaseWithMargin
        clockSkew = configuration.maximumClockSkew
        asksReplicas = isDiscovered
        longestReplicaWait = configuration.fixedTimers.longestReplicaWait
        needsTerm = configuration.takesLocks
        recordsTerms = configuration.takesLocks && configuration.recordsTerms
    }

    /// Whether replicas could show that the pause is needless.
    func mayInherit(_ master: MasterReading) -> Bool {
        asksReplicas && confirmations > 0 && master.predecessorPauseEnd != nil
    }

    /// - Parameters:
    ///   - master: read after a write of its term was confirmed, and after the replicas.
    ///   - replicas: those that answered.
    func pauseEnd(of master: MasterReading, replicas: [ReplicaReading]) -> Int64 {
        let own = master.now + max(pause - timeFollowed(master), .zero).milliseconds
        guard let inherited = master.predecessorPauseEnd, lacksNothing(master, replicas) else { return own }
        return min(inherited, own)
    }

    /// For how long a majority has followed this term at least. Since then no other master can have been confirmed.
    private func timeFollowed(_ master: MasterReading) -> Duration {
        let ages = master.agesOfDistinctLinks
        let place = max(confirmations, 1) - 1
        return ages.indices.contains(place) ? max(ages[place] - Self.rounding, .zero) : .zero
    }

    /// Whether the master certainly has every live lease. Any majority includes a server that confirmed a given lease.
    /// If none of the majority has restarted or loaded another server's data, that server still had the lease when it
    /// joined this term. And a replica resynchronizes partially only if it was not ahead of its master.
    private func lacksNothing(_ master: MasterReading, _ replicas: [ReplicaReading]) -> Bool {
        let witnesses = replicas.count {
            $0.term == master.term && $0.predecessor == master.predecessor && hasOutlivedLeases($0.uptime)
        }
        // A replica that was pointed at this server before its promotion has loaded its data, and kept the term.
        return confirmations > 0 && witnesses >= confirmations && hasOutlivedLeases(master.uptime)
            && master.fullResyncs == 0
    }

    private func hasOutlivedLeases(_ uptime: Duration) -> Bool { uptime - Self.rounding >= pause }

    /// The failure for a master with too many replicas. It clears once a server's replacement is complete, or a
    /// half-open link has timed out. Every link counts, because one that seems stale may be a server that is cut off.
    func surplus(at master: MasterReading) -> NodeFailure? {
        guard let mostReplicas, master.replicas.count > mostReplicas else { return nil }
        let count = master.replicas.count
        let remedy =
            master.distinctReplicas.count > mostReplicas
            ? "remove one, or set"
            : "if one has just reconnected, wait for repl-timeout to end its old link; otherwise set"
        let reason =
            "\(master.address) has \(count) \(count == 1 ? "replica" : "replicas"), more than the failover guard counts "
            + "on; \(remedy) `failoverGuard = .on(replicas: \(count))` in every process."
        return NodeFailure(.notApplied, .refused(reason, .surplusReplicas))
    }

    /// Why no write of that master can be confirmed now.
    func shortage(at master: MasterReading) -> NodeFailure? {
        guard master.replicas.count < confirmations else { return nil }
        return NodeFailure(.notApplied, .unreplicated(confirmed: master.replicas.count, needed: confirmations))
    }
}
