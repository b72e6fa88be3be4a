import Foundation

extension Report {
    /// Returns a self-contained page, which loads no external script, font or image.
    func html(charts: [Chart]) -> String {
        let failure = problems.isEmpty ? [] : ["This run has failed: \(problems.joined(separator: "; "))"]
        let tables = sections.map { title, results in
            title.tagged("h2") + results.tables.map(\.html).joined()
                + "<ul>\(results.notes.map { $0.tagged("li") }.joined())</ul>"
        }
        let images = charts.map {
            "<img alt=\"\($0.name.escaped)\" src=\"data:image/svg+xml;base64,\($0.svg.base64EncodedString())\">"
        }
        return """
            <!doctype html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <title>swift-redis-locks: benchmark</title>
            <style>
            :root { color-scheme: light dark; font-family: system-ui, sans-serif; max-width: 75rem; margin: auto; padding: 1rem }
            table { display: block; overflow-x: auto; border-collapse: collapse; font-variant-numeric: tabular-nums }
            th, td { padding: .2rem .6rem; text-align: right; white-space: nowrap; border-bottom: 1px solid #8884 }
            tr > :first-child { text-align: left }
            img { display: block; max-width: 100%; margin: 1rem 0 }
            </style>
            <h1>swift-redis-locks: benchmark</h1>
            \(((preface + failure).map { $0.tagged("p") } + tables + images).joined(separator: "\n"))
            </html>

            """
    }
}

extension TextTable {
    fileprivate var html: String {
        let rows = cells.enumerated().map { index, row in
            "<tr>\(row.map { $0.tagged(index == 0 ? "th" : "td") }.joined())</tr>"
        }
        return "<table>\(rows.joined(separator: "\n"))</table>"
    }
}

extension String {
    fileprivate var escaped: String {
        replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing(">", with: "&gt;")
            .replacing("\"", with: "&quot;")
    }

    fileprivate func tagged(_ tag: String) -> String { "<\(tag)>\(escaped)</\(tag)>" }
}
