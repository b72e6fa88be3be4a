import Reservations

/// Everybody comes within ten seconds, and wants one of a thousand.
struct FlashSale {
    let stage: ReservationStage
    let entrant: ReservationStage.Entrant

    func run() async throws -> [ResultRow] {
        let (units, buyers, seconds) = stage.isQuick ? (100, 2_000, 1.0) : (1_000, 20_000, 10.0)
        let item = Bucket.counted("flash-sale \(entrant.strategy.name)")
        let field = try await Field(entrant, [item: units])
        let start = ContinuousClock.now
        let tally = await field.openLoop(buyers: buyers, seconds: seconds, maximumOutstanding: 8_192) { buyer in
            let holder = Buyer.makeHolder()
            guard case .success(let hold) = await buyer.reserve([Line(item)], for: holder, isPatient: true) else {
                return
            }
            guard await buyer.confirm(hold) else { return field.book.misses(hold.id) }
            buyer.notes.write { tally in
                tally.figures["sold", default: 0] += 1
                tally.figures["sold_out_after_s"] = (.now - start) / .seconds(1)
            }
        }
        var faults = try await field.faults()
        let count = Int(tally.figures["sold"] ?? 0)
        // Nobody gives units back here, so "out of stock" is wrong as long as any are left.
        if count < units, tally.refused["out-of-stock", default: 0] > 0 { faults.lost += units - count }
        var row = ResultRow.of([tally], in: "flash-sale", impl: entrant.name, workers: buyers, faults: faults)
        row.extra["sold"] = Double(count)
        row.extra["offered_per_s"] = Double(buyers) / seconds
        row.extra["dropped"] = Double(tally.dropped)
        row.extra["asked_again"] = Double(tally.repetitions)
        // The last one closes the sale.
        if count == units { row.extra["sold_out_after_s"] = tally.figures["sold_out_after_s"] }
        return [row, try await soldOut()]
    }

    /// What nearly everybody is told in a sale, as fast as it goes: one unit, which is sold before they come.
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
