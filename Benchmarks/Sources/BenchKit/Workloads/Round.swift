/// Runs contenders in turn, round after round, so that other load on the machine affects all of them equally.
struct Rounds {
    var rounds: Int
    var seconds: Double
    /// How long one contender runs before the next, if that is less than a round.
    var longestTurn = Double.infinity
    /// One connection to each node, to read its counters. Empty if the counters include other clients' locks.
    var watchers: [RawConnection]
    /// Whether all reads are the contender's.
    var countsReads: Bool
}

extension Rounds {
    /// Uses the run's number and length of rounds, unless the workload overrides them.
    init(_ context: Context, on servers: Servers, rounds: Int? = nil, seconds: Double? = nil) throws {
        self.rounds = rounds ?? context.options.rounds
        self.seconds = seconds ?? context.options.seconds
        countsReads = !context.company.isReading
        watchers = context.areServersShared ? [] : try servers.endpoints.map { try RawConnection($0) }
    }

    /// Short turns suit a single worker. Its speed depends on how fast cores wake up, which changes within a second on
    /// a shared host. Many workers need long turns, because they take milliseconds to start and stop. Servers that may
    /// be far away need long turns too.
    func inShortTurns() -> Rounds {
        var rounds = self
        rounds.longestTurn = 0.05
        return rounds
    }

    /// Returns a sample for each contender and round, and closes the contenders.
    func run(_ contenders: [any Contender], progress: (String) -> Void) async throws -> [[Sample]] {
        defer { for contender in contenders { contender.close() } }
        for contender in contenders {
            progress("\(contender.name), warming up")
            _ = try await contender.run(seconds: min(seconds, 0.2))
        }
        var samples = [[Sample]](repeating: [], count: contenders.count)
        for round in 1...rounds {
            let all = try await self.round(of: contenders) { progress("round \(round) of \(rounds), \($0)") }
            for (index, sample) in all.enumerated() { samples[index].append(sample) }
        }
        // Reading the servers' counters distorts the next short turn: it adds 0.06 to the cost of fencing on five
        // nodes. So the counters are read in extra turns, which are not timed.
        for turn in 0..<(watchers.isEmpty ? 0 : Self.countedTurns) {
            for index in contenders.indices.shuffled() where isDivided(contenders[index]) {
                progress("counting, \(contenders[index].name)")
                let counted = try await count(contenders[index], for: seconds / Double(turns)).untimed
                samples[index][turn % rounds] = Sample.merged([samples[index][turn % rounds], counted])
            }
        }
        return samples
    }

    static let countedTurns = 10

    /// The number of turns in each round.
    private var turns: Int { max(Int((seconds / longestTurn).rounded()), 1) }

    private func isDivided(_ contender: any Contender) -> Bool { turns > 1 && contender.takesShortTurns }

    private func round(of contenders: [any Contender], progress: (String) -> Void) async throws -> [Sample] {
        var samples = contenders.map { _ in Sample() }
        for turn in 0..<turns {
            // Shuffle, so that no contender always inherits the state of the cores from the same predecessor.
            for index in turn == 0 ? Array(contenders.indices) : contenders.indices.shuffled() {
                let contender = contenders[index]
                // A contender without short turns runs for the whole round at once, halfway through the turns.
                guard isDivided(contender) || turn == turns / 2 else { continue }
                progress(contender.name)
                let sample =
                    isDivided(contender)
                    ? try await contender.run(seconds: seconds / Double(turns))
                    : try await count(contender, for: seconds)
                samples[index] = Sample.merged([samples[index], sample])
            }
        }
        return samples
    }

    /// Runs one turn, and records the servers' counters for it.
    private func count(_ contender: any Contender, for seconds: Double) async throws -> Sample {
        let before = try watchers.map { try ServerStats($0) }
        var sample = try await contender.run(seconds: seconds)
        let after = try watchers.map { try ServerStats($0) }
        sample.server = watchers.isEmpty ? nil : ServerDelta(from: before, to: after)
        sample.countedOperations = sample.operations
        if !countsReads { sample.server?.forgetWhatOthersShare() }
        return sample
    }
}

extension [ResultRow] {
    /// With `--against`, the first row is ours and the second is the other commit's. Adds their ratio, round by round.
    func compared(_ samples: [[Sample]], in context: Context) -> [ResultRow] {
        guard context.options.isComparison else { return self }
        var rows = self
        rows[0].set(
            "ratio_to_against", to: Spread.ratio(of: samples[0].map(\.perSecond), to: samples[1].map(\.perSecond)))
        return rows
    }
}

extension ResultRow {
    mutating func setLatencies(_ sample: Sample) {
        p50 = sample.microseconds(percentile: 50)
        p99 = sample.microseconds(percentile: 99)
        p999 = sample.microseconds(percentile: 99.9)
    }

    /// Summarizes a contender's rounds, and compares them with the same rounds of the baselines.
    static func of(
        _ contender: any Contender, in workload: String, nodes: Int, workers: Int, samples: [Sample], raw: [Sample]?,
        plain: [Sample]?
    ) -> ResultRow {
        let all = Sample.merged(samples)
        let speeds = samples.map(\.perSecond)
        let (operations, counted) = (Double(max(all.operations, 1)), Double(max(all.countedOperations, 1)))
        var row = ResultRow(workload: workload, impl: contender.name, nodes: nodes, workers: workers)
        row.rounds = samples.count
        row.opsPerSecond = Spread(speeds)
        row.setLatencies(all)
        row.ratioToRaw = raw.flatMap { Spread.ratio(of: speeds, to: $0.map(\.perSecond)) }
        row.ratioToPlain = plain.flatMap { Spread.ratio(of: speeds, to: $0.map(\.perSecond)) }
        row.commandsPerOp = all.server.map { Double($0.sent(contender.verbs)) / counted }
        row.readsPerOp = all.server?.reads.map { Double($0) / counted }
        row.clientMicrosecondsPerOp = all.clientMicroseconds / operations
        row.serverMicrosecondsPerOp = all.server.map { Double($0.microseconds(contender.verbs)) / counted }
        row.serverProcessorMicrosecondsPerOp = all.server?.processorSeconds.map { $0 * 1e6 / counted }
        row.fairness = all.byWorker.count > 1 ? all.fairness : nil
        row.errors = all.errors
        row.firstError = all.firstError
        return row
    }
}
