/// What only new buckets are held to: with a space that nobody sees, `H1 ` would be a second seat `H1`.
enum NewName {
    /// Why an item or a seat cannot get this name; `nil` when it can.
    static func flaw(of name: String) -> Wording? {
        let ends = [name.unicodeScalars.first, name.unicodeScalars.last].compactMap(\.self)
        guard let scalar = ends.first(where: isInvisible) else { return nil }
        let digits = String(scalar.value, radix: 16, uppercase: true)
        let code = "U+" + String(repeating: "0", count: max(4 - digits.count, 0)) + digits
        return Wording(
            "\"\(name)\" begins or ends with white space (\(code)): leave that out.",
            korean: "'\(name)' 값의 앞이나 뒤에 있는 공백(\(code))을 지워 주세요.")
    }

    /// With the spaces of no width, and the byte order mark of a spreadsheet's first cell.
    private static func isInvisible(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.isWhitespace || [0x200B, 0x2060, 0xFEFF].contains(scalar.value)
    }
}
