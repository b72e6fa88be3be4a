/// Splits each name of a section, a row or a seat only once. All addresses with that name then share its words.
final class WordCache {
    private var known: [String: SeatAddress.Words] = [:]

    func words(of text: String) -> SeatAddress.Words {
        if let words = known[text] { return words }
        let words: SeatAddress.Words = SeatAddress.words(of: text)
        known[text] = words
        return words
    }
}
