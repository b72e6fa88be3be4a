/// One address of one of the URL's hosts.
struct ServerAddress: Equatable, CustomStringConvertible {
    let host: ConnectionOptions.Host
    /// The IP address; empty for a Unix socket.
    let address: String
    /// Replaces the URL's `target_session_attrs`.
    var sessionAttributes: String?

    /// The `host:port` that a provider of credentials gets.
    var location: String { "\(name):\(host.port.isEmpty ? "5432" : host.port)" }

    /// The server's name in messages. The address of a host name follows in parentheses.
    var description: String {
        let place: String = ConnectionOptions.Host(name: name, port: host.port).description
        return address.isEmpty || address == name ? place : "\(place) (\(address))"
    }

    private var name: String { host.name.isEmpty ? address : host.name }
}
