import RedisLocks
import RedisLocksTesting
import Testing

@Suite("The hint for a call that waits for the test bed's clock", .timeLimit(.minutes(2)))
struct StandstillTests {
    /// Returns all hints of a test bed, whose first one lets `body` go on.
    private func hints(_ body: @Sendable (LockTestBed, _ awaitHint: () async -> Void) async throws -> Void) async throws
        -> [String]
    {
        let (all, record) = AsyncStream<String>.makeStream()
        let (first, signal) = AsyncStream<Never>.makeStream()
        try await LockTestBed.with { bed in
            bed.watchdog.redirect(after: .milliseconds(300)) {
                record.yield($0)
                signal.finish()
            }
            try await body(bed) { for await _ in first {} }
        }
        record.finish()
        return await all.reduce(into: []) { $0.append($1) }
    }

    @Test(
        "Waiting clients get one hint that names the lock, and succeed when the clock moves",
        arguments: [LockMode.exclusive, .fair])
    func waiters(mode: LockMode) async throws {
        let hints = try await hints { bed, awaitHint in
            bed.hold("seat:A12", for: .seconds(5))
            let other = try bed.makeClient()
            async let first: Void = other.withLock("seat:A12", as: mode) { _ in }
            async let second: Void = bed.locks.withLock("seat:A12", as: mode) { _ in }
            await awaitHint()
            try await Task.sleep(for: .milliseconds(400))  // sleep: a second hint would come after real time
            await bed.advance(by: .seconds(20))
            _ = try await (first, second)
        }
        #expect(hints.count == 1 && hints[0].contains(/"seat:A12".*`advanceUntilDone`/), "\(hints)")
    }

    @Test("A release that waits for a server that hangs gets the hint")
    func release() async throws {
        let hints = try await hints { bed, awaitHint in
            let lease = try await bed.locks.acquire("job")
            bed.nodes[0].inject(.hang)
            async let released: Void? = try? lease.release()
            await awaitHint()
            await bed.advance(by: .seconds(20))
            await released
        }
        #expect(hints.count == 1 && hints[0].contains("\"job\""), "\(hints)")
    }

    @Test("Slow work under a lease gets no hint")
    func slowHolder() async throws {
        let (hints, record) = AsyncStream<String>.makeStream()
        try await LockTestBed.with { bed in
            try await bed.locks.withLock("job") { _ in
                // The patience is short only in the body, because a busy machine can delay the calls around it.
                bed.watchdog.redirect(after: .milliseconds(300)) { record.yield($0) }
                try await Task.sleep(for: .milliseconds(1_500))  // sleep: the work must outlast the next look
                bed.watchdog.redirect(after: .seconds(60)) { record.yield($0) }
            }
        }
        record.finish()
        #expect(await hints.first { _ in true } == nil)
    }
}
