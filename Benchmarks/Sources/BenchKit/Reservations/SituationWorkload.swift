import Reservations

/// A scenario that is measured with all strategies on both stores.
struct SituationWorkload: Sendable {
    let name: String
    let title: String
    /// Whether pgbench's thousand items must be stocked.
    var hasBench = false
    let run: @Sendable (ReservationStage, ReservationStage.Entrant) async throws -> [ResultRow]

    static let all = [
        SituationWorkload(name: "flash-sale", title: "Flash sale: one item or a hall, twenty buyers for each unit") {
            try await FlashSale(stage: $0, entrant: $1).run()
        },
        SituationWorkload(name: "skewed-demand", title: "1,000 items, all alike or few of them wanted", hasBench: true)
        {
            try await SkewedDemand(stage: $0, entrant: $1).run()
        },
        SituationWorkload(name: "seat-map", title: "Seat map: groups of one to four") {
            try await SeatMap(stage: $0, entrant: $1).run()
        },
        SituationWorkload(name: "carts", title: "Carts of one to five out of 50 items", hasBench: true) {
            [try await Carts(stage: $0, entrant: $1).run()]
        },
        SituationWorkload(name: "stays", title: "Stays of one to seven nights in single rooms") {
            [try await Stays(stage: $0, entrant: $1).run()]
        },
        SituationWorkload(
            name: "lifecycle", title: "Lifecycle: confirmed, cancelled, left, and sent twice", hasBench: true
        ) {
            [try await Lifecycle(stage: $0, entrant: $1).run()]
        },
    ]

    var workload: Workload {
        Workload(name: name, title: title, nodes: 1, isDefault: false) { context in
            try await ReservationStage.with(context) { stage in
                if hasBench { try await stage.stockBench() }
                var outcome = Outcome()
                for entrant in stage.entrants {
                    context.progress.step(name, entrant.name)
                    outcome.rows += try await run(stage, entrant)
                }
                return outcome
            }
        }
    }
}

extension ReservationStage {
    /// How long a closed loop runs. Several rounds are joined into one run, because its purpose is to find faults.
    var loopSeconds: Double { context.options.seconds * Double(min(context.options.rounds, 3)) }

    var isQuick: Bool { context.options.isQuick }

    /// Runs the baseline right after the library, with the same demand, and returns its rate. Returns `nil` if no
    /// baseline supports that demand.
    ///
    /// - Parameter count: the number of transactions per connection. By default, the run takes about as long as the
    ///   library's.
    func bench(
        _ entrant: Entrant, _ demand: Pgbench.Demand, beside tally: Tally, count: Int? = nil
    ) async throws -> [Double]? {
        switch (entrant.baseline, demand) {
        case (.sqlite, .even), (.sqlite, .zipf):
            // SQLite has only one writer at a time, so the choice of items does not matter.
            return [try await sqlite.run(items: 1_000, seconds: loopSeconds / 2)]
        case (.sqlite, _):
            // The C loop supports only holds of a single item.
            return nil
        case (.pgbench(let script), _):
            let count = count ?? min(max(20, Int(tally.sample.perSecond * loopSeconds / 2) / Self.connections), 2_000)
            return [try await pgbench.run(script, items: 1_000, count: count, demand: demand)]
        }
    }

    /// Stocks buckets of one unit each, which only pgbench uses.
    func stockBench(_ buckets: [Bucket], for entrant: Entrant) async throws {
        guard entrant.cluster != nil else { return }
        try await Self.stock(Dictionary(uniqueKeysWithValues: buckets.map { ($0, 1) }), in: entrant.store)
    }
}

/// Many items, with demand that is either uniform or concentrated on a few.
struct SkewedDemand {
    let stage: ReservationStage
    let entrant: ReservationStage.Entrant

    func run() async throws -> [ResultRow] {
        var rows: [ResultRow] = []
        for exponent in [0.0, 1, 2] {
            let names = (0..<(stage.isQuick ? 100 : 1_000)).map { number in
                Bucket.counted("skewed-demand \(entrant.strategy.name) \(exponent) \(number)")
            }
            let field = try await Field(
                entrant, Dictionary(uniqueKeysWithValues: names.map { ($0, 10_000_000) }))
            let skew = Skew(count: names.count, exponent: exponent)
            let tally = await field.closedLoop(workers: 32, seconds: stage.loopSeconds / 2) { buyer in
                _ = await buyer.reserve([Line(names[skew.random()])])
                return true
            }
            let kind = exponent == 0 ? "uniform" : "Zipf \(exponent)"
            var row = ResultRow.of(
                [tally], in: "skewed-demand", impl: "\(entrant.name), \(kind)", workers: 32,
                faults: try await field.faults(),
                calls: try await stage.bench(entrant, exponent == 0 ? .even : .zipf(exponent), beside: tally))
            row.extra["zipf_exponent"] = exponent
            row.point = .init(curve: entrant.name, axis: "Zipf exponent", x: exponent)
            rows.append(row)
        }
        return rows
    }
}

/// Several items in one reservation.
struct Carts {
    let stage: ReservationStage
    let entrant: ReservationStage.Entrant

    func run() async throws -> ResultRow {
        // In the first turn, every tenth item runs out, and a refused cart must not hold its other lines. The figures
        // come from a second turn with enough stock, because a refusal is cheaper than a hold and all of pgbench's
        // carts succeed.
        let (_, refusing) = try await fill("scarce", seconds: stage.loopSeconds / 2) { $0 % 10 == 0 ? 25 : 10_000_000 }
        var (tally, faults) = try await fill("plenty", seconds: stage.loopSeconds) { _ in 10_000_000 }
        faults += refusing
        return ResultRow.of(
            [tally], in: "carts", impl: entrant.name, workers: 32, faults: faults,
            calls: try await stage.bench(entrant, .carts, beside: tally))
    }

    private func fill(
        _ kind: String, seconds: Double, capacity: (Int) -> Int
    ) async throws -> (Tally, Faults) {
        let names = (0..<50).map { Bucket.counted("carts \(entrant.strategy.name) \(kind) \($0)") }
        let capacities = names.enumerated().map { ($1, capacity($0)) }
        let field = try await Field(entrant, Dictionary(uniqueKeysWithValues: capacities))
        let tally = await field.closedLoop(workers: 32, seconds: seconds) { buyer in
            let chosen = names.shuffled().prefix(.random(in: 1...5))
            _ = await buyer.reserve(chosen.map { Line($0, quantity: .random(in: 1...2)) })
            return true
        }
        return (tally, try await field.faults())
    }
}

/// Consecutive nights of one room in one reservation.
struct Stays {
    let stage: ReservationStage
    let entrant: ReservationStage.Entrant
    private static let (rooms, nights, liveStays) = (40, 30, 3)

    func run() async throws -> ResultRow {
        let prefix = "stays \(entrant.strategy.name)"
        var capacities: [Bucket: Int] = [:]
        for room in 0..<Self.rooms {
            for night in 1...Self.nights { capacities[.night("\(prefix) \(room)", Self.date(night))] = 1 }
        }
        let field = try await Field(entrant, capacities)
        let tally = await field.closedLoop(workers: 32, seconds: stage.loopSeconds) { buyer in
            let length = Int.random(in: 1...7)
            let first = Int.random(in: 1...(Self.nights - length + 1))
            let room = "\(prefix) \(Int.random(in: 0..<Self.rooms))"
            let stay = Line.stay(room, arrival: Self.date(first), nights: length)
            if case .success(let reservation) = await buyer.reserve(stay) { buyer.live.append(reservation) }
            // Cancel old stays, so that there are always free rooms to compete for.
            if buyer.live.count > Self.liveStays {
                let oldest = buyer.live.removeFirst()
                if !(await buyer.cancel(oldest)) { field.book.misses(oldest.id) }
            }
            return true
        }
        let bench = "\(prefix) bench"
        let benchNights = (0..<ReservationStage.connections).flatMap { room in
            (1...Self.nights).map { Bucket.night("\(bench) \(room)", Self.date($0)) }
        }
        try await stage.stockBench(benchNights, for: entrant)
        return ResultRow.of(
            [tally], in: "stays", impl: entrant.name, workers: 32, faults: try await field.faults(),
            calls: try await stage.bench(entrant, .stays(bench), beside: tally))
    }

    private static func date(_ night: Int) -> String { "2099-06-\(night < 10 ? "0" : "")\(night)" }
}
