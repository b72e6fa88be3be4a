/// Processes with one task each compete for one name, and hold it for 2 ms. Either all are equally far from Redis, or
/// half of them are further away.
struct ContentionWorkload {
    static let name = "contention"
    static let workload = Workload(
        name: name, title: "Processes want one name, and hold it for 2 ms", nodes: 1, isComparable: true
    ) {
        try await ContentionWorkload(context: $0).run()
    }

    static let hold = Duration.milliseconds(2)
    static let further = Duration.milliseconds(1)
    /// With `--against`, the run with this number of processes is repeated as a mixed fleet.
    private static let mixedCount: Int = 8

    let context: Context

    /// A round's length limits the waits that can be measured, so these rounds are longer than others.
    private var seconds: Double { context.options.seconds * (context.options.isQuick ? 1 : 4) }

    private func run() async throws -> Outcome {
        guard let near = context.servers(1, for: Self.name) else { return Outcome() }
        let counts = context.options.isQuick ? [2, 8] : [2, 8, 32]
        let verbs = try await OpenedLibrary.with(near) { $0.contestVerbs }
        var outcome = Outcome()
        for count in counts { outcome.rows += try await measure(count, near: near, far: nil, verbs: verbs) }
        guard near.isPrivate else {
            context.progress.note("\(Self.name): processes that are further away need servers of our own; left out.")
            return outcome
        }
        try await near.further(by: Self.further) { far in
            for count in counts { outcome.rows += try await measure(count, near: near, far: far, verbs: verbs) }
        }
        return outcome
    }

    /// - Parameter far: the server as the second half of the processes reaches it.
    private func measure(_ count: Int, near: Servers, far: Servers?, verbs: Set<String>) async throws -> [ResultRow] {
        let situation = "\(count) processes" + (far == nil ? "" : ", half of them 1 ms further")
        var distance: RoundTrip?
        if let far { distance = try await RoundTrip(to: far) }
        let servers = (0..<count).map { $0 < count / 2 ? near : far ?? near }
        let contest = Contest(name: "\(context.mark):\(Self.name)", workers: 1, hold: Self.hold)
        let contests = try await context.contests(situation, contest, on: servers, verbs: verbs)
        var mixed: [ProcessContest] = []
        if context.options.isComparison, count == Self.mixedCount {
            let programs = context.options.builds.map(\.program)
            mixed.append(try await ProcessContest(situation, contest, on: servers, programs: programs, verbs: verbs))
        }
        let samples = try await Rounds(context, on: near, seconds: seconds).run(contests + mixed) {
            context.progress.step(Self.name, $0)
        }
        return zip(contests, samples).map { contest, samples in
            var row = ResultRow.of(
                contest, in: Self.name, nodes: 1, workers: count, samples: samples, raw: nil, plain: nil)
            Self.add(contest.histories.dropFirst(), far: distance, to: &row)
            row.extra["round_s"] = seconds
            return row
        }.compared(samples, in: context) + mixed.flatMap { rows(ofMixed: $0, hasFar: far != nil) }
    }

    /// Returns the hold rate of each build's processes in a fleet in which the two builds alternate.
    private func rows(ofMixed contest: ProcessContest, hasFar: Bool) -> [ResultRow] {
        let count = Self.mixedCount
        let nearCount = hasFar ? count / 2 : count
        return context.options.builds.enumerated().map { build, own in
            var row = ResultRow(
                workload: Self.name, impl: "\(own.name), mixed fleet of \(contest.name)", nodes: 1, workers: count)
            for (name, places) in [("near_holds_per_s", 0..<nearCount), ("far_holds_per_s", nearCount..<count)] {
                let speeds = contest.histories.dropFirst().flatMap { history in
                    places.filter { $0 % 2 == build }.map {
                        Double(history.counts(workers: count)[$0]) / history.seconds
                    }
                }
                if !speeds.isEmpty { row.set(name, to: Spread(speeds)) }
            }
            return row
        }
    }

    static func add(_ histories: ArraySlice<HoldHistory>, far: RoundTrip?, to row: inout ResultRow) {
        let (count, hold) = (row.workers, hold / .seconds(1))
        row.add(histories, processes: count)
        // In the ideal case, holds follow each other without a gap. Counting holds alone would reward a task that keeps
        // reacquiring the name while others wait.
        row.set("share_of_ideal", to: Spread(histories.map { $0.changesPerSecond.worker * hold }))
        row.set("holds_to_ideal", to: Spread(histories.map { Double($0.count) / $0.seconds * hold }))
        guard let far else { return }
        row.extra["far_round_trip_us"] = far.microseconds
        for (name, half) in [("near_holds_per_s", 0..<count / 2), ("far_holds_per_s", count / 2..<count)] {
            let speeds = histories.map { Double($0.counts(workers: count)[half].reduce(0, +)) / $0.seconds }
            row.set(name, to: Spread(speeds.map { $0 / Double(half.count) }))
        }
    }
}
