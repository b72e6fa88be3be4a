import RedisLocks
import RedisLocksTesting
import Testing

@Suite("What `runOnce` does with default settings", .timeLimit(.minutes(5)))
struct RunOnceDefaultsTests {
    private static let start: Int64 = 1_767_225_600_000

    /// Returns the name of the outcome, with the result of an attempt.
    private static func call(
        on locks: RedisLocks, every seconds: Int = 3600, _ body: @Sendable () async throws -> Void = {}
    ) async throws -> String {
        switch try await locks.runOnce("job", every: .seconds(seconds), { _ in try await body() }) {
        case .ran: "ran"
        case .alreadyDone: "done"
        case .alreadyAttempted(let attempt): "\(attempt.result)"
        case .runningElsewhere: "elsewhere"
        }
    }

    @Test("A retry learns that the run has failed, until it is forgotten", arguments: [1, 3])
    func afterFailure(nodes: Int) async throws {
        try await ServiceBed.with(nodes: nodes) { bed, _ async throws in
            _ = try? await Self.call(on: bed.locks) { throw ServiceBed.Trouble() }
            #expect(try await Self.call(on: bed.locks) == "failed")
            try await bed.locks.forgetLastRun(of: "job")
            #expect(try await Self.call(on: bed.locks) == "ran")
            #expect(try await Self.call(on: bed.locks) == "done")
        }
    }

    @Test("A retry learns that the run was cut off")
    func afterCrash() async throws {
        try await ServiceBed.with { bed, test async throws in
            let crashing = try ServiceProcess(test) { [$0] }
            let run = Task(executorPreference: bed.executor) {
                try await Self.call(on: crashing.locks) { try await test.work(for: 600) }
            }
            await bed.advance(by: .seconds(1))
            #expect(try await bed.advanceUntilDone { try await Self.call(on: bed.locks) } == "elsewhere")
            crashing.crash()
            await bed.advance(by: .seconds(20))
            _ = await run.result
            #expect(try await Self.call(on: bed.locks) == "unfinished")
        }
    }

    @Test("Of two callers behind another holder, one runs, and the other does not wait for that run")
    func heldForOtherPurpose() async throws {
        try await ServiceBed.with { bed, test in
            bed.hold("job", for: .seconds(2))
            let outcomes = ServiceBed.Lines()
            let calls = try (0..<2).map { _ in
                Task(executorPreference: bed.executor) { [locks = try bed.makeClient()] in
                    defer { outcomes.append("ended") }
                    return try await Self.call(on: locks) { try await test.work(for: 20) }
                }
            }
            await bed.advance(by: .seconds(5))
            #expect(outcomes.count == 1)
            await bed.advance(by: .seconds(20))
            #expect(try await [calls[0].value, calls[1].value].sorted() == ["elsewhere", "ran"])
        }
    }

    @Test(
        "A timer that fires early waits for the next period, and belongs to it",
        arguments: [(3600, 400, true), (3600, 5000, true), (3600, 5001, false), (10, 1000, true), (10, 1001, false)])
    func earlyTimer(period: Int, early: Int, runs: Bool) async throws {
        try await ServiceBed.with { bed, _ async throws in
            #expect(try await Self.call(on: bed.locks, every: period) == "ran")
            await bed.advance(by: .seconds(period) - .milliseconds(early))
            let outcome = try await bed.advanceUntilDone { try await Self.call(on: bed.locks, every: period) }
            #expect(outcome == (runs ? "ran" : "done"))
            let attempt = try #require(try await bed.locks.status(of: "job").lastAttempt)
            #expect(attempt.occurrence == Self.start + (runs ? Int64(period) * 1000 : 0))
            #expect(attempt.started >= attempt.occurrence)
        }
    }
}
