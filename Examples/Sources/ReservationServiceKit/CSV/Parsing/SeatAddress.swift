import Reservations

/// A seat as people name it: by its section, its row, and its number in that row.
struct SeatAddress {
    /// The normalized words and numbers of a name. `Row A, Seat 07` and `a-7` have the same words.
    typealias Words = [String]

    private static let fillers: Set<String> = ["section", "row", "seat", "구역", "열", "번", "석", "좌석"]

    // It needs no guard: it is immutable, and holds none of the closures that keep `Regex` from being `Sendable`.
    nonisolated(unsafe) private static let formattedNumber: Regex<Substring> =
        #/[0-9]+[.,]0+|[0-9](?:[.,][0-9]+)?[Ee]\+[0-9]+/#

    let section: String
    let row: String
    let number: String
    /// Equal for all spellings of one address.
    let identity: [Words]
    /// Whether the cell of the seat repeats its row, as `A12` does.
    private(set) var isWrittenInFull: Bool = false

    init(_ location: SeatLocation, cache: WordCache = WordCache()) {
        section = location.section
        row = location.row
        number = location.number
        identity = [cache.words(of: section), cache.words(of: row), cache.words(of: number)]
    }

    init(section: String, row: String, seat: String, cache: WordCache = WordCache()) {
        self.section = section
        let row = Self.plain(row)
        let seat = Self.plain(seat)
        var words = cache.words(of: seat)
        // If the row is empty, take it from a seat such as `A12`.
        let hasOwnRow = row.isEmpty && words.count == 2 && !CellText.isDigits(words[0]) && CellText.isDigits(words[1])
        self.row = hasOwnRow ? words[0].uppercased() : row
        let last = words.popLast()
        let rowWords = cache.words(of: self.row)
        let sectionWords = cache.words(of: section)
        isWrittenInFull = !words.isEmpty && (words == rowWords || words == sectionWords + rowWords)
        number = (words.isEmpty || isWrittenInFull ? last?.uppercased() : nil) ?? seat
        identity = [sectionWords, rowWords, cache.words(of: number)]
    }

    /// `Stalls A12`, `12A` or `Box 3-1`.
    var label: String {
        let isClear = row.isEmpty || (row.last?.isNumber != number.first?.isNumber)
        return [section, row + (isClear ? "" : "-") + number].filter { !$0.isEmpty }.joined(separator: " ")
    }

    /// The position that the seat's number implies: 12 for `12`, and 3 for `C`.
    var position: Int? {
        if CellText.isDigits(number) { return Int(number).flatMap { $0 <= 100_000 ? $0 : nil } }
        guard number.utf8.count == 1, let letter = number.utf8.first, (65...90).contains(letter) else { return nil }
        return Int(letter) - 64
    }

    /// The words that a label of this seat may have: with section and row, with only the row, and with neither.
    var spellings: [Words] { (0...2).map { Array(identity.dropFirst($0).joined()) } }

    /// Restores `7` from the `7.0` or `7E+00` to which a program has converted it.
    private static func plain(_ cell: String) -> String {
        guard !CellText.isDigits(cell), cell.first?.isNumber == true, cell.wholeMatch(of: formattedNumber) != nil else {
            return cell
        }
        return Double(cell.replacing(",", with: ".")).flatMap { Int(exactly: $0) }.map { String($0) } ?? cell
    }

    static func words(of text: String) -> Words {
        // Fast paths: most rows and seats are one number, and most sections are one word.
        if CellText.isDigits(text), text.utf8.first != UInt8(ascii: "0") { return [text] }
        if !text.isEmpty, text.utf8.allSatisfy({ $0 | 0x20 >= UInt8(ascii: "a") && $0 | 0x20 <= UInt8(ascii: "z") }) {
            return [text.lowercased()].filter { !fillers.contains($0) }
        }
        var words: Words = []
        var previous: Character = " "
        for character in CellText.folded(text) {
            defer { previous = character }
            guard character.isLetter || character.isNumber || character.isSymbol else { continue }
            let continues = previous.isNumber ? character.isNumber : previous.isLetter && character.isLetter
            if !continues { words.append("") }
            if words.last == "0" { words[words.count - 1] = "" }
            words[words.count - 1].append(character)
        }
        return words.filter { !fillers.contains($0) }
    }
}
