import HistoryChecking
import TestSupport

/// Repeatedly makes real Sentinels replace the master.
///
/// Replicas and Sentinels connect as the default user, and the workers as another user. So a master can be cut off from
/// its replicas and Sentinels while it keeps serving the workers.
struct Failovers: TopologyFaults {
    private enum Fault: String, CaseIterable {
        case killed = "masters killed"
        case isolated = "masters isolated"
        case stalled = "masters stalled"
        case lagging = "masters killed with a lagging successor"
    }

    private let group: RedisTestGroup
    private var generator: SeededGenerator
    private var deck: [Fault] = []
    private var spans: [ClosedRange<Int64>] = []

    private static let password = "servers"

    static var options: RedisTestGroup.Options {
        var options = RedisTestGroup.Options(sentinels: 3)
        // Well below the ttl, so that leases outlive their master.
        options.downAfter = .seconds(1)
        options.server.password = password
        options.server.users = ["worker on >workers ~* &* +@all"]
        return options
    }

    init(_ group: RedisTestGroup, seed: UInt64) {
        self.group = group
        generator = SeededGenerator(seed: seed)
    }

    var url: String { "redis+sentinel://worker:workers@\(group.sentinelAddresses)/\(group.options.service)" }
    var required: Set<String> { Set(Fault.allCases.map(\.rawValue)) }

    func problems(in report: TopologyReport) -> [String] {
        spans.allSatisfy { report.leases(during: $0).isEmpty } ? ["No lease was held during any failover."] : []
    }

    mutating func strike(_ workers: [SupervisedProcess]) async throws -> String {
        if deck.isEmpty { deck = Fault.allCases.shuffled(using: &generator) }
        let fault = deck.removeLast()
        let master = try await group.settledMaster()
        try await pause(500...1500)
        // A paused holder does not learn of the new master, and treats its lease as valid until the deadline.
        let stopped = workers.shuffled(using: &generator).prefix(workers.count / 2)
        let began = HistoryClock.system.now
        try await begin(fault, at: master, stopping: stopped)
        try await waitUntil("the Sentinels name another master") { group.namedMaster.map { $0 !== master } ?? false }
        spans.append(began...HistoryClock.system.now)
        try await pause(200...800)
        for worker in stopped { try worker.resume() }
        // The guard assumes that no replica returns to a deposed master.
        try await waitUntil("the other replica follows the new master") { group.followers(of: group.namedMaster) > 0 }
        try await mend(fault, at: master)
        return fault.rawValue
    }

    private mutating func begin(
        _ fault: Fault, at master: RedisTestServer, stopping workers: ArraySlice<SupervisedProcess>
    ) async throws {
        switch fault {
        case .killed: try master.kill()
        case .stalled: try master.pause()
        case .isolated:
            try admitDefaultUser(false, to: master)
            try await pause(100...800)
        case .lagging:
            let replica = group.servers.filter { $0 !== master }[Int.random(in: 0...1, using: &generator)]
            try replica.command("CONFIG", "SET", "replica-priority", "1", "masterauth", "wrong")
            try replica.command("CLIENT", "KILL", "TYPE", "master")
            try await pause(600...1200)
            for worker in workers { try await worker.pause() }
            try master.kill()
            try replica.command("CONFIG", "SET", "masterauth", Self.password)
            return
        }
        for worker in workers { try await worker.pause() }
    }

    private func mend(_ fault: Fault, at former: RedisTestServer) async throws {
        switch fault {
        case .stalled: try former.resume()
        case .isolated: try admitDefaultUser(true, to: former)
        case .killed, .lagging: try await RedisTestServer.blocking { try former.restart() }
        }
        _ = try await group.settledMaster()
        for server in group.servers where fault == .lagging {
            try server.command("CONFIG", "SET", "replica-priority", "100")
            try server.command("CONFIG", "REWRITE")
        }
    }

    /// Closes the user's connections in both cases, because a Sentinel authenticates only when it connects.
    private func admitDefaultUser(_ isAdmitted: Bool, to server: RedisTestServer) throws {
        try server.command("ACL", "SETUSER", "default", isAdmitted ? "on" : "off")
        try server.command("CLIENT", "KILL", "USER", "default")
    }

    private mutating func pause(_ milliseconds: ClosedRange<Int>) async throws {
        let duration = Duration.milliseconds(Int.random(in: milliseconds, using: &generator))
        try await Task.sleep(for: duration)  // sleep: how long a fault lasts
    }
}
