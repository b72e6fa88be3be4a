import Hiredis
import Reactor

/// What a server says about itself when we connect, and whether it can be a lock node.
struct ServerFacts: Equatable {
    let info: ServerInfo
    /// Changes with every start of the server process.
    let runID: String
    /// The hash of the ``ServerProcess/ID``.
    let processHash: Int
    /// `standalone`, `sentinel` or `cluster`. Valkey calls this field `server_mode`.
    private let mode: String?

    init(info: ServerInfo) {
        self.info = info
        runID = info["run_id"] ?? ""
        processHash = ServerProcess.ID(runID: runID, promotion: info.promotion).hashValue
        mode = info["redis_mode"] ?? info["server_mode"]
    }

    /// The commands whose replies ``parse(_:)`` expects. A server may refuse any of them.
    static let commands =
        ["server", "memory", "persistence"].map { RedisCommand("INFO", $0) } + ServerInfo.roleCommands

    static func parse(_ replies: [RedisValue]) -> ServerFacts { ServerFacts(info: ServerInfo(replies)) }

    var version: String { info["redis_version"] ?? "" }
    /// `nil` where the server does not say.
    var hasAppendOnlyFile: Bool? { info["aof_enabled"].map { $0 != "0" } }

    /// - Parameter now: when the handshake has ended.
    func process(at now: Instant) -> ServerProcess {
        let uptime: Duration? = info["second_repl_offset"] == "-1" ? info.uptime : nil
        return ServerProcess(ServerProcess.ID(runID: runID, promotion: info.promotion), uptime: uptime, at: now)
    }

    /// In a Cluster each hash tag has its own token sequence, because a script may not use keys of different slots.
    var isCluster: Bool { mode == "cluster" }

    /// Warnings for the operator, which do not prevent the server from being used.
    ///
    /// - Parameter isGuarded: whether a guard covers restarts and failovers.
    func caveats(isGuarded: Bool) -> [String] {
        var caveats: [String] = []
        if !isGuarded, let replicas = info["connected_slaves"], replicas != "0" {
            caveats.append(
                "has replicas: after a failover two may hold a lock, unless it is the only node and `failoverGuard` is set"
            )
        }
        if hasAppendOnlyFile == false, !isGuarded {
            caveats.append("has no append-only file: after a restart, it may grant a lock that is still held")
        }
        return caveats
    }

    /// What the server hides, although a check that this client makes needs it.
    func gaps(checksEviction: Bool, checksRestarts: Bool) -> [String] {
        var gaps: [String] = []
        if checksEviction, info.eviction == .unknown {
            gaps.append(
                "does not report in INFO whether it may evict keys, including locks; make sure of "
                    + "`maxmemory-policy noeviction`")
        }
        if checksRestarts, runID.isEmpty {
            gaps.append(
                "does not report its run_id in INFO, so this client cannot notice a restart; allow INFO, or let your "
                    + "store check fencing tokens")
        }
        return gaps
    }

    /// Whether a flaw may pass without anybody changing a setting: during a failover an address may lead to a replica,
    /// which is about to become the master, or to be replaced by it.
    var mayChange: Bool { info.role == "slave" }

    /// Why this server must not be trusted with locks; `nil` when it may.
    ///
    /// - Parameter needsRunID: whether the server is a Redlock node, or is under the restart guard.
    func flaw(allowsEviction: Bool, isDurable: Bool, needsRunID: Bool) -> String? {
        if mode == "sentinel" || info.role == "sentinel" {
            return "is a Sentinel, which keeps no locks; write redis+sentinel://HOST:PORT/SERVICE to use its master"
        }
        if needsRunID && runID.isEmpty {
            return
                "does not report its run_id, which Redlock and the restart guard need to identify a server; "
                + "allow INFO, or use one node without `restartGuard = .on`"
        }
        if info.isOlder(than: 5, 0) {
            return "is Redis \(version); 5.0 or later is needed, 6.2 or later recommended"
        }
        if let role = info.role, role != "master" { return "is a \(role), not a master; connect to the master" }
        if case .possible(let settings) = info.eviction, !allowsEviction { return Self.flaw(ofEviction: settings) }
        if isDurable && hasAppendOnlyFile == false {
            return "is declared durable, but has no append-only file; set `appendonly yes` and `appendfsync always`"
        }
        return nil
    }

    static func flaw(ofEviction settings: String) -> String {
        "may evict keys (\(settings)), including locks and fencing tokens; set `maxmemory-policy noeviction`, or set "
            + "`unsafeAllowEviction` and accept that a lock may have two holders"
    }
}

/// The server's facts from the last handshake, which may write them from any thread.
final class FactsCell: Sendable {
    /// The part of the server that this client uses.
    let keyspace: Keyspace
    private let last = OutlinedMutex<ServerFacts?>(nil)

    init(_ keyspace: Keyspace) {
        self.keyspace = keyspace
    }

    func set(_ facts: ServerFacts) { last.withLock { $0 = facts } }

    /// Whether there has been a handshake.
    var isKnown: Bool { last.withLock { $0 != nil } }

    /// Empty before the first handshake.
    var facts: ServerFacts { last.withLock { $0 } ?? .parse([]) }
}
