import InMemoryLogging
import Logging
import RedisLocks
import RedisLocksTesting
import TestSupport
import Testing

@Suite("Rare errors and warnings of locks, and their advice", .timeLimit(.minutes(5)))
struct AdviceTests {
    private let log = InMemoryLogHandler()

    private func withBed(
        _ change: (inout RedisLocks.Configuration) -> Void = { _ in },
        _ body: @Sendable (LockTestBed) async throws -> Void
    ) async throws {
        var configuration = RedisLocks.Configuration()
        change(&configuration)
        try await LockTestBed.with(configuration: configuration, logger: Logger(label: "test") { _ in log }, body)
    }

    private func hasWarned(_ words: String) -> Bool {
        log.entries.contains { $0.level == .warning && "\($0.message)".contains(words) }
    }

    @Test("A client that takes no locks names that setting")
    func takesNoLocks() async throws {
        try await withBed {
            $0.takesLocks = false
        } _: { bed in
            let error = await #expect(throws: LockError.self) { try await bed.locks.withLock("a") { _ in } }
            #expect(error?.code == .misconfigured && error?.message.contains("`takesLocks`") == true)
        }
    }

    @Test("A list needs a limit of at least 1")
    func listLimit() async throws {
        try await withBed { bed in
            let error = await #expect(throws: LockError.self) { try await bed.locks.heldLocks(limit: 0) }
            #expect(error?.message.contains("1 or more") == true)
            let list = try await bed.locks.heldLocks(limit: 1)
            #expect(list.locks.isEmpty)
        }
    }

    @Test("A server that forbids a job's record is named when a run is to be forgotten")
    func forbiddenRecord() async throws {
        try await withBed { bed in
            bed.nodes[0].inject(.refuse("NOPERM this user has no permissions"), into: [.inspect])
            let error = await #expect(throws: LockError.self) { try await bed.locks.forgetLastRun(of: "job") }
            #expect(error?.code == .misconfigured && error?.description.contains("NOPERM") == true)
        }
    }

    @Test("A skipped run reads its record again after a failure, and does not warn")
    func unreadableRecord() async throws {
        let warnings = Recorder<String>()
        try await withBed {
            $0.onUnexplainedSkip = { warnings.record($0) }
        } _: { bed in
            try await bed.locks.runOnce("job", occurrence: 1) { _ in }
            bed.nodes[0].inject(.delayReply(.zero), into: [.inspect], times: 1)
            bed.nodes[0].inject(.loading, into: [.inspect], times: 2)
            try await bed.advanceUntilDone { _ = try await bed.locks.runOnce("job", occurrence: 1) { _ in } }
            #expect(warnings.all.isEmpty)
            let status = try await bed.locks.status(of: "job")
            #expect(status.lastRun?.occurrence == 1)
        }
    }

    @Test("An unconfirmed release is logged, and the lock then expires")
    func unconfirmedRelease() async throws {
        try await withBed { bed in
            try await bed.advanceUntilDone { try await bed.locks.withLock("a") { _ in bed.nodes[0].inject(.hang) } }
            try await waitUntil("the release is logged") { hasWarned("release not confirmed") }
            await bed.advance(by: .seconds(10))
            #expect(!bed.nodes[0].isHeld("a"))
        }
    }

    @Test("A jump of a node's clock is logged")
    func clockJump() async throws {
        try await withBed { bed in
            try await bed.locks.withLock("a") { _ in }
            bed.nodes[0].stepClock(by: .seconds(60))
            try await bed.locks.withLock("b") { _ in }
            try await waitUntil("the jump is logged") { hasWarned("clock jumped") }
            #expect(log.entries.contains { $0.metadata["by"] == "60 s" })
        }
    }
}
