import ReservationPage

/// A file of the web page, embedded at build time.
package struct PageFile: Sendable {
    package let name: String
    package let type: String
    package let bytes: [UInt8]
    /// The quoted entity tag of the bytes.
    package let tag: String

    private init(_ name: String, _ type: String) {
        guard let bytes: [UInt8] = Self.embedded[name] else { preconditionFailure("\(name) is not embedded") }
        self.name = name
        self.type = type
        self.bytes = bytes
        // FNV-1a is enough, because the tag only has to tell versions apart.
        let digest = bytes.reduce(UInt64(0xcbf2_9ce4_8422_2325)) { ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01b3 }
        tag = "\"" + String(digest, radix: 16) + "\""
    }

    package static let index = PageFile("index.html", "text/html; charset=utf-8")
    package static let operatorPage = PageFile("operator.html", "text/html; charset=utf-8")
    package static let openAPI = PageFile("openapi.json", "application/json")

    /// The scripts and style sheets, which are served under their own names.
    package static let assets: [PageFile] = embedded.keys.sorted().compactMap { name in
        if name.hasSuffix(".js") { return PageFile(name, "text/javascript; charset=utf-8") }
        return name.hasSuffix(".css") ? PageFile(name, "text/css; charset=utf-8") : nil
    }

    private static let embedded: [String: [UInt8]] = Dictionary(
        uniqueKeysWithValues: UnsafeBufferPointer(start: reservation_page_files, count: reservation_page_file_count)
            .map { (String(cString: $0.name), Array(String(cString: $0.text).utf8)) })
}
