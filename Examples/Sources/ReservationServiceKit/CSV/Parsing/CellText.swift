import Foundation

/// Normalizes the text of cells, to remove invisible differences.
enum CellText {
    /// Returns the text on one line, composed (NFC), trimmed, and with all white space as plain spaces.
    static func tidy(_ cell: String) -> String {
        if cell.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7F }), cell.utf8.first != 0x20, cell.utf8.last != 0x20 {
            return cell
        }
        var scalars = String.UnicodeScalarView()
        for scalar in cell.unicodeScalars where !invisible.contains(scalar.value) {
            scalars.append(scalar.properties.isWhitespace ? " " : scalar)
        }
        return String(scalars).trimmingCharacters(in: .whitespaces).precomposedStringWithCanonicalMapping
    }

    /// The set includes the carriage return, so that a Windows line end in a cell becomes one space.
    private static let invisible: Set<UInt32> = [0, 0x0D, 0xAD, 0x200B, 0x200E, 0x200F, 0x2060, 0xFEFF]

    /// Converts to lower case, and converts full-width letters and digits to ASCII.
    static func folded(_ cell: String) -> String {
        (cell.utf8.allSatisfy { $0 < 0x80 } ? cell : cell.precomposedStringWithCompatibilityMapping).lowercased()
    }

    /// Returns the same text for names that differ by a small slip, such as `Gala`, `gala` and `gala.`.
    static func likeness(_ name: String) -> String {
        let words = folded(name).split(separator: " ").joined(separator: " ")
        return words.hasSuffix(".") ? String(words.dropLast()) : words
    }

    static func isDigits(_ text: some StringProtocol) -> Bool {
        !text.isEmpty && text.utf8.allSatisfy { $0 >= 0x30 && $0 <= 0x39 }
    }

    static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        scalar.value < 0x20 || (scalar.value >= 0x7F && scalar.value <= 0x9F)
    }

    /// Quotes a cell for a message, truncating it and replacing control characters.
    static func quoted(_ cell: String) -> String {
        let shown = cell.unicodeScalars.prefix(60).map { isControl($0) ? "\u{FFFD}" : String($0) }.joined()
        return "\"\(shown)\(cell.unicodeScalars.count > 60 ? "..." : "")\""
    }
}
