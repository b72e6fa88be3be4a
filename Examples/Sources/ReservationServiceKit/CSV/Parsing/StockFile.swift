import Foundation

/// A parsed stock file, whose rows have been checked individually but not against the store.
package struct StockFile {
    package static let maximumBytes = 64 << 20
    /// Progress is reported after every this many rows, and not at all for smaller files.
    static let progressStep = 10_000

    let header: StockHeader
    let headerRow: Int
    let nearMisses: [NearMiss]
    let unavailable: UnavailableSeats
    /// The numbers of the rows whose product another shop does not sell.
    let unpublished: Set<Int>
    private(set) var rows: [StockRow] = []
    /// The mistakes found so far. ``StockImport`` adds those that the comparison with the store shows, and reports all
    /// of them at once.
    package private(set) var refusal: ImportRefusal
    /// Notes for the user on what was ignored or inferred while reading the file.
    package private(set) var notes: [String] = []

    /// Throws only if the rows cannot be checked at all.
    ///
    /// - Parameters:
    ///   - columns: For each column, its title in the file. An empty title means that the file has no such column.
    ///   - item: The item of all rows, for a file without that column.
    ///   - skipsUntracked: Whether rows without an item or a count are skipped, and negative counts are read as 0.
    ///   - asWritten: Whether rows are imported although they look like totals, merged cells or the like.
    package init(
        _ bytes: [UInt8], encoding: String? = nil, dateOrder: DateOrder? = nil, timeZone: ImportZone? = nil,
        columns: [StockColumn: String] = [:], item: String? = nil, skipsUntracked: Bool = false,
        asWritten: Bool = false, decimalMark: Character? = nil, progress: (String) -> Void = { _ in }
    ) throws(ImportRefusal) {
        guard bytes.count <= Self.maximumBytes else {
            throw ImportRefusal("the file is larger than \(Self.maximumBytes >> 20) MiB: split it into several files")
        }
        let text: String = try SavedText.read(bytes, encoding: encoding)
        let table = try StockTable(text, mapping: columns, item: item, asWritten: asWritten, progress: progress)
        var reader = StockRowReader(table, dateOrder: dateOrder, timeZone: timeZone, decimalMark: decimalMark)
        header = table.header
        headerRow = table.headerRow
        refusal = table.refusal
        nearMisses = NearMiss.all(in: table, decimalMark: decimalMark)
        unavailable = UnavailableSeats(table)
        unpublished = asWritten ? [] : UnpublishedRows.numbers(in: table)
        var ignored: [String] = header.ignored
        if !unpublished.isEmpty { ignored.removeAll(where: UnpublishedRows.reads) }
        if !ignored.isEmpty {
            notes.append("Ignored the column\(ignored.count == 1 ? "" : "s") \(StockHeader.list(ignored)).")
        }
        notes += reader.notes + nearMisses.prefix(20).map { "Warning: \($0.sentence)." } + unavailable.warnings
        for (done, cells) in table.rows.enumerated() {
            if done > 0, done.isMultiple(of: Self.progressStep) {
                progress("Checked \(done) of \(table.rows.count) rows")
            }
            var kept: StockTable.Row? = cells
            if skipsUntracked, let untracked = UntrackedRow(cells, in: table) {
                notes.append(untracked.note(about: cells, in: table))
                kept = untracked.replacement(for: cells, in: table)
            }
            if let kept, let row = reader.read(kept, refusal: &refusal) { rows.append(row) }
        }
        if rows.isEmpty, refusal.isEmpty { refusal = ImportRefusal("no row has both an item and a count") }
    }
}
