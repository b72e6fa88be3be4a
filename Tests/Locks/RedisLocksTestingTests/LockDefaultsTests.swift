import RedisLocks
import RedisLocksTesting
import Testing

@Suite("What locks do with default settings", .timeLimit(.minutes(5)))
struct LockDefaultsTests {
    @Test("`withFence` does not repeat a refused body, and the next call gets a token that fits", arguments: [1, 3])
    func oneAttempt(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            var fence = Fence(seen: try await bed.locks.withFence("a") { $0 } + 3_600_000_000)
            var payouts = 0
            func pay() async throws {
                try await bed.locks.withFence("a") { token in
                    payouts += 1
                    try fence.admit(token)
                }
            }
            await #expect(throws: StaleFence.self) { try await pay() }
            #expect(payouts == 1)
            try await pay()
            #expect(payouts == 2)
        }
    }

    @Test("A living holder keeps its lock for longer than an hour")
    func longHold() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("a", ttl: .seconds(60))
            await bed.advance(by: .seconds(2 * 3600))
            #expect(lease.isValid && bed.nodes[0].isHeld("a"))
            try await lease.release()
        }
    }

    @Test("A reentrant request is logged, although its task drops the error")
    func reentrant() async throws {
        try await ServiceBed.with { bed, test in
            try await bed.locks.withLock("a") { _ in
                _ = await Task { try await bed.locks.withLock("a") { _ in } }.result
            }
            #expect(test.logged("inside its own body") == 1)
        }
    }

    @Test("A break leaves a key without an expiry, and says so", arguments: [1, 3])
    func breakLeavesRecord(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            for node in bed.nodes { node.hold("user:7", for: nil) }
            let error = await #expect(throws: LockError.self) { try await bed.locks.breakLock("user:7") }
            #expect(error?.code == .misconfigured && error?.message.contains("has no expiry") == true)
            #expect(bed.nodes.allSatisfy { $0.isHeld("user:7") })
        }
    }
}
