import Reservations

/// Finds ignored columns that were meant to decide what is sold, or when: `opensAt`, `limt`, `on hand`.
///
/// A column is refused if its title names one of ours and its cells fit. If the title only mentions ours, it gets a warning.
struct NearMiss {
    let table: StockTable
    private var header: StockHeader { table.header }

    /// Returns the warnings.
    func check(refusal: inout ImportRefusal) -> [String] {
        var warnings: [String] = []
        for column in missingColumns {
            let found: [Title] = header.unread.filter { position, title in
                (title.names(column) || title.mentions(column)) && fits(position, title, as: column)
            }.map(\.title)
            // A wrong name sells nothing wrongly, and whoever has mapped the capacity has chosen among the counts.
            let matters: Bool = column != .name && !(column == .onHand && header.isMapped(.capacity))
            if matters, let title = found.first(where: { $0.names(column) }) {
                refusal.add(row: table.headerRow, StockHeader.unknown(title.text, resembling: column))
            } else if let title = found.first {
                warnings.append("Warning: \(StockHeader.unknown(title.text, resembling: column)).")
            }
        }
        return warnings
    }

    private var missingColumns: [StockColumn] {
        // Without a layout, seats are sold by their labels.
        let layout: [StockColumn] =
            header.has(.section) || header.has(.row) ? [.section, .row, .position, .rank, .rowOrder] : []
        return ([.name, .seat, .night, .onHand, .limit, .strategy, .opens, .closes] + layout).filter(header.lacks)
    }

    private func fits(_ position: Int, _ title: Title, as column: StockColumn) -> Bool {
        var rows: [StockTable.Row] = table.rows.filter { !$0[position].isEmpty }
        // A date beside a seat is that of the show.
        if column == .night || column == .onHand { rows.removeAll { !table[$0, .seat].isEmpty } }
        let cells: Set<String> = Set(rows.map { $0[position] })
        switch column {
        case .opens, .closes, .night:
            // Spreadsheets and programs also write times as serial numbers.
            return most(of: cells) {
                TimeReader.isTime($0) || title.namesTime && $0.prefix(while: \.isNumber).count > 4
            }
        case .limit: return most(of: cells.subtracting(["0", "-1"]), are: Self.isWholeNumber)
        case .onHand, .position, .rank, .rowOrder: return most(of: cells, are: Self.isWholeNumber)
        case .strategy: return cells.contains { StrategyName(rawValue: CellText.likeness($0)) != nil }
        case .seat: return !rows.isEmpty && rows.allSatisfy { Int(table[$0, .capacity] + table[$0, .onHand]) ?? 1 <= 1 }
        default: return !cells.isEmpty
        }
    }

    /// Judges a sample of the cells that have a digit. It does not depend on the order of the rows.
    private func most(of cells: Set<String>, are fitting: (String) -> Bool) -> Bool {
        let sorted: [String] = cells.filter { $0.contains(where: \.isNumber) }.sorted()
        let sample: [String] = stride(from: 0, to: sorted.count, by: sorted.count / 20 + 1).map { sorted[$0] }
        return !sample.isEmpty && sample.count(where: fitting) * 2 >= sample.count
    }

    private static func isWholeNumber(_ cell: String) -> Bool {
        NumberReader.readings(of: cell).values.contains { Int(exactly: $0) != nil }
    }
}
