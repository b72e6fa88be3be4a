import Foundation
import Reservations

/// The contents of one row of a stock file.
struct StockRow {
    enum Units {
        case capacity(Int)
        case onHand(Int)
    }

    /// A seat's location, as far as its cells give it. It is a class, because an import copies its rows several times.
    final class Seating {
        let address: SeatAddress
        let position: Int?
        let rank: Int?
        let rowOrder: Int?
        /// The seat's label, if the file has one in `seat_id`.
        let id: String?

        /// Returns `nil` unless the cells are those of a seat with a section, a row or an id.
        fileprivate init?(_ values: [StockColumn: String], cache: WordCache) {
            guard let seat = values[.seat], values[.section] ?? values[.row] ?? values[.seatID] != nil else {
                return nil
            }
            address = SeatAddress(
                section: values[.section] ?? "", row: values[.row] ?? "", seat: SpreadsheetText.unprotecting(seat),
                cache: cache)
            position = values[.position].flatMap { Int($0) }
            rank = values[.rank].flatMap { Int($0) }
            rowOrder = values[.rowOrder].flatMap { Int($0) }
            id = values[.seatID]
        }
    }

    let number: Int
    /// The ids are spelled as in the cells, until ``ListedItem`` has matched them with the store's.
    var bucket: Bucket
    /// `nil` if the cell is flawed. The file is refused then, but the row's other mistakes can still be found.
    let units: Units?
    /// The non-empty cells of ``termColumns``, normalized.
    let terms: [StockColumn: String]
    /// The reasons why the item or the seat is probably not a real one. They are ignored if the store has it.
    let doubts: [StockColumn: String]
    /// `nil` unless it is a seat with a section or a row.
    let seating: Seating?
    /// The cell `sold` of an export, if it shows sales.
    let sold: String?
    /// Whether an export says that the item is closed.
    let isClosed: Bool

    /// The cell `on_hand`.
    var count: Int? { if case .onHand(let count) = units { count } else { nil } }

    /// The columns that apply to the whole item.
    static let termColumns: [StockColumn] = [.name, .limit, .strategy, .opens, .closes]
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

/// Checks each row individually.
struct StockRowReader {
    private static let errorValues: Set = [
        "#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!", "#ERROR!",
    ]
    private static let nameLength = 256
    private static let largest = Bucket.counted("any").maximumCapacity

    private let table: StockTable
    /// The file's columns, plus `item` and `capacity`, which are always checked so that a missing value is reported.
    private let columns: [StockColumn]
    /// Numeric columns that contain only words, such as `window` or `VIP`, and so must mean something else.
    private let wordyColumns: [StockColumn]
    private var numbers: [StockColumn: NumberReader] = [:]
    private var doubts: RowDoubts
    private let nights: TimeReader
    private let times: TimeReader
    private let words: WordCache = WordCache()
    /// Each column's last valid id, which the next row often repeats.
    private var latestIDs: [StockColumn: String] = [:]
    /// The rows of an item mostly have the same terms, and then share one dictionary.
    private var latestTerms: [StockColumn: String] = [:]

    init(_ table: StockTable, dateOrder: DateOrder?, timeZone: ImportZone?, decimalMark: Character?) {
        self.table = table
        let wordy = [StockColumn.position, .rank, .rowOrder].filter { column in
            let cells = table.values(of: column).subtracting([""])
            return !cells.isEmpty && cells.allSatisfy { $0.first?.isLetter == true }
        }
        wordyColumns = wordy
        columns = StockColumn.allCases.filter {
            (table.header.has($0) || $0 == .item || $0 == .capacity) && !wordy.contains($0)
        }
        doubts = RowDoubts(sections: table.values(of: .section))
        nights = TimeReader(cells: table.values(of: .night), order: dateOrder)
        times = TimeReader(
            cells: table.values(of: .opens).union(table.values(of: .closes)), order: dateOrder, zone: timeZone)
        for column in [StockColumn.capacity, .onHand, .limit, .position, .rank, .rowOrder] {
            let cells: Set<String> = table.values(of: column)
            numbers[column] = NumberReader(column: cells, of: table, decimalMark: decimalMark)
        }
    }

    var notes: [String] {
        columns.compactMap { numbers[$0]?.note } + [nights.note, times.note].compactMap(\.self)
            + wordyColumns.map { "Ignored the column \($0), which has no numbers." }
    }

    /// Adds all flaws of the row to `refusal`. Returns `nil` if it cannot tell which bucket is meant.
    mutating func read(_ row: StockTable.Row, refusal: inout ImportRefusal) -> StockRow? {
        guard !table.header.isOverrun(by: row.cells) else {
            refusal.add(
                row: row.number,
                "the row has more cells than the header: give every column a title, and put quotes around "
                    + "cells that contain the separator"
            )
            return nil
        }
        if table.header.hasSplitNumber(in: row.cells) {
            refusal.addGuess(
                row: row.number, nil, "the row has more cells than the header: put quotes around a number such as 1,500"
            )
        }
        var values: [StockColumn: String] = [:]
        var flawed: Set<StockColumn> = []
        for column in columns {
            do {
                values[column] = try value(of: column, in: row)
            } catch {
                let untracked = [.item, .capacity, .onHand].contains(column) ? UntrackedRow(row, in: table) : nil
                refusal.add(row: row.number, column, error.sentence + (untracked.map { ". \($0.advice)" } ?? ""))
                flawed.insert(column)
            }
        }
        guard flawed.isDisjoint(with: [.seat, .night, .section, .row, .seatID]), let item = values[.item] else {
            return nil
        }
        // A row without units may be a seat whose label was forgotten, so its bucket is unknown.
        guard values[.seat] != nil || !table[row, .capacity].isEmpty || !table[row, .onHand].isEmpty else { return nil }
        let bucket = values[.seat].map { Bucket.seat(item, $0) } ?? values[.night].map { Bucket.night(item, $0) }
        let units: StockRow.Units =
            values[.onHand].flatMap { Int($0) }.map { .onHand($0) }
            ?? .capacity(values[.capacity].flatMap { Int($0) } ?? 1)
        if StockRow.termColumns.contains(where: { values[$0] != latestTerms[$0] }) {
            latestTerms = values.filter { StockRow.termColumns.contains($0.key) }
        }
        return StockRow(
            number: row.number, bucket: bucket ?? .counted(item),
            units: flawed.isDisjoint(with: [.capacity, .onHand]) ? units : nil,
            terms: latestTerms,
            doubts: doubts.find(in: row, of: table),
            seating: StockRow.Seating(values, cache: words), sold: values[.sold], isClosed: values[.closed] != nil)
    }

    /// Returns the cell's normalized value, or `nil` if the cell is empty and may be.
    private mutating func value(of column: StockColumn, in row: StockTable.Row) throws(CellFlaw) -> String? {
        let cell = table[row, column]
        let isSeat: Bool = !table[row, .seat].isEmpty
        func read(_ range: ClosedRange<Int>) throws(CellFlaw) -> Int { try numbers[column]?.read(cell, in: range) ?? 0 }
        if cell.isEmpty {
            try checkEmpty(column, in: row)
            return nil
        }
        if StockColumn.layoutColumns.contains(column), !isSeat { return nil }
        if Self.errorValues.contains(cell) {
            throw CellFlaw(cell, "is a spreadsheet error: fix the formula in this cell")
        }
        switch column {
        case .item, .seat, .seatID: return try identifier(cell, in: column)
        case .night:
            if isSeat {
                throw CellFlaw("a row can have a seat or a night, but not both: use a separate item for each show")
            }
            return try nights.night(cell)
        case .capacity:
            let capacity = try read(0...Self.largest)
            if isSeat, capacity > 1 {
                throw CellFlaw(cell, "is too high for a seat: write 1, or 0 to take the seat off sale")
            }
            return String(capacity)
        case .onHand:
            guard !isSeat, table[row, .night].isEmpty else {
                throw CellFlaw(
                    "this column is only for counted stock: for seats and nights, use the column capacity, "
                        + "which includes the sold units")
            }
            guard table[row, .capacity].isEmpty else {
                throw CellFlaw(
                    "the row also has a capacity: fill in only one of the two cells, or pass --column "
                        + "capacity= or --column on_hand= to ignore that column"
                )
            }
            return String(try read(0...Self.largest))
        case .limit: return String(try read(1...Self.largest))
        case .opens, .closes: return try times.instant(cell, allowsDay: column == .opens)
        case .section, .row: return SpreadsheetText.unprotecting(try identifier(cell, in: column))
        case .position: return String(try read(0...100_000))
        case .rank: return String(try read(0...1_000_000_000))
        case .rowOrder: return String(try read(0...1_000_000))
        case .sold:
            return cell.allSatisfy("0.,-".contains) || UnavailableSeats.no.contains(CellText.folded(cell)) ? nil : cell
        case .closed:
            let answer: String = CellText.folded(cell)
            if answer == "0" || UnavailableSeats.no.contains(answer) { return nil }
            guard answer == "1" || UnavailableSeats.yes.contains(answer) else {
                throw CellFlaw(cell, "is neither yes nor no: write yes, or leave the cell empty")
            }
            return answer
        case .name:
            let name = SpreadsheetText.unprotecting(cell)
            if name.utf8.count > Self.nameLength {
                throw CellFlaw(cell, "is longer than \(Self.nameLength) bytes: shorten the name")
            }
            if name.unicodeScalars.contains(where: CellText.isControl) {
                throw CellFlaw(cell, "contains a control character: remove it")
            }
            return name
        case .strategy:
            if let strategy = StrategyName(rawValue: CellText.likeness(cell)) { return strategy.rawValue }
            throw CellFlaw(
                cell, "is not a strategy: use one of \(StrategyName.allCases.map(\.rawValue).joined(separator: ", "))")
        }
    }

    private func checkEmpty(_ column: StockColumn, in row: StockTable.Row) throws(CellFlaw) {
        if column == .item { throw CellFlaw("the cell is empty: name the item in every row, or remove the row") }
        if column == .seat, table[row, .night].isEmpty, !table[row, .row].isEmpty, table[row, .capacity].isEmpty {
            throw CellFlaw("the cell is empty, but the seat's row is given: add the seat's number")
        }
        let unitsColumn: StockColumn = table.header.has(.onHand) && !table.header.has(.capacity) ? .onHand : .capacity
        guard column == unitsColumn, [.seat, .capacity, .onHand].allSatisfy({ table[row, $0].isEmpty }) else { return }
        guard column == .onHand else {
            throw CellFlaw(table[row, .item], "has no seat in this row, so it needs a capacity")
        }
        throw CellFlaw(
            "the cell is empty, which can mean either zero or not counted: write the number, or remove the row "
                + "if the item is not sold by itself"
        )
    }

    private mutating func identifier(_ cell: String, in column: StockColumn) throws(CellFlaw) -> String {
        guard cell != latestIDs[column] else { return cell }
        let name: String = SpreadsheetText.unprotecting(cell)
        let bucket: Bucket = column == .item ? .counted(name) : .seat("any", name)
        do {
            // Check the library's rules for names now. `Inventory.set` would check them too, but it needs a store.
            _ = try Cart(merging: [Line(bucket)], limits: ReservationLimits())
        } catch {
            throw CellFlaw(cell, "cannot be used. \(error.message)")
        }
        latestIDs[column] = cell
        return cell
    }
}
