/// Workload g: our scripts beside `SET NX PX` and a compare-and-delete, both in the same raw loop. What is between them is
/// what a fencing token costs.
struct FencingWorkload {
    static let name = "g"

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

    /// One pair after the other, as in a and c.
    private static func pairs(
        _ context: Context, _ servers: Servers, _ library: OpenedLibrary
    ) async throws -> [ResultRow] {
        let nodes = servers.endpoints
        let settings = { (name: String) in
            RawContender.Settings(depth: 1, prefix: "\(context.mark):g:\(name):", names: 1)
        }
        let contenders = [
            try RawContender("raw", nodes: nodes, commands: library.commands, settings: settings("raw")),
            try RawContender(
                "plain", nodes: nodes, commands: try LockWorkload.plainCommands(on: nodes), settings: settings("plain")),
        ]
        var rounds = try Rounds(context, on: servers)
        if servers.isPrivate { rounds = rounds.inShortTurns() }
        let samples = try await rounds.run(contenders) { context.progress.step(name, $0) }
        let halves = await HalfTimes.both(context, library, on: nodes, depth: 1, in: name)
        return contenders.indices.map { index in
            var row = ResultRow.of(
                contenders[index], in: name, nodes: nodes.count, workers: 1, samples: samples[index], raw: samples[0],
                plain: samples[1])
            row.impl = (index == 0 ? "fenced" : "plain") + ", \(nodes.count == 1 ? "1 node" : "\(nodes.count) nodes")"
            row.halves = index == 0 ? halves.ours : halves.plain
            if index == 0 {
                row.set(
                    "cost_of_fencing",
                    to: Spread.ratio(of: samples[1].map(\.perSecond), to: samples[0].map(\.perSecond)))
                row.targets = [Target(kind: .atMost, value: 1.10, of: "cost_of_fencing")]
            }
            return row
        }
    }
}
