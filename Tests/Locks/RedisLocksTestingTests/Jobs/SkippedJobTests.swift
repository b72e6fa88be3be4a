import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Status and skip warnings of periodic jobs", .timeLimit(.minutes(2)))
struct SkippedJobTests {
    private static let hour = Duration.seconds(3600)
    private static let day = hour * 24

    private func withBed(
        nodes: Int = 1, _ body: @escaping @Sendable (LockTestBed, Recorder<String>) async throws -> Void
    ) async throws {
        let warnings = Recorder<String>()
        var configuration = RedisLocks.Configuration()
        configuration.holderName = "web 3"
        configuration.onUnexplainedSkip = { warnings.record($0) }
        try await LockTestBed.with(nodes: nodes, configuration: configuration) { try await body($0, warnings) }
    }

    @Test(
        "The status shows who started the last run, and how it ended", arguments: [1, 3],
        [RunGuarantee.atMostOnce, .untilDone])
    func attempts(_ nodes: Int, _ guarantee: RunGuarantee) async throws {
        try await withBed(nodes: nodes) { bed, _ in
            let attempt = { try await bed.locks.status(of: "x").lastAttempt }
            _ = try? await bed.locks.runOnce("x", occurrence: 1, guarantee: guarantee) { _ in
                #expect(try await attempt()?.result == .unfinished)
                throw CancellationError()
            }
            let failed = try #require(try await attempt())
            #expect(failed.result == .failed && failed.holderName == "web 3" && failed.period == nil)
            await bed.advance(by: .seconds(5))
            try await bed.locks.runOnce("x", every: Self.day, guarantee: guarantee) { _ in }
            await bed.advance(by: .seconds(5))
            try await bed.locks.runOnce("x", every: Self.day, guarantee: guarantee) { _ in }
            let last = try #require(try await attempt())
            #expect(last.result == .succeeded && last.period == Self.day && last.started == failed.started + 5000)
        }
    }

    @Test("Two schedules on one name cause a warning, but repeated calls on one schedule do not")
    func twoSchedules() async throws {
        try await withBed { bed, warnings in
            for _ in 1...2 { try await bed.locks.runOnce("x", every: Self.hour) { _ in } }
            #expect(warnings.all.isEmpty)
            #expect(try await bed.locks.runOnce("x", every: Self.day) { _ in 1 } == .alreadyDone)
            await bed.advance(by: Self.hour)
            try await bed.locks.runOnce("x", every: Self.hour) { _ in }
            #expect(try await bed.locks.runOnce("x", every: Self.day) { _ in 1 } == .alreadyDone)
            try #require(warnings.all.count == 2)
            #expect(warnings.all[0].contains("another schedule") && warnings.all[1].contains("later occurrence"))
            #expect(warnings.all.allSatisfy { $0.contains("\"web 3\"") })
        }
    }

    @Test(
        "A skip because the lock stays held causes a warning, unless the holder is running the same occurrence",
        arguments: [RunGuarantee.atMostOnce, .untilDone])
    func heldLock(_ guarantee: RunGuarantee) async throws {
        try await withBed { bed, warnings in
            let other = try bed.makeClient()
            let skip = { (occurrence: Int64, wait: Wait) in
                try await bed.advanceUntilDone {
                    try await other.runOnce("x", occurrence: occurrence, wait: wait) { _ in 1 }
                }
            }
            try await bed.locks.withLock("x") { _ in
                let outcome = try await skip(1, .seconds(2))
                #expect(outcome == .runningElsewhere)
            }
            #expect(warnings.all.count == 1 && !warnings.all[0].contains("several schedules"))
            await bed.advance(by: .seconds(1))
            try await bed.locks.runOnce("x", occurrence: 1, guarantee: guarantee, wait: .seconds(1)) { _ in
                let same = try await skip(1, .seconds(2))
                #expect(same == .runningElsewhere && warnings.all.count == 1)
                let next = try await skip(2, .zero)
                #expect(next == .runningElsewhere && warnings.all.count == 2)
                #expect(warnings.all.last?.contains("the earlier run is not over") == true)
                #expect(warnings.all.last?.contains("several schedules") == false)
            }
            // After a contended lock, a client pauses for other processes, so the clock must move.
            let holder = try await bed.advanceUntilDone {
                try await bed.locks.forgetLastRun(of: "x")
                return try await bed.locks.acquire("x")
            }
            #expect(try await skip(1, .seconds(2)) == .runningElsewhere && warnings.all.count == 3)
            try await holder.release()
        }
    }

    @Test("A repetition that comes after a later run is told so, and no shared name is suspected")
    func lateRepetition() async throws {
        try await withBed { bed, warnings in
            try await bed.locks.runOnce("x", every: Self.hour) { _ in }
            #expect(try await bed.locks.runOnce("x", occurrence: 1) { _ in 1 } == .alreadyDone)
            let warning = try #require(warnings.all.first)
            #expect(warning.contains(/after a later one.*#repeating-a-run-that-failed/), "\(warning)")
            #expect(!warning.contains("share"), "\(warning)")
        }
    }

    @Test("Running a yearly job's occurrence again does not shorten the retention of its record")
    func retention() async throws {
        try await withBed { bed, _ in
            try await bed.locks.runOnce("x", every: Self.day * 366) { _ in }
            let occurrence = try #require(try await bed.locks.forgetLastRun(of: "x"))
            #expect(try await bed.locks.runOnce("x", occurrence: occurrence) { _ in 1 } == .ran(1))
            await bed.advance(by: Self.day * 100)
            #expect(try await bed.locks.status(of: "x").lastRun?.occurrence == occurrence)
        }
    }
}
