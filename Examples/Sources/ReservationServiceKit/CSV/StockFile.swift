import Reservations

/// A shop's stock as its spreadsheet has it, checked as far as that is possible without a store.
package struct StockFile {
    package static let maximumBytes = 64 << 20
    /// Progress is told once for so many rows, and not at all for fewer.
    static let progressStep = 10_000

    let header: StockHeader
    private(set) var items: [ListedItem] = []
    /// What was ignored or concluded in reading it.
    package let notes: [String]

    package init(
        _ bytes: [UInt8], encoding: String? = nil, dateOrder: DateOrder? = nil, progress: (String) -> Void = { _ in }
    ) throws(ImportRefusal) {
        guard bytes.count <= Self.maximumBytes else {
            throw ImportRefusal("the file has more than \(Self.maximumBytes >> 20) MiB: split it")
        }
        let saved = try SavedText(bytes, encoding: encoding)
        let table = try StockTable(saved.text, progress: progress)
        let reader = StockRowReader(table, dateOrder: dateOrder)
        header = table.header
        let ignored = table.header.ignored.map { "Ignored the column \(CellText.quoted($0))." }
        notes = [saved.note].compactMap(\.self) + ignored + reader.notes

        var refusal = ImportRefusal()
        var indexes: [String: Int] = [:]
        for (done, cells) in table.rows.enumerated() {
            if done > 0, done.isMultiple(of: Self.progressStep) {
                progress("Checked \(done) of \(table.rows.count) rows")
            }
            guard let row = reader.read(cells, refusal: &refusal) else { continue }
            let likeness = CellText.likeness(row.bucket.item)
            let index = indexes[likeness] ?? items.count
            if index == items.count {
                indexes[likeness] = index
                items.append(ListedItem(startingAt: row))
            }
            items[index].add(row, refusal: &refusal)
        }
        try refusal.throwIfAny()
    }

    /// Item by item, and else in the order of the file.
    package var levels: [StockLevel] { rows.map { StockLevel($0.bucket, capacity: $0.capacity) } }

    var rows: [StockRow] { items.flatMap(\.rows) }
}
