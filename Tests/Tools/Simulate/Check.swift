import Reactor
import RedisLocks
import Simulator

/// The checks of `scripts/simulate --check`. Each line that it prints counts as a test.
struct Check {
    let arguments: Arguments
    let reactor: Reactor
    let session: Session
    /// The shipped code and the mutants get the same seeds, so a bug that is caught as a mutant is also caught for
    /// real.
    private static let seeds: Range<UInt64> = 1..<20_001
    private static let modeSeeds: Range<UInt64> = 1..<5001
    private static let repeatedSeeds: Range<UInt64> = 1..<1001
    private static let failoverSeeds = 1..<FailoverSession.schedules + 1
    private static let randomFailoverSeeds: Range<UInt64> = 1..<1001

    func run(corpus: SimulationCorpus) async -> Bool {
        var (passed, failed) = (0, 0)
        func expect(_ condition: Bool, _ sentence: String) {
            if condition { passed += 1 } else { failed += 1 }
            print(condition ? "passed: \(sentence)" : "FAILED: \(sentence)")
        }

        for hasModes in [false, true] { await checkSchedules(hasModes: hasModes, expect) }

        for entry in corpus.entries {
            let options = SimulationOptions(regime: entry.regime)
            let result = await SimulationCampaign(options: options)
                .run(seeds: entry.seed..<entry.seed + 1, on: reactor)
            expect(result.failureCount == 0, "seed \(entry.seed), which once failed, does not")
        }

        let digests = [
            await SimulationCampaign().run(seeds: Self.repeatedSeeds, on: reactor).digest,
            await SimulationCampaign().run(seeds: Self.repeatedSeeds, on: reactor).digest,
        ]
        expect(digests[0] == digests[1], "the same seeds do the same")

        await checkFailover(expect)
        if arguments.checksMutants { await checkMutants(expect) }
        print("\(passed) passed, \(failed) failed")
        return failed == 0
    }

    private func checkSchedules(hasModes: Bool, _ expect: (Bool, String) -> Void) async {
        let totals = await SimulationCampaign(options: SimulationOptions(hasModes: hasModes))
            .run(seeds: hasModes ? Self.modeSeeds : Self.seeds, on: reactor)
        let locks = hasModes ? "mixed modes" : "plain locks"
        expect(totals.failureCount == 0, "nothing is violated in \(totals.schedules) schedules of \(locks)")
        expect(totals.fewestEvents >= 200, "no schedule of \(locks) has fewer than 200 events")
        for happening in Sometimes.allCases where happening.needsModes == hasModes {
            expect(totals.sometimes[happening] > 0, "\(happening) happens: \(totals.sometimes[happening]) times")
        }
        if let failure = totals.failures.first { await session.explain(failure) }
    }

    private func checkFailover(_ expect: (Bool, String) -> Void) async {
        for scenario in FailoverScenario.allCases {
            let campaign = FailoverCampaign(scenario)
            let seeds = scenario == .random ? Self.randomFailoverSeeds : Self.failoverSeeds
            let totals = await campaign.run(seeds: seeds, on: reactor)
            expect(totals.failure == nil, "nothing is violated in \(totals.schedules) schedules of \(scenario)")
            if let failure = totals.failure { await session.failover.explain(failure, of: campaign) }
        }
        for scenario in FailoverScenario.harmful {
            let totals = await FailoverCampaign(scenario, isGuarded: false).run(seeds: Self.failoverSeeds, on: reactor)
            expect(
                totals.failure != nil, "without the guard, \(scenario) has two holders (schedule \(totals.schedules))")
        }
    }

    private func checkMutants(_ expect: (Bool, String) -> Void) async {
        for mutant in Mutant.allCases where mutant.scenario == nil {
            let totals = await SimulationCampaign().run(
                seeds: mutant.needsModes ? Self.modeSeeds : Self.seeds, with: mutant, on: reactor)
            expect(totals.failureCount > 0, "the mutant \(mutant.rawValue) is caught (schedule \(totals.schedules))")
        }
        for mutant in Mutant.allCases {
            guard let scenario = mutant.scenario else { continue }
            let totals = await FailoverCampaign(scenario, mutant: mutant).run(seeds: Self.failoverSeeds, on: reactor)
            expect(totals.failure != nil, "the mutant \(mutant.rawValue) is caught (schedule \(totals.schedules))")
        }
    }
}
