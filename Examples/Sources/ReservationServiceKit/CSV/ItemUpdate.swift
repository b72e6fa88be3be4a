import Reservations

/// An item of a file beside what the store has of it.
struct ItemUpdate {
    private static let shownChanges = 10

    private let item: ListedItem
    private let stored: [Bucket: BucketState]
    private let isClosed: Bool
    private let oldTerms: ItemTerms
    let terms: ItemTerms

    init(_ item: ListedItem, header: StockHeader, state: ItemState?, buckets: [BucketState]) {
        self.item = item
        stored = Dictionary(buckets.map { ($0.bucket, $0) }) { first, _ in first }
        isClosed = state?.isClosed ?? false
        oldTerms = state?.terms ?? ItemTerms(item.id)
        var terms = oldTerms
        terms.attributes["kind"] = item.kind.rawValue
        // An empty column removes a term; a missing one says nothing about it.
        for column in StockRow.termColumns where header.has(column) { terms[column] = item.terms[column]?.value }
        self.terms = terms
    }

    var firstRow: Int { item.firstRow }

    var changesTerms: Bool { terms.limitPerBuyer != oldTerms.limitPerBuyer || terms.attributes != oldTerms.attributes }

    /// Takes off sale what the demonstration has stocked under the same id, and the file does not list.
    var withdrawals: [StockLevel] {
        guard oldTerms.attributes["kind"] == nil, let demo = Catalogue.demo.item(item.id) else { return [] }
        let listed = Set(item.rows.map(\.bucket))
        return demo.stock.compactMap { listed.contains($0.bucket) ? nil : stored[$0.bucket] }
            .filter { $0.available > 0 }.map { StockLevel($0.bucket, capacity: $0.held + $0.sold) }
    }

    func check(refusal: inout ImportRefusal) {
        if let other = stored.keys.first(where: { $0.kind != item.kind }) {
            return refusal.add(
                row: item.firstRow, .item,
                "\"\(item.id)\" has \(item.kind.stockName) here and \(other.kind.stockName) in the store: use another item"
            )
        }
        let seats = StoredNames(stored.keys.map(\.label))
        for row in item.rows {
            if let flaw = seats.flaw(of: row.bucket.label) { refusal.add(row: row.number, .seat, flaw) }
            // Holds are left to the store, which knows those whose time is up.
            guard let sold = stored[row.bucket]?.sold, sold > row.capacity else { continue }
            refusal.add(
                row: row.number, .capacity,
                "\(row.capacity) is below the \(sold) sold of \(row.bucket): a capacity includes what is sold")
        }
    }

    /// No lines when there is nothing to say.
    func report(_ changes: [CapacityChange]) -> [String] {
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
        for column in StockRow.termColumns where terms[column] != oldTerms[column] {
            let before = stored.isEmpty ? "" : "\(oldTerms[column] ?? "(none)") -> "
            lines.append("\(column): \(before)\(terms[column] ?? "(none)")")
        }
        lines += remarks
        return lines.isEmpty ? [] : [item.id + (stored.isEmpty ? " (new)" : "")] + lines.map { "  \($0)" }
    }

    /// What the file's author may not expect.
    private var remarks: [String] {
        var lines: [String] = []
        if !stored.isEmpty, oldTerms.attributes["kind"] == nil { lines.append("was in the store before any import") }
        let listed = Set(item.rows.map(\.bucket) + withdrawals.filter { $0.capacity == 0 }.map(\.bucket))
        let unlisted = stored.values.count { $0.capacity > 0 && !listed.contains($0.bucket) }
        if unlisted > 0 { lines.append("keeps \(places(unlisted)) that the file does not list") }
        if isClosed { lines.append("stays closed: reopen it on the operator's page") }
        return lines
    }

    private func places(_ count: Int) -> String { "\(count) \(item.kind)\(count == 1 ? "" : "s")" }
}

/// Finds the stored name of which a new one is another spelling: `1a` beside `1A` would sell one seat twice.
struct StoredNames {
    private let names: [String: [String]]

    init(_ names: [String]) { self.names = Dictionary(grouping: names, by: CellText.likeness) }

    func flaw(of name: String) -> String? {
        guard !names.isEmpty, let alike = names[CellText.likeness(name)], !alike.contains(name) else { return nil }
        return "\"\(name)\" is \"\(alike[0])\" in the store: spell it so"
    }
}

extension ItemTerms {
    fileprivate subscript(column: StockColumn) -> String? {
        get { column == .limit ? limitPerBuyer.map { String($0) } : attributes[column.rawValue] }
        set {
            if column == .limit {
                limitPerBuyer = newValue.flatMap { Int($0) }
            } else {
                attributes[column.rawValue] = newValue
            }
        }
    }
}
