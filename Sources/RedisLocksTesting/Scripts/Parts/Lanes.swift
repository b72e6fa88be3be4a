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

/// The model of `Parts/lanes.lua`.
extension InMemoryRedis {
    var lanesKey: [UInt8] { Array(keyspace.lanesKey.utf8) }

    package func lanes(at now: WallTime) throws(ScriptError) -> Lanes? {
        switch entry(lanesKey, at: now)?.value {
        case .lanes(let lanes): return lanes
        case nil: return nil
        case .string, .hash, .stream, .queue, .waiters: throw .wrongType
        }
    }

    mutating func issueTokens(proposedBy request: AcquireRequest, lanesOf names: [LockName], at now: WallTime)
        throws(ScriptError) -> NodeReply
    {
        guard request.top <= LockScripts.greatestToken else { throw .exhausted }
        let quarantine: Int64 = request.restartRule.quarantine
        let kept: Lanes? = try lanes(at: now)
        var process: [UInt8] = Lanes.process(runID, isGuarded: true)
        if quarantine == 0, kept?.process != process { process = Lanes.process(runID, isGuarded: false) }
        var lanes: Lanes
        if let kept, kept.process == process {
            lanes = kept
        } else {
            lanes = Self.createLanes(
                after: kept, process: process, floor: now.microseconds - min(quarantine, 1000) * 1000)
        }
        let last: Int64 = names.map { lanes[$0.lane] }.max() ?? lanes[0]
        let isAccepted: Bool = Self.accepts(request, behind: last)
        if isAccepted { for name in names { lanes[name.lane] = request.top } }
        set(lanesKey, to: Entry(.lanes(lanes)))
        return isAccepted ? .granted(top: request.top) : .passed(top: last)
    }

    private static func createLanes(after old: Lanes?, process: [UInt8], floor: Int64) -> Lanes {
        var lanes = Lanes(process: process, first: max(floor, old?.first ?? 0))
        for (lane, token) in old?.raised ?? [:] where token > lanes.first { lanes[lane] = token }
        return lanes
    }

    private static func accepts(_ request: AcquireRequest, behind last: Int64) -> Bool {
        request.top - request.block >= last
    }
}
