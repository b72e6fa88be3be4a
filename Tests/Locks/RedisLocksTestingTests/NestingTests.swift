import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Nested locks", .timeLimit(.minutes(5)))
struct NestingTests {
    /// Each task asks only for names that sort after those it holds. `both` waits for "b" and "d", and the holder of
    /// "c" asks for "d" after it. Then the holder of "b" asks for "c".
    @Test("Tasks that nest locks in the order of their names do not deadlock")
    func orderedNames() async throws {
        try await LockTestBed.with { bed in
            let order = Recorder<String>()
            let (bodyB, askForBoth) = AsyncStream.makeStream(of: Void.self)
            let (bodyC, askForD) = AsyncStream.makeStream(of: Void.self)
            async let both: Void = {
                for await _ in bodyB {}
                try await bed.locks.withLock(["b", "d"]) { _ in order.record("both") }
            }()
            async let holder: Void = bed.locks.withLock("c") { _ in
                for await _ in bodyC {}
                try await bed.locks.withLock("d", wait: .upTo(.seconds(1))) { _ in order.record("d") }
            }
            await bed.settle()
            try await bed.locks.withLock("b") { _ in
                askForBoth.finish()
                await bed.settle()
                askForD.finish()
                await bed.settle()
                try await bed.advanceUntilDone {
                    try await bed.locks.withLock("c", wait: .upTo(.seconds(1))) { _ in order.record("c") }
                }
            }
            _ = try await (both, holder)
            #expect(order.all == ["d", "c", "both"])
        }
    }

    @Test("A nested lock from a client whose clock is past the outer lease's deadline does not end the outer lease")
    func otherClock() async throws {
        try await LockTestBed.with { bed in
            let other = try LockTestBed()
            await other.advance(by: .seconds(60))
            try await bed.locks.withLock("outer") { lease in
                try await other.locks.withLock("inner") { _ in }
                await bed.advance(by: .seconds(30))
                #expect(lease.isValid)
            }
            await other.shutdown()
        }
    }
}
