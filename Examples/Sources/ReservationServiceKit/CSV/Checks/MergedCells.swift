import Reservations

/// Finds sections and rows that are named only for their first seat, which is how a spreadsheet saves merged cells.
struct MergedCells {
    private typealias Words = SeatAddress.Words

    private struct Entry {
        let row: StockRow
        /// The seat's section, row and number.
        let identity: [Words]
    }

    private let entries: [Entry]
    private let stored: [Seat]

    /// - Parameters:
    ///   - rows: The rows of one item, with their labels.
    ///   - stored: That item's stored seats.
    init(_ rows: [StockRow], stored: [Seat]) {
        self.stored = stored
        let seats: [StockRow] = rows.contains { $0.seating != nil } ? rows.filter { $0.bucket.kind == .seat } : []
        entries = seats.map { row in
            let address: SeatAddress = row.seating?.address ?? SeatAddress(section: "", row: "", seat: row.bucket.label)
            return Entry(row: row, identity: address.identity)
        }
    }

    func check(refusal: inout ImportRefusal) {
        for (level, column) in [StockColumn.section, .row].enumerated() {
            guard let row = firstMerged(at: level) else { continue }
            refusal.addGuess(
                row: row.number, column,
                "the cell is empty, and the \(column) above it is named only in its first row, which is how merged cells are "
                    + "saved: unmerge them, and name the \(column) of every seat")
        }
    }

    /// The evidence is a seat that is alone in its row of the hall, above unnamed seats that continue that row.
    private func firstMerged(at level: Int) -> StockRow? {
        guard entries.first?.identity[level].isEmpty == false else { return nil }
        let unnamed: Set<[Words]> = Set(entries.lazy.map(\.identity).filter { $0[level].isEmpty })
        guard !unnamed.isEmpty else { return nil }
        let sizes: [ArraySlice<Words>: Int] = Dictionary(
            entries.map { ($0.identity.prefix(2), 1) }, uniquingKeysWith: +)
        let isNamedInStore: [String: Bool] = stored.reduce(into: [:]) { names, seat in
            names[seat.label] = (level == 0 ? seat.location?.section : seat.location?.row)?.isEmpty == false
        }
        var above: Entry = entries[0]
        for entry in entries {
            guard entry.identity[level].isEmpty else {
                above = entry
                continue
            }
            var twin: [Words] = above.identity
            twin[level] = []
            guard sizes[above.identity.prefix(2)] == 1, !unnamed.contains(twin),
                [[], above.identity[1 - level]].contains(entry.identity[1 - level])
            else { continue }
            // These are two separate rows of the hall if `row_order` differs, as in an export, or if the store has them
            // so.
            let isStoredApart: Bool =
                isNamedInStore[above.row.bucket.label] == true && isNamedInStore[entry.row.bucket.label] == false
            let lacksOrder: Bool = entry.row.seating != nil && entry.row.seating?.rowOrder == nil
            if !isStoredApart, lacksOrder || above.row.seating?.rowOrder == entry.row.seating?.rowOrder {
                return entry.row
            }
        }
        return nil
    }
}
