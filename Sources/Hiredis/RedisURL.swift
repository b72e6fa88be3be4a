import Reactor

/// A server's address and the credentials for it.
///
/// - `redis://[user[:password]@]host[:port][/db]`, IPv6 hosts in brackets; port 6379 and database 0 by default.
/// - `rediss://` in the same form: encrypted by TLS. The server's certificate must be valid, and made out to the host.
///   `?cacert=FILE` names the authorities to trust instead of the system's; `cert=FILE&key=FILE` identify the client.
/// - Other clients' `?db=N`, `ssl=true` and `ssl_...` are understood: see ``RedisURLQuery``.
/// - `unix://[user[:password]@]/path/to.sock[?db=N]`.
/// - `redis+sentinel://[user:password@]host[:26379][,host...]/service[/db]`: the hosts are Sentinels, the credentials those of the
///   master. The Sentinels' own are `?sentinel_username=&sentinel_password=`. `rediss+sentinel://` encrypts all connections.
/// - `redis+cluster://[user:password@]host[:port][,host...][/db]`, and `rediss+cluster://`: some servers of a Cluster.
/// - A user part without a colon is a user whose password comes from elsewhere; `:password@` is a password without a user. Everything
///   but the port may be percent-encoded.
package struct RedisURL: Sendable, Hashable, CustomStringConvertible, CustomReflectable {
    package enum Endpoint: Sendable, Hashable {
        case tcp(host: String, port: Int)
        case unix(path: String)

        var location: String {
            switch self {
            case .tcp(let host, let port): host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
            case .unix(let path): path
            }
        }
    }

    /// How the master is found.
    package enum Topology: Sendable, Hashable {
        /// It is at the URL's address.
        case server
        case sentinel(SentinelService)
        case cluster
    }

    package struct SentinelService: Sendable, Hashable {
        let name: String
        let user: String?
        let password: String?
    }

    /// The first address.
    package internal(set) var endpoint: Endpoint
    /// The IP address to connect to, if the host is a name that has been looked up. Certificates must match the name.
    var address: String?
    package internal(set) var topology = Topology.server
    var furtherSeeds: [Endpoint] = []
    package internal(set) var user: String?
    package internal(set) var password: String?
    package let database: Int
    /// The TLS settings; `nil` for an unencrypted connection.
    package let tls: TLSContext?
    /// The hosts that the user wrote, if they may belong to a Cluster with TLS. An IP address that the Cluster announces
    /// may present a certificate for one of them, as on Azure.
    var clusterHosts: [String] = []

    package init(
        endpoint: Endpoint, user: String? = nil, password: String? = nil, database: Int = 0, tls: TLSContext? = nil
    ) {
        self.endpoint = endpoint
        self.user = user
        self.password = password
        self.database = database
        self.tls = tls
    }

    /// - Throws: ``RedisError`` `invalidURL` (names the part, or a file that cannot be used), `unsupportedTLS`.
    package init(_ text: String) throws(RedisError) {
        self = try RedisURLParser(text).parse()
    }

    /// The URL with its credentials hidden: `redis://host:port/db` or `unix:///path?db=N`.
    package var description: String {
        let credentials = user == nil && password == nil ? "" : "***@"
        let scheme = tls == nil ? "redis" : "rediss"
        let hosts = seeds.map(\.location).joined(separator: ",")
        switch (topology, endpoint) {
        case (.sentinel(let service), _):
            return "\(scheme)+sentinel://\(credentials)\(hosts)/\(service.name)/\(database)"
        case (.cluster, _): return "\(scheme)+cluster://\(credentials)\(hosts)\(database == 0 ? "" : "/\(database)")"
        case (.server, .tcp): return "\(scheme)://\(credentials)\(location)/\(database)"
        case (.server, .unix): return "unix://\(credentials)\(location)\(database == 0 ? "" : "?db=\(database)")"
        }
    }

    /// All addresses.
    package var seeds: [Endpoint] { [endpoint] + furtherSeeds }

    /// The URL of a single server, with the same credentials, database and TLS settings.
    package func at(_ server: Endpoint) -> RedisURL {
        var url: RedisURL = RedisURL(endpoint: server, user: user, password: password, database: database, tls: tls)
        url.clusterHosts = clusterHosts
        return url
    }

    /// The same addresses, as the seeds of a Cluster.
    package func asCluster() throws(RedisError) -> RedisURL {
        if case .sentinel = topology { throw .invalidURL("names Sentinels, not a Cluster; write redis+cluster://") }
        guard case .tcp = endpoint else { throw .invalidURL("names a socket, but a Cluster is reached by TCP") }
        var url = self
        url.topology = .cluster
        return url
    }

    /// The same addresses, with the Sentinels' credentials instead of the master's.
    package var ofSentinels: RedisURL {
        guard case .sentinel(let service) = topology else { return self }
        var url = RedisURL(endpoint: endpoint, user: service.user, password: service.password, tls: tls)
        url.furtherSeeds = furtherSeeds
        return url
    }

    package var customMirror: Mirror { Mirror(self, children: ["description": description]) }

    /// The server's identity: its host and port, or its path. Programs get this text, so its form is fixed.
    package var location: String { endpoint.location }

    /// The server's name in messages. If the host has been looked up, its address follows in parentheses.
    var label: String { address.map { "\(location) (\($0))" } ?? location }

    /// The peer that an encrypted connection must verify.
    var tlsPeer: TLSPeer? {
        guard let tls, case .tcp(let host, _) = endpoint else { return nil }
        let aliases: [String] = Resolver.isNumeric(host) ? clusterHosts.filter { $0 != host } : []
        return TLSPeer(context: tls, host: host, aliases: aliases)
    }

    /// Whether bytes sent there stay on this machine. A name other than `localhost` may resolve to anything.
    package var isLocal: Bool {
        switch endpoint {
        case .unix: true
        case .tcp(let host, _):
            host.lowercased() == "localhost" || host == "::1"
                || (host.hasPrefix("127.") && host.split(separator: ".").count == 4
                    && host.split(separator: ".").allSatisfy { UInt8($0) != nil })
        }
    }

    /// ``checkCredentials(for:)`` for each address. Those that are discovered are checked when they are connected to.
    package func checkSeeds(for configuration: RedisConfiguration) throws(RedisError) {
        var forSentinels = configuration
        forSentinels.credentials = configuration.sentinelCredentials
        if case .sentinel(let service) = topology, service.user != nil, service.password == nil,
            configuration.sentinelCredentials == nil
        {
            throw .invalidURL("has a sentinel_username but no sentinel_password; add it, or set `sentinelCredentials`")
        }
        for seed in seeds {
            try at(seed).checkCredentials(for: configuration)
            if case .sentinel = topology { try ofSentinels.at(seed).checkCredentials(for: forSentinels) }
        }
    }

    /// Rejects a user without a password. Also rejects a password that would cross a network unencrypted, unless the
    /// configuration allows that.
    package func checkCredentials(for configuration: RedisConfiguration) throws(RedisError) {
        let hasPassword = password != nil || configuration.credentials != nil
        guard user == nil || hasPassword else {
            throw .invalidURL("has a user but no password; write user:password@ or :password@, or set `credentials`")
        }
        guard hasPassword, !isLocal, tls == nil, !configuration.unsafeAllowPlaintextPasswords else { return }
        throw RedisError(
            .insecureCredentials,
            "The password for \(location) would cross the network unencrypted; use rediss:// or a unix socket, or set "
                + "`unsafeAllowPlaintextPasswords` if that network is trusted.")
    }
}
