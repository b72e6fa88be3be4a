@_exported import SuiteSupport
import Synchronization
import TestSupport

@testable import Hiredis
@testable import RedisLocks

/// Records that an event has happened.
final class Flag: Sendable {
    private let value = Mutex(false)

    func set() { value.withLock { $0 = true } }
    var isSet: Bool { value.withLock { $0 } }
}

/// Records the holders of a lock in order, and counts how often they overlapped.
final class VisitLog: Sendable {
    private struct Fields {
        var inside = 0
        var overlaps = 0
        var tokens: [Int64] = []
    }

    private let fields = Mutex(Fields())

    func enter(_ token: Int64) {
        fields.withLock { fields in
            fields.inside += 1
            if fields.inside > 1 { fields.overlaps += 1 }
            fields.tokens.append(token)
        }
    }

    func leave() { fields.withLock { $0.inside -= 1 } }
    var overlaps: Int { fields.withLock { $0.overlaps } }
    /// The tokens in the order of entering.
    var tokens: [Int64] { fields.withLock { $0.tokens } }
}

/// Waits for the next renewal, skipping any early warning. Returns `false` if the lease ends first.
func isRenewed(_ events: AsyncStream<LeaseEvent>) async -> Bool {
    for await event in events {
        if case .renewed = event { return true }
    }
    return false
}

extension RedisLocks.Configuration {
    static func under(_ prefix: String) -> RedisLocks.Configuration { patient.with { $0.keyPrefix = prefix } }

    /// For tests in which a request must time out. If the machine stalls, other requests may time out, too.
    static var fourSecondsPerRequest: RedisLocks.Configuration { patient.timingOut(after: .seconds(4)) }

    /// For tests in which one request must time out, and another must not.
    static var tenSecondsPerRequest: RedisLocks.Configuration { patient.timingOut(after: .seconds(10)) }

    /// For tests in real time that wait for one of the library's fixed timers.
    var withDefaultTimers: RedisLocks.Configuration { with { $0.fixedTimers = FixedTimers() } }

    /// For tests that end with a request that will never be answered, for which a shutdown should not wait.
    var closingSoon: RedisLocks.Configuration { with { $0.fixedTimers.closingTimeout = .milliseconds(100) } }
}

extension RedisLocks {
    /// Connects, and waits until every node has finished its handshake and told its time. `connect()` alone is content
    /// with a majority.
    func connectToAllNodes() async throws {
        try await connect()
        try await waitUntil("all nodes answer") { try await ping(Array(client.quorum.nodes)) }
    }

    /// Returns whether all these nodes have answered. If so, the client has also read their earlier replies.
    func ping(_ nodes: [Int]) async throws -> Bool {
        let limit = client.configuration.connectTimeout
        let answers = try await NodePoll(client: client).ask(.ping, of: nodes, within: limit)
        return answers.responses.allSatisfy { $0 == NodeResponse.reply(.pong) }
    }

    /// Waits until this many tasks wait for exclusive locks, and none of them will send a request before it is notified.
    ///
    /// After you change a key, first wait until the server shows that the client has been notified.
    func waitUntilParked(_ count: Int = 1) async throws {
        try await waitUntil("\(count) waiters are parked") { await engine.parkedCount == count }
    }

    /// Waits for the lock again and again, each time for `patience`.
    func acquire(_ name: String, eachTimeFor patience: Duration) async throws -> Lease {
        while true {
            do {
                return try await acquire(name, wait: .upTo(patience))
            } catch {
                guard error.code == .waitTimedOut else { throw error }
            }
        }
    }
}

extension LockEngine {
    /// How many waiters rely on a notification, or stand in line behind another task.
    fileprivate var parkedCount: Int {
        (session?.waiters.machines ?? []).count { machine in
            if case .parked = machine.state { true } else { machine.state == .queued }
        }
    }

    /// How many nodes have client tracking set up for this name.
    func trackingNodeCount(for name: String) throws -> Int {
        try session?.context.nodes.watching([LockName(name)]).count ?? 0
    }

    /// How many socket writes the current connections have made.
    var writeCount: Int {
        (session?.context.nodes.nodes ?? []).reduce(0) { count, node in
            let layers = sequence(first: node) { ($0 as? any NodeDecorator)?.node }
            return count + (layers.compactMap { ($0 as? RedisLockNode)?.connection.link?.writeCount }.first ?? 0)
        }
    }
}
