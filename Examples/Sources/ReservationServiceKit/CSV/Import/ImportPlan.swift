import Reservations

/// The arguments that an import passes to the library, and the translation of the results back to the file's rows.
struct ImportPlan {
    private let updates: [ItemUpdate]
    /// The rows of the new items that are skipped because they are unpublished.
    private let unpublished: [String: [StockRow]]
    /// Whether the counts were imported before, when other items were skipped. They then apply only to new items.
    private let repeatsCounts: Bool
    private(set) var counts: [StockCount] = []
    private(set) var levels: [StockLevel] = []
    private(set) var terms: [ItemTerms] = []
    /// The file's row for each element of the three lists above, keyed by the list's name in the library's errors.
    private var rows: [Substring: [StockRow]] = [:]

    init(_ updates: [ItemUpdate], unpublished: [String: [StockRow]], repeatsCounts: Bool = false) {
        self.updates = updates
        self.unpublished = unpublished
        self.repeatsCounts = repeatsCounts
        let locations = Dictionary(updates.flatMap { Array($0.layout.locations) }) { first, _ in first }
        for row in updates.flatMap({
            repeatsCounts && !$0.isNew ? $0.item.rows.filter { $0.count == nil } : $0.item.rows
        }) {
            switch row.units {
            case .onHand(let count) where !repeatsCounts:
                counts.append(StockCount(row.bucket.item, onHand: count))
                rows["counts", default: []].append(row)
            case .capacity(let capacity), .onHand(let capacity):
                levels.append(StockLevel(row.bucket, capacity: capacity, at: locations[row.bucket]))
                rows["levels", default: []].append(row)
            case nil: break
            }
        }
        levels += updates.flatMap(\.withdrawals)
        let changing = updates.compactMap { update in
            update.conditionalTerms.map { (terms: $0, row: update.item.rows[0]) }
        }
        terms = changing.map(\.terms)
        rows["terms"] = changing.map(\.row)
    }

    /// Whether the store had all the file's capacities, terms and locations when it was read.
    var isInEffect: Bool {
        terms.isEmpty
            && updates.allSatisfy {
                $0.withdrawals.isEmpty && $0.expectedChanges(appliesCounts: !repeatsCounts || $0.isNew).isEmpty
            }
    }

    var closing: [ItemUpdate] { updates.filter(\.closes) }

    /// The idempotency key depends on the counts alone. Saving the file again, sorting it, or changing a name or a
    /// status makes no new count.
    /// Stores keep these keys for good, so the text must not change.
    var countKey: String {
        let skipped: [StockCount] = unpublished.flatMap { id, rows in
            rows.compactMap(\.count).sorted().map { StockCount(id, onHand: $0) }
        }
        let lines = (counts + skipped).sorted { $0.bucket < $1.bucket }.map { "\($0.bucket.item)\t\($0.onHand)\n" }
        return "import-" + shortDigest(of: lines.joined())
    }

    func report(_ result: StocktakeResult, isDryRun: Bool) -> [String] {
        let isCounted = !counts.isEmpty && !result.isRepetition
        // After a lost response, the store reports no changes, because the first attempt has made them. Nor does it
        // report as new the buckets that were created to close an item.
        let changes =
            result.changes.isEmpty || !closing.isEmpty
            ? updates.flatMap { $0.expectedChanges(appliesCounts: isCounted) } : result.changes
        let byItem = Dictionary(grouping: changes, by: \.bucket.item)
        let available = Dictionary(zip(counts.map(\.bucket.item), isCounted ? result.available : [])) { first, _ in
            first
        }
        var lines = updates.flatMap { $0.report(byItem[$0.item.id] ?? [], available: available[$0.item.id]) }
        if !unpublished.isEmpty {
            lines.append(
                "Skipped \(unpublished.count) new item\(unpublished.count == 1 ? "" : "s") with the status draft, archived or "
                    + "private: \(StockHeader.list(unpublished.keys.sorted())). To sell such an item, change its status."
            )
        }
        if result.isRepetition || repeatsCounts {
            lines.append(
                "Skipped on_hand: the same counts were imported before. If they are correct today, for example "
                    + "because you have counted again or are undoing a mistake, pass --count-again."
            )
        }
        let isIdle = changes.isEmpty && terms.isEmpty && !isCounted && levels.allSatisfy { $0.location == nil }
        let outcome = isDryRun ? "Dry run, nothing written" : isIdle ? "Nothing to change" : "Imported"
        let added = changes.count { $0.before == nil }
        let unchanged = counts.count + levels.count - changes.count
        let moved = updates.map(\.layout.changed).reduce(0, +)
        return lines + [
            "\(outcome). Capacities: \(added) new, \(changes.count - added) changed, \(unchanged) unchanged."
                + (moved > 0 ? " Seat locations: \(moved) changed." : "")
        ]
    }

    /// Translates the library's error to rows and columns. The result is empty if the file did not cause the error.
    func refusal(for error: ReservationError) -> ImportRefusal {
        var refusal = ImportRefusal()
        if case .capacityBelowCommitments(let bucket, let committed) = error.code,
            let row = updates.lazy.flatMap(\.item.rows).first(where: { $0.bucket == bucket })
        {
            refusal.add(
                row: row.number,
                "\(bucket) now has \(committed) held or sold, which is more than this row allows: import the "
                    + "file again after the holds have expired"
            )
        } else if case .invalidRequest(let flaws) = error.code {
            for flaw in flaws {
                let path = flaw.pointer.split(separator: "/")
                guard path.count > 1, let index = Int(path[1]), let row = rows[path[0]]?.dropFirst(index).first else {
                    continue
                }
                refusal.add(row: row.number, path[0] == "levels" ? row.bucket.kind.column : .item, flaw.detail)
            }
        }
        return refusal
    }
}
