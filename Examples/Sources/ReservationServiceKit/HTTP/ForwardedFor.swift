/// Parses `X-Forwarded-For`. Each proxy appends the address of its own client. Any earlier entries come from the
/// client, and cannot be trusted.
package enum ForwardedFor {
    /// The client address that the outermost proxy saw, or `nil` if the request has not passed through all `proxies`.
    package static func client(in fields: [String], behind proxies: Int) -> String? {
        let entries = fields.flatMap { $0.split { $0 == "," || $0.isWhitespace } }
        guard proxies > 0, entries.count >= proxies else { return nil }
        let entry = entries[entries.count - proxies]
        // Remove the port, which differs for each connection.
        if entry.hasPrefix("[") { return String(entry.dropFirst().prefix { $0 != "]" }) }
        return String(entry.count { $0 == ":" } == 1 ? entry.prefix { $0 != ":" } : entry)
    }
}
