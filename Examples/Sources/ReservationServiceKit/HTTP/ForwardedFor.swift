/// `X-Forwarded-For`: each proxy appends the address that it was asked from. Whatever stands before those, the client has written.
package enum ForwardedFor {
    /// The address that the outermost of so many proxies has seen; `nil` when the request has not passed them all.
    package static func client(in fields: [String], behind proxies: Int) -> String? {
        let entries = fields.flatMap { $0.split { $0 == "," || $0.isWhitespace } }
        guard proxies > 0, entries.count >= proxies else { return nil }
        let entry = entries[entries.count - proxies]
        // Without the port, which is another for each connection.
        if entry.hasPrefix("[") { return String(entry.dropFirst().prefix { $0 != "]" }) }
        return String(entry.count { $0 == ":" } == 1 ? entry.prefix { $0 != ":" } : entry)
    }
}
