import Foundation
@_spi(ReservationService) import Reservations

/// Updates a store to match a stock file, in one transaction.
package struct StockImport {
    package struct Options {
        /// Whether new ids may look like other spellings of known ones.
        package var allowsSimilarIDs: Bool
        /// Whether counts are applied although the same counts were applied before.
        package var countsAgain: Bool

        package init(allowsSimilarIDs: Bool = false, countsAgain: Bool = false) {
            self.allowsSimilarIDs = allowsSimilarIDs
            self.countsAgain = countsAgain
        }
    }

    private let file: StockFile
    private let store: any ReservationStore
    private let service: ReservationService
    private let options: Options

    package init(_ file: StockFile, into store: any ReservationStore, options: Options = Options())
        throws(ReservationError)
    {
        self.file = file
        self.store = store
        self.options = options
        service = try ReservationService(store: store)
    }

    /// Throws ``ImportRefusal`` with all mistakes in the file, including those that a comparison with the store shows.
    package func check() async throws { _ = try await compare() }

    /// Imports the file and returns the lines of a report. Throws as ``check()`` does. If another import changes an
    /// item meanwhile, this one compares again.
    ///
    /// - Parameter beforeWriting: A hook for tests.
    package func run(
        dryRun: Bool = false, progress: (String) -> Void = { _ in }, beforeWriting: () async throws -> Void = {}
    ) async throws -> [String] {
        let isLarge = file.rows.count >= StockFile.progressStep
        var comparisons = 0
        while true {
            if isLarge { progress("Comparing \(file.rows.count) rows with the store") }
            let (updates, unpublished) = try await compare()
            var plan = ImportPlan(updates, unpublished: unpublished)
            comparisons += 1
            if isLarge, !dryRun { progress("Writing, in one transaction") }
            try await beforeWriting()
            do throws(ReservationError) {
                do throws(ReservationError) {
                    return plan.report(try await apply(plan, dryRun: dryRun), isDryRun: dryRun)
                } catch  where error.code == .idempotencyKeyReused {
                    plan = ImportPlan(updates, unpublished: unpublished, repeatsCounts: true)
                    return plan.report(try await apply(plan, dryRun: dryRun), isDryRun: dryRun)
                }
            } catch {
                guard case .invalidRequest(let flaws) = error.code,
                    flaws.contains(where: { $0.pointer.hasSuffix("/ifUnchanged") })
                else {
                    try plan.refusal(for: error).throwIfAny()
                    throw error
                }
                guard comparisons < 10 else {
                    throw ReservationError(.busy, "Other imports keep changing the same items. Import the file again.")
                }
            }
        }
    }

    /// Also returns the rows of the new items that are skipped because they are unpublished.
    private func compare(hasSwept: Bool = false) async throws -> (
        updates: [ItemUpdate], unpublished: [String: [StockRow]]
    ) {
        let stored = try await StoredItems(store, service)
        // A verbatim export writes the id '10452 just as Shopify writes 10452.
        var items = IDMatcher(
            .item, stored: stored.ids, cells: file.rows.map(\.bucket.item), allowsSimilar: options.allowsSimilarIDs,
            marksNumbers: !file.header.isExport)
        var refusal = file.refusal
        var updates: [ItemUpdate] = []
        let listed: [String: [StockRow]] = Dictionary(grouping: file.rows) { items.id(in: $0.bucket.item) }
        var groups: [String: [StockRow]] = listed
        for (id, rows) in listed where !file.unpublished.isEmpty {
            let published: [StockRow] = rows.filter { !file.unpublished.contains($0.number) }
            if published.isEmpty, !items.isStored(id) { groups[id] = nil }
            // An archived product may have the id of its successor.
            if published.first?.bucket.kind == .counted { groups[id] = published }
        }
        let unpublished: [String: [StockRow]] = listed.filter { groups[$0.key] == nil }
        let ids: [String] = groups.keys.filter(items.isStored)
        let reader: BulkReader = BulkReader(service)
        let storedBuckets: [String: [BucketState]] = Dictionary(
            uniqueKeysWithValues: zip(ids, try await reader.states(ofItems: ids)))
        let halls: [String] = storedBuckets.filter { $0.value.contains { $0.bucket.kind == .seat } }.map(\.key)
        let storedSeats: [String: [Seat]] = Dictionary(
            uniqueKeysWithValues: zip(halls, try await reader.seats(ofItems: halls)))
        for (id, rows) in groups.sorted(by: { $0.value[0].number < $1.value[0].number }) {
            let isStored = items.isStored(id)
            if !isStored, let doubt = rows[0].doubts[.item], rows.allSatisfy({ $0.doubts[.item] != nil }) {
                refusal.addGuess(row: rows[0].number, .item, doubt)
            }
            if let flaw = items.flaw(of: id, row: rows[0].number) { refusal.add(row: rows[0].number, .item, flaw) }
            let buckets = storedBuckets[id] ?? []
            let seats = storedSeats[id] ?? []
            // The first import withdraws the demo's seats.
            let demoBuckets: Set<Bucket> = try await stored.demoBuckets(of: id)
            let onSale = Set(buckets.filter { $0.capacity > 0 && !demoBuckets.contains($0.bucket) }.map(\.bucket.label))
            let labelled = SeatMatcher.label(
                rows, stored: seats, onSale: onSale, allowsSimilar: options.allowsSimilarIDs, refusal: &refusal)
            MergedCells(labelled, stored: seats).check(refusal: &refusal)
            let item = ListedItem(
                id, listed: labelled, stored: buckets, allowsSimilarIDs: options.allowsSimilarIDs, refusal: &refusal)
            let update = ItemUpdate(
                item, header: file.header, state: stored.states[id], buckets: buckets, seats: seats, onSale: onSale,
                demoBuckets: demoBuckets)
            update.check(takenSeats: file.unavailable.causes, refusal: &refusal)
            updates.append(update)
        }
        for miss in file.nearMisses where updates.contains(where: miss.sellsWrongly) {
            refusal.add(row: file.headerRow, "\(miss.sentence). Its cells restrict the sale")
        }
        if !hasSwept, updates.contains(where: \.isBelowHolds), try await service.sweep() > 0 {
            return try await compare(hasSwept: true)
        }
        let falling: [ItemUpdate] = updates.filter { $0.countChange < 0 }
        if let first = falling.first, !options.countsAgain,
            try await wasApplied(ImportPlan(updates, unpublished: unpublished))
        {
            // List the rising counts early, because a long refusal is truncated and they would put sold units on sale.
            let rising: [ItemUpdate] = updates.filter { $0.countChange > 0 }
            for update in [first] + rising + falling.dropFirst() { update.refuseRepeatedCount(refusal: &refusal) }
        } else {
            for update in updates { update.checkCount(refusal: &refusal) }
        }
        try refusal.throwIfAny()
        return (updates, unpublished)
    }

    private func wasApplied(_ plan: ImportPlan) async throws(ReservationError) -> Bool {
        do throws(ReservationError) {
            return try await service.inventory.count(plan.counts, actor: "import", key: plan.countKey, dryRun: true)
                .isRepetition
        } catch {
            // The file had the same counts when other items were skipped.
            if error.code == .idempotencyKeyReused { return true }
            // These errors mean that the counts are new, because a repetition is never refused for its numbers.
            switch error.code {
            case .capacityBelowCommitments, .invalidRequest: return false
            default: throw error
            }
        }
    }

    private func apply(_ plan: ImportPlan, dryRun: Bool) async throws(ReservationError) -> StocktakeResult {
        let inventory = service.inventory
        if !dryRun, !plan.closing.isEmpty {
            // Closing is not part of the transaction, so find out first whether that would be refused.
            _ = try await apply(plan, dryRun: true)
            try await close(plan.closing)
        }
        guard !plan.counts.isEmpty else {
            if plan.isInEffect { return StocktakeResult(isRepetition: false, changes: [], available: []) }
            let changes = try await inventory.set(plan.levels, terms: plan.terms, actor: "import", dryRun: dryRun)
            return StocktakeResult(isRepetition: false, changes: changes, available: [])
        }
        var key = plan.countKey
        // New counts use their regular key even with `--count-again`, or the next import without it would apply them
        // again.
        if options.countsAgain, try await wasApplied(plan) {
            key = UUID().uuidString
        }
        return try await inventory.count(
            plan.counts, levels: plan.levels, terms: plan.terms, actor: "import", key: key, dryRun: dryRun)
    }

    /// Closes new items before they get their units, so that they are never on sale.
    private func close(_ updates: [ItemUpdate]) async throws(ReservationError) {
        let placeholders: [StockLevel] = updates.compactMap(\.placeholder)
        if !placeholders.isEmpty { try await service.inventory.set(placeholders, actor: "import") }
        for update in updates { try await service.inventory.close(update.item.id, actor: "import") }
    }
}
