import RedisLocks

/// Concludes from several looks at a stalled consumer's lock, because leaders come and go during a stall.
struct StallDiagnosis {
    /// What one look has shown.
    private enum Look: Equatable {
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

    /// The latest looks that have all had the same result.
    private struct Streak {
        var time: ClosedRange<ContinuousClock.Instant>
        /// The time that the lock had left at the last of them.
        let remaining: Duration?
        var wasRenewed: Bool = false
    }

    /// A leader of this store resigns much sooner if it cannot write its token.
    private static let foreignTime: Duration = ConsumerStateMachine.patience + .seconds(10)
    private static let window: Int = 5
    private static let majority: Int = 3

    private var looks: [Look] = []
    private var streak: Streak?

    /// `lock` is `nil` if Redis could not be asked.
    mutating func record(_ lock: LockStatus?, storedToken: Int64, at now: ContinuousClock.Instant) {
        let look: Look = Look(lock, storedToken: storedToken)
        let remaining: Duration? = lock.flatMap(Self.remaining)
        var next: Streak = Streak(time: now...now, remaining: remaining)
        if let streak, look == looks.last {
            next.time = streak.time.lowerBound...now
            next.wasRenewed = streak.wasRenewed || remaining ?? .zero >= streak.remaining ?? .zero
        }
        streak = next
        looks = looks.suffix(Self.window - 1) + [look]
    }

    /// `nil` until there have been enough looks.
    var cause: Cause? {
        guard looks.count == Self.window, let streak else { return nil }
        // The lock of a leader that was killed also stays for a while, but is not renewed.
        let isLasting: Bool = streak.wasRenewed && streak.time.upperBound - streak.time.lowerBound >= Self.foreignTime
        if case .unstored = looks.last, isLasting { return .foreignHolder }
        let causes: [Cause] = looks.map(Self.cause)
        return causes.first { cause in causes.count { $0 == cause } >= Self.majority } ?? .unclear
    }

    private static func remaining(of lock: LockStatus) -> Duration? {
        lock.nodes.compactMap { if case .held(let remaining) = $0.state { remaining } else { nil } }.max()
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
