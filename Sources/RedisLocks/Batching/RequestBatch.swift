import Hiredis
import Reactor

/// Acquires, or releases, that share one script call. The Lua files say what its arguments mean.
struct RequestBatch {
    /// What all members of a batch have in common.
    enum Kind: Equatable {
        case release
        case acquire(ttl: Int64, rule: RestartRule, process: Int?, isDurable: Bool, hasLanes: Bool, term: Term?)
    }

    final class Member {
        let request: NodeRequest
        let deadline: Instant
        let completion: MasterNode.Completion
        let kind: Kind
        let name: LockName
        fileprivate let owner: OwnerID
        fileprivate let top: Int64

        /// `nil` unless the request is an untracked acquire or a release of a plain lock, for one name and one token.
        init?(_ request: NodeRequest, deadline: Instant, completion: @escaping MasterNode.Completion) {
            switch request {
            case .acquire(let acquire):
                guard case .exclusive = acquire.kind, acquire.names.count == 1, acquire.block == 1, !acquire.isTracked,
                    acquire.claim == nil, acquire.handle == nil
                else { return nil }
                kind = .acquire(
                    ttl: acquire.ttl, rule: acquire.restartRule, process: acquire.checkedProcess,
                    isDurable: acquire.isDurable,
                    hasLanes: acquire.top > 0, term: acquire.term)
                name = acquire.names[0]
                owner = acquire.owner
                top = acquire.top
            case .release(let names, let owner, .exclusive) where names.count == 1:
                kind = .release
                name = names[0]
                self.owner = owner
                top = 0
            default: return nil
            }
            self.request = request
            self.deadline = deadline
            self.completion = completion
        }
    }

    /// Small enough that the client prepares one batch while the server runs another, and that a script takes under 1 ms.
    static let capacity: Int = 32

    private static let release: RedisScript = RedisScript(source: LockScripts.releaseBatch)

    static func scripts(for topology: GrantingScript.Topology) -> [RedisScript] {
        [GrantingScript.acquireBatch.script(for: topology), release]
    }

    let kind: Kind
    private(set) var members: [Member]
    /// The earliest of the members' deadlines.
    private(set) var deadline: Instant
    /// Only requests with nearly the same deadline join, so that none loses much of its time to another.
    private let deadlines: ClosedRange<Instant>

    init(_ first: Member, at now: Instant) {
        let tolerance = Duration(nanoseconds: max(first.deadline.nanoseconds(since: now), 0) / 16)
        kind = first.kind
        members = []
        members.reserveCapacity(Self.capacity)
        members.append(first)
        deadline = first.deadline
        deadlines = first.deadline - tolerance...first.deadline + tolerance
    }

    var isFull: Bool { members.count == Self.capacity }

    /// Whether the members were meant for this server process.
    func isFor(process: Int) -> Bool {
        guard case .acquire(_, _, let checked?, _, _, _) = kind else { return true }
        return checked == process
    }

    func admits(_ member: Member) -> Bool { member.kind == kind && deadlines.contains(member.deadline) }

    func contains(_ name: LockName) -> Bool { members.contains { $0.name == name } }

    mutating func add(_ member: Member) {
        members.append(member)
        deadline = min(deadline, member.deadline)
    }

    // MARK: On the wire

    func call(runID: String, in keyspace: Keyspace) -> RedisScriptCall {
        guard case .acquire(let ttl, let rule, _, let isDurable, let hasLanes, let term) = kind else {
            return RedisScriptCall(Self.release, keys: members.count) { [members] command in
                for member in members { command.append(bytes: member.name.bytes) }
                for member in members { command.append(bytes: member.owner.bytes) }
            }
        }
        let topology = GrantingScript.Topology(
            hasLanes: hasLanes, hasQuarantine: rule.quarantine > 0, hasTerm: term != nil)
        return RedisScriptCall(GrantingScript.acquireBatch.script(for: topology), keys: members.count + 2) {
            [members] command in
            for member in members { command.append(bytes: member.name.bytes) }
            let tokens = hasLanes ? keyspace.lanesKey : keyspace.sequenceKey
            command.append(tokens)
            // Without the restart guard, a user needs no permission for the boot record.
            command.append(rule.usesBootRecord ? keyspace.bootKey : tokens)
            command.append(ttl)
            command.append(optional: rule.knownPause)
            command.append(rule.quarantine)
            command.append(runID)
            command.append(flag: isDurable)
            command.append(term?.id ?? "")
            command.append(optional: term?.pauseEnd)
            for member in members { command.append(bytes: member.owner.bytes) }
            guard hasLanes else { return }
            for member in members { command.append(member.top) }
            let process: Substring.UTF8View = Keyspace.laneProcess(runID: runID, isGuarded: topology.hasQuarantine)
            for member in members { command.append(lane: member.name.lane, of: process) }
        }
    }

    /// One response for each member; `nil` for a member that has met an error, and must be sent alone.
    func responses(in reply: RedisValue) -> [NodeResponse?] {
        if let results = reply.array?.first?.array, results.count == members.count {
            return results.map { $0.isNull ? nil : decode($0).map(NodeResponse.reply) ?? .failure(.nonsense) }
        }
        let shared: NodeResponse =
            switch ScriptReply.acquire(reply) {
            case .quarantined(let remaining) where kind != .release: .reply(.quarantined(remaining: remaining))
            case .otherTerm where kind != .release: .reply(.otherTerm)
            default: .failure(.nonsense)
            }
        return Array(repeating: shared, count: members.count)
    }

    private func decode(_ result: RedisValue) -> NodeReply? {
        if case .release = kind { return ScriptReply.release(result) }
        guard case .integer(let token) = result else { return ScriptReply.acquire(result) }
        return (1...LockScripts.greatestToken).contains(token) ? .granted(top: token) : nil
    }
}
