import RedisLocks
import TestSupport
import Testing

/// Separate clients compete for one name. To the nodes, they look like separate processes.
@Suite("Competing clients on a quorum of real servers", .timeLimit(.minutes(5)))
struct QuorumRivalTests {
    private func withRivals(
        _ configuration: RedisLocks.Configuration = .patient,
        _ body: (RedisTestQuorum, [RedisLocks]) async throws -> Void
    ) async throws {
        try await withNodes(configuration: configuration) { quorum, first in
            try await quorum.withReadyClient(configuration) { second in
                try await quorum.withReadyClient(configuration) { third in
                    try await body(quorum, [first, second, third])
                }
            }
        }
    }

    @Test("With one node down, competing clients do not wait for it while each of them holds another node")
    func minorityDown() async throws {
        // Each client waits for one timeout, once, for the node that is down.
        let configuration = RedisLocks.Configuration.fourSecondsPerRequest.with { $0.wait = .patient }
        try await withRivals(configuration) { quorum, rivals in
            try await quorum.pause([2])
            let tokens = try await withThrowingTaskGroup(of: Set<Int64>.self) { group in
                for rival in rivals {
                    group.addTask {
                        var tokens: Set<Int64> = []
                        for _ in 0..<50 { tokens.insert(try await rival.withLock("job") { $0.fencingToken }) }
                        return tokens
                    }
                }
                return try await group.reduce(into: Set<Int64>()) { $0.formUnion($1) }
            }
            #expect(tokens.count == 150)
            try await quorum.resume([2])
        }
    }

    @Test("Of several clients that ask at one instant and may not wait, exactly one gets the lock")
    func simultaneousStart() async throws {
        try await withRivals { quorum, rivals in
            for round in 0..<20 {
                let leases = try await withThrowingTaskGroup(of: Lease?.self) { group in
                    for rival in rivals {
                        group.addTask { try await rival.acquireIfAvailable("job:\(round)") }
                    }
                    return try await group.reduce(into: [Lease]()) { if let lease = $1 { $0.append(lease) } }
                }
                #expect(leases.count == 1, "round \(round)")
                for lease in leases { try await lease.release() }
            }
        }
    }
}
