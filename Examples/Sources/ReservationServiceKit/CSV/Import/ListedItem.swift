import Reservations

/// The rows of one item, which must agree with each other, with their seats spelled as in the store.
struct ListedItem {
    /// Sales windows have the same limit.
    private static let firstYearTooLate: String = "2200"

    let id: String
    let kind: Bucket.Kind
    let firstRow: Int
    private(set) var rows: [StockRow] = []
    private(set) var terms: [StockColumn: (value: String, row: Int)] = [:]

    /// - Parameter listed: at least one row.
    init(_ id: String, listed: [StockRow], stored: [BucketState], allowsSimilarIDs: Bool, refusal: inout ImportRefusal)
    {
        self.id = id
        kind = listed[0].bucket.kind
        firstRow = listed[0].number
        var seats = IDMatcher(
            .seat, stored: stored.map(\.bucket.label), cells: listed.map(\.bucket.label),
            allowsSimilar: allowsSimilarIDs)
        var firstRows = [Bucket: Int](minimumCapacity: listed.count)
        lazy var storedBuckets: Set<Bucket> = Set(stored.map(\.bucket))
        rows.reserveCapacity(listed.count)
        for var row in listed where hasSameKind(row, refusal: &refusal) {
            addTerms(of: row, refusal: &refusal)
            let seat = seats.id(in: row.bucket.label)
            row.bucket = kind == .seat ? .seat(id, seat) : kind == .night ? .night(id, row.bucket.night) : .counted(id)
            // Even with the same capacity: two rows of 5 may mean 10, and a second 1A may be a mistyped 1B.
            if let earlier = firstRows[row.bucket] {
                refusal.add(
                    row: row.number, kind.column, "\(row.bucket) is already in row \(earlier): remove one of the rows")
                continue
            }
            if kind == .seat, !seats.isStored(seat) {
                if let doubt = row.doubts[.seat] { refusal.addGuess(row: row.number, .seat, doubt) }
                if let flaw = seats.flaw(of: seat, row: row.number) { refusal.add(row: row.number, .seat, flaw) }
            }
            if kind == .night, row.bucket.night >= Self.firstYearTooLate, !storedBuckets.contains(row.bucket) {
                refusal.add(
                    row: row.number, .night, "\(row.bucket.night) is not in the years 2000 to 2199: correct the year")
            }
            firstRows[row.bucket] = row.number
            rows.append(row)
        }
    }

    private func hasSameKind(_ row: StockRow, refusal: inout ImportRefusal) -> Bool {
        let other = row.bucket.kind
        guard other != kind else { return true }
        refusal.add(
            row: row.number, (other == .counted ? kind : other).column,
            "\"\(id)\" has \(other.stockName) in this row, but \(kind.stockName) in row \(firstRow): all rows "
                + "of an item must be of the same kind")
        return false
    }

    private mutating func addTerms(of row: StockRow, refusal: inout ImportRefusal) {
        for column in StockRow.termColumns {
            guard let value = row.terms[column] else { continue }
            let first = terms[column] ?? (value: value, row: row.number)
            terms[column] = first
            guard first.value != value else { continue }
            refusal.add(
                row: row.number, column,
                "\"\(value)\" contradicts \"\(first.value)\" in row \(first.row): \"\(id)\" can have only one "
                    + "value in this column")
        }
    }
}
