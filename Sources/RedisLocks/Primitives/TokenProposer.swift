import Reactor

/// The fencing tokens that this client proposes to several nodes: the time in microseconds at which they will read them, or more where
/// they have seen more.
///
/// A node accepts only greater tokens than all before in the same lane. So what is proposed decides how often a client has to ask
/// again, and nothing else.
package struct TokenProposer {
    /// This client's last token.
    private var last: Int64 = 0
    /// Lanes that are ahead of the time, because somebody's clock is, or has raised them.
    private var ahead: [Int: Int64] = [:]
    /// How long answers take, by the fastest of late.
    private(set) var travel = Duration.zero

    package init() {}

    mutating func answered(after latency: Duration) {
        travel = travel == .zero ? latency : min(latency, travel + travel / 16)
    }

    /// The last token of a new block.
    ///
    /// - Parameters:
    ///   - time: what the nodes' clocks show now, in microseconds; `nil` while it is unknown.
    ///   - lead: by how much the block is to be ahead of them, because others were faster in the names' lanes.
    ///   - covered: how far this client's own count may be ahead of them: see ``LockTimes/coveredLead``.
    package mutating func next(
        _ block: Int64, for names: [LockName], at time: Int64?, lead: Duration = .zero, covered: Duration? = nil
    ) -> Int64 {
        if let time, let covered { last = min(last, time + covered.inMicroseconds) }
        let time = time ?? 0
        last = max(last, time + travel.inMicroseconds) + block
        var top = max(last, time + lead.inMicroseconds + block)
        guard top > last || !ahead.isEmpty else { return last }
        for lane in names.lazy.map(\.lane) {
            guard let seen = ahead[lane] else { continue }
            if seen + block > last { top = max(top, seen + block) } else { ahead[lane] = nil }
        }
        if top > last { passed(top, names) }
        return top
    }

    /// By how much a request is to be ahead of the time: more with each round, as others may use the lane all the time, and be nearer.
    ///
    /// - Parameter took: the time of the request before.
    static func lead(inRound round: Int, took: Duration, times: LockTimes) -> Duration {
        guard round > 0 else { return .zero }
        return min(took * (1 << min(round, 8)), .milliseconds(500), times.coveredLead ?? .milliseconds(500))
    }

    /// How many tokens to leave to others, who have had `token` and will go on from it until the next request arrives.
    ///
    /// In a lane that is ahead of the time they count one by one, and a lead over the time is none over them. Room is left only by who
    /// was too late twice, and is less than the time that a request takes: so that the clocks can catch up with the lane.
    ///
    /// - Parameters:
    ///   - refusals: how often in a row others had the token.
    ///   - took: the time of the last request.
    static func room(after token: Int64, at time: Int64?, refusals: Int, took: Duration, times: LockTimes) -> Int64 {
        guard refusals > 1, let time, token > time else { return 0 }
        let (room, ahead) = (took.inMicroseconds / (refusals == 2 ? 4 : 2), token - time)
        // A lane that the restart guard covers must stay covered, however many leave room in it. One that was raised further is not.
        guard let guardTime = times.guardTime, let covered = times.coveredLead, ahead <= guardTime.inMicroseconds else {
            return room
        }
        return min(room, max(covered.inMicroseconds - ahead, 0))
    }

    /// A node has seen that token in one of the names' lanes.
    package mutating func passed(_ token: Int64, _ names: [LockName]) {
        guard token >= last else { return }
        for name in names { ahead[name.lane] = max(ahead[name.lane] ?? 0, token) }
    }
}

extension LockTimes {
    /// How far a lane may be ahead of the clocks, for a node that forgets it to be past it when it votes again; `nil` without the guard.
    var coveredLead: Duration? {
        guardTime.map { max($0 - RedisLocks.Configuration.guardBeyondLeases, .zero) }
    }
}
