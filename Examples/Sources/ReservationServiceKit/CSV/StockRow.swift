import Reservations

/// What one row of a stock file says.
struct StockRow {
    let number: Int
    let bucket: Bucket
    let capacity: Int
    /// The cells of ``termColumns`` that are filled, in their usual spelling.
    let terms: [StockColumn: String]

    /// They are about the whole item.
    static let termColumns: [StockColumn] = [.name, .limit, .strategy]
}

extension Bucket.Kind {
    /// The column that tells such buckets apart.
    var column: StockColumn {
        switch self {
        case .counted: .item
        case .seat: .seat
        case .night: .night
        }
    }

    var stockName: String { self == .counted ? "counted stock" : "\(rawValue)s" }
}

/// Judges each row by itself.
struct StockRowReader {
    private static let totals: Set = ["total", "totals", "subtotal", "grand total", "sum", "합계", "총계", "소계", "총합계"]
    private static let errorValues: Set = [
        "#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!", "#ERROR!",
    ]
    private static let placeholders: Set = ["-", "–", "—", "n/a", "null", "none", "nan", "\\n"]
    private static let nameLength = 256
    private static let largest = Bucket.counted("any").maximumCapacity

    /// What a spreadsheet makes of a bar code, or of the seats 1E5 and 1-2.
    private let converted =
        #/\d([.,]\d+)?E\+\d\d|\d\d?-(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)|\d\d월 \d\d일/#
    private let table: StockTable
    private let capacities: NumberReader
    private let limits: NumberReader
    private let nights: DateReader

    init(_ table: StockTable, dateOrder: DateOrder?) {
        self.table = table
        capacities = NumberReader(column: table.values(of: .capacity), separator: table.separator)
        limits = NumberReader(column: table.values(of: .limit), separator: table.separator)
        nights = DateReader(column: table.values(of: .night), order: dateOrder)
    }

    var notes: [String] { [capacities.note, limits.note, nights.note].compactMap(\.self) }

    /// `nil` when the row has flaws, all of which are added to `refusal`.
    func read(_ row: StockTable.Row, refusal: inout ImportRefusal) -> StockRow? {
        guard !table.header.isOverrun(by: row.cells) else {
            refusal.add(
                row: row.number,
                "it has more cells than the header: name each column, and put a cell that contains the separator in quotes"
            )
            return nil
        }
        var (values, isSound) = ([StockColumn: String](), true)
        for column in StockColumn.allCases {
            do {
                values[column] = try value(of: column, in: row)
            } catch {
                refusal.add(row: row.number, column, error.sentence)
                isSound = false
            }
        }
        guard isSound, let item = values[.item] else { return nil }
        let bucket = values[.seat].map { Bucket.seat(item, $0) } ?? values[.night].map { Bucket.night(item, $0) }
        return StockRow(
            number: row.number, bucket: bucket ?? .counted(item), capacity: values[.capacity].flatMap { Int($0) } ?? 1,
            terms: values.filter { StockRow.termColumns.contains($0.key) })
    }

    /// In its usual spelling; `nil` for a cell that may be empty, and is.
    private func value(of column: StockColumn, in row: StockTable.Row) throws(CellFlaw) -> String? {
        let cell = table[row, column]
        var isSeat: Bool { !table[row, .seat].isEmpty }
        if cell.isEmpty {
            if column == .item { throw CellFlaw("it is empty: name the item in every row") }
            guard column == .capacity, !isSeat else { return nil }
            throw CellFlaw(table[row, .item], "has no seat in this row, so it needs a capacity")
        }
        if Self.errorValues.contains(cell) { throw CellFlaw(cell, "is a spreadsheet's error: mend its formula") }
        switch column {
        case .item:
            if table[row, .name].isEmpty, Self.totals.contains(String(cell.lowercased().prefix { $0 != ":" })) {
                throw CellFlaw(cell, "looks like a row of totals: remove it, or give it a name if it is an item")
            }
            return try identifier(cell, of: .counted(cell))
        case .seat:
            if Self.placeholders.contains(cell.lowercased()) {
                throw CellFlaw(cell, "is no seat: leave the cell empty")
            }
            if CellText.isDigits(cell), table.header.positions[.capacity] ?? 0 >= row.cells.count {
                throw CellFlaw(cell, "may be a capacity, for the row is shorter than the header: add the missing cells")
            }
            return try identifier(cell, of: .seat("any", cell))
        case .night:
            if isSeat { throw CellFlaw("a row has a seat or a night, not both: make each show an item of its own") }
            return try nights.read(cell)
        case .capacity:
            let capacity = try capacities.read(cell, in: 0...Self.largest)
            if isSeat, capacity > 1 {
                throw CellFlaw(cell, "is too much for a seat: write 1, or 0 to take it off sale")
            }
            return String(capacity)
        case .limit: return String(try limits.read(cell, in: 1...Self.largest))
        case .name:
            if cell.utf8.count > Self.nameLength { throw CellFlaw(cell, "has more than \(Self.nameLength) bytes") }
            if cell.unicodeScalars.contains(where: CellText.isControl) {
                throw CellFlaw(cell, "has a control character")
            }
            return cell
        case .strategy:
            if let strategy = StrategyName(rawValue: CellText.likeness(cell)) { return strategy.rawValue }
            throw CellFlaw(cell, "is none of \(StrategyName.allCases.map(\.rawValue).joined(separator: ", "))")
        }
    }

    private func identifier(_ cell: String, of bucket: Bucket) throws(CellFlaw) -> String {
        if cell.first?.isNumber == true, cell.utf8.count > 4, cell.wholeMatch(of: converted) != nil {
            throw CellFlaw(
                cell, "was made a number or a date by a spreadsheet: format the column as text, and retype it")
        }
        do {
            // The library's rules for names, which `Inventory.set` applies only once there is a store.
            _ = try Cart(merging: [Line(bucket)], limits: ReservationLimits())
        } catch {
            throw CellFlaw(cell, "cannot be used. \(error.message)")
        }
        return cell
    }
}
