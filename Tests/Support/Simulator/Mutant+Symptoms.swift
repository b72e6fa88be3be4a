import HistoryChecking
import RedisLocks

extension Mutant {
    /// What the mistake does. Only a schedule that shows one of these has caught it: whatever else goes wrong there, such as that it
    /// does not end, may have any reason.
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
        }
    }
}
