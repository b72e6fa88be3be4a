/// Deliberate mistakes in the lock's rules. The simulator must catch each of them, which shows that its checkers work.
///
/// The sources contain none of them. `scripts/simulate` applies `Tests/Tools/Simulate/mutants.patch` to a copy, and
/// moves this file into the copy's `RedisLocks` module. That one build contains all mutants, and ``current`` selects
/// one.
package enum Mutant: String, CaseIterable, Sendable {
    /// Uses a token that only a minority has accepted, if a majority has granted the names.
    case tokenOfMinority
    /// Counts a node that did not answer as one that granted.
    case timeoutCountsAsVote
    /// Adds the drift to the validity instead of subtracting it.
    case driftSign
    /// Counts the validity from the last reply instead of from the request.
    case validityFromLastReply
    /// Counts a node towards an extension although the node lacked the lease and was given it again in that extension.
    case replantsCountInExtend
    /// Accepts an extension whose replies arrived after the old deadline.
    case lateExtendAccepted
    /// Lets a renewal bring a lost lease back.
    case lostLeaseResurrected
    /// A node accepts whatever token is proposed.
    case anyTokenAccepted
    /// A node accepts the same token twice.
    case equalTokenAccepted
    /// RELEASE deletes the key without checking its owner value.
    case deleteWithoutCompare
    /// The restart guard trusts the server's uptime, which depends on its wall clock, instead of the boot record.
    case quarantineFromUptime
    /// Passes a lease on with the token that its last holder had.
    case handOffReusesToken
    /// Passes a lease on that was lost.
    case handOffAfterLoss
    /// Keeps handing a lease off, regardless of how many tokens were reserved.
    case handOffWithoutEnd
    /// A waiter that expects change notifications sets no timer for the lock's expiry.
    case toldWithoutTimer
    /// A waiter that gives up during an attempt does not wake the next waiter.
    case wakeUpEndsWithItsTask
    /// The registrations for notifications are lost when a connection breaks, and are not renewed.
    case registrationForgotten
    /// Waits for a notification although the nodes that send none can form a majority.
    case silentMajority
    /// Polls although it receives notifications.
    case polls
    /// A "held" reply hides the fact that the name has changed since the request.
    case answerHidesChange
    /// The client's clock stops while the client is suspended.
    case suspendingClock
    /// Counts the validity of an extension from the last reply instead of from the request.
    case extensionFromLastReply
    /// Renews a lease without regard to the maximum hold time.
    case maximumHoldIgnored
    /// Grants a lease that has almost no validity left.
    case minimumValidityIgnored
    /// Never renews a lease.
    case renewalForgotten
    /// Keeps trying to renew a lease that a majority has denied.
    case denialIgnored
    /// Counts the vote of a node whose clock is far off.
    case clockSkewIgnored
    /// Counts the vote of a node whose clock has jumped.
    case clockStepIgnored
    /// Counts a node's vote for an extension although its clock has jumped.
    case clockStepIgnoredInExtend
    /// A task that did not get its lock never receives a result.
    case refusalUntold
    /// A new task goes ahead of the tasks of its process that are already waiting.
    case lastComeFirstServed
    /// A task that waits behind another task of its process does not give up at its timeout.
    case waitsBehindOthersForEver
    /// Reports that too few nodes answered when in fact another client holds the lock.
    case blamesNodes
    /// Reports that another client holds the lock when in fact too few nodes answered.
    case blamesHolder
    /// Passes a lease on inside the process for longer than it may.
    case handOffTimeIgnored
    /// Releases at a bare majority only.
    case releaseAtMajorityOnly
    /// Proposes tokens from an old reading of the nodes' clocks, ignoring how far its own clock may have run ahead
    /// since.
    case driftSinceReadingIgnored
    /// A waiter takes a free name although an older waiter has claimed it.
    case claimsIgnored

    // MARK: Tickets

    /// Admits a ticket by its own limit, and ignores the limits of the holders.
    case ownLimitOnly
    /// The name's key expires with the first ticket instead of the last.
    case shortGate
    /// Admits from the back of the queue.
    case lastTicketFirst
    /// A delayed request of an earlier attempt revokes the vote that a later attempt has won.
    case attemptIgnored
    /// Counts permits by majorities.
    case semaphoreUnderRedlock
    /// A waiter learns of its admission only when it refreshes its ticket.
    case admissionUnheard
    /// A ticket that was dropped returns at the back.
    case placeForgotten
    /// A waiter polls although its admission will be published.
    case ticketPolls
    /// A cancelled waiter leaves its ticket to expire.
    case ticketLeftBehind

    // MARK: Detached leases

    /// The handle is a value that a delayed repair may write again.
    case handleNotReplaced
    /// A resume that may wait gives up after its first round.
    case resumeAsksOnce

    // MARK: The failover guard's rule 1

    /// A grant counts although no replica has confirmed it.
    case grantUnconfirmed
    /// A renewal counts although no replica has confirmed it.
    case renewalUnconfirmed
    /// Requires only as many confirmations as the master has connected replicas.
    case connectedReplicasConfirm

    // MARK: Rule 2

    /// A new term grants at once.
    case noPause
    /// The pause begins when a client first sees the term, regardless of which replicas follow it.
    case pauseBeforeConfirmation
    /// The pause begins when the first replica follows, instead of when a majority does.
    case pauseFromOldestLink

    // MARK: Rule 3

    /// A term that lacks nothing grants at once, although its predecessor was still pausing.
    case inheritsNoPause
    /// A predecessor without a record is treated as having no pause.
    case inheritsWithoutRecord
    /// A term inherits although grants need no confirmation.
    case inheritsWithoutConfirmations
    /// The witnesses and their master need not be a majority.
    case oneWitnessTooFew
    /// A replica counts as a witness regardless of its previous term.
    case witnessOfAnyPredecessor
    /// A replica is a witness although it has just restarted.
    case witnessUptimeIgnored
    /// A master inherits although it has just restarted.
    case masterUptimeIgnored
    /// A master inherits although a replica has loaded its data.
    case fullResyncsIgnored

    // MARK: Rule 4

    /// The keys of a grant live for the ttl only.
    case grantWithoutSkew
    /// The keys of a renewal live for the ttl only.
    case renewalWithoutSkew

    // MARK: The automatic restart guard

    /// A server that has just started grants locks at once.
    case noStartDelay
    /// A client does not compare the server with the one that it knew.
    case ownEvidenceIgnored
    /// A former client does not add a pause to the record of a stranger.
    case firstClientDecides
    /// A client does not bring the lifetimes of the former server's record.
    case lifetimesNotRemembered
    /// An acquire may be granted by a process that the client has not checked.
    case uncheckedProcessGrants
    /// A durable server does not pause although it has lost its record.
    case durableWithoutRecord
    /// A holder reconnects as slowly as any client.
    case slowReconnection
    /// A holder waits for its next regular renewal.
    case noRenewalAfterRestart
    /// The records of jobs are not written back.
    case jobsNotRestored
    /// An idle client that remembers jobs reconnects as slowly as any client.
    case idleJobsReconnectSlowly
    /// The record of another process starts no pause.
    case storedRecordIgnored
    /// The ttl of a single call does not reach the record.
    case lifetimeNotRecorded
    /// A restart ends an unfinished pause.
    case pauseNotCarriedOver
    /// A durable server pauses although it lacks nothing.
    case durabilityIgnored
    /// The pause counts from the server's start, however long ago that was.
    case lastResponseIgnored
    /// A promoted replica that lacks the record counts as a new server.
    case promotionWithoutRecordIgnored
    /// A durable replica does not pause after its promotion.
    case durableDespitePromotion
    /// A promotion's pause leaves the old primary's clients no time to move.
    case noTimeToMove
    /// A client stays with an old primary that has lost its replica.
    case replicasNotWatched
    /// A process that keeps its `run_id` does not pause after a promotion.
    case secondPromotionIgnored

    // MARK: Reclaiming

    /// A lease that has expired by the client's clock is reclaimed.
    case expiredLeaseReclaimed
    /// A pause lets holders reclaim although the process has granted locks before it.
    case revivedPauseReclaims
    /// A lease is reclaimed from the process that has last confirmed it.
    case brokenLockReclaimed
    /// A plain lock is reclaimed although another owner has it.
    case reclaimIgnoresOwner
    /// A ticket is reclaimed although its weight does not fit.
    case reclaimIgnoresWeights
    /// A holder tries to reclaim before the server has the pause.
    case reclaimBeforeCheck
    /// A release that finds no key on a new process reports a loss.
    case releaseNotReclaimed

    // MARK: Cluster

    /// A lease over several hash tags gets the greatest token, and leaves the other streams behind.
    case streamsNotRaised
    /// Follows `ASK` without sending `ASKING`.
    case askingForgotten
    /// A lease over several shards is renewed when one of its names is.
    case oneNameRenewsAll

    /// The active mutant. Guard: the campaign sets it between schedules, and runs only one schedule at a time.
    nonisolated(unsafe) package static var current: Mutant?

    package static func isOn(_ mutant: Mutant) -> Bool { current == mutant }
}
