/// The name of a holder, which follows the random digits of its owner value. The scripts know the same format.
package enum HolderName {
    /// In bytes of UTF-8.
    package static let maximumLength: Int = 256

    private static let marker: [UInt8] = Array(":holder:".utf8)

    /// The bytes that follow the random digits of an owner value.
    static func suffix(for name: String?) -> [UInt8] {
        guard let name, !name.isEmpty else { return [] }
        return marker + name.utf8
    }

    /// Reads the holder's name from the suffix of an owner value; `nil` if there is none.
    package static func read(from suffix: some Collection<UInt8>) -> String? {
        guard suffix.starts(with: marker) else { return nil }
        return String(decoding: suffix.dropFirst(marker.count).prefix(maximumLength), as: UTF8.self)
    }

    /// Quotes a name for a message. Another process chose it, so characters that could break a log line or control a
    /// terminal are escaped.
    static func quoted(_ name: String) -> String { "\"\(escaped(name))\"" }

    static func escaped(_ name: String) -> String {
        let shown: [String] = name.unicodeScalars.map { scalar in
            let category = scalar.properties.generalCategory
            let isControl =
                scalar.properties.isBidiControl || [.control, .lineSeparator, .paragraphSeparator].contains(category)
            return isControl ? scalar.escaped(asASCII: true) : String(scalar)
        }
        return shown.joined()
    }
}
