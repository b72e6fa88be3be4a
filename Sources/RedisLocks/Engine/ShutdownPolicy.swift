/// What a shutdown does with the leases from `acquire`, which have no body to cancel. Each is lost at once.
package enum ShutdownPolicy: Sendable {
    case releaseAtOnce
    /// The holder has until the end of the grace, or of the lease's time. The lock is then released for it.
    case releaseAfterGrace
    /// The holder has until the end of the grace. The lock is then left to expire, as that of a body is.
    case expireAfterGrace
}
