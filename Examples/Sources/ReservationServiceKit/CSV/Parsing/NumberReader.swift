/// Reads the whole numbers of one column: 1000, 1,000, 1.000, 1 000, 1'000, 1000.0 and 1E+03.
struct NumberReader {
    /// Those of point and comma that mean thousands in `1.000` and `1,000`, which might also be 1.
    private let thousandsMarks: [Character]
    /// Tells how a cell was read that might mean two numbers.
    private(set) var note: String?

    init(column: Set<String>, separator: Character) {
        // Spreadsheets separate by semicolons where the comma is the decimal mark.
        let usual: Character? = separator == "," ? "," : separator == ";" ? "." : nil
        let readings = column.map(Self.readings)
        // A column that is formatted with three decimals has them in every cell, except perhaps a zero.
        let hasPlainNumber = column.contains { CellText.isDigits($0) && $0 != "0" }
        thousandsMarks = Self.marks.filter { mark in
            let needsMark = readings.contains { $0.count == 1 && $0[mark] != nil }
            let needsOther = readings.contains { $0.count == 1 && $0[mark] == nil }
            return !needsOther && (mark == usual || needsMark || hasPlainNumber)
        }
        let explained = column.filter { Self.doubtfulMark(in: $0) != nil }.min()
        note = explained.map { "\(CellText.quoted($0)) was read as \($0.filter(\.isNumber))." }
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
            guard thousandsMarks.contains(mark) else {
                throw CellFlaw(
                    cell,
                    "is ambiguous, because \"\(mark)\" can be a thousands separator or a decimal mark: write "
                        + "only digits")
            }
            value = readings[mark]
        }
        guard let value, let number = Int(exactly: value), range.contains(number) else {
            throw CellFlaw(cell, "is not a whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    private static let marks: [Character] = [",", "."]

    private static func doubtfulMark(in cell: String) -> Character? {
        Set(readings(of: cell).values).count > 1 ? CellText.folded(cell).first(where: marks.contains) : nil
    }

    /// What the cell means, for each mark of thousands with which it is a number.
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
