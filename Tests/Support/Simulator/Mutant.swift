/// Deliberate mistakes in the lock's rules, each of which the simulator must catch: who checks the checkers?
///
/// The sources have none of them. `scripts/simulate` applies `Tests/Tools/Simulate/mutants.patch` to a copy, and moves this
/// file into its `RedisLocks` module: one build has them all, and ``current`` chooses.
package enum Mutant: String, CaseIterable, Sendable {
    /// Takes a token that only a minority has accepted, where a majority has given the names.
    case tokenOfMinority
    /// Counts a node that did not answer as one that granted.
    case timeoutCountsAsVote
    /// Adds the drift to the validity instead of taking it off.
    case driftSign
    /// Counts the validity from the last reply instead of from the request.
    case validityFromLastReply
    /// Counts a node that was given the lease anew in the extension that found it missing.
    case replantsCountInExtend
    /// Books an extension whose answers came after the old deadline.
    case lateExtendAccepted
    /// Lets a renewal bring a lost lease back.
    case lostLeaseResurrected
    /// A node accepts whatever token is proposed.
    case anyTokenAccepted
    /// A node accepts a token once more.
    case equalTokenAccepted
    /// RELEASE deletes whoever holds the name.
    case deleteWithoutCompare
    /// The restart guard believes the server's uptime, which its wall clock tells, instead of the boot record.
    case quarantineFromUptime
    /// Passes a lease on with the token that its last holder had.
    case handOffReusesToken
    /// Passes a lease on that was lost.
    case handOffAfterLoss
    /// Passes a lease on for ever, whatever was reserved.
    case handOffWithoutEnd
    /// A waiter that expects announcements sets no timer for the expiry.
    case toldWithoutTimer
    /// A waiter that gives up while it asks does not wake the one behind it.
    case wakeUpEndsWithItsTask
    /// A connection that breaks takes the registrations with it, and nobody registers again.
    case registrationForgotten
    /// Waits for an announcement although nodes that announce nothing can make a majority.
    case silentMajority
    /// Asks from time to time although it is told.
    case polls
    /// "Held" as the answer to a request hides that the name has changed since.
    case answerHidesChange
    /// A clock that stands still while the client is suspended.
    case suspendingClock
    /// Counts the validity of an extension from the last reply instead of from the request.
    case extensionFromLastReply
    /// Renews a lease for as long as its holder likes.
    case maximumHoldIgnored
    /// Hands out a lease of which hardly anything is left.
    case minimumValidityIgnored
    /// Never renews a lease.
    case renewalForgotten
    /// Goes on trying to renew a lease that a majority has said is not ours.
    case denialIgnored
    /// Counts the vote of a node whose clock is far off.
    case clockSkewIgnored
    /// Counts the vote of a node whose clock has jumped.
    case clockStepIgnored
    /// Counts the yes of a node to an extension although its clock has jumped.
    case clockStepIgnoredInExtend
    /// A task that did not get its lock is never told.
    case refusalUntold
    /// Whoever asks goes before the tasks of its process that wait already.
    case lastComeFirstServed
    /// A task that waits behind another one of its process does not give up when its time is over.
    case waitsBehindOthersForEver
    /// Reports that too few nodes answered where somebody else holds the lock.
    case blamesNodes
    /// Reports that somebody else holds the lock where too few nodes answered.
    case blamesHolder
    /// Passes a lease on inside the process for longer than it may.
    case handOffTimeIgnored
    /// Releases at a bare majority only.
    case releaseAtMajorityOnly
    /// Proposes tokens by an old look at the nodes' clocks, as if its own had not run ahead since.
    case driftSinceReadingIgnored
    /// A waiter takes a free name although an older one has claimed it.
    case claimsIgnored

    // MARK: Tickets

    /// Admits by the ticket's own limit, whatever those of the holders are.
    case ownLimitOnly
    /// The name's key expires with the first ticket instead of the last.
    case shortGate
    /// Admits from the back of the queue.
    case lastTicketFirst
    /// What an earlier attempt has sent takes back the vote that a later one has won.
    case attemptIgnored
    /// Counts permits by majorities.
    case semaphoreUnderRedlock
    /// A waiter learns of its admission only when it refreshes its ticket.
    case admissionUnheard
    /// A ticket that was dropped returns at the back.
    case placeForgotten
    /// A waiter asks from time to time although its admission will be published.
    case ticketPolls
    /// A waiter that is cancelled lets its ticket expire.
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
    /// Needs no more confirmations than the master counts replicas.
    case connectedReplicasConfirm

    // MARK: Rule 2

    /// A new term grants at once.
    case noPause
    /// The pause begins when a client meets the term, whoever follows it.
    case pauseBeforeConfirmation
    /// The pause begins when the first replica follows, instead of a majority.
    case pauseFromOldestLink

    // MARK: Rule 3

    /// A term that lacks nothing grants at once, although its predecessor was still pausing.
    case inheritsNoPause
    /// A predecessor without a record is taken for one without a pause.
    case inheritsWithoutRecord
    /// A term inherits although grants need no confirmation.
    case inheritsWithoutConfirmations
    /// The witnesses and their master need not be a majority.
    case oneWitnessTooFew
    /// A replica is a witness, however it came to this term.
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

    // MARK: Cluster

    /// A lease over several hash tags gets the greatest token, and leaves the other streams behind.
    case streamsNotRaised
    /// Follows `ASK` without saying `ASKING`.
    case askingForgotten
    /// A lease over several shards is renewed when one of its names is.
    case oneNameRenewsAll

    /// The one that is in effect. Guard: set between schedules, by whoever runs them, one at a time.
    nonisolated(unsafe) package static var current: Mutant?

    package static func isOn(_ mutant: Mutant) -> Bool { current == mutant }
}
