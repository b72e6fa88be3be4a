/// Keeps a spreadsheet from running or converting users' text. Quoting is not enough, because it removes the quotes
/// first.
package enum SpreadsheetText {
    private static let formulaSigns = Set("=+-@＝＋－＠".unicodeScalars)
    /// The words that can occur in numbers, dates and times.
    private static let numberWords = Set("e t z am pm 년 월 일 시 분 초".split(separator: " "))

    private static let months: [Substring] =
        "january february march april may june july august september october november december".split(separator: " ")

    /// Inserts an apostrophe wherever a formula, a number or a date would begin.
    package static func protecting(_ text: String) -> String {
        var result = String.UnicodeScalarView()
        // In locales whose separator is the semicolon, Excel begins a cell after each semicolon, despite our quotes.
        var mayBeginCell = false
        for scalar in text.unicodeScalars {
            if mayBeginCell, formulaSigns.contains(scalar) { result.append("'") }
            let isSkipped = scalar == " " || scalar == "\""
            mayBeginCell = scalar == ";" || CellText.isControl(scalar) || (mayBeginCell && isSkipped)
            result.append(scalar)
        }
        return (isAtRisk(text) ? "'" : "") + String(result)
    }

    /// Undoes ``protecting(_:)``. An apostrophe that it would not have added is part of the text.
    static func unprotecting(_ cell: String) -> String {
        guard cell.utf8.contains(UInt8(ascii: "'")) else { return cell }
        let inner = cell.replacing(#/(;[ "]*)'(?=[-=+@＝＋－＠])/#.matchingSemantics(.unicodeScalar)) { $0.output.1 }
        let candidates = [String(inner.unicodeScalars.dropFirst()), inner]
        return candidates.first { protecting($0) == cell } ?? cell
    }

    /// The number of the month with this lower-case English name, or with a prefix of at least three letters.
    static func month(named word: Substring) -> Int? {
        word.count < 3 ? nil : months.firstIndex { $0.hasPrefix(word) }.map { $0 + 1 }
    }

    private static func isAtRisk(_ text: String) -> Bool {
        let folded = CellText.folded(text)
        guard let first = folded.first else { return false }
        guard first.isLetter || first.isNumber, folded != "true", folded != "false" else { return true }
        // Spreadsheets show and save such short integers unchanged.
        if CellText.isDigits(text), text.count <= 11, first != "0" { return false }
        let words = folded.split { !$0.isLetter }
        let beginsDate = { (word: Substring) in month(named: word) != nil || word == "오전" || word == "오후" }
        if first.isLetter, !(words.first.map(beginsDate) ?? false) || !folded.contains(where: \.isNumber) {
            return false
        }
        // A spreadsheet reads "1 A" as 1 a.m., but not "1A".
        let mayBeTime = folded.contains(" ") || folded.contains(":")
        return words.allSatisfy {
            numberWords.contains($0) || beginsDate($0) || (mayBeTime && ["a", "p"].contains($0))
        }
    }
}
