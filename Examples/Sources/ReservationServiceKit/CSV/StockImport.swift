import Reservations

/// Makes a store agree with a stock file, in one transaction.
package struct StockImport {
    private let file: StockFile
    private let store: any ReservationStore
    private let service: ReservationService

    package init(_ file: StockFile, into store: any ReservationStore) throws(ReservationError) {
        self.file = file
        self.store = store
        service = try ReservationService(store: store)
    }

    /// Answers the lines of a report. Throws ``ImportRefusal`` where the file does not fit the store.
    package func run(dryRun: Bool = false, progress: (String) -> Void = { _ in }) async throws -> [String] {
        var levels = file.levels
        let isLarge = levels.count >= StockFile.progressStep
        if isLarge { progress("Comparing \(levels.count) rows with the store") }
        let updates = try await compare()
        levels += updates.flatMap(\.withdrawals)
        let newTerms = updates.filter(\.changesTerms)
        if isLarge, !dryRun { progress("Writing, in one transaction") }
        let changes: [CapacityChange]
        do throws(ReservationError) {
            changes = try await service.inventory.set(
                levels, terms: newTerms.map(\.terms), actor: "import", dryRun: dryRun)
        } catch {
            try refusal(for: error, termRows: newTerms.map(\.firstRow)).throwIfAny()
            throw error
        }
        let byItem = Dictionary(grouping: changes, by: \.bucket.item)
        let added = changes.count { $0.before == nil }
        let outcome =
            dryRun ? "Dry run, nothing written" : changes.isEmpty && newTerms.isEmpty ? "Nothing to change" : "Imported"
        let total =
            "\(outcome). Capacities: \(added) new, \(changes.count - added) changed, \(levels.count - changes.count) unchanged."
        return updates.flatMap { $0.report(byItem[$0.terms.item] ?? []) } + [total]
    }

    private func compare() async throws -> [ItemUpdate] {
        let states = Dictionary(try await service.inventory.items().map { ($0.terms.item, $0) }) { first, _ in first }
        let ids = try await storedItems()
        let (known, names) = (Set(ids), StoredNames(ids))
        var (updates, refusal) = ([ItemUpdate](), ImportRefusal())
        for item in file.items {
            if let flaw = names.flaw(of: item.id) { refusal.add(row: item.firstRow, .item, flaw) }
            let buckets = known.contains(item.id) ? try await service.allBuckets(of: item.id) : []
            let update = ItemUpdate(item, header: file.header, state: states[item.id], buckets: buckets)
            update.check(refusal: &refusal)
            updates.append(update)
        }
        try refusal.throwIfAny()
        return updates
    }

    private func storedItems() async throws(StoreError) -> [String] {
        var ids: [String] = []
        while true {
            let page = try await store.items(after: ids.last, limit: 1_000)
            if page.isEmpty { return ids }
            ids += page
        }
    }

    /// The library's refusal by row and column; empty when the file is not to blame.
    private func refusal(for error: ReservationError, termRows: [Int]) -> ImportRefusal {
        var refusal = ImportRefusal()
        let rows = file.rows
        if case .capacityBelowCommitments(let bucket, let committed) = error.code,
            let row = rows.first(where: { $0.bucket == bucket })
        {
            refusal.add(
                row: row.number, .capacity,
                "\(row.capacity) is below the \(committed) held and sold of \(bucket): raise it, or cancel holds first")
        } else if case .invalidRequest(let flaws) = error.code {
            for flaw in flaws {
                let path = flaw.pointer.split(separator: "/")
                guard path.count > 1, let index = Int(path[1]) else { continue }
                if path[0] == "levels" {
                    refusal.add(row: rows[index].number, rows[index].bucket.kind.column, flaw.detail)
                }
                if path[0] == "terms" { refusal.add(row: termRows[index], .item, flaw.detail) }
            }
        }
        return refusal
    }
}
