/// A row of another shop's export that has no count to import.
enum UntrackedRow {
    /// Such as the parent of a product's variants.
    case withoutItem
    case withoutCount
    /// The count is negative, because the other shop has oversold.
    case negative

    private static let placeholders: Set<String> = [
        "", "not stocked", "not tracked", "untracked", "parent", "-", "–", "—", "n/a", "null", "none",
    ]

    /// Fails for any other row. A seat or a night is never untracked, because its empty cells may be merged ones.
    init?(_ row: StockTable.Row, in table: StockTable) {
        guard table[row, .seat].isEmpty, table[row, .night].isEmpty, table[row, .row].isEmpty,
            table.header.has(.onHand) || !table.header.has(.seat), !table.header.isOverrun(by: row.cells)
        else { return nil }
        let count = table[row, .onHand].drop { $0 == "'" }
        if table[row, .item].isEmpty {
            self = .withoutItem
        } else if [.onHand, .capacity].allSatisfy({ Self.placeholders.contains(CellText.folded(table[row, $0])) }) {
            self = .withoutCount
        } else if count.first == "-" || count.first == "−",
            !NumberReader.readings(of: String(count.dropFirst())).isEmpty
        {
            self = .negative
        } else {
            return nil
        }
    }

    /// The advice to append to the refusal of such a row.
    var advice: String {
        self == .negative
            ? "To read negative counts as 0, pass --skip-untracked" : "To skip such rows, pass --skip-untracked"
    }

    func note(about row: StockTable.Row, in table: StockTable) -> String {
        let item = CellText.quoted(table[row, .item])
        return switch self {
        case .withoutItem: "Skipped row \(row.number), which has no item."
        case .withoutCount: "Skipped row \(row.number), because \(item) has no count."
        case .negative: "Read the negative count of \(item) in row \(row.number) as 0."
        }
    }

    /// The row to import instead, or `nil` if the row is skipped.
    func replacement(for row: StockTable.Row, in table: StockTable) -> StockTable.Row? {
        guard self == .negative, let position = table.header.positions[.onHand] else { return nil }
        var cells = row.cells
        cells[position] = "0"
        return StockTable.Row(number: row.number, cells: cells)
    }
}
