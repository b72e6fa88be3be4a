#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The contract of ``InventoryStore``, for stores that decide in this process.
package struct InventoryRules {
    private let rows: any StoreTransaction

    package init(_ rows: any StoreTransaction) {
        self.rows = rows
    }

    package func set(_ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool) throws
        -> StockLevelOutcome
    {
        for (index, new) in terms.enumerated() {
            guard let condition = new.condition else { continue }
            let seats = condition.includesSeats ? try rows.seats(ofItem: new.item) : nil
            try condition.check(new, at: index, levels: levels, stored: rows.terms(of: new.item), seats: seats)
        }
        var changes: [CapacityChange] = []
        var tooLow: [Line] = []
        for level in levels {
            let state = try rows.state(of: level.bucket)
            guard state?.capacity != level.capacity else { continue }
            changes.append(CapacityChange(bucket: level.bucket, before: state?.capacity, after: level.capacity))
            if let state, state.held + state.sold > level.capacity {
                tooLow.append(Line(level.bucket, quantity: state.held + state.sold))
            }
        }
        guard tooLow.isEmpty else { return .belowCommitments(tooLow) }
        guard !dryRun else { return .done(changes) }
        let moves = changes.map { Move(bucket: $0.bucket, kind: .stock, capacity: $0.after - ($0.before ?? 0)) }
        try rows.post(moves, of: nil, actor: actor)
        for terms in terms { try rows.write(terms) }
        try rows.write(locationsOf: levels.filter { $0.location != nil })
        return .done(changes)
    }

    package func count(_ stocktake: Stocktake) throws -> StocktakeOutcome {
        let replay = try Rules(rows).replay(of: stocktake.request)
        if case .problem(let problem) = replay { return .key(problem) }
        var counted: [StockLevel] = []
        var available: [Int] = []
        for count in stocktake.counts {
            let state = try rows.state(of: count.bucket)
            let sold = state?.sold ?? 0
            let capacity = replay == nil ? sold + count.onHand : state?.capacity ?? 0
            guard capacity <= count.bucket.maximumCapacity else { return .aboveMaximum(count.bucket) }
            counted.append(StockLevel(count.bucket, capacity: capacity))
            available.append(capacity - sold - (state?.held ?? 0))
        }
        let isDryRun = stocktake.isDryRun
        switch try set(counted + stocktake.levels, terms: stocktake.terms, actor: stocktake.actor, dryRun: isDryRun) {
        case .belowCommitments(let lines): return .belowCommitments(lines)
        case .done(let changes):
            // Keys are deleted by age, so date this one in the distant future. Applying a count again would invent
            // units, however much later that happened.
            if replay == nil, !isDryRun {
                try rows.write(RequestRow(stocktake.request, .bucket(counted[0].bucket), since: .distantFuture))
            }
            return .done(StocktakeResult(isRepetition: replay != nil, changes: changes, available: available))
        }
    }

    package func setClosed(_ isClosed: Bool, item: String, actor: String) throws -> Bool {
        guard let first = try rows.states(ofItem: item, after: nil, limit: 1).first else { return false }
        guard try rows.restrictions(of: item).isClosed != isClosed else { return true }
        try rows.post([Move(bucket: first.bucket, kind: .stock)], of: nil, actor: actor)
        try rows.write(isClosed: isClosed, item: item)
        return true
    }

    /// Whether an item of these lines is closed or outside its window. That is the same for all buyers.
    func isOffSale(_ lines: [Line]) throws -> Bool {
        try Set(lines.map { Bucket.counted($0.bucket.item) }).contains { bucket in
            let terms: Restrictions = try rows.restrictions(of: bucket.item)
            return terms.isClosed || !terms.window.contains(rows.now)
        }
    }

    /// The first line that its item's terms refuse.
    ///
    /// - Parameter lines: the sorted lines, with negative quantities for units that the holder gives up at the same
    ///   time.
    func refusal(of lines: [Line], holder: String) throws -> Shortage? {
        var checked = ""
        for line in lines where line.quantity > 0 && !line.bucket.item.hasSameBytes(as: checked) {
            checked = line.bucket.item
            let terms = try rows.restrictions(of: checked)
            if terms.isClosed || terms.window.hasClosed(at: rows.now) { return refusal(line, .closed, allowed: 0) }
            if !terms.window.contains(rows.now) {
                return refusal(line, .closed, allowed: 0).restricted(by: .closed, opensAt: terms.window.opensAt)
            }
            guard let limit = terms.limit, case let more = lines.units(of: checked), more > 0 else { continue }
            let current = try rows.units(of: checked, holder: holder)
            guard current + more > limit else { continue }
            return refusal(
                line, .buyerLimit(limit: limit, current: current), allowed: limit - current - more + line.quantity)
        }
        return nil
    }

    private func refusal(_ line: Line, _ restriction: ItemRestriction, allowed: Int) -> Shortage {
        let state = BucketState(bucket: line.bucket, capacity: max(allowed, 0), held: 0, sold: 0, version: 0, fence: 0)
        return Shortage(
            bucket: line.bucket, requested: line.quantity, state: state, heldByHolder: 0, heldByOthers: 0,
            nextReleaseAt: nil, asOf: rows.now
        ).restricted(by: restriction)
    }
}
