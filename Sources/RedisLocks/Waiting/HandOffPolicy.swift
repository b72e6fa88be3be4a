import Reactor

/// Decides when a lease is handed off inside the process, and when the process pauses so that others get the names.
///
/// This is lock cohorting (Dice, Marathe, Shavit 2012). The next task in line gets the names with the next token of a
/// block that was reserved when they were acquired. That token is always unique. It is greater than all before it while
/// exclusion held, and where that was broken the store refuses the late one.
struct HandOffPolicy {
    /// Consecutive holders of the same names in this process, with no other process in between.
    struct Streak: Equatable {
        let began: Instant
        var handOffs = 0
        /// Whether the streak began before the current lease, which was acquired right after our own release.
        var isContinued = false
    }

    /// What the first waiter in line inherits from the previous holder in this process.
    struct Turn: Equatable {
        /// The streak that continues if the waiter's first attempt succeeds.
        var streak: Streak?
        /// The waiter makes no attempt before this instant.
        var pausesUntil: Instant?
        /// Whether the waiter was next when a task of this process released the lock. That task often comes back soon.
        var followsHolder = false

        /// The turn that the next waiter inherits if this one leaves the line.
        var withoutHolder: Turn { Turn(streak: streak, pausesUntil: pausesUntil) }
    }

    /// The holders of one lease.
    private struct Cohort {
        var own: Streak
        /// The streak that includes the leases directly before this one.
        var streak: Streak
        /// How long the nodes took to grant the lease.
        let latency: Duration
    }

    /// A turn lasts longer than it takes to wake another process, so that switching does not take most of the time.
    private static let shortestTurn: Duration = .milliseconds(1)
    /// Roughly how long another process needs to wake up and make an attempt, in microseconds.
    private static let pause: ClosedRange<Int64> = 500...1500
    private static let longestRoundTrips: Duration = .milliseconds(100)
    /// A pause that nobody uses is wasted, so without known rivals there is at most one in this interval.
    private static let pauseInterval: Duration = .milliseconds(20)
    /// The length of a long pause, in milliseconds. There is one for every ten seconds of streaks, for processes that
    /// are further from the server or that only poll.
    private static let longPause: ClosedRange<Int64> = 5...50
    private static let longPauseInterval: Duration = .seconds(10)

    /// Whether there may be other processes at all.
    var hasRivals: Bool
    private let limits: RedisLocks.Configuration.HandOff
    private var cohorts: [LockRequest.ID: Cohort] = [:]
    private var contention = ContentionHistory()
    private var releases = RecentReleases()
    private var lastPause: Instant?
    private var timeSinceLongPause = Duration.zero

    init(_ limits: RedisLocks.Configuration.HandOff, hasRivals: Bool) {
        self.limits = limits
        self.hasRivals = hasRivals
    }

    private var mayPause: Bool { hasRivals && limits.maximumCount > 0 }

    // MARK: Acquiring

    /// How many tokens an attempt asks for: enough for all hand-offs, if a task will probably follow.
    func blockSize(isFollowed: Bool) -> Int64 { isFollowed ? Int64(limits.maximumCount) + 1 : 1 }

    /// The turn of a request that finds no task of this process before it.
    func turn(for request: LockRequest) -> Turn {
        var turn = releases.turn(for: request.terms.names, at: request.started)
        if !request.mayQueue { turn.pausesUntil = nil }
        return turn
    }

    /// Whether another process has had one of the names lately.
    func isContended(_ names: [LockName]) -> Bool { contention.contains(anyOf: names) }

    /// How strongly to defer to processes that have waited longer, from 0 to 1.
    func courtesy(for names: [LockName]) -> Double { hasRivals ? contention.courtesy(for: names) : 0 }

    mutating func refused(_ names: [LockName]) { contention.refused(names) }

    mutating func granted(_ request: LockRequest, _ turn: Turn, atOnce: Bool, latency: Duration, at now: Instant) {
        contention.granted(request.terms.names, atOnce: atOnce)
        var cohort = Cohort(own: Streak(began: now), streak: Streak(began: now), latency: latency)
        if atOnce, let before = turn.streak {
            cohort.streak = Streak(began: before.began, handOffs: before.handOffs, isContinued: true)
        }
        cohorts[request.id] = cohort
    }

    // MARK: Releasing

    /// Counts a hand-off, if the limits allow it.
    mutating func handOff(from holder: LockRequest.ID, to next: LockRequest, at now: Instant) -> Bool {
        guard var cohort = cohorts[holder] else { return false }
        // Without known rivals, each lease has the limits to itself.
        guard !isSpent(isContended(next.terms.names) ? cohort.streak : cohort.own, at: now) else { return false }
        cohort.own.handOffs += 1
        cohort.streak.handOffs += 1
        cohorts[holder] = nil
        cohorts[next.id] = cohort
        return true
    }

    private func isSpent(_ streak: Streak, at now: Instant) -> Bool {
        streak.handOffs >= limits.maximumCount || now - streak.began >= limits.maximumTime
    }

    /// Ends the holder's streak, because other processes may have held the names since the loss.
    mutating func lost(by holder: LockRequest.ID) { cohorts[holder] = nil }

    /// Records a release to the nodes, and returns the turn of the waiters that are next in line.
    ///
    /// Their attempt follows the release so closely that hardly any other process can come in between. So their lease
    /// continues the streak. Otherwise many short streaks would keep other processes out forever.
    mutating func released(
        _ names: [LockName], by holder: LockRequest.ID, hasSuccessor: Bool, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) -> Turn {
        guard let cohort = cohorts.removeValue(forKey: holder) else { return Turn() }
        let streak = cohort.streak
        // A single holder does not count as a streak, however long it held the names.
        let isOver = (streak.handOffs > 0 || streak.isContinued) && isSpent(streak, at: now)
        var next = Turn(streak: isOver ? nil : streak, followsHolder: true)
        guard mayPause else { return next }
        if isOver, isContended(names) || lastPause.map({ now - $0 >= Self.pauseInterval }) ?? true {
            lastPause = now
            timeSinceLongPause += now - streak.began
            if timeSinceLongPause >= Self.longPauseInterval {
                timeSinceLongPause = .zero
                next.pausesUntil = now + .milliseconds(Int64.random(in: Self.longPause, using: &generator))
            } else {
                next.pausesUntil = now + pause(after: cohort, using: &generator)
            }
        } else if !hasSuccessor, now - streak.began >= Self.shortestTurn, contention.givesWay(names) {
            // A returning task needs as many round trips as another process, so letting it go first saves nothing.
            next = Turn(pausesUntil: now + pause(after: cohort, using: &generator))
        }
        if !hasSuccessor { releases.released(names, next: next, at: now) }
        return next
    }

    /// Other processes hear of the release after half a round trip; their request takes another half.
    private func pause(after cohort: Cohort, using generator: inout some RandomNumberGenerator) -> Duration {
        min(cohort.latency * 2, Self.longestRoundTrips) + .microseconds(Int64.random(in: Self.pause, using: &generator))
    }
}
