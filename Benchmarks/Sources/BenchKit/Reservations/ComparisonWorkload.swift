import Reservations

/// Compares each strategy on each store, for one hot item or for many items. The baselines take turns with them.
struct ComparisonWorkload: Sendable {
    static let name = "reservations"

    let name: String
    let itemCounts: [Int]
    /// The number of concurrent buyers.
    var workers = 32
    /// The number of concurrent buyers in a crowd. More waiting buyers make larger batches.
    var crowd = 512
    /// Whether pgbench also runs with the individual statements.
    var hasStatements = true

    static let all = [
        ComparisonWorkload(name: name, itemCounts: [1, 1_000]),
        ComparisonWorkload(name: "many-items", itemCounts: [1, 10, 100, 1_000], hasStatements: false),
    ]

    func run(_ context: Context) async throws -> Outcome {
        if context.options.isComparison {
            return try await ShopWorkload(name: Self.name, context: context).compareVersions()
        }
        return try await ReservationStage.with(context) { stage in
            try await stage.stockBench()
            var outcome = Outcome()
            for items in itemCounts { outcome.rows += try await measure(stage, items) }
            return outcome
        }
    }

    /// A strategy with its number of buyers and its results.
    private struct Lane {
        let field: Field
        let workers: Int
        var tallies: [Tally] = []
        var calls: [Double] = []
        var statements: [Double] = []
    }

    private func measure(_ stage: ReservationStage, _ items: Int) async throws -> [ResultRow] {
        var lanes: [Lane] = []
        for entrant in stage.entrants {
            for count in [workers, crowd] {
                let names = (0..<items).map { Bucket.counted("\(entrant.strategy.name) \(count) \(items) \($0)") }
                let field = try await Field(
                    entrant, Dictionary(uniqueKeysWithValues: names.map { ($0, 10_000_000) }))
                lanes.append(Lane(field: field, workers: count))
            }
        }
        var bench = BaselineTurns(stage: stage, items: items)
        for round in 1...stage.context.options.rounds {
            bench.begin()
            for index in lanes.indices {
                try await turn(&lanes[index], round, items, stage, &bench)
            }
        }
        var rows: [ResultRow] = []
        for lane in lanes { rows.append(try await row(lane, items)) }
        return rows + bench.rows(in: name)
    }

    private func turn(
        _ lane: inout Lane, _ round: Int, _ items: Int, _ stage: ReservationStage, _ bench: inout BaselineTurns
    ) async throws {
        let options = stage.context.options
        stage.context.progress.step(
            name, "round \(round) of \(options.rounds), \(Figure.count(items, "item")), \(lane.field.entrant.name)")
        let buckets = lane.field.buckets
        lane.tallies.append(
            await lane.field.closedLoop(workers: lane.workers, seconds: options.seconds) { buyer in
                _ = await buyer.reserve([Line(buckets.randomElement() ?? .counted("none"))])
                return true
            })
        lane.calls.append(try await bench.speed(of: lane.field.entrant.baseline))
        guard hasStatements, let statements = lane.field.entrant.statements else { return }
        lane.statements.append(try await bench.speed(of: statements))
    }

    private func row(_ lane: Lane, _ items: Int) async throws -> ResultRow {
        let entrant = lane.field.entrant
        var row = ResultRow.of(
            lane.tallies, in: name, impl: "\(entrant.name), \(Figure.count(items, "item"))", workers: lane.workers,
            faults: try await lane.field.faults(), calls: lane.calls,
            statements: lane.statements.isEmpty ? nil : lane.statements)
        let crowd = lane.workers == workers ? "" : ", \(lane.workers) buyers"
        row.impl += crowd
        row.cell = .init(
            line: entrant.strategy.name + crowd, column: "\(entrant.place), \(Figure.count(items, "item"))")
        // Two points are too few for a curve.
        if itemCounts.count > 2 { row.point = .init(curve: entrant.name + crowd, axis: "items", x: Double(items)) }
        return row
    }
}
