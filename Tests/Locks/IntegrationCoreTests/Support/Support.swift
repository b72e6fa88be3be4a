@_exported import SuiteSupport
import Synchronization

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

    /// For tests in which a request must time out.
    static var fourSecondsPerRequest: RedisLocks.Configuration {
        var configuration = RedisLocks.Configuration.patient
        configuration.nodeTimeout = .seconds(4)
        return configuration
    }
}

extension RedisLocks {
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
    /// How many nodes have client tracking set up for this name.
    func trackingNodeCount(for name: String) throws -> Int {
        try session?.context.nodes.watching([LockName(name)]).count ?? 0
    }

    /// How many socket writes the current connections have made.
    var writeCount: Int {
        (session?.context.nodes.nodes ?? []).reduce(0) {
            $0 + (((($1 as? RestartAwareNode)?.node ?? $1) as? RedisLockNode)?.connection.link?.writeCount ?? 0)
        }
    }
}
