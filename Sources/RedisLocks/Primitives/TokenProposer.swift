import Reactor

/// Chooses the fencing tokens that this client proposes to Redlock nodes. A token is the time, in microseconds, at
/// which the request should reach the nodes, or a greater number if they have already seen greater tokens.
///
/// A node accepts a token only if it exceeds all earlier ones in its lane. So the choice affects only how often a
/// client has to retry.
package struct TokenProposer {
    /// This client's last token.
    private var last: Int64 = 0
    /// The greatest known token of each lane that is ahead of the time, because of a fast clock or raised tokens.
    private var ahead: [Int: Int64] = [:]
    /// The estimated latency, based on the fastest recent replies.
    private(set) var travel = Duration.zero

    package init() {}

    mutating func answered(after latency: Duration) {
        travel = travel == .zero ? latency : min(latency, travel + travel / 16)
    }

    /// The last token of a new block.
    ///
    /// - Parameters:
    ///   - time: what the nodes' clocks show now, in microseconds; `nil` while it is unknown.
    ///   - lead: how far the block should be ahead of those clocks, because other clients got to the lanes first.
    ///   - covered: how far this client's counter may be ahead of those clocks: see ``LockTimes/coveredLead``.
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

    /// How far ahead of the time to propose tokens. The lead grows with each round, because other clients may use the
    /// lane constantly and be closer to the nodes.
    ///
    /// - Parameter took: how long the previous request took.
    static func lead(inRound round: Int, took: Duration, times: LockTimes) -> Duration {
        guard round > 0 else { return .zero }
        return min(took * (1 << min(round, 8)), .milliseconds(500), times.coveredLead ?? .milliseconds(500))
    }

    /// How many tokens to skip after `token`, because other clients will use them before our next request arrives.
    ///
    /// In a lane that is ahead of the time, clients count up one by one, so a lead over the time does not overtake
    /// them. A client skips tokens only after two refusals, and skips fewer than a request takes microseconds, so that
    /// the clocks can catch up with the lane.
    ///
    /// - Parameters:
    ///   - refusals: how many consecutive proposals were refused.
    ///   - took: how long the previous request took.
    static func room(after token: Int64, at time: Int64?, refusals: Int, took: Duration, times: LockTimes) -> Int64 {
        guard refusals > 1, let time, token > time else { return 0 }
        let room = took.inMicroseconds / (refusals == 2 ? 4 : 2)
        let ahead = token - time
        // A lane that the restart guard covers must stay covered, however many clients skip tokens in it. A lane that
        // was raised beyond the guard time is not covered anyway.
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
    /// How far a lane may be ahead of the clocks, such that a node that loses the lane finds its clock past the lost
    /// tokens when its quarantine ends; `nil` without the restart guard.
    var coveredLead: Duration? {
        guardTime.map { max($0 - RedisLocks.Configuration.guardBeyondLeases, .zero) }
    }
}
