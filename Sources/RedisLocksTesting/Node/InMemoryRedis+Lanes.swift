import RedisLocks

/// The tokens that a Redlock node has accepted. Redis keeps them in a sorted set with one member for each lane.
///
/// All lanes start at the same token and few are ever raised, so only the raised ones are stored here.
package struct Lanes: Sendable, Equatable {
    /// The prefix of the members' names, which is one half of the run_id's first 32 digits.
    package var process: [UInt8]
    package var first: Int64
    package private(set) var raised: [Int: Int64] = [:]

    package init(process: [UInt8], first: Int64) {
        self.process = process
        self.first = first
    }

    /// Returns the prefix that clients use for this server process, which depends on whether the restart guard is on.
    package static func process(_ runID: [UInt8], isGuarded: Bool) -> [UInt8] {
        Array(runID.dropFirst(isGuarded ? 0 : 16).prefix(16))
    }

    func isOf(_ runID: [UInt8]) -> Bool {
        [true, false].contains { process == Self.process(runID, isGuarded: $0) }
    }

    package subscript(lane: Int) -> Int64 {
        get { raised[lane] ?? first }
        set { raised[lane] = newValue }
    }

    /// The greatest token in any lane.
    package var last: Int64 { max(first, raised.values.max() ?? 0) }
}

/// Fencing tokens on a Redlock node.
extension InMemoryRedis {
    var lanesKey: [UInt8] { Array(keyspace.lanesKey.utf8) }

    package func lanes(at now: WallTime) throws(ScriptError) -> Lanes? {
        switch entry(lanesKey, at: now)?.value {
        case .lanes(let lanes): return lanes
        case nil: return nil
        case .string, .hash, .stream, .queue, .waiters: throw .wrongType
        }
    }

    /// Proposes the request's token to the lanes of `names`, as ACQUIRE does.
    ///
    /// - Returns: `nil` if the token is accepted, or else the greatest token in those lanes.
    mutating func propose(
        _ request: AcquireRequest, lanesOf names: [LockName], runID: [UInt8], at now: WallTime
    ) throws(ScriptError) -> Int64? {
        let kept = try lanes(at: now)
        var process = Lanes.process(runID, isGuarded: true)
        if request.restartRule == .off, kept?.process != process { process = Lanes.process(runID, isGuarded: false) }
        let lag = min(request.restartRule.argument, 1000) * 1000
        var lanes = Lanes(process: process, first: max(now.microseconds - lag, kept?.first ?? 0))
        if let kept, kept.process == process {
            lanes = kept
        } else {
            for (lane, token) in kept?.raised ?? [:] where token > lanes.first { lanes[lane] = token }
        }
        let last = names.map { lanes[$0.lane] }.max() ?? lanes[0]
        let isAccepted = Self.accepts(request, behind: last)
        if isAccepted { for name in names { lanes[name.lane] = request.top } }
        set(lanesKey, to: Entry(.lanes(lanes)))
        return isAccepted ? nil : last
    }

    private static func accepts(_ request: AcquireRequest, behind last: Int64) -> Bool {
        request.top - request.block >= last
    }
}
