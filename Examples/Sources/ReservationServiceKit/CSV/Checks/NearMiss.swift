import Foundation
import Reservations

/// An ignored column whose title suggests a column that the file lacks, such as `opensAt`, `limt` or `on hand`.
struct NearMiss {
    /// Shops write a number of at least this size for "no limit".
    private static let unlimited: Int = 999

    let sentence: String
    private let column: StockColumn
    /// For each row, the number in the cell, or the seconds until the cell's date begins.
    private var values: [Int: Int] = [:]

    static func all(in table: StockTable, decimalMark: Character?) -> [NearMiss] {
        let header: StockHeader = table.header
        var columns: [StockColumn] = [.name, .seat, .limit, .strategy, .opens, .closes]
        if header.has(.section) || header.has(.row) { columns += StockColumn.layoutColumns }
        if header.has(.capacity) { columns += header.mapping[.capacity] == nil ? [.night, .onHand] : [.night] }
        return columns.filter(header.lacks).flatMap { column in
            header.unread.filter { $1.names(column) }.compactMap { NearMiss(column, $1, at: $0, table, decimalMark) }
        }
    }

    /// Fails if the column needs numbers or times, and no cell has a digit.
    private init?(_ column: StockColumn, _ title: Title, at position: Int, _ table: StockTable, _ mark: Character?) {
        self.column = column
        sentence =
            "the column \(CellText.quoted(title.text)) is unknown: pass \(StockHeader.option(column, title.text)) if it "
            + "\(column.meaning), or \(StockHeader.option(column, "")) to ignore it"
        let isTime: Bool = [.opens, .closes, .night].contains(column)
        guard isTime || column == .limit || column == .onHand else { return }
        let cells: Set<String> = Set(table.rows.map { $0[position] }).filter { $0.contains(where: \.isNumber) }
        let numbers: NumberReader = NumberReader(column: cells, of: table, decimalMark: mark)
        let times = TimeReader(cells: isTime ? cells : [], order: .dmy)
        let read: [String: Int] = cells.reduce(into: [:]) { read, cell in
            read[cell] = isTime ? times.secondsUntilDay(cell) : try? numbers.read(cell, in: -1...Int.max)
        }
        guard !cells.isEmpty else { return nil }
        // In a file with a sale price, "sale start" means the start of a discount.
        let isDiscount: Bool = isTime && table.header.titles.contains { $0.starts(with: #/(?i)sale.?price/#) }
        guard read.count * 2 >= cells.count, !isDiscount, !title.isAmbiguous else { return }
        for row in table.rows { values[row.number] = read[row[position]] }
    }

    /// Whether the ignored cells restrict the item's sale in a way that the store would not enforce.
    func sellsWrongly(_ update: ItemUpdate) -> Bool {
        let values: Set<Int> = Set(update.item.rows.compactMap { self.values[$0.number] })
        switch column {
        case .limit:
            let lowest: Int = values.filter { $0 > 0 }.min() ?? .max
            return lowest < update.terms.limitPerBuyer ?? Self.unlimited && lowest < update.unsoldUnits
        case .opens: return update.terms[column] == nil && values.contains { $0 > 0 }
        case .closes: return update.terms[column] == nil && !values.isEmpty
        case .onHand: return update.item.kind == .counted && values.contains { $0 >= 0 && $0 < update.unsoldUnits }
        default: return false
        }
    }
}
