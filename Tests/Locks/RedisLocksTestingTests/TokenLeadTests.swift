import InMemoryLogging
import Logging
import RedisLocks
import RedisLocksTesting
import Testing

@Suite("How far fencing tokens get ahead of the clocks", .timeLimit(.minutes(5)))
struct TokenLeadTests {
    private func token(_ bed: LockTestBed) async throws -> Int64 {
        try await bed.advanceUntilDone { try await bed.locks.withLock("job") { $0.fencingToken } }
    }

    /// Restarts the nodes one by one without their data. Waits out each quarantine, and takes no lock in between.
    private func restartEmpty(_ bed: LockTestBed) async throws {
        for node in bed.nodes {
            node.forgetEverything()
            _ = try await bed.advanceUntilDone { try await bed.locks.status(of: "job") }
            await bed.advance(by: .seconds(65))
        }
    }

    @Test(
        "Tokens keep increasing across restarts with data loss, after a client with a fast clock has been idle for hours"
    )
    func idleClient() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            _ = try await token(bed)
            // The nodes' clocks lose 0.9 % against the client's.
            await bed.advance(by: .seconds(100_000))
            for node in bed.nodes { node.stepClock(by: .seconds(-900)) }
            let before = try await token(bed)
            try await restartEmpty(bed)
            let other = try bed.makeClient()
            let after = try await bed.advanceUntilDone { try await other.withLock("job") { $0.fencingToken } }
            #expect(after > before)
        }
    }

    @Test("A node's fast clock does not inflate tokens, even if that node was at first the only one to answer")
    func firstAnswer() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let sound = try await token(bed)
            bed.nodes[0].stepClock(by: .seconds(3600))
            for node in bed.nodes.dropFirst() { node.inject(.loading) }
            let client = try bed.makeClient()
            await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await client.acquire("job", wait: .upTo(.zero)) }
            }
            for node in bed.nodes { node.heal() }
            let next = try await bed.advanceUntilDone { try await client.withLock("job") { $0.fencingToken } }
            #expect((sound..<sound + 60_000_000).contains(next))
        }
    }

    @Test("The margin that `raiseTokens` adds for unseen tokens stays within `maximumTokenLead`")
    func smallLimit() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumTokenLead = .seconds(60)
        try await LockTestBed.with(configuration: configuration) { bed in
            let lease = try await bed.locks.acquire("job")
            let seen = lease.fencingToken + 1_000_000
            await lease.raiseTokens(above: seen)
            try await lease.release()
            #expect(try await (seen + 1..<seen + 60_000_000).contains(token(bed)))
        }
    }

    @Test(
        "Raising tokens is logged, and a raise beyond `maximumTokenLead` is refused with a log entry that names the setting",
        arguments: [1, 3])
    func boundedRaise(nodes: Int) async throws {
        let log = InMemoryLogHandler()
        let bed = try LockTestBed(nodes: nodes, logger: Logger(label: "test") { _ in log })
        let day: Int64 = 86_400_000_000
        for (days, isRaised) in [(400 as Int64, false), (2, true)] {
            let lease = try await bed.locks.acquire("job")
            let seen = lease.fencingToken + days * day
            await lease.raiseTokens(above: seen)
            try await lease.release()
            #expect(try await (token(bed) > seen) == isRaised)
        }
        await bed.shutdown()
        let told = log.entries.filter { $0.level >= .warning }.map { "\($0.message)" }
        #expect(told.count == 2)
        #expect(told.first?.contains("maximumTokenLead") == true)
        #expect(told.last == "Fencing tokens raised")
    }
}
