/// Finds the rows of products that another shop does not sell, such as drafts.
enum UnpublishedRows {
    /// Shopify's words, and WooCommerce's codes for a draft and for a private product.
    private static let states: [String: Set<String>] = [
        "status": ["draft", "archived"], "published": ["-1", "'-1", "0"],
    ]

    static func reads(_ title: String) -> Bool { states[CellText.folded(title)] != nil }

    static func numbers(in table: StockTable) -> Set<Int> {
        let titles: [String] = table.header.titles.map(CellText.folded)
        let positions: [String: Int] = Dictionary(zip(titles, titles.indices), uniquingKeysWith: min)
        let marked: [StockTable.Row] = states.flatMap { title, words in
            positions[title].map { position in table.rows.filter { words.contains(CellText.folded($0[position])) } }
                ?? []
        }
        var rows: [StockTable.Row] = marked
        // Shopify gives the status only in a product's first row, and a variation of WooCommerce has one of its own.
        if let handle = positions["handle"] ?? positions["url handle"] {
            let handles: Set<String> = Set(marked.map { $0[handle] }).subtracting([""])
            rows += table.rows.filter { handles.contains($0[handle]) }
        } else if let parent = positions["parent"], let id = positions["id"] {
            let parents: Set<String> = Set(marked.flatMap { [table[$0, .item], "id:\($0[id])"] }).subtracting([""])
            rows += table.rows.filter { parents.contains($0[parent]) }
        }
        return Set(rows.map(\.number))
    }
}
