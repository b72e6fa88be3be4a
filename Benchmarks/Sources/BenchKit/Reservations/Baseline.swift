/// A way to make holds without the library.
enum Baseline: Hashable, Sendable {
    case pgbench(Pgbench.Script)
    /// The store's statements, sent by a loop in C.
    case sqlite

    /// The name in the reports.
    var title: String {
        switch self {
        case .pgbench(let script): "postgresql pgbench \(script.title)"
        case .sqlite: "sqlite loop in C"
        }
    }
}

/// Runs each baseline once per round, however many strategies are compared with it.
struct BaselineTurns {
    let stage: ReservationStage
    let items: Int
    private var speeds: [Baseline: [Double]] = [:]
    private var isDone: Set<Baseline> = []

    init(stage: ReservationStage, items: Int) {
        (self.stage, self.items) = (stage, items)
    }

    mutating func begin() { isDone = [] }

    /// Transactions per second in this round.
    mutating func speed(of baseline: Baseline) async throws -> Double {
        if isDone.contains(baseline), let known = speeds[baseline]?.last { return known }
        let speed = try await measure(baseline)
        speeds[baseline, default: []].append(speed)
        isDone.insert(baseline)
        return speed
    }

    /// Runs the baseline for about as long as the library runs.
    private func measure(_ baseline: Baseline) async throws -> Double {
        let seconds = stage.context.options.seconds
        switch baseline {
        case .sqlite:
            return try await stage.sqlite.run(items: items, seconds: seconds)
        case .pgbench(let script):
            // pgbench needs a number of transactions. The rate is a guess until the first round has run.
            let expected = speeds[baseline]?.last ?? 500
            let count = max(5, Int(expected * seconds) / stage.pgbench.connections)
            return try await stage.pgbench.run(script, items: items, count: count)
        }
    }

    func rows(in workload: String) -> [ResultRow] {
        speeds.sorted { $0.key.title < $1.key.title }.map { baseline, speeds in
            var row = ResultRow(
                workload: workload, impl: "\(baseline.title), \(Figure.count(items, "item"))", nodes: 1,
                workers: baseline == .sqlite ? 1 : stage.pgbench.connections)
            row.unit = .hold
            row.rounds = speeds.count
            row.opsPerSecond = Spread(speeds)
            return row
        }
    }
}
