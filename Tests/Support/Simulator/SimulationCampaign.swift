import HistoryChecking
import Reactor
import RedisLocks

/// The combined results of many schedules.
package struct SimulationTotals: Sendable {
    package private(set) var schedules = 0
    package private(set) var events = 0
    package private(set) var faults = 0
    package private(set) var operations = 0
    package private(set) var grants = 0
    package private(set) var sometimes = SometimesCounts()
    /// The results of the first few schedules that failed.
    package private(set) var failures: [SimulationResult] = []
    package private(set) var failureCount = 0
    /// The number of events in the shortest schedule.
    package private(set) var fewestEvents = Int.max
    /// A hash of the course of all schedules.
    package private(set) var digest: UInt64 = 0

    package init() {}

    /// - Parameter symptoms: the violations that make a schedule a failure.
    mutating func add(_ result: SimulationResult, symptoms: Set<Violation.Kind>?) {
        schedules += 1
        events += result.events
        faults += result.faultsStruck
        operations += result.operations
        grants += result.grants
        sometimes.add(result.sometimes)
        fewestEvents = min(fewestEvents, result.events)
        digest = (digest &+ result.digest) &* 0x9E37_79B9_7F4A_7C15
        guard result.violations.contains(where: { symptoms?.contains($0.kind) ?? true }) else { return }
        failureCount += 1
        if failures.count < 5 { failures.append(result) }
    }
}

/// Runs many schedules, one after the other, on one reactor and thus on one core.
package struct SimulationCampaign: Sendable {
    package var options: SimulationOptions
    /// Ends the campaign at the first failure.
    package var stopsAtFailure = false
    package var deadline: Instant?
    /// The violations that count; `nil` for all.
    package var symptoms: Set<Violation.Kind>?

    package init(options: SimulationOptions = SimulationOptions()) {
        self.options = options
    }

    /// Occupies the reactor until the campaign has finished.
    package func run(seeds: Range<UInt64>, on reactor: Reactor) async -> SimulationTotals {
        await Self.perform(on: reactor) {
            var totals = SimulationTotals()
            for seed in seeds {
                totals.add(Simulation.run(seed: seed, options: options, on: reactor), symptoms: symptoms)
                if stopsAtFailure, totals.failureCount > 0 { break }
                if let deadline, totals.schedules % 64 == 0, .now >= deadline { break }
            }
            return totals
        }
    }

    package static func perform<Result: Sendable>(
        on reactor: Reactor, _ work: @escaping @Sendable () -> Result
    ) async -> Result {
        await withCheckedContinuation { continuation in
            reactor.execute { continuation.resume(returning: work()) }
        }
    }

    /// Searches for the first schedule that shows the mutant's symptoms. It needs a build that has mutants.
    package func run(seeds: Range<UInt64>, with mutant: Mutant, on reactor: Reactor) async -> SimulationTotals {
        #if REDIS_LOCKS_MUTANTS
            var campaign = self
            campaign.stopsAtFailure = true
            campaign.symptoms = mutant.symptoms
            if mutant.needsModes { campaign.options.hasModes = true }
            Mutant.current = mutant
            defer { Mutant.current = nil }
            return await campaign.run(seeds: seeds, on: reactor)
        #else
            preconditionFailure("This build has no mutants: run scripts/simulate.")
        #endif
    }

    /// Whether this build contains the mutants.
    package static var hasMutants: Bool {
        #if REDIS_LOCKS_MUTANTS
            true
        #else
            false
        #endif
    }
}
