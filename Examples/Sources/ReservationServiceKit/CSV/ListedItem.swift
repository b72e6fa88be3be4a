import Reservations

/// The rows of one item, which must agree with each other.
struct ListedItem {
    let id: String
    let kind: Bucket.Kind
    let firstRow: Int
    private(set) var rows: [StockRow] = []
    private(set) var terms: [StockColumn: (value: String, row: Int)] = [:]
    /// Indexes of `rows`, by the likeness of their seat or night.
    private var places: [String: Int] = [:]

    init(startingAt row: StockRow) {
        (id, kind, firstRow) = (row.bucket.item, row.bucket.kind, row.number)
    }

    mutating func add(_ row: StockRow, refusal: inout ImportRefusal) {
        let bucket = row.bucket
        guard bucket.item == id else {
            return refusal.add(
                row: row.number, .item, "\"\(bucket.item)\" is \"\(id)\" in row \(firstRow): spell both alike")
        }
        guard bucket.kind == kind else {
            return refusal.add(
                row: row.number, (bucket.kind == .counted ? kind : bucket.kind).column,
                "\"\(id)\" has \(bucket.kind.stockName) here and \(kind.stockName) in row \(firstRow): an item has one kind"
            )
        }
        for column in StockRow.termColumns {
            guard let value = row.terms[column] else { continue }
            let first = terms[column] ?? (value: value, row: row.number)
            terms[column] = first
            guard first.value != value else { continue }
            refusal.add(
                row: row.number, column,
                "\"\(value)\" contradicts \"\(first.value)\" in row \(first.row): \"\(id)\" has one \(column)")
        }
        let place = CellText.likeness(bucket.label) + bucket.night
        // Even with the same capacity: two rows of 5 may mean 10, and a second 1A may be a mistyped 1B.
        if let earlier = places[place].map({ rows[$0] }) {
            let other = earlier.capacity == row.capacity ? "" : ", with capacity \(earlier.capacity)"
            return refusal.add(
                row: row.number, kind.column, "\(bucket) is already in row \(earlier.number)\(other): keep one row")
        }
        places[place] = rows.count
        rows.append(row)
    }
}
