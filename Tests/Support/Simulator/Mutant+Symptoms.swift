import HistoryChecking
import RedisLocks

extension Mutant {
    /// The violations that this mutant causes. A schedule catches the mutant only if it shows one of them, because
    /// other failures, such as a schedule that does not end, may have any cause.
    package var symptoms: Set<Violation.Kind> {
        switch self {
        case .tokenOfMinority, .timeoutCountsAsVote, .anyTokenAccepted, .equalTokenAccepted, .handOffReusesToken,
            .handOffWithoutEnd, .driftSinceReadingIgnored:
            [.equalTokens, .invertedTokens]
        case .validityFromLastReply, .extensionFromLastReply, .deleteWithoutCompare, .quarantineFromUptime,
            .clockStepIgnored,
            .suspendingClock:
            [.overlappingLeases]
        case .driftSign, .handOffAfterLoss: [.outlivesKeys]
        case .replantsCountInExtend: [.renewedWithoutMajority]
        case .lateExtendAccepted, .lostLeaseResurrected: [.lostLeaseHeld]
        case .toldWithoutTimer, .wakeUpEndsWithItsTask, .registrationForgotten, .silentMajority, .answerHidesChange:
            [.sleeper]
        case .claimsIgnored: [.starved]
        case .polls: [.polling]
        case .clockSkewIgnored: [.wrongClockTrusted]
        case .maximumHoldIgnored: [.heldTooLong]
        case .minimumValidityIgnored: [.grantedTooLate]
        case .renewalForgotten: [.lostInVain]
        case .denialIgnored, .clockStepIgnoredInExtend: [.lossToldLate]
        case .lastComeFirstServed: [.outOfOrder]
        case .waitsBehindOthersForEver: [.gaveUpAtWrongTime]
        case .refusalUntold: [.unanswered]
        case .blamesNodes, .blamesHolder: [.blamedWrongly]
        case .handOffTimeIgnored: [.handedOffTooLate]
        case .releaseAtMajorityOnly: [.keyAfterRelease]
        case .grantUnconfirmed, .renewalUnconfirmed, .connectedReplicasConfirm, .noPause, .pauseBeforeConfirmation,
            .pauseFromOldestLink, .inheritsNoPause, .inheritsWithoutRecord, .inheritsWithoutConfirmations,
            .oneWitnessTooFew, .witnessOfAnyPredecessor, .witnessUptimeIgnored, .masterUptimeIgnored,
            .fullResyncsIgnored, .grantWithoutSkew, .renewalWithoutSkew, .oneNameRenewsAll:
            [.overlappingLeases]
        case .noStartDelay, .ownEvidenceIgnored, .firstClientDecides, .lifetimesNotRemembered, .uncheckedProcessGrants,
            .durableWithoutRecord, .slowReconnection, .storedRecordIgnored, .lifetimeNotRecorded, .pauseNotCarriedOver,
            .lastResponseIgnored, .promotionWithoutRecordIgnored, .durableDespitePromotion, .noTimeToMove,
            .replicasNotWatched, .secondPromotionIgnored:
            [.overlappingLeases]
        case .noRenewalAfterRestart: [.lossToldLate]
        case .jobsNotRestored, .idleJobsReconnectSlowly: [.forgottenRun]
        case .durabilityIgnored: [.stuck]
        case .expiredLeaseReclaimed, .revivedPauseReclaims, .brokenLockReclaimed, .reclaimIgnoresOwner,
            .reclaimIgnoresWeights:
            [.reclaimedWrongly]
        case .reclaimBeforeCheck, .releaseNotReclaimed: [.lostInVain]
        case .streamsNotRaised: [.invertedTokens]
        case .askingForgotten: [.lostInVain]
        case .ownLimitOnly, .semaphoreUnderRedlock: [.overCapacity]
        case .shortGate, .attemptIgnored: [.overCapacity, .overlappingLeases]
        case .lastTicketFirst, .placeForgotten: [.outOfOrder]
        case .admissionUnheard: [.sleeper]
        case .ticketPolls: [.polling]
        case .ticketLeftBehind: [.keyAfterRelease]
        case .handleNotReplaced: [.resumedTwice]
        case .resumeAsksOnce: [.lostInVain]
        }
    }

    /// Whether the mutant shows only in schedules in which tasks take tickets and detach leases.
    package var needsModes: Bool {
        switch self {
        case .ownLimitOnly, .shortGate, .lastTicketFirst, .attemptIgnored, .semaphoreUnderRedlock, .admissionUnheard,
            .placeForgotten, .ticketPolls, .ticketLeftBehind, .handleNotReplaced, .resumeAsksOnce:
            true
        default: false
        }
    }

    /// The scenario that exposes a mutant of a guard or of the Cluster router. It is `nil` for mutants of
    /// the engine.
    package var scenario: FailoverScenario? {
        switch self {
        case .grantUnconfirmed, .renewalUnconfirmed, .connectedReplicasConfirm: .isolatedMaster
        case .noPause: .laggingReplica
        case .pauseBeforeConfirmation, .pauseFromOldestLink: .lateMajority
        case .inheritsNoPause, .inheritsWithoutRecord: .secondFailover
        case .inheritsWithoutConfirmations: .pauseOnly
        case .oneWitnessTooFew: .minorityOfWitnesses
        case .witnessOfAnyPredecessor: .resyncFromDemotedMaster
        case .witnessUptimeIgnored: .restartedWitness
        case .masterUptimeIgnored: .restartedSuccessor
        case .fullResyncsIgnored: .resyncBeforePromotion
        case .grantWithoutSkew, .renewalWithoutSkew: .cleanFailover
        case .noStartDelay, .ownEvidenceIgnored, .firstClientDecides, .lifetimesNotRemembered, .durableWithoutRecord,
            .slowReconnection, .noRenewalAfterRestart, .jobsNotRestored:
            .emptyRestart
        case .uncheckedProcessGrants, .lastResponseIgnored: .switchedAddress
        case .storedRecordIgnored, .lifetimeNotRecorded, .pauseNotCarriedOver: .snapshotRestart
        case .idleJobsReconnectSlowly: .idleJobService
        case .durabilityIgnored: .durableRestart
        case .promotionWithoutRecordIgnored, .durableDespitePromotion, .noTimeToMove: .promotedReplica
        case .replicasNotWatched: .oldPrimaryStays
        case .secondPromotionIgnored: .switchBack
        case .expiredLeaseReclaimed: .expiredHolder
        case .revivedPauseReclaims: .lateHolder
        case .brokenLockReclaimed: .brokenAfterReclaim
        case .reclaimIgnoresOwner, .reclaimIgnoresWeights: .twoClaimants
        case .reclaimBeforeCheck, .releaseNotReclaimed: .reclaimAfterRestart
        case .streamsNotRaised, .askingForgotten: .movingSlots
        case .oneNameRenewsAll: .shardFailover
        default: nil
        }
    }
}
