import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Locks inside locks", .timeLimit(.minutes(5)))
struct NestingTests {
    /// All ask only for names that come after those that they have. `both` waits for "b", and the holder of "c" asks
    /// for "d" behind it. Then the holder of "b" asks for "c".
    @Test("Tasks that ask in the order of the names do not wait for each other in a circle")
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

    @Test("A lock of another client inside the body, by whose clock the outer lease is over, does not end that lease")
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
