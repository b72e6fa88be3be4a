import Reservations

/// The cells below the header of a stock file, without the empty rows.
struct StockTable {
    struct Row {
        /// The row number that a spreadsheet shows.
        let number: Int
        let cells: [String]

        subscript(position: Int) -> String { position < cells.count ? cells[position] : "" }
    }

    /// The number of rows that are searched for the header.
    private static let headerRows = 100
    private static let headerBytes: Int = 65_536

    let separator: Character
    let header: StockHeader
    let headerRow: Int
    private(set) var rows: [Row] = []
    /// The mistakes in the header and in quotes.
    private(set) var refusal = ImportRefusal()

    /// Throws only if the rows cannot be checked at all.
    init(_ text: String, mapping: StockHeader.Mapping, item: String?, asWritten: Bool, progress: (String) -> Void)
        throws(ImportRefusal)
    {
        refusal.takesRowsAsWritten = asWritten
        let bytes = Array(text.utf8)
        let lines = Self.filledLines(in: bytes)
        guard lines > 0 else { throw ImportRefusal("the file is empty") }
        let tooLong = ImportRefusal(
            "the file has more than \(Inventory.maximumLevels) rows: split it into several files")
        guard lines <= Inventory.maximumLevels + Self.headerRows else { throw tooLong }
        let start = try Self.findHeader(in: bytes, mapping: mapping, item: item)
        separator = Character(Unicode.Scalar(start.separator))
        header = start.header
        var above = CSVReader(bytes[..<start.offset], separator: start.separator)
        headerRow = AnyIterator { above.next() }.count { _ in true } + 1
        header.check(row: headerRow, refusal: &refusal)
        guard header.isUsable else { throw refusal }
        if lines >= StockFile.progressStep { progress("Reading \(lines) lines") }
        var reader = CSVReader(bytes[start.offset...], separator: start.separator)
        var spanning: [(row: Int, tabs: Int)] = []
        for (number, record) in zip(headerRow..., AnyIterator { reader.next() }) {
            if record.quotedTabs > 0 { spanning.append((number, record.quotedTabs)) }
            if let flaw = record.flaw {
                refusal.add(row: number, flaw)
            } else if record.cells.contains(where: { !$0.isEmpty }), record.cells != header.titles,
                record.cells != ["```"]
            {
                // The condition skips the repeated header of concatenated files, and the code fence of a pasted file.
                add(record.cells, asRow: number)
            }
            guard rows.count <= Inventory.maximumLevels else { throw tooLong }
        }
        for (number, tabs) in spanning where reader.hasStrayQuotes || tabs.isMultiple(of: header.titles.count - 1) {
            refusal.addGuess(
                row: number, nil,
                "a cell begins with a quote (\") that is closed only in a later line, and so may include other rows: remove that quote"
            )
        }
        if rows.isEmpty, refusal.isEmpty { throw ImportRefusal(row: headerRow, "there are no rows below this header") }
    }

    /// Refuses a long cell in a column that we read. Of another long cell, the checks of ignored columns get the beginning.
    private mutating func add(_ cells: [String], asRow number: Int) {
        guard cells.contains(where: CSVReader.isTooLong) else { return rows.append(Row(number: number, cells: cells)) }
        let row: Row = Row(number: number, cells: cells)
        let flawed: [StockColumn] = StockColumn.allCases.filter { header.has($0) && CSVReader.isTooLong(self[row, $0]) }
        for column in flawed { refusal.add(row: number, column, "the cell is longer than 64 KiB: shorten it") }
        guard flawed.isEmpty else { return }
        let short: [String] = cells.map {
            CSVReader.isTooLong($0) ? CellText.tidy(String($0.unicodeScalars.prefix(100))) : $0
        }
        rows.append(Row(number: number, cells: short))
    }

    /// Returns an empty string if the file has no such column.
    subscript(row: Row, column: StockColumn) -> String {
        guard let position = header.positions[column] else { return column == .item ? header.item ?? "" : "" }
        return row[position]
    }

    func values(of column: StockColumn) -> Set<String> {
        header.has(column) ? Set(rows.lazy.map { self[$0, column] }) : []
    }

    /// Counts the lines that have a digit or a letter, ignoring line breaks within quotes. This is much faster than
    /// parsing.
    private static func filledLines(in bytes: [UInt8]) -> Int {
        var count = 0
        var isCounted = false
        var isQuoted = false
        for byte in bytes {
            if byte == UInt8(ascii: "\"") {
                isQuoted.toggle()
            } else if byte == 0x0A || byte == 0x0D {
                isCounted = isCounted && isQuoted
            } else if !isCounted, byte >= 0x30, byte != 0x3B {
                count += 1
                isCounted = true
            }
        }
        return count
    }

    /// Finds the line and separator that give the most known columns. Lines above it, such as a heading or Excel's
    /// `sep=;`, need not be valid CSV.
    private static func findHeader(
        in bytes: [UInt8], mapping: StockHeader.Mapping, item: String?
    ) throws(ImportRefusal) -> (offset: Int, separator: UInt8, header: StockHeader) {
        let top = bytes.prefix(headerBytes + 1)
        var best: (offset: Int, separator: UInt8, header: StockHeader)?
        var bestRank: (score: Int, width: Int) = (0, 0)
        // The score of the best row that does not end within `top`.
        var cutScore: Int?
        for line in top.split(whereSeparator: { $0 == 0x0A || $0 == 0x0D }).prefix(headerRows) {
            for separator in ",;\t|".utf8 {
                var reader = CSVReader(top[line.startIndex...], separator: separator)
                guard let record = reader.next() else { continue }
                let header = StockHeader(record.cells, mapping: mapping, item: item)
                if reader.isAtEnd, bytes.count > top.count {
                    cutScore = max(cutScore ?? 0, header.score)
                    continue
                }
                guard record.flaw == nil else { continue }
                if header.positions.count > 1, header.namesItem { return (line.startIndex, separator, header) }
                // If no title is known, the error message shows the first of the widest rows.
                let rank: (score: Int, width: Int) = (header.score, header.titles.count)
                if rank > bestRank {
                    bestRank = rank
                    best = (line.startIndex, separator, header)
                }
            }
        }
        if let cutScore, cutScore > bestRank.score || best == nil {
            throw ImportRefusal(
                "no header ends within the first 64 KiB of the file: check it for a quote that is not closed, or "
                    + "shorten it by removing columns, long titles or text above it")
        }
        if let best, bestRank.score > 0 || !mapping.isEmpty { return best }
        let known: String = StockColumn.allCases.map(\.rawValue).joined(separator: ", ")
        throw ImportRefusal(
            "none of the first \(headerRows) rows\(cutScore == nil ? "" : " within the first 64 KiB") is a header with known columns (the columns are \(known)). Add "
                + "a header, or map your own titles: pass --column item=TITLE, and either --column seat=TITLE for "
                + "seats, --column on_hand=TITLE for the units that are not sold yet, or --column capacity=TITLE for all units. "
                + "\(best?.header.titleList ?? "")")
    }
}
