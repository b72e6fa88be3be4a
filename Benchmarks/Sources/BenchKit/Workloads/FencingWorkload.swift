/// Compares the library's commands with `SET NX PX` and a compare-and-delete, both in the same C loop. The difference
/// is the cost of a fencing token.
struct FencingWorkload {
    static let name = "fencing"

    func run(_ context: Context) async throws -> Outcome {
        var outcome = Outcome()
        for nodes in [1, 5] {
            let found = nodes == 1 ? context.servers(1, for: Self.name) : context.quorum(for: Self.name)
            guard let servers = found else { continue }
            outcome.rows += try await OpenedLibrary.with(servers) { library in
                try await Self.pairs(context, servers, library)
            }
        }
        return outcome
    }

    /// Runs one pair at a time, without batching.
    private static func pairs(
        _ context: Context, _ servers: Servers, _ library: OpenedLibrary
    ) async throws -> [ResultRow] {
        let nodes = servers.endpoints
        let variants = [("fenced", library.commands), ("plain", try LockWorkload.plainCommands(on: nodes))]
        let contenders = try variants.map { variant, commands in
            try RawContender(
                "\(variant), \(Figure.count(nodes.count, "node"))", nodes: nodes, commands: commands,
                settings: .init(prefix: "\(context.mark):\(name):\(variant):", names: 1))
        }
        var rounds = try Rounds(context, on: servers)
        if servers.isPrivate { rounds = rounds.inShortTurns() }
        let samples = try await rounds.run(contenders) { context.progress.step(name, $0) }
        let (fenced, plain) = (samples[0], samples[1])
        var rows = zip(contenders, samples).map {
            ResultRow.of($0, in: name, nodes: nodes.count, workers: 1, samples: $1, raw: fenced, plain: plain)
        }
        rows[0].set("cost_of_fencing", to: Spread.ratio(of: plain.map(\.perSecond), to: fenced.map(\.perSecond)))
        (rows[0].halves, rows[1].halves) = await HalfTimes.both(context, library, on: nodes, depth: 1, in: name)
        return rows
    }
}
