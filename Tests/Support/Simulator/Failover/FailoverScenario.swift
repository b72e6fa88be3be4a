/// The faults that a schedule applies to a replica group or a Cluster. Most are within the guards' assumptions.
///
/// Random faults rarely find a bug that needs five faults in a certain order, so most scenarios are scripted in
/// `FaultScript`.
package enum FailoverScenario: String, CaseIterable, Sendable {
    /// Random crashes, restarts, network cuts, stalls and promotions, with one to four replicas.
    case random
    /// Like `random`, with fair, shared and counted locks besides the plain ones, and with detached leases.
    case randomModes
    /// The master crashes, and its replicas have everything: no pause is needed.
    case cleanFailover
    /// The replica that is promoted lacks a lease.
    case laggingReplica
    /// The old master loses its replicas, but not its clients.
    case isolatedMaster
    /// The old master stalls, is replaced, and resumes.
    case stalledMaster
    /// The master restarts without a lease, and its replicas follow it.
    case restartedMaster
    /// The old master keeps its majority for longer than a pause after the promotion.
    case lateMajority
    /// A master that lacks a lease is replaced during its pause.
    case secondFailover
    /// A crash under `.unsafePauseOnly`.
    case pauseOnly
    /// Of four replicas, only one can attest that it was not ahead of the new master.
    case minorityOfWitnesses
    /// The replica that has the lease loses it by loading the data of the demoted master.
    case resyncFromDemotedMaster
    /// The replica that has the lease loses it by loading the data of the replica that is about to be promoted.
    case resyncBeforePromotion
    /// The replica that has the lease restarts from a snapshot, and the other one is promoted.
    case restartedWitness
    /// The replica that has the lease restarts from a snapshot, and is promoted.
    case restartedSuccessor
    /// A Cluster moves slots under leases, at once or key by key, and nothing fails.
    case movingSlots
    /// A shard fails over during a lease that spans two shards.
    case shardFailover

    // MARK: The default set-up, in `RestartScript`

    /// The server restarts without data, and strangers race a former client.
    case emptyRestart
    /// The server is down for seconds and loses its data, while a client that remembers a job is idle.
    case idleJobService
    /// The server restarts from a snapshot, perhaps twice, and only new clients come.
    case snapshotRestart
    /// A durable server restarts with all its data: no pause is needed.
    case durableRestart
    /// The address is pointed to an unrelated server.
    case switchedAddress
    /// A replica that lacks a lease is promoted behind the address.
    case promotedReplica
    /// The same, but the old primary stays up, and keeps its clients.
    case oldPrimaryStays
    /// A second failover leads back to the first server.
    case switchBack

    // MARK: Reclaiming, in `RestartScript+Reclaims`

    /// The server restarts with an old snapshot or none, and holders in all modes keep their locks.
    case reclaimAfterRestart
    /// The same after the promotion of a replica that lags.
    case reclaimAfterPromotion
    /// A holder comes back after its lease has expired.
    case expiredHolder
    /// A holder comes back after the new process has granted its lock to a stranger, and starts the pause only then.
    case lateHolder
    /// A lock is broken after it was reclaimed.
    case brokenAfterReclaim
    /// A lock is broken just before the crash, so that its holder and a successor both try to reclaim it.
    case twoClaimants

    /// The scenarios that lead to two holders if the guard is off.
    package static let harmful = allCases.filter {
        ![.movingSlots, .durableRestart, .idleJobService].contains($0) && !reclaiming.contains($0)
    }
    static let reclaiming: Set<FailoverScenario> = [
        .reclaimAfterRestart, .reclaimAfterPromotion, .expiredHolder, .lateHolder, .brokenAfterReclaim, .twoClaimants,
    ]

    var isDefaultSetUp: Bool { replicas == [0] || replicas == [1] }
    /// Whether the guards' assumptions hold. Otherwise only the script's own checks and the tokens count.
    var keepsExclusion: Bool { self != .lateHolder && self != .twoClaimants }
    var isCluster: Bool { self == .movingSlots || self == .shardFailover }

    /// The possible numbers of replicas per master.
    var replicas: [Int] {
        switch self {
        case .random, .randomModes: [1, 2, 2, 2, 3, 4]
        case .lateMajority: [2, 4]
        case .minorityOfWitnesses: [4]
        case .emptyRestart, .idleJobService, .snapshotRestart, .durableRestart: [0]
        case .reclaimAfterRestart, .expiredHolder, .lateHolder, .brokenAfterReclaim, .twoClaimants: [0]
        case .switchedAddress, .promotedReplica, .oldPrimaryStays, .switchBack, .reclaimAfterPromotion: [1]
        default: [2]
        }
    }
}
