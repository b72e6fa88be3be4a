import Reactor
import Simulator
import Testing

/// Runs a few schedules of each scenario. `scripts/simulate --check` runs thousands in a release build.
@Suite("Simulated failovers", .timeLimit(.minutes(5)))
struct FailoverScheduleTests {
    private func run(_ campaign: FailoverCampaign, seeds: Range<UInt64>) async throws -> FailoverCampaign.Totals {
        let reactor = try Reactor(name: "simulation")
        let totals = await campaign.run(seeds: seeds, on: reactor)
        await reactor.stopAndWait()
        return totals
    }

    @Test("With the guard, a failover or a slot move violates no invariant", arguments: FailoverScenario.allCases)
    func guarded(scenario: FailoverScenario) async throws {
        let totals = try await run(FailoverCampaign(scenario), seeds: 1..<21)
        #expect(totals.failure == nil, "To see why, run scripts/simulate --scenario \(scenario).")
        #expect(totals.grants > 0)
    }

    @Test("Without the guard, the promotion of a lagging replica leads to two holders")
    func unguarded() async throws {
        let totals = try await run(FailoverCampaign(.laggingReplica, isGuarded: false), seeds: 1..<101)
        #expect(totals.failure != nil)
    }
}
