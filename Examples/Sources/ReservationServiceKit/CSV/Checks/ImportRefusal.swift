/// All the reasons why a file is not imported, so that the user can fix them in one go.
package struct ImportRefusal: Error {
    private static let shown = 50

    private var first: [(row: Int, text: String)] = []
    private var count = 0

    /// Whether the caller has passed `--as-written`.
    var takesRowsAsWritten: Bool = false

    init() {}

    /// Creates a refusal that concerns the whole file.
    init(_ sentence: String) { (first, count) = ([(0, sentence)], 1) }

    init(row: Int, _ sentence: String) { add(row: row, sentence) }

    mutating func add(row: Int, _ sentence: String) { add(row: row, nil, sentence) }

    mutating func add(row: Int, _ column: StockColumn?, _ sentence: String) {
        count += 1
        guard count <= Self.shown else { return }
        first.append((row, "row \(row)\(column.map { ", column \($0)" } ?? ""): \(sentence)"))
    }

    /// Adds a probable mistake, unless the caller has passed `--as-written`.
    mutating func addGuess(row: Int, _ column: StockColumn?, _ sentence: String) {
        if !takesRowsAsWritten { add(row: row, column, "\(sentence). If the file is correct, pass --as-written") }
    }

    var isEmpty: Bool { first.isEmpty }

    package func throwIfAny() throws(ImportRefusal) {
        if !isEmpty { throw self }
    }

    package var lines: [String] {
        first.sorted { $0.row < $1.row }.map(\.text) + (count > Self.shown ? ["and \(count - Self.shown) more"] : [])
    }
}

/// A mistake in one cell, without the cell's location.
struct CellFlaw: Error {
    let sentence: String

    init(_ sentence: String) { self.sentence = sentence }

    init(_ cell: String, _ predicate: String) { sentence = "\(CellText.quoted(cell)) \(predicate)" }
}
