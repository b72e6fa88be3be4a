import Foundation

/// Turns the bytes of a file into text. No encoding is guessed, because a wrong guess would be stored in the ids.
enum SavedText {
    private static let advice: String = "save it as \"CSV UTF-8\""
    private static let utf8Mark: [UInt8] = [0xEF, 0xBB, 0xBF]
    private static let utf16Marks: [[UInt8]] = [[0xFF, 0xFE], [0xFE, 0xFF]]
    /// The first bytes of ZIP archives, which .xlsx and .ods files are, and of .xls files.
    private static let workbooks: [[UInt8]] = [[0x50, 0x4B, 3, 4], [0xD0, 0xCF, 0x11, 0xE0]]

    /// - Parameter encoding: The `iconv` name of the encoding. A byte order mark of UTF-8 or UTF-16 overrides it.
    static func read(_ bytes: [UInt8], encoding: String?) throws(ImportRefusal) -> String {
        if workbooks.contains(where: { bytes.starts(with: $0) }) {
            throw ImportRefusal("this is a workbook or a ZIP archive, not CSV: open it in a spreadsheet and \(advice)")
        }
        let isMarked: Bool = bytes.starts(with: utf8Mark)
        // The mark of UTF-32 can begin like that of UTF-16.
        let isUTF16: Bool = utf16Marks.contains { bytes.starts(with: $0) && !bytes.starts(with: $0 + [0, 0]) }
        var name: String = encoding ?? "UTF-8"
        if isMarked || isUTF16 { name = isMarked ? "UTF-8" : "UTF-16" }
        let (text, isComplete) = try decode(isMarked ? Array(bytes.dropFirst(3)) : bytes, from: name)
        // UTF-16 can be valid UTF-8, with zero bytes between its letters.
        let valid: Substring.UTF8View = text.utf8.prefix { $0 != 0 }
        if isComplete, text.utf8[valid.endIndex...].allSatisfy({ $0 == 0 }) { return text }
        let flaw: String = valid.endIndex < text.utf8.endIndex ? "has a zero byte" : "is not valid \(name)"
        throw ImportRefusal(
            row: String(decoding: valid, as: UTF8.self).count(where: \.isNewline) + 1,
            "the text \(flaw): in Excel, \(advice), or pass the file's encoding with --encoding, such as "
                + "CP1252 (Western Europe), CP1250 (Central Europe), CP1251 (Cyrillic), CP949 (Korean), CP932 (Japanese) "
                + "or UTF-16LE")
    }

    /// Returns the text up to the first invalid byte. It uses iconv, because Foundation lacks CP949 on Linux.
    private static func decode(_ bytes: [UInt8], from encoding: String) throws(ImportRefusal) -> (
        String, isComplete: Bool
    ) {
        guard let converter = iconv_open("UTF-8", encoding), Int(bitPattern: converter) != -1 else {
            throw ImportRefusal(
                "the encoding \(CellText.quoted(encoding)) is not supported: `iconv -l` lists the valid names")
        }
        defer { iconv_close(converter) }
        var (input, unread) = (bytes, bytes.count)
        let text = input.withUnsafeMutableBytes { source in
            String(unsafeUninitializedCapacity: source.count * 3) { target in
                var from = source.baseAddress?.assumingMemoryBound(to: CChar.self)
                var to = UnsafeMutableRawPointer(target.baseAddress)?.assumingMemoryBound(to: CChar.self)
                var room = target.count
                _ = iconv(converter, &from, &unread, &to, &room)
                // Some encodings hold a letter back, in case an accent follows.
                _ = iconv(converter, nil, nil, &to, &room)
                return target.count - room
            }
        }
        return (text, unread == 0)
    }
}
