import HistoryChecking
import Reactor
import RedisLocks

/// Runs schedules of one scenario, one after the other, until one fails.
package struct FailoverCampaign: Sendable {
    package struct Failure: Sendable {
        package let seed: UInt64
        package let violations: [Violation]
        /// The time at which the last operation named in the first violation returned.
        package let violatedAt: Int64
    }

    package struct Totals: Sendable {
        package var schedules = 0
        package var events = 0
        package var grants = 0
        /// A hash of the course of all schedules.
        package var digest: UInt64 = 0
        package var failure: Failure?
        /// The trace of the last schedule, if tracing is on.
        package var trace: SimulationTrace?
    }

    package let scenario: FailoverScenario
    package let isGuarded: Bool
    /// Only in builds that have mutants.
    package let mutant: Mutant?
    package var isTraced = false
    package var deadline: Instant?

    /// With a mutant, only its symptoms count as a failure. Without the guard, only overlapping leases do.
    package init(_ scenario: FailoverScenario, isGuarded: Bool = true, mutant: Mutant? = nil) {
        precondition(mutant == nil || SimulationCampaign.hasMutants, "This build has no mutants: run scripts/simulate.")
        self.scenario = scenario
        self.isGuarded = isGuarded
        self.mutant = mutant
    }

    /// Occupies the reactor until the campaign has finished.
    package func run(seeds: Range<UInt64>, on reactor: Reactor) async -> Totals {
        await SimulationCampaign.perform(on: reactor) {
            #if REDIS_LOCKS_MUTANTS
                Mutant.current = mutant
                defer { Mutant.current = nil }
            #endif
            var totals = Totals()
            for seed in seeds {
                run(seed: seed, on: reactor, adding: &totals)
                if totals.failure != nil || deadline.map({ .now >= $0 }) == true { break }
            }
            return totals
        }
    }

    private func run(seed: UInt64, on reactor: Reactor, adding totals: inout Totals) {
        let world = FailoverSimulation(scenario, seed: seed, isGuarded: isGuarded, on: reactor, isTraced: isTraced)
        defer { world.dismantle() }
        if scenario.isDefaultSetUp { RestartScript(world).play(scenario) } else { FaultScript(world).play(scenario) }
        world.finish(checksExclusion: scenario.keepsExclusion)
        let operations = world.log.history.operations
        totals.schedules += 1
        totals.events += world.loop.eventCount
        totals.grants += operations.count { $0.token != nil }
        totals.digest = (totals.digest &+ world.loop.digest) &* 0x9E37_79B9_7F4A_7C15
        totals.trace = world.loop.trace
        let symptoms: Set<Violation.Kind>? = mutant?.symptoms ?? (isGuarded ? nil : [.overlappingLeases])
        let violations = world.violations.filter { symptoms?.contains($0.kind) ?? true }
        guard let first = violations.first else { return }
        let instant = first.operations.map { operations[$0].returned ?? 0 }.max()
        totals.failure = Failure(seed: seed, violations: violations, violatedAt: instant ?? .max)
    }
}
