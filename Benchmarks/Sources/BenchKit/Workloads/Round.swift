/// Runs contenders in turn, round after round, so that whatever the machine does meanwhile hits all of them alike.
struct Rounds {
    var rounds: Int
    var seconds: Double
    /// One connection to each node, to read its counters; none where they count what others do, too.
    var watchers: [RawConnection]
    /// Whether all reads are the contender's.
    var countsReads: Bool

    /// As many rounds as the run was asked for, and as long, unless a workload has its own.
    init(_ context: Context, on servers: Servers, rounds: Int? = nil, seconds: Double? = nil) throws {
        self.rounds = rounds ?? context.options.rounds
        self.seconds = seconds ?? context.options.seconds
        countsReads = !context.company.isReading
        watchers = context.areServersShared ? [] : try servers.endpoints.map { try RawConnection($0) }
    }

    func run(
        _ contenders: [any Contender], progress: (String) -> Void
    ) async throws -> [[Sample]] {
        for contender in contenders {
            progress("\(contender.name), warming up")
            _ = try await contender.run(seconds: min(seconds, 0.2))
        }
        var samples = [[Sample]](repeating: [], count: contenders.count)
        for round in 1...rounds {
            for (index, contender) in contenders.enumerated() {
                progress("round \(round) of \(rounds), \(contender.name)")
                let before = try watchers.map { try ServerStats($0) }
                var sample = try await contender.run(seconds: seconds)
                let after = try watchers.map { try ServerStats($0) }
                sample.server = watchers.isEmpty ? nil : ServerDelta(from: before, to: after)
                if !countsReads { sample.server?.forgetWhatOthersShare() }
                samples[index].append(sample)
            }
        }
        return samples
    }
}

extension ResultRow {
    mutating func setLatencies(_ sample: Sample) {
        p50 = sample.microseconds(percentile: 50)
        p99 = sample.microseconds(percentile: 99)
        p999 = sample.microseconds(percentile: 99.9)
    }

    /// Sums up the rounds of a contender beside those of the baselines in the same rounds.
    static func of(
        _ contender: any Contender, in workload: String, nodes: Int, workers: Int, samples: [Sample], raw: [Sample]?,
        majority: [Sample]? = nil, plain: [Sample]?
    ) -> ResultRow {
        let all = Sample.merged(samples)
        let speeds = samples.map(\.perSecond)
        let operations = Double(max(all.operations, 1))
        var row = ResultRow(workload: workload, impl: contender.name, nodes: nodes, workers: workers)
        row.rounds = samples.count
        row.opsPerSecond = Spread(speeds)
        row.setLatencies(all)
        row.ratioToRaw = raw.flatMap { Spread.ratio(of: speeds, to: $0.map(\.perSecond)) }
        row.ratioToMajority = majority.flatMap { Spread.ratio(of: speeds, to: $0.map(\.perSecond)) }
        row.ratioToPlain = plain.flatMap { Spread.ratio(of: speeds, to: $0.map(\.perSecond)) }
        row.commandsPerOp = all.server.map { Double($0.sent(contender.verbs)) / operations }
        row.readsPerOp = all.server?.reads.map { Double($0) / operations }
        row.clientMicrosecondsPerOp = all.clientMicroseconds / operations
        row.serverMicrosecondsPerOp = all.server.map { Double($0.microseconds(contender.verbs)) / operations }
        row.serverProcessorMicrosecondsPerOp = all.server?.processorSeconds.map { $0 * 1e6 / operations }
        row.fairness = all.byWorker.count > 1 ? all.fairness : nil
        row.errors = all.errors
        row.firstError = all.firstError
        return row
    }
}
