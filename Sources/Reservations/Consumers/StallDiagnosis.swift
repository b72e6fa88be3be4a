import RedisLocks

/// Concludes from several looks at a stalled consumer's lock, because leaders come and go during a stall.
struct StallDiagnosis {
    /// What one look has shown.
    enum Look: Equatable {
        case unreadable
        case free
        /// The holder has written its token to the store, as each leader does first.
        case stored
        /// The token is `nil` if the holder is no leader.
        case unstored(token: Int64?)

        init(_ lock: LockStatus?, storedToken: Int64) {
            guard let lock, let isHeld = lock.isHeld else {
                self = .unreadable
                return
            }
            let tokens: [Int64] = lock.holders.compactMap(\.fencingToken)
            let holder: Look = tokens.contains(storedToken) ? .stored : .unstored(token: tokens.first)
            self = isHeld ? holder : .free
        }
    }

    enum Cause {
        case unreadableLock
        case noLeader
        /// The leader can write, but does not get past the event.
        case event
        case unwritableBookmark
        case foreignHolder
        case unclear
    }

    /// A leader of this store resigns much sooner if it cannot write its token.
    private static let foreignTime: Duration = ConsumerStateMachine.patience + .seconds(10)
    private static let window: Int = 5
    private static let majority: Int = 3

    private var looks: [Look] = []
    /// The first and the last time at which the latest look has had this result, without a change in between.
    private var unchanged: ClosedRange<ContinuousClock.Instant>?

    mutating func record(_ look: Look, at now: ContinuousClock.Instant) {
        let since: ContinuousClock.Instant? = look == looks.last ? unchanged?.lowerBound : nil
        unchanged = (since ?? now)...now
        looks = looks.suffix(Self.window - 1) + [look]
    }

    var cause: Cause {
        let time: Duration = unchanged.map { $0.upperBound - $0.lowerBound } ?? .zero
        if case .unstored = looks.last, time >= Self.foreignTime { return .foreignHolder }
        let causes: [Cause] = looks.map(Self.cause)
        return causes.first { cause in causes.count { $0 == cause } >= Self.majority } ?? .unclear
    }

    private static func cause(of look: Look) -> Cause {
        switch look {
        case .unreadable: .unreadableLock
        case .free: .noLeader
        case .stored: .event
        case .unstored: .unwritableBookmark
        }
    }
}
