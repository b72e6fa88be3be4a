/// Writes the rows of an export.
struct CSVWriter {
    /// Whether the file is for a program, not a spreadsheet: it has no byte order mark, and its text stays as it is.
    let isVerbatim: Bool

    /// Without the byte order mark, Excel reads UTF-8 in the system's code page.
    func header(_ titles: [String]) -> String { (isVerbatim ? "" : "\u{FEFF}") + row(titles) }

    /// Users' text must have passed through ``cell(_:)``.
    func row(_ cells: [String]) -> String { cells.joined(separator: ",") + "\r\n" }

    func cell(_ text: String) -> String {
        let text = isVerbatim ? text : SpreadsheetText.protecting(text)
        guard text.utf8.contains(where: { "\",;\t\r\n".utf8.contains($0) }) else { return text }
        // Work on scalars, because a quote with a combining accent is a different `Character`.
        return "\"\(text.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined())\""
    }
}
