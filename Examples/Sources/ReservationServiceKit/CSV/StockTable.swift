import Reservations
import SwiftCSV

/// The cells of a stock file: what is below its header, without the empty rows.
struct StockTable {
    struct Row {
        /// As a spreadsheet counts.
        let number: Int
        let cells: [String]
    }

    /// How far down the header is looked for.
    private static let headerRows = 100

    let separator: Character
    let header: StockHeader
    let rows: [Row]

    init(_ text: String, progress: (String) -> Void) throws(ImportRefusal) {
        let lines = Self.filledLines(in: text)
        guard lines > 0 else { throw ImportRefusal("the file is empty") }
        let tooLong = ImportRefusal("the file has more than \(Inventory.maximumLevels) rows: split it")
        guard lines <= Inventory.maximumLevels + Self.headerRows else { throw tooLong }
        let start = try Self.findHeader(in: text)
        separator = start.separator
        header = try StockHeader(start.titles, row: start.row)
        if lines >= StockFile.progressStep { progress("Reading \(lines) lines") }
        let all = try Self.parse(text[start.index...], separator: start.separator, firstRow: start.row)
        // Files that were joined repeat their header, and a pasted one may end with its code fence.
        rows = all.filter { $0.cells != start.titles && $0.cells != ["```"] }
        guard rows.count <= Inventory.maximumLevels else { throw tooLong }
        guard !rows.isEmpty else { throw ImportRefusal(row: start.row, "there are no rows below this header") }
    }

    /// Empty also where the file has no such column.
    subscript(row: Row, column: StockColumn) -> String {
        header.positions[column].flatMap { $0 < row.cells.count ? row.cells[$0] : nil } ?? ""
    }

    func values(of column: StockColumn) -> Set<String> {
        header.has(column) ? Set(rows.lazy.map { self[$0, column] }) : []
    }

    /// Lines with a digit or a letter: counted in a fraction of the time that parsing takes.
    private static func filledLines(in text: String) -> Int {
        var (count, isCounted) = (0, false)
        for byte in text.utf8 {
            if byte == 0x0A || byte == 0x0D {
                isCounted = false
            } else if !isCounted, byte >= 0x30, byte != 0x3B {
                (count, isCounted) = (count + 1, true)
            }
        }
        return count
    }

    /// The line and separator that give the most known columns. So a title and Excel's `sep=;` need not be valid CSV.
    private static func findHeader(
        in text: String
    ) throws(ImportRefusal) -> (row: Int, index: String.Index, separator: Character, titles: [String]) {
        let lines = text.prefix(65_536).split(
            maxSplits: headerRows, omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        var best: (row: Int, index: String.Index, separator: Character, titles: [String])?
        var most = 0
        for (offset, line) in lines.prefix(headerRows).enumerated() {
            for separator in ",;\t|" {
                let titles = (try? parse(line, separator: separator, firstRow: 1))?.first?.cells ?? []
                let known = Set(titles.compactMap { StockColumn(rawValue: CellText.folded($0)) })
                if known.count > most { (best, most) = ((offset + 1, line.startIndex, separator, titles), known.count) }
                if known.count > 1, known.contains(.item) { return (offset + 1, line.startIndex, separator, titles) }
            }
        }
        guard let best else {
            throw ImportRefusal("none of the first \(headerRows) rows is a header; \(StockHeader.advice)")
        }
        return best
    }

    private static func parse(_ text: Substring, separator: Character, firstRow: Int) throws(ImportRefusal) -> [Row] {
        // SwiftCSV silently takes all that follows an unclosed quote for one cell. Then this last row does not arrive.
        let end = "end"
        var (rows, number) = ([Row](), firstRow)
        let advice = "put the whole cell in quotes and double those within, as in \"12\"\" record\""
        do {
            // Its own list of rows pads short ones, and is lost on an error.
            let csv = try EnumeratedCSV(
                string: "\(text)\n\(end)", delimiter: .character(separator), loadColumns: false, rowLimit: 0)
            try csv.enumerateAsArray(startAt: 0, rowLimit: nil) { fields in
                let cells = fields.map(CellText.tidy)
                if cells.contains(where: { !$0.isEmpty }) {
                    rows.append(Row(number: number, cells: cells))
                }
                number += 1
            }
        } catch {
            throw ImportRefusal(row: number, "a quote (\") is out of place or not closed: \(advice)")
        }
        guard rows.popLast()?.cells == [end] else {
            throw ImportRefusal(row: number - 1, "a quote (\") is not closed: \(advice)")
        }
        return rows
    }
}
