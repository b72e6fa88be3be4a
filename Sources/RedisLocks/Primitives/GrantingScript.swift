import CRedisLocksFiles
import Hiredis
import Reactor

/// The operations that can grant a lock. Each has one script for each topology, with only the parts that it needs.
enum GrantingScript: Int, CaseIterable {
    case acquire
    case acquireBatch
    case acquireWaiting
    case resume
    case ticketTake

    struct Topology {
        /// Whether the client proposes the tokens, as it does under Redlock.
        var hasLanes: Bool
        var hasQuarantine: Bool
        /// Whether the failover guard is on.
        var hasTerm: Bool

        fileprivate static let count: Int = 8

        fileprivate var index: Int { (hasLanes ? 1 : 0) + (hasQuarantine ? 2 : 0) + (hasTerm ? 4 : 0) }

        fileprivate var parts: Set<ScriptPart> {
            var parts: Set<ScriptPart> = [.replies, .restartGuard, hasLanes ? .lanes : .sequence]
            if hasQuarantine { parts.insert(.quarantine) }
            if hasTerm { parts.insert(.term) }
            return parts
        }
    }

    /// A script is joined and hashed when it is first needed, because a client uses only a few.
    private static let joined: OutlinedMutex<[RedisScript?]> = OutlinedMutex(
        Array(repeating: nil, count: allCases.count * Topology.count))

    func script(for topology: Topology) -> RedisScript {
        let index: Int = rawValue * Topology.count + topology.index
        return Self.joined.withLock { scripts in
            if let script = scripts[index] { return script }
            let script = RedisScript(source: source(with: topology.parts))
            scripts[index] = script
            return script
        }
    }

    private func source(with parts: Set<ScriptPart>) -> String {
        switch self {
        case .acquire: ScriptPart.join(parts.union([.names]), entry: redis_locks_lua_acquire)
        case .acquireBatch: ScriptPart.join(parts.union([.names]), entry: redis_locks_lua_acquire_batch)
        case .acquireWaiting:
            ScriptPart.join(parts.union([.names, .waiters, .claims]), entry: redis_locks_lua_acquire_waiting)
        case .resume: ScriptPart.join(parts, entry: redis_locks_lua_resume)
        case .ticketTake:
            ScriptPart.join(
                parts.union([.names, .tickets, .queue, .admission, .joining, .taking]),
                entry: redis_locks_lua_ticket_take)
        }
    }
}

extension GrantingScript.Topology {
    /// The topology of a node's usual requests, whose scripts it loads in advance.
    init(_ identity: NodeIdentity, configuration: RedisLocks.Configuration, isGuarded: Bool) {
        let quarantine: Duration? = configuration.guardTime(nodes: identity.isAlone ? 1 : 2)
        self.init(hasLanes: !identity.isAlone, hasQuarantine: quarantine != nil, hasTerm: isGuarded)
    }
}
