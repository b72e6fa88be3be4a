import Reactor

/// Decides from the Sentinels' polls which master a client follows. It has no sockets and no clock.
///
/// A later epoch wins at once. An equal or earlier one needs a majority of the URL's hosts, because epochs restart when
/// Sentinels are set up anew, but a stray or outdated Sentinel must not lead the client away from its leases.
struct SentinelArbiter {
    enum Action: Equatable {
        /// Another server is the master now, so all connections must move.
        case reconnect
        /// One Sentinel has named another master, and further polls must confirm that.
        case pollAgain
    }

    /// A poll, with what the client knew when it began.
    struct Round {
        var poll: SentinelPoll
        fileprivate let number: Int
        fileprivate let hadMaster: Bool
        fileprivate let trouble: Trouble?
    }

    fileprivate struct Trouble {
        let endpoint: RedisURL.Endpoint
        /// If this is false, the master lacks its replicas.
        let isUnreachable: Bool
    }

    /// The polls in a row whose only Sentinel has named another master.
    private struct Streak {
        let challenger: SentinelReport
        let start: Instant
        var rounds: Set<Int> = []
    }

    /// How long to wait for the other Sentinels after the first report. Later responses still count.
    private static let grace: Duration = .milliseconds(50)
    /// The same for a client without a master, while the others could outvote those that have responded.
    private static let firstGrace: Duration = .milliseconds(250)
    /// Behind a balancer, so many polls over so long a time have most likely reached each Sentinel.
    static let streakTime: Duration = .seconds(10)
    private static let streakLength: Int = 10

    private(set) var master: SentinelReport?
    /// Whether a majority of the hosts has named the present master.
    private(set) var isConfirmed: Bool = false
    private(set) var disagreement = SentinelDisagreement()

    private let hostCount: Int
    private var roundCount: Int = 0
    /// The latest round that has chosen or confirmed the master. The responses to an earlier one may be outdated.
    private var decidingRound: Int = 0
    private var streak: Streak?
    /// Applies to the next round.
    private var trouble: Trouble?
    /// The latest round at the time when a handshake was cut; `nil` if none was cut since the last connection.
    private var roundOfCut: Int?

    init(hostCount: Int) {
        self.hostCount = hostCount
    }

    // MARK: What the connections have seen

    mutating func connected(to endpoint: RedisURL.Endpoint) {
        guard endpoint == master?.endpoint else { return }
        roundOfCut = nil
        if trouble?.isUnreachable == true { trouble = nil }
    }

    /// - Parameter wasCut: whether the connection was accepted, and then lost. That may happen to a healthy master, but
    ///   if it repeats, a proxy stands before a dead one.
    mutating func failedToConnect(to endpoint: RedisURL.Endpoint, wasCut: Bool) {
        guard endpoint == master?.endpoint else { return }
        // Each attempt begins with a poll, so handshakes that were cut together have the same round.
        let isRepeated: Bool = roundOfCut.map { $0 < roundCount } ?? false
        if !wasCut || isRepeated { trouble = Trouble(endpoint: endpoint, isUnreachable: true) }
        roundOfCut = roundOfCut ?? roundCount
    }

    mutating func masterLacksReplicas() {
        trouble = master.map { Trouble(endpoint: $0.endpoint, isUnreachable: false) }
    }

    // MARK: Polls

    mutating func beginRound() -> Round {
        roundCount += 1
        let poll = SentinelPoll(hostCount: hostCount)
        return Round(poll: poll, number: roundCount, hadMaster: master != nil, trouble: trouble.take())
    }

    /// When to judge a poll that is not complete; `nil` while it has no report.
    func deadline(of poll: SentinelPoll) -> Instant? {
        guard let start = poll.firstReportTime else { return nil }
        guard master == nil, poll.isUndecided else { return start + Self.grace }
        return start + Self.firstGrace
    }

    /// Call this when the poll is complete or its deadline has come, and again for each later response.
    mutating func judge(_ round: Round, at now: Instant) -> [Action] {
        let former: SentinelReport? = master
        let actions: [Action] = decide(round, at: now)
        if let master, round.poll.hasMajority(for: master, against: master) { isConfirmed = true }
        disagreement.record(round.poll, master: master, former: former, at: now)
        return actions
    }

    private mutating func decide(_ round: Round, at now: Instant) -> [Action] {
        let poll: SentinelPoll = round.poll
        // A late response to the round that has found the first master counts as if it had come in time.
        let isFirstChoice: Bool = !round.hadMaster && round.number == decidingRound
        let present: SentinelReport? = isFirstChoice ? nil : master
        guard let winner = poll.winner(keeping: present) else { return abstain(from: round) }
        guard let present else { return follow(winner, of: round) }

        let hasFailedOver = winner.epoch > present.epoch
        if hasFailedOver { return follow(winner, of: round) }

        let isRoundOutdated = round.number < decidingRound
        if isRoundOutdated { return [] }

        let hasMajority = poll.hasMajority(for: winner, against: present)
        if winner.epoch == present.epoch, let sameMaster = report(of: present, beside: winner, in: round) {
            return keep(sameMaster, of: round, hasMajority: hasMajority)
        }
        guard hasMajority else { return abstain(from: round) }

        let hasSeveralWitnesses = poll.sentinelCount(naming: winner) > 1
        if hasSeveralWitnesses { return follow(winner, of: round) }

        let isMasterInTrouble = round.trouble?.endpoint == present.endpoint
        if isMasterInTrouble { return follow(winner, of: round) }

        return extendStreak(of: winner, by: round, at: now)
    }

    private mutating func keep(_ sameMaster: SentinelReport, of round: Round, hasMajority: Bool) -> [Action] {
        master = sameMaster
        streak = nil
        if hasMajority { decidingRound = round.number }
        return []
    }

    private mutating func abstain(from round: Round) -> [Action] {
        if round.poll.isComplete { streak = nil }
        return []
    }

    private mutating func extendStreak(of challenger: SentinelReport, by round: Round, at now: Instant) -> [Action] {
        var next = Streak(challenger: challenger, start: now)
        if let streak, streak.challenger.namesSameMaster(as: challenger) { next = streak }
        next.rounds.insert(round.number)
        streak = next
        guard next.rounds.count >= Self.streakLength, now - next.start >= Self.streakTime else { return [.pollAgain] }
        return follow(challenger, of: round)
    }

    private mutating func follow(_ winner: SentinelReport, of round: Round) -> [Action] {
        decidingRound = max(decidingRound, round.number)
        streak = nil
        let former: SentinelReport? = master
        if let former, let same = report(of: former, beside: winner, in: round) {
            master = same
            return []
        }
        master = winner
        isConfirmed = false
        roundOfCut = nil
        return former == nil ? [] : [.reconnect]
    }

    /// If the winner is the present master, returns the report whose address to use. That address changes only if it fails.
    private func report(of present: SentinelReport, beside winner: SentinelReport, in round: Round) -> SentinelReport? {
        let aliases: [SentinelReport] = round.poll.reports
            .filter { $0.epoch == winner.epoch && $0.namesSameMaster(as: winner) }
            .sorted { $0.endpoint.location < $1.endpoint.location }
        guard aliases.contains(where: present.namesSameMaster) else { return nil }
        guard let trouble = round.trouble, trouble.isUnreachable, trouble.endpoint == present.endpoint else {
            return aliases.first { $0.endpoint == present.endpoint } ?? present
        }
        return aliases.first { $0.endpoint.location > present.endpoint.location } ?? aliases.first
    }
}
