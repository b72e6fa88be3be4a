import RedisLocksTesting
import Testing

@testable import RedisLocks

/// Tests what the metrics report for the last node, whose reply a grant never waits for.
@Suite("The reported outcome of a node that always answers last", .timeLimit(.minutes(5)))
struct NodeOutcomeTests {
    /// Takes the lock, and lets the last node answer.
    private func lastOutcome(_ bed: LockTestBed) async throws -> NodeReport.Outcome? {
        let lease = try await bed.locks.acquire("job")
        let outcome = lease.handle.grant.nodes.last?.report.outcome
        try await lease.release()
        await bed.settle()
        return outcome
    }

    @Test("The error after a wait says how much of the holder's time is left")
    func timeLeft() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(60))
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .seconds(1)) }
            }
            let report = try #require(error?.nodes.first)
            #expect("\(report)".contains(/held by another, with (59|60)[.\d]* s left$/), "\(report)")
        }
    }

    @Test("The last node is reported as quarantined until it votes again")
    func quarantined() async throws {
        try await LockTestBed.with(nodes: 3, configuration: QuorumGuardTests.configuration()) { bed in
            bed.nodes[2].forgetEverything()
            _ = try await lastOutcome(bed)
            guard case .quarantined? = try await lastOutcome(bed) else {
                Issue.record("The quarantined node was not reported as quarantined.")
                return
            }
            await bed.advance(by: QuorumGuardTests.guardTime)
            _ = try await lastOutcome(bed)
            #expect(try await lastOutcome(bed) == .notNeeded)
        }
    }

    @Test("The last node is reported as skewed if its clock is wrong")
    func clockSkewed() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            #expect(try await lastOutcome(bed) == .notNeeded)
            bed.nodes[2].stepClock(by: .seconds(5))
            _ = try await lastOutcome(bed)
            guard case .clockSkewed? = try await lastOutcome(bed) else {
                Issue.record("The node with the wrong clock was not reported as skewed.")
                return
            }
        }
    }
}
