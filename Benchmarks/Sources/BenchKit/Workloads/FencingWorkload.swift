/// Workload g: our scripts beside `SET NX PX` and a compare-and-delete, both in the same raw loop. What is between them is
/// what a fencing token costs.
///
/// The target is for the loop that is the baseline of all other workloads, in which hiredis formats the commands. Two more rows show what
/// remains where they are spelt out, as the library does it.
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
        let variants = variants(ours: library.commands, plain: try LockWorkload.plainCommands(on: nodes))
        let (fenced, plain) = (0, variants.count - 1)
        let spelt = [variants[fenced], variants[plain]].map { (name: "\($0.name), spelt", commands: $0.commands) }
        let contenders = try (variants + spelt).enumerated().map { index, variant in
            try RawContender(
                variant.name, nodes: nodes, commands: variant.commands,
                settings: .init(
                    depth: 1, prefix: "\(context.mark):g:\(index):", names: 1, spellsCommands: index > plain))
        }
        var rounds = try Rounds(context, on: servers)
        if servers.isPrivate { rounds = rounds.inShortTurns() }
        let samples = try await rounds.run(contenders) { context.progress.step(name, $0) }
        let halves = await HalfTimes.both(context, library, on: nodes, depth: 1, in: name)
        var rows = contenders.indices.map { index in
            var row = ResultRow.of(
                contenders[index], in: name, nodes: nodes.count, workers: 1, samples: samples[index],
                raw: samples[fenced], plain: samples[plain])
            row.impl += nodes.count == 1 ? ", 1 node" : ", \(nodes.count) nodes"
            let base = index > plain ? contenders.count - 1 : plain
            guard index != base else { return row }
            row.set(cost, to: Spread.ratio(of: samples[base].map(\.perSecond), to: samples[index].map(\.perSecond)))
            return row
        }
        rows[fenced].targets = [Target(kind: .atMost, value: 1.10, of: cost)]
        (rows[fenced].halves, rows[plain].halves) = (halves.ours, halves.plain)
        return rows
    }

    private static let cost = "cost_of_fencing"

    /// Ours, the plain ones, and what lies between them. The rows that are called plain have the usual release script, too.
    static func variants(ours: [LockCommands], plain: [LockCommands]) -> [(name: String, commands: [LockCommands])] {
        var variants = [("fenced", ours)]
        let blind = ours.map { LockCommands(acquire: $0.acquire.removing("PEXPIRETIME"), release: $0.release) }
        if blind.map(\.acquire) != ours.map(\.acquire) { variants.append(("fenced, clocks unread", blind)) }
        // No command that gives or accepts a token can cost less than one that does nothing.
        let pinging = plain.map {
            LockCommands(acquire: CommandTemplate($0.acquire.parts + [.next, .literal("PING")]), release: $0.release)
        }
        return variants + [("plain and a PING", pinging), ("plain", plain)]
    }
}
