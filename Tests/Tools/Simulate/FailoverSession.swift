import Reactor
import RedisLocks
import Simulator

/// One run of `scripts/simulate` with `--scenario`, or with a mutant that has one.
struct FailoverSession {
    let arguments: Arguments
    let reactor: Reactor

    /// The default number of schedules for each scenario. Each mutant must be caught within them.
    static let schedules: UInt64 = 100

    var seeds: Range<UInt64> {
        let count = arguments.schedules ?? (arguments.minutes == nil ? Self.schedules : UInt64(Int.max) / 2)
        return arguments.firstSeed..<arguments.firstSeed + count
    }

    /// Returns whether the run passed. With a mutant, it passes if the mutant was caught.
    func run(_ scenarios: [FailoverScenario]) async -> Bool {
        var hasFailed = false
        for scenario in scenarios {
            var campaign = FailoverCampaign(scenario, isGuarded: arguments.isGuarded, mutant: arguments.mutant)
            campaign.deadline = arguments.minutes.map { .now + .seconds($0 * 60) / scenarios.count }
            campaign.isTraced = arguments.isTraced && seeds.count == 1
            let totals = await campaign.run(seeds: seeds, on: reactor)
            hasFailed = hasFailed || totals.failure != nil
            guard !arguments.isDigestOnly else {
                print(String(totals.digest, radix: 16))
                continue
            }
            for line in totals.trace?.all ?? [] { print(line) }
            print("\(scenario): \(totals.schedules) schedules, \(totals.events) events, \(totals.grants) grants")
            if let failure = totals.failure { await explain(failure, of: campaign) }
        }
        return arguments.isDigestOnly || hasFailed == (arguments.mutant != nil)
    }

    func explain(_ failure: FailoverCampaign.Failure, of campaign: FailoverCampaign) async {
        print("\nSeed \(failure.seed):")
        for violation in failure.violations.prefix(5) { print("  \(violation)") }
        if !campaign.isTraced {
            var traced = campaign
            traced.isTraced = true
            let trace = await traced.run(seeds: failure.seed..<failure.seed + 1, on: reactor).trace
            for line in trace?.around(failure.violatedAt) ?? [] { print("    \(line)") }
        }
        let options = (campaign.mutant.map { " --mutant \($0)" } ?? "") + (campaign.isGuarded ? "" : " --unguarded")
        print(
            "\nReplay: scripts/simulate --scenario \(campaign.scenario) --seed \(failure.seed) --schedules 1 --trace\(options)"
                + "   # at \(arguments.commit)\n")
    }
}
