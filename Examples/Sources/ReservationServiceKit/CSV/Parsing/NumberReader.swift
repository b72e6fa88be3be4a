/// Reads the whole numbers of one column: 1000, 1,000, 1.000, 1 000, 1'000, 1000.0 and 1E+03.
struct NumberReader {
    /// Maps the mark in an ambiguous cell, such as `1.000`, to the thousands separator with which that cell is read.
    private var thousandsMarks: [Character: Character] = [:]
    /// A note for the user on how an ambiguous cell was read.
    private(set) var note: String?

    init(column: Set<String>, of table: StockTable, decimalMark: Character?) {
        let doubtful: Set<String> = column.filter { Self.doubtfulMark(in: $0) != nil }
        guard let example = doubtful.min() else { return }
        let decimalMarks: Set<Character> = Self.decimalMarks(ofPricesIn: table)
        let evidence: [Set<Character>: [String]] = Dictionary(grouping: column, by: Self.possibleThousandsMarks)
        for (mark, other) in zip(Self.marks, Self.marks.reversed()) {
            // Where the comma is the decimal mark, spreadsheets do not separate cells with it.
            let isUsual: Bool = mark == "," && table.separator == ","
            if let decimalMark {
                thousandsMarks[mark] = mark == decimalMark ? other : mark
            } else if let decimals = evidence[[other]] {
                // Only a cell such as `0,000` outweighs the separator.
                let isClear: Bool = !isUsual || decimals.contains { $0.dropLast(3).last == mark }
                if isClear, evidence[[mark]] == nil { thousandsMarks[mark] = other }
            } else if isUsual || evidence[[mark]] != nil, !decimalMarks.contains(mark) {
                thousandsMarks[mark] = mark
            }
        }
        guard decimalMark == nil, let number = try? read(example, in: 0...Int.max) else { return }
        note = "\(CellText.quoted(example)) was read as \(number). If that is wrong, \(Self.advice)."
    }

    func read(_ cell: String, in range: ClosedRange<Int>) throws(CellFlaw) -> Int {
        if cell.hasPrefix("+") {
            throw CellFlaw(
                cell, "looks like an amount to add, but an import only sets totals: write the total without a sign")
        }
        if let number = Int(cell), range.contains(number) { return number }
        let readings = Self.readings(of: cell)
        var value = readings.values.first
        if let mark = Self.doubtfulMark(in: cell) {
            guard let thousands = thousandsMarks[mark] else {
                throw CellFlaw(cell, "is ambiguous, because \"\(mark)\" can mark thousands or decimals: \(Self.advice)")
            }
            value = readings[thousands]
        }
        guard let value, let number = Int(exactly: value), range.contains(number) else {
            throw CellFlaw(cell, "is not a whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    private static let marks: [Character] = [",", "."]
    private static let advice: String = "pass --decimal-mark point or --decimal-mark comma"

    /// The marks that a price or a weight, such as `9,90 €`, uses for decimals. Other columns may have lists like `38,40`.
    private static func decimalMarks(ofPricesIn table: StockTable) -> Set<Character> {
        let positions: [Int] = table.header.unread.filter(\.title.namesPriceOrWeight).map(\.position)
        let numbers: Set<String> = Set(positions.flatMap { position in table.rows.map { $0[position] } })
        return Set(
            numbers.compactMap { cell in
                let number: Substring = cell.drop { !$0.isNumber }.prefix { $0.isNumber || ",. '’".contains($0) }
                let thousands = readings(of: CellText.tidy(String(number))).keys
                return thousands.count == 1 ? marks.first { !thousands.contains($0) } : nil
            })
    }

    /// `3.000` allows both marks, but `1.200` is a whole number only if the point marks thousands.
    private static func possibleThousandsMarks(in cell: String) -> Set<Character> {
        let all: [Character: Double] = readings(of: cell)
        return Set((all.count > 1 ? all.filter { $0.value == $0.value.rounded() } : all).keys)
    }

    private static func doubtfulMark(in cell: String) -> Character? {
        Set(readings(of: cell).values).count > 1 ? CellText.folded(cell).first(where: marks.contains) : nil
    }

    /// The cell's value for each thousands separator with which it is a valid number.
    static func readings(of cell: String) -> [Character: Double] {
        let text = CellText.folded(cell)
        let mantissa = text.prefix { $0 != "e" }
        let exponent = text[mantissa.endIndex...]
        var readings: [Character: Double] = [:]
        for (thousands, decimal) in zip(marks, marks.reversed()) {
            let parts = mantissa.split(separator: decimal, omittingEmptySubsequences: false)
            let groups = parts[0].split(omittingEmptySubsequences: false) { $0 == thousands || " '’".contains($0) }
            let isGrouped =
                exponent.isEmpty && groups[0].count <= 3 && groups[0].first != "0"
                && groups.dropFirst().allSatisfy { $0.count == 3 }
            let isDigits = (groups + parts.dropFirst()).allSatisfy { CellText.isDigits($0) }
            guard parts.count <= 2, isDigits, groups.count == 1 || isGrouped else { continue }
            let whole: String = groups.joined()
            readings[thousands] = Double("\(whole).\(parts.dropFirst().first ?? "0")\(exponent)")
        }
        return readings
    }
}
