import Reservations

/// All buyers arrive within ten seconds, and each wants one of a thousand units.
struct FlashSale {
    let stage: ReservationStage
    let entrant: ReservationStage.Entrant

    func run() async throws -> [ResultRow] {
        let (units, buyers, seconds) = stage.isQuick ? (100, 2_000, 1.0) : (1_000, 20_000, 10.0)
        return [
            try await sell(units, to: buyers, within: seconds),
            try await sell(units, to: buyers, within: seconds, inHall: true),
            try await soldOut(),
        ]
    }

    /// - Parameter inHall: whether the units are seats, of which each buyer wants any one.
    func sell(_ units: Int, to buyers: Int, within seconds: Double, inHall: Bool = false) async throws -> ResultRow {
        let item = "flash-sale \(entrant.strategy.name)" + (inHall ? " hall" : "")
        let buckets = inHall ? (0..<units).map { Bucket.seat(item, "\($0)") } : [.counted(item)]
        let field = try await Field(
            entrant, Dictionary(uniqueKeysWithValues: buckets.map { ($0, units / buckets.count) }))
        let start = ContinuousClock.now
        let tally = await field.openLoop(buyers: buyers, seconds: seconds, maximumOutstanding: 8_192) { buyer in
            let answer = await buyer.reserve([Line(buckets[Int.random(in: buckets.indices)])], isPatient: true)
            let waited = ContinuousClock.now - (buyer.came ?? start)
            switch answer {
            case .failure(let error):
                guard ["out-of-stock", "seat-unavailable"].contains(error.code.name) else {
                    return buyer.notes.write { $0.figures["turned_away", default: 0] += 1 }
                }
                buyer.notes.write { tally in
                    tally.decisions.append(waited)
                    tally.figures["told_sold_out", default: 0] += 1
                }
            case .success(let hold):
                guard await buyer.confirm(hold) else {
                    buyer.notes.write { $0.figures["turned_away", default: 0] += 1 }
                    return field.book.misses(hold.id)
                }
                buyer.notes.write { tally in
                    tally.decisions.append(waited)
                    tally.figures["sold", default: 0] += 1
                    tally.figures["sold_out_after_s"] = (.now - start) / .seconds(1)
                }
            }
        }
        var faults = try await field.faults()
        let count = Int(tally.figures["sold"] ?? 0)
        // Nobody gives units back here, so "out of stock" is wrong as long as any are left.
        if count < units, tally.refused["out-of-stock", default: 0] > 0 { faults.lost += units - count }
        var row = ResultRow.of(
            [tally], in: "flash-sale", impl: entrant.name + (inHall ? ", a hall" : ""), workers: buyers, faults: faults)
        try Self.count(buyers, of: tally, in: &row)
        row.extra["offered_per_s"] = Double(buyers) / seconds
        row.extra["asked_again"] = Double(tally.repetitions)
        // The time of the last sale is the sell-out time only if all units were sold.
        if count == units { row.extra["sold_out_after_s"] = tally.figures["sold_out_after_s"] }
        return row
    }

    /// A buyer's possible outcomes. A dropped buyer never sent a request, because too many others were waiting.
    static let outcomes = ["sold", "told_sold_out", "turned_away", "dropped"]

    /// Records every buyer's outcome. Buyers who were dropped or turned away count as waiting forever.
    static func count(_ buyers: Int, of tally: Tally, in row: inout ResultRow) throws {
        let counts = outcomes.map { $0 == "dropped" ? Double(tally.dropped) : tally.figures[$0] ?? 0 }
        guard Int(counts.reduce(0, +)) == buyers else {
            throw BenchmarkError("\(row.impl): of \(buyers) buyers, \(Int(counts.reduce(0, +))) were counted.")
        }
        row.extra.merge(zip(outcomes, counts)) { $1 }
        row.extra["buyers"] = Double(buyers)
        let waits = tally.decisions.sorted()
        row.extra["decided_in_1s_percent"] = Double(100 * waits.count { $0 <= .seconds(1) }) / Double(buyers)
        for percentile in [50, 99] {
            let rank = (buyers * percentile + 99) / 100
            row.extra["decision_p\(percentile)_ms"] = rank <= waits.count ? waits[rank - 1] / .milliseconds(1) : nil
        }
    }

    /// Measures the rate of sold-out refusals, which nearly all buyers of a sale get. The only unit is sold beforehand.
    private func soldOut() async throws -> ResultRow {
        let item = Bucket.counted("flash-sale \(entrant.strategy.name) gone")
        let field = try await Field(entrant, [item: 1])
        let first = Buyer(number: 0, field: field, notes: Notes())
        guard case .success(let hold) = await first.reserve([Line(item)], isPatient: true), await first.confirm(hold)
        else { throw BenchmarkError("\(item.item) could not be sold") }
        var tally = await field.closedLoop(workers: 32, seconds: stage.loopSeconds / 2) { buyer in
            _ = await buyer.reserve([Line(item)])
            return true
        }
        // Refusals are what is counted here.
        tally.sample.operations = tally.refused.removeValue(forKey: "out-of-stock") ?? 0
        (tally.sample.latencies, tally.refusals) = (tally.refusals, Sample.emptyHistogram)
        var row = ResultRow.of(
            [tally], in: "flash-sale", impl: "\(entrant.name), sold out", workers: 32, faults: try await field.faults(),
            calls: try await stage.bench(entrant, .soldOut(item.item), beside: tally))
        row.unit = .refusal
        return row
    }
}
