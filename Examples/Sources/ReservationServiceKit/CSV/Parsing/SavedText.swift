import Foundation

/// The text of a file, in whichever encoding a spreadsheet has saved it.
struct SavedText {
    let text: String
    /// A note for the user if the encoding was guessed.
    private(set) var note: String?

    private static let advice = "save it as \"CSV UTF-8\""
    private static let otherFormats: [(start: [UInt8], name: String)] = [
        ([0x50, 0x4B, 3, 4], "a workbook (.xlsx, .ods, .numbers) or a ZIP archive"),
        ([0xD0, 0xCF, 0x11, 0xE0], "an Excel workbook (.xls)"), ([0x1F, 0x8B], "compressed with gzip"),
        (Array("%PDF-".utf8), "a PDF document"), (Array("{\\rtf".utf8), "rich text (.rtf)"),
        (Array("SQLite format 3".utf8), "a SQLite database"),
    ]
    private static let byteOrderMarks: [(start: [UInt8], encoding: String)] = [
        ([0xEF, 0xBB, 0xBF], "UTF-8"), ([0xFF, 0xFE, 0, 0], "UTF-32LE"), ([0, 0, 0xFE, 0xFF], "UTF-32BE"),
        ([0xFF, 0xFE], "UTF-16LE"), ([0xFE, 0xFF], "UTF-16BE"),
    ]

    /// - Parameter encoding: The `iconv` name of the encoding. It is used only if the file has no byte order mark.
    init(_ bytes: [UInt8], encoding: String?) throws(ImportRefusal) {
        if let format = Self.otherFormats.first(where: { bytes.starts(with: $0.start) }) {
            throw ImportRefusal("this is \(format.name), not CSV: open it in a spreadsheet program and \(Self.advice)")
        }
        let mark = Self.byteOrderMarks.first { bytes.starts(with: $0.start) }
        if let encoding = mark?.encoding ?? encoding ?? Self.utf16Encoding(of: bytes) {
            guard let decoded = try Self.decode(Array(bytes.dropFirst(mark?.start.count ?? 0)), from: encoding) else {
                throw ImportRefusal("the file is cut off, or part of it is not valid \(encoding): \(Self.advice)")
            }
            text = decoded
        } else if let decoded = String(validating: bytes, as: UTF8.self) {
            text = decoded
        } else {
            let guess = try Self.guess(bytes)
            let sample = guess.text.drop(while: \.isASCII).prefix(12).prefix { !",;\t".contains($0) && !$0.isNewline }
            text = guess.text
            note =
                "The file was read as \(guess.encoding). If \(CellText.quoted(String(sample))) looks wrong, "
                + "pass --encoding."
        }
    }

    /// Separators and digits are ASCII, which in UTF-16 has a zero in every other byte.
    private static func utf16Encoding(of bytes: [UInt8]) -> String? {
        let sample = bytes.prefix(1_024)
        let zeros = sample.indices.filter { sample[$0] == 0 }
        guard zeros.count * 5 > sample.count else { return nil }
        return zeros.filter { $0.isMultiple(of: 2) }.count * 2 > zeros.count ? "UTF-16BE" : "UTF-16LE"
    }

    private static func guess(_ bytes: [UInt8]) throws(ImportRefusal) -> (text: String, encoding: String) {
        if let text = try? decode(bytes, from: "CP949"), looksKorean(text, bytes) { return (text, "CP949") }
        let lossy = String(decoding: bytes, as: UTF8.self)
        let hasUTF8 = lossy.unicodeScalars.contains { !$0.isASCII && $0 != "\u{FFFD}" }
        // Western European words have only occasional non-ASCII letters, while other scripts have long runs of them.
        let hasOnlyAccents = bytes.split { $0 < 0x80 }.allSatisfy { $0.count < 3 }
        if !hasUTF8, hasOnlyAccents, let text = try? decode(bytes, from: "CP1252") { return (text, "CP1252") }
        throw ImportRefusal(
            row: lossy.prefix { $0 != "\u{FFFD}" }.count(where: \.isNewline) + 1,
            "the text is not UTF-8, and its encoding cannot be detected: \(advice), or pass --encoding with a "
                + "name such as CP949 or CP1251"
        )
    }

    /// Much text that is not Korean is valid CP949, but decodes to Chinese characters, to rare syllables (which have
    /// bytes below 0xA1), or to a syllable in the middle of a Latin word.
    private static func looksKorean(_ text: String, _ bytes: [UInt8]) -> Bool {
        var (common, odd, index) = (0, 0, 0)
        while index + 1 < bytes.count {
            let (lead, trail) = (bytes[index], bytes[index + 1])
            index += lead < 0x80 ? 1 : 2
            guard lead >= 0x80 else { continue }
            if lead < 0xA1 || trail < 0xA1 || lead > 0xC8 { odd += 1 } else if lead >= 0xB0 { common += 1 }
        }
        return common > odd * 5 && text.contains(#/[\u{AC00}-\u{D7A3}](?![A-Za-z])/#.matchingSemantics(.unicodeScalar))
    }

    /// Returns `nil` if the bytes are invalid in this encoding. It uses iconv, because Foundation lacks CP949 on Linux.
    private static func decode(_ bytes: [UInt8], from encoding: String) throws(ImportRefusal) -> String? {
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
        return unread == 0 ? text : nil
    }
}
