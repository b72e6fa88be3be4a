#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Escapes text that other clients have stored, so that it can neither control a terminal nor start a new line.
enum Printable {
    static func text(_ text: String) -> String { escaping(text, from: "\0") }

    /// The first few names, and how many more there are.
    static func summary(of names: [String]) -> String {
        let shown = names.prefix(3).map(text).joined(separator: ", ")
        return names.count > 3 ? "\(shown) and \(names.count - 3) more" : shown
    }

    static func json(_ value: some Encodable, onOneLine: Bool) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes, onOneLine ? [] : .prettyPrinted]
        // The encoder escapes only characters below U+0020. Escape the other controls, but keep the encoder's line
        // breaks.
        return escaping(String(decoding: try encoder.encode(value), as: UTF8.self), from: " ")
    }

    private static func escaping(_ text: String, from lowest: Unicode.Scalar) -> String {
        text.unicodeScalars.map { scalar -> String in
            guard scalar >= lowest, isControl(scalar.properties) else { return String(scalar) }
            let digits = String(scalar.value + 0x10000, radix: 16).dropFirst()
            return "\\u\(digits)"
        }.joined()
    }

    private static func isControl(_ scalar: Unicode.Scalar.Properties) -> Bool {
        scalar.isBidiControl || [.control, .lineSeparator, .paragraphSeparator].contains(scalar.generalCategory)
    }
}
