import Foundation
@_spi(ReservationService) import Reservations

/// Compares an item of a file with the same item in the store.
struct ItemUpdate {
    private static let shownChanges = 10
    private static let holdsAdvice = "wait until the holds expire, or cancel them"

    let item: ListedItem
    private let stored: StoredBuckets
    private let capacityChanges: [CapacityChange]
    /// The stored buckets that the file does not list.
    private let unlisted: [BucketState]
    private let isClosed: Bool
    private let oldTerms: ItemTerms
    private let oldSeats: [Seat]
    let terms: ItemTerms
    let layout: LayoutUpdate
    /// The buckets that the demonstration has stocked, unless an import has taken the item over.
    private let demoBuckets: Set<Bucket>
    /// The terms whose cells are empty, and which stay because the file lists only a part of the item.
    private let keptTerms: [StockColumn]

    init(
        _ item: ListedItem, header: StockHeader, state: ItemState?, buckets: [BucketState], seats: [Seat],
        onSale: Set<String>, demoBuckets: Set<Bucket>
    ) {
        self.demoBuckets = demoBuckets
        self.item = item
        stored = StoredBuckets(buckets)
        isClosed = state?.isClosed ?? false
        oldTerms = state?.terms ?? ItemTerms(item.id)
        oldSeats = seats
        (capacityChanges, unlisted) = stored.compare(with: item.rows)
        let isWhole = unlisted.allSatisfy { $0.bucket.kind != item.kind }
        let listsAllSeats: Bool = !unlisted.contains { onSale.contains($0.bucket.label) }
        layout = LayoutUpdate(item.rows, header: header, stored: seats, listsAllSeats: listsAllSeats)
        var terms = oldTerms
        terms.kind = item.kind
        // A column that is empty in all rows of the item removes a term. A missing column leaves the term unchanged.
        let columns = StockRow.termColumns.filter(header.has)
        for column in columns { terms[column] = item.terms[column]?.value ?? (isWhole ? nil : terms[column]) }
        self.terms = terms
        keptTerms = columns.filter { item.terms[$0] == nil && terms[$0] != nil }
    }

    /// Whether the file closes the item. That applies only to a new one, so that an old export cannot stop a sale.
    var closes: Bool {
        let isNew: Bool =
            oldTerms.kind == nil && stored.values.allSatisfy { $0.capacity == 0 || demoBuckets.contains($0.bucket) }
        return isNew && item.rows.contains(where: \.isClosed)
    }

    var isNew: Bool { stored.isEmpty }

    /// The bucket that must be created before the item can be closed.
    var placeholder: StockLevel? { stored.isEmpty ? StockLevel(item.rows[0].bucket, capacity: 0) : nil }

    /// The units that are free or held after the import.
    var unsoldUnits: Int {
        let added: Int = expectedChanges(appliesCounts: true).reduce(0) { $0 + $1.after - ($1.before ?? 0) }
        return stored.values.reduce(added) { $0 + $1.capacity - $1.sold }
    }

    /// The terms to write, or `nil` if neither they nor the layout change. The write is conditional on the stored
    /// values being unchanged, because both were derived from those values.
    var conditionalTerms: ItemTerms? {
        let changesTerms: Bool = StockRow.termColumns.contains { terms[$0] != oldTerms[$0] }
        guard changesTerms || terms.kind != oldTerms.kind || !layout.locations.isEmpty else { return nil }
        return terms.ifUnchanged(from: oldTerms, seats: layout.locations.isEmpty ? nil : oldSeats)
            .allowingUnplacedSeats()
    }

    /// The capacity changes that the file would make, based on the values that were read from the store.
    func expectedChanges(appliesCounts: Bool) -> [CapacityChange] {
        if case .onHand = item.rows.first?.units, !appliesCounts { return [] }
        return capacityChanges
    }

    /// The levels that take off sale any demo stock that has the same item id and that the file does not list.
    var withdrawals: [StockLevel] {
        unlisted.filter { demoBuckets.contains($0.bucket) && $0.available > 0 }.map {
            StockLevel($0.bucket, capacity: $0.held + $0.sold)
        }
    }

    /// Whether a new capacity is too low for the held units. Some of those holds may have expired.
    var isBelowHolds: Bool {
        expectedChanges(appliesCounts: true).contains { change in
            stored[change.bucket].map { $0.held > 0 && change.after < $0.held + $0.sold } ?? false
        }
    }

    func checkCount(refusal: inout ImportRefusal) {
        guard case .onHand = item.rows.first?.units, isBelowHolds, let held = stored[.counted(item.id)]?.held else {
            return
        }
        refusal.add(
            row: item.firstRow, .onHand,
            "the count is below the \(held) held in carts for \(item.id): \(Self.holdsAdvice)")
    }

    /// By how much the file's count is above the store's.
    var countChange: Int {
        guard case .onHand(let count) = item.rows.first?.units, let state = stored[.counted(item.id)] else { return 0 }
        return count - (state.capacity - state.sold)
    }

    /// Refuses a repeated count. Skipping one that is lower than the stock could sell units that do not exist.
    func refuseRepeatedCount(refusal: inout ImportRefusal) {
        guard case .onHand(let count) = item.rows.first?.units else { return }
        let advice: String =
            countChange > 0
            ? "--count-again would raise it, and put \(countChange) on sale that may have been sold since"
            : "if all counts of the file are correct today, pass --count-again, and otherwise import today's counts"
        refusal.add(
            row: item.firstRow, .onHand,
            "the same counts were imported before, but \(item.id) now has \(count - countChange) on hand, and not "
                + "\(count): \(advice)")
    }

    func check(takenSeats: [Int: UnavailableSeats.Cause], refusal: inout ImportRefusal) {
        for row in item.rows {
            guard let cause = takenSeats[row.number], stored[row.bucket]?.sold != 1 else { continue }
            guard cause.isSale || stored[row.bucket]?.held != 1 else { continue }
            refusal.addGuess(row: row.number, nil, cause.sentence)
        }
        if oldTerms.kind != item.kind, let other = unlisted.first(where: { $0.bucket.kind != item.kind })?.bucket {
            return refusal.add(
                row: item.firstRow, .item,
                "\"\(item.id)\" has \(item.kind.stockName) in this file, but \(other.kind.stockName) in the "
                    + "store: use a different item id"
            )
        }
        if let opens = terms.window.opensAt, let closes = terms.window.closesAt, closes <= opens {
            refusal.add(
                row: (item.terms[.closes] ?? item.terms[.opens])?.row ?? item.firstRow, .closes,
                "the sale would close at \(TimeReader.text(closes)), but open at \(TimeReader.text(opens)): "
                    + "closes must be later than opens"
            )
        }
        layout.check(refusal: &refusal)
        for row in item.rows {
            if let sentence = shortfall(of: row) { refusal.add(row: row.number, .capacity, sentence) }
            guard let sold = row.sold, lacksSales(of: row.bucket) else { continue }
            refusal.add(
                row: row.number, .sold,
                "\(row.bucket) has \(CellText.quoted(sold)) sold, but this store does not know those sales, so those units would go on sale "
                    + "again: to move a shop, restore a backup. To use the file as a template for new stock, pass --column sold="
            )
        }
    }

    /// A new store may already have the bucket, because `serve` has added the demonstration's stock.
    private func lacksSales(of bucket: Bucket) -> Bool {
        guard let state = stored[bucket] else { return true }
        return demoBuckets.contains(bucket) && state.sold == 0
    }

    private func shortfall(of row: StockRow) -> String? {
        guard !capacityChanges.isEmpty, case .capacity(let capacity) = row.units, let state = stored[row.bucket],
            capacity < state.held + state.sold
        else {
            return nil
        }
        guard capacity < state.sold else {
            return
                "\(capacity) is below the \(state.held + state.sold) already held or sold for \(row.bucket): "
                + Self.holdsAdvice
        }
        let hint = item.kind == .counted ? ". If you have counted the unsold units, use the column on_hand" : ""
        return "\(capacity) is below the \(state.sold) already sold for \(row.bucket): a capacity must include "
            + "the sold units\(hint)"
    }

    /// Returns the item's lines of the report, which are empty if there is nothing to report.
    ///
    /// - Parameter available: How many units a count has left for sale, or `nil` if no count was applied.
    func report(_ changes: [CapacityChange], available: Int?) -> [String] {
        var lines: [String] = []
        let added = changes.filter { $0.before == nil }
        if !added.isEmpty {
            let units = added.reduce(0) { $0 + $1.after }
            let nights = added.map(\.bucket.night).sorted()
            let dates = nights.count == 1 ? " on \(nights[0])" : " from \(nights[0]) to \(nights[nights.count - 1])"
            let span = item.kind == .night ? dates : ""
            lines.append((item.kind == .counted ? "" : "adds \(places(added.count))\(span), ") + "capacity \(units)")
        }
        let changed = changes.filter { $0.before != nil }
        for change in changed.prefix(Self.shownChanges) {
            let place = item.kind == .counted ? "capacity" : "\(item.kind) \(change.bucket.label)\(change.bucket.night)"
            lines.append("\(place): \(change.before ?? 0) -> \(change.after)")
        }
        if changed.count > Self.shownChanges { lines.append("and \(changed.count - Self.shownChanges) more") }
        if let available {
            lines.append("available: \(available)")
            if let change = changed.first, change.after > change.before ?? 0, stored[change.bucket]?.sold ?? 0 > 0 {
                lines.append(
                    "the count is higher than the store expected: check that it was taken after the latest sales")
            }
        } else if case .onHand(let count) = item.rows.first?.units {
            if countChange != 0 { lines.append("keeps \(count - countChange) on hand, not the file's \(count)") }
        } else if item.kind == .counted, let change = changed.first, let state = stored[change.bucket],
            state.held + state.sold > 0
        {
            // This line helps the user notice a count that was imported as a capacity by mistake.
            lines.append(
                "available: \(change.after - state.held - state.sold), with \(state.held) held and \(state.sold) sold")
        }
        for column in StockRow.termColumns where terms[column] != oldTerms[column] {
            let before = stored.isEmpty ? "" : "\(oldTerms[column] ?? "(none)") -> "
            lines.append("\(column): \(before)\(terms[column] ?? "(none)")")
        }
        lines += layout.report + remarks
        return lines.isEmpty ? [] : [item.id + (stored.isEmpty ? " (new)" : "")] + lines.map { "  \($0)" }
    }

    /// Notes on results that the file's author may not expect.
    private var remarks: [String] {
        var lines: [String] = []
        if !stored.isEmpty, oldTerms.kind == nil { lines.append("was in the store before any import") }
        let kept: Int = unlisted.count { $0.capacity > 0 } - withdrawals.count { $0.capacity == 0 }
        if kept > 0 { lines.append("keeps \(places(kept)) that the file does not list") }
        if !keptTerms.isEmpty {
            lines.append(
                "keeps its \(keptTerms.map(\.rawValue).joined(separator: ", ")): an empty column removes a "
                    + "term only if the file lists all \(item.kind.stockName) of the item"
            )
        }
        if terms[.closes] != oldTerms[.closes], let closes = terms.window.closesAt, closes <= Date() {
            lines.append("is not on sale: its closing time has passed")
        }
        if isClosed || closes { lines.append("\(closes ? "is" : "stays") closed: reopen it on the operator's page") }
        if !isClosed, !closes, item.rows.contains(where: \.isClosed) {
            lines.append(
                "stays open, because the column closed applies only to new items: close it on the operator's page")
        }
        return lines
    }

    private func places(_ count: Int) -> String { "\(count) \(item.kind)\(count == 1 ? "" : "s")" }
}
