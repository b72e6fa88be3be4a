/// The positions of a stock file's columns.
struct StockHeader {
    /// For each column, the title under which the file has it. An empty title says that the file has no such column.
    typealias Mapping = [StockColumn: String]

    let titles: [String]
    /// The item of all rows, if the caller has named it.
    let item: String?
    let mapping: Mapping
    /// Whether the file has the columns that every export of the stock has, or at least those that tell of its sales.
    let isExport: Bool
    private(set) var positions: [StockColumn: Int] = [:]
    private var repeated: [StockColumn] = []

    init(_ titles: [String], mapping: Mapping = [:], item: String? = nil) {
        self.titles = titles
        self.item = item
        self.mapping = mapping.mapValues(CellText.tidy)
        let folded = titles.map(CellText.folded)
        let chosen = self.mapping.mapValues(CellText.folded)
        isExport = [StockExport.columns, [.item, .capacity, .sold]].contains {
            $0.allSatisfy { folded.contains($0.rawValue) }
        }
        let skipped: [StockColumn] = isExport ? [] : StockColumn.exportColumns.filter { mapping[$0] == nil }
        for column in StockColumn.allCases where !skipped.contains(column) {
            let wanted = chosen[column] ?? (chosen.values.contains(column.rawValue) ? "" : column.rawValue)
            let found = folded.indices.filter { !wanted.isEmpty && folded[$0] == wanted }
            positions[column] = found.first
            if found.count > 1 { repeated.append(column) }
        }
        guard !has(.seat) || !(has(.row) || has(.section)) else { return }
        for column in StockColumn.layoutColumns { positions[column] = nil }
        repeated.removeAll(where: StockColumn.layoutColumns.contains)
    }

    func has(_ column: StockColumn) -> Bool { positions[column] != nil }

    var namesItem: Bool { has(.item) || item != nil }

    /// Whether the file lacks the column, and the caller has neither mapped nor ignored it.
    func lacks(_ column: StockColumn) -> Bool { !has(column) && mapping[column] == nil }

    var unread: [(position: Int, title: Title)] {
        titles.indices.filter { !titles[$0].isEmpty && !positions.values.contains($0) }.map { ($0, Title(titles[$0])) }
    }

    var ignored: [String] { unread.map(\.title.text) }

    /// How much this row looks like the header. It is 0 if no title suggests a column.
    var score: Int {
        positions.count * 2
            + [StockColumn.item, .capacity, .seat, .row].count { !has($0) && !candidates(for: $0).isEmpty }
    }

    /// Skips titles with a question mark, such as `In stock?`, because those columns are flags.
    private func candidates(for column: StockColumn) -> [String] {
        unread.filter { $0.title.names(column) && !$0.title.text.contains("?") }.map(\.title.text)
    }

    /// Whether the header is complete enough to check the rows.
    var isUsable: Bool { namesItem && (hasUnits || has(.seat)) && repeated.isEmpty && unmatched.isEmpty }

    private var hasUnits: Bool { has(.capacity) || has(.onHand) }

    private var unmatched: [StockColumn] { StockColumn.allCases.filter { mapping[$0]?.isEmpty == false && !has($0) } }

    func check(row: Int, refusal: inout ImportRefusal) {
        for column in repeated {
            refusal.add(row: row, column, "the header has this column more than once: keep only one")
        }
        var causes = unmatched.map { column in
            let title = mapping[column] ?? ""
            return StockColumn.layoutColumns.contains(column)
                && titles.map(CellText.folded).contains(CellText.folded(title))
                ? "--column \(column) works only in a file that has the column seat, and also row or section"
                : "no column has the title \(CellText.quoted(title)), which you passed for --column \(column)"
        }
        if has(.item), item != nil {
            causes.append(
                "--item is for a file without the column item: omit it, or pass --column item= to ignore that column")
        } else if !namesItem, !unmatched.contains(.item) {
            causes.append(missing(.item, or: nil) + ", or --item ID if all rows belong to one item")
        }
        if !hasUnits, !has(.seat), Set(unmatched).isDisjoint(with: [.capacity, .onHand, .seat]) {
            let hasOnlyRows: Bool = !candidates(for: .row).isEmpty && candidates(for: .capacity).isEmpty
            let listsSeats: Bool = hasOnlyRows || !candidates(for: .seat).isEmpty
            causes.append(listsSeats ? missing(.seat, or: nil) : missing(.capacity, or: .onHand))
        }
        if let last = causes.popLast() { causes.append("\(last). \(titleList)") }
        for cause in causes { refusal.add(row: row, cause) }
    }

    var titleList: String { "The file's column titles are \(Self.list(titles.filter { !$0.isEmpty }))" }

    static func list(_ titles: [String]) -> String {
        let shown: String = titles.prefix(80).map(CellText.quoted).joined(separator: ", ")
        return titles.count > 80 ? "\(shown), and \(titles.count - 80) more" : shown
    }

    /// A title such as `qty` may mean either column, so it is never guessed.
    private func missing(_ column: StockColumn, or alternative: StockColumn?) -> String {
        let candidates: [String] = candidates(for: column)
        // Prefer "Available": in a file that has it, "On hand" includes the units that are sold and not yet shipped.
        let available: String? = candidates.first { CellText.folded($0).contains("available") }
        let number: String? = candidates.first { column == .seat && !CellText.folded($0).hasSuffix("id") }
        let title: String = available ?? number ?? candidates.first ?? "TITLE"
        let options = [alternative, column].compactMap(\.self).map {
            "\(Self.option($0, title)) if that column \($0.meaning)"
        }
        return
            "the column \"\(column)\"\(alternative.map { " or \"\($0)\"" } ?? "") is missing: pass \(options.joined(separator: ", or "))"
    }

    /// The `--column` option for this title, quoted for a shell.
    static func option(_ column: StockColumn, _ title: String) -> String {
        let shown = String(
            String.UnicodeScalarView(title.unicodeScalars.filter { !CellText.isControl($0) }.prefix(100)))
        let isPlain = shown.allSatisfy { $0.isLetter || $0.isNumber || $0 == "_" }
        return isPlain ? "--column \(column)=\(shown)" : "--column '\(column)=\(shown.replacing("'", with: "'\\''"))'"
    }

    /// Whether a separator in a cell seems to have pushed the others to the right.
    func isOverrun(by cells: [String]) -> Bool {
        let width = (titles.lastIndex { !$0.isEmpty } ?? 0) + 1
        return cells.dropFirst(width).contains { !$0.isEmpty }
    }

    /// Whether an unquoted number such as 1,500 seems to have been split, pushing only an empty cell past the header.
    func hasSplitNumber(in cells: [String]) -> Bool {
        cells.count > titles.count
            && [positions[.capacity], positions[.onHand]].compactMap(\.self).contains {
                cells[$0 + 1].count == 3 && CellText.isDigits(cells[$0 + 1])
            }
    }
}
