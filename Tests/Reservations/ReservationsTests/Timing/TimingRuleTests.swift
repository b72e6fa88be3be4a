import RedisLocks
import Reservations
import Testing

@Suite("The timing rules of `locked`, one at a time", .timeLimit(.minutes(5)))
struct TimingRuleTests {
    /// Runs `body` after the first process has had a write of 800 ms, and the gap of 100 ms has just begun.
    private func withSlowProcess(
        _ body: @escaping @Sendable (_ slow: SimulatedProcess, _ healthy: SimulatedProcess) async -> Void
    ) async throws {
        try await SimulatedProcess.withFleet { fleet in
            fleet[0].set { $0.writeMilliseconds = 800 }
            await fleet[0].buy([0])
            await body(fleet[0], fleet[1])
        }
    }

    @Test("A stalled write releases its lease, and its repetition keeps the lease for long enough to finish")
    func stall() async throws {
        try await SimulatedProcess.withFleet { fleet in
            fleet[0].set { $0.writeMilliseconds = 4_000 }
            async let slow = fleet[0].buy([0])
            #expect(await fleet[1].buy([0], after: 50) < 600)
            for _ in 0..<9 { await fleet[1].buy([0], after: 1_000) }
            #expect(await slow < 13_000 && fleet[0].store.writes.value == 3)
        }
    }

    @Test("A write that is as slow as the previous one keeps its lease")
    func usualWrite() async throws {
        try await withSlowProcess { slow, healthy in
            async let _ = healthy.buy([0], after: 300)
            await slow.buy([0], after: 200)
            #expect(slow.store.writes.value == 2)
        }
    }

    @Test("A slow process leaves a gap after each write")
    func gap() async throws {
        try await withSlowProcess { slow, healthy in
            async let _ = slow.buy([0, 1])
            #expect(await healthy.buy([0], after: 50) < 50)
        }
    }

    @Test("A small batch that gets its lease in the gap releases it, and joins a later batch")
    func merging() async throws {
        try await SimulatedProcess.withFleet { fleet in
            fleet[0].set { $0.writeMilliseconds = 400 }
            fleet[1].set { $0.writeMilliseconds = 450 }
            async let _ = fleet[1].buy([1])
            async let small = fleet[0].buy([1], after: 10)
            async let _ = fleet[0].buy([0], after: 20)
            #expect(await fleet[2].buy([1], after: 100) < 450)
            #expect(await small < 1_000)
        }
    }

    @Test("A batch leaves out the cart that needs a frozen process's name, and writes the others together")
    func blockedName() async throws {
        try await SimulatedProcess.withFleet { fleet in
            fleet[0].set { $0.nextFreeze = 4_000 }
            async let _ = fleet[0].buy([0])
            async let _ = fleet[1].buy([0, 1], after: 10)
            async let _ = fleet[1].buy([0, 6], after: 1_012)
            // The first four fill all places, so the others form one batch.
            await withDiscardingTaskGroup { group in
                for item in [2, 3, 4, 5, 7, 8, 9, 10, 11] {
                    group.addTask { await fleet[1].buy([item], after: 1_000 + item) }
                }
            }
            #expect(fleet[1].store.writes.value == 5)
        }
    }

    @Test("A timeout on a row does not make its process slow")
    func timeout() async throws {
        try await SimulatedProcess.withFleet { fleet in
            fleet[0].set { $0.blockedRow = .counted("0") }
            #expect(await fleet[0].buy([0]) == .max)
            #expect(await fleet[0].buy([1]) < 50)
        }
    }

    @Test("A cart waits for a blocked row before it takes the locks of its other items")
    func rowFirst() async throws {
        try await SimulatedProcess.withFleet { fleet in
            fleet[0].set { $0.blockedRow = .counted("0") }
            async let _ = fleet[0].buy([0, 1])
            #expect(await fleet[1].buy([1], after: 100) < 50)
        }
    }
}
