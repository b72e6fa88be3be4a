import CLibPQ
import Reactor

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The server's location and the login details, parsed from a URL or from `keyword=value` pairs.
package struct ConnectionOptions: Sendable {
    struct Host: Sendable, Hashable, CustomStringConvertible {
        /// A name, an address, or the folder of a Unix socket; empty for libpq's default socket.
        let name: String
        let port: String

        var isSocket: Bool { name.isEmpty || name.hasPrefix("/") || name.hasPrefix("@") }

        var description: String {
            let place: String = name.isEmpty ? "the default socket" : name
            return port.isEmpty ? place : "\(place):\(port)"
        }
    }

    let hosts: [Host]
    /// libpq's keywords, except `host`, `hostaddr`, `port` and `connect_timeout`.
    let keywords: [String: String]
    /// The addresses from `hostaddr`. If they are given, no DNS lookup is needed.
    private let addresses: [String]?

    /// Whether `load_balance_hosts` asks for a random order.
    private let shufflesHosts: Bool

    /// The value of `connect_timeout`, which libpq itself enforces only in blocking calls.
    let connectTimeout: Duration?

    /// Each connection may have to try all hosts.
    private static let maximumHostCount: Int = 64

    /// The keywords that a caller may set. They exclude `client_encoding`, which this client sets, `replication`, which
    /// would change the protocol, `service`, whose file may set either, and those of OAuth, which needs a person.
    private static let allowed: Set<String> = [
        "host", "hostaddr", "port", "dbname", "user", "password", "passfile", "application_name", "channel_binding",
        "sslmode", "sslrootcert", "sslcert", "sslkey", "sslpassword", "sslcrl", "sslcrldir", "sslsni", "requirepeer",
        "ssl_min_protocol_version", "ssl_max_protocol_version", "gssencmode", "krbsrvname", "gsslib",
        "target_session_attrs", "keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count",
        "tcp_user_timeout", "connect_timeout", "options", "fallback_application_name", "sslcompression",
    ]

    /// Further keywords that a caller may set, each with the first version of libpq that knows it.
    private static let allowedSince: [String: Int] = [
        "require_auth": 16, "sslcertmode": 16, "gssdelegation": 16, "load_balance_hosts": 16, "sslnegotiation": 17,
        "min_protocol_version": 18, "max_protocol_version": 18, "scram_client_key": 18, "scram_server_key": 18,
        "sslkeylogfile": 18,
    ]

    /// - Parameter url: `postgresql://user:password@host:port/database?sslmode=verify-full`, or libpq's other form.
    /// - Throws: ``DatabaseError/Code/invalidURL`` with a sentence that does not quote the URL: it holds a password.
    package init(_ url: String) throws(DatabaseError) {
        // libpq would always read the service file, which may set any keyword.
        guard getenv("PGSERVICE") == nil else {
            throw DatabaseError(.invalidURL, "The environment sets PGSERVICE, which is not supported here: unset it.")
        }
        var given = try Self.parse(url)
        if let bad = given.keys.filter({ !Self.allowed.contains($0) && Self.allowedSince[$0] == nil }).min() {
            throw DatabaseError(
                .invalidURL, "The database URL sets `\(bad)`, which is not supported here: leave it out.")
        }
        guard let seconds = Int(given.removeValue(forKey: "connect_timeout") ?? "0") else {
            throw DatabaseError(.invalidURL, "The database URL's `connect_timeout` must be a whole number of seconds.")
        }
        // To libpq, 0 means for ever.
        connectTimeout = seconds > 0 ? .seconds(min(seconds, 86_400)) : nil
        let host = given.removeValue(forKey: "host")
        let address = given.removeValue(forKey: "hostaddr")
        let names = Self.list(host ?? (address == nil ? Self.default("host") : nil) ?? "")
        let ports = Self.list(given.removeValue(forKey: "port") ?? Self.default("port") ?? "")
        // libpq ends a password at its first `@` and treats the rest as a host, which error messages would reveal.
        guard !names.contains(where: { !$0.hasPrefix("/") && $0.dropFirst().contains("@") }) else {
            throw DatabaseError(.invalidURL, "The database URL has an `@` in its host: in a password, write it as %40.")
        }
        let numeric = address.map(Self.list)
        let count = max(names.count, numeric?.count ?? 1)
        guard count <= Self.maximumHostCount else {
            let source = host == nil && address == nil ? "PGHOST" : "The database URL"
            throw DatabaseError(.invalidURL, "\(source) has \(count) hosts: name at most \(Self.maximumHostCount).")
        }
        guard names.count == 1 || names.count == count, ports.count == 1 || ports.count == count,
            numeric == nil || numeric?.count == count
        else {
            throw DatabaseError(
                .invalidURL,
                "The database URL has different numbers of hosts, addresses and ports: give one for each server.")
        }
        for port in ports where !port.isEmpty {
            guard let number = Int(port), (1...65_535).contains(number) else {
                throw DatabaseError(.invalidURL, "The database URL's port must be a number from 1 to 65535.")
            }
        }
        hosts = (0..<count).map { index in
            let name = names.count == 1 ? names[0] : names[index]
            let port = ports.count == 1 ? ports[0] : ports[index]
            return Host(name: name, port: port)
        }
        addresses = numeric
        shufflesHosts = (given["load_balance_hosts"] ?? Self.default("load_balance_hosts")) == "random"
        keywords = given.merging(Self.defaults) { given, _ in given }
    }

    private static let defaults = [
        // GSS encryption would make blocking network calls to Kerberos.
        "gssencmode": "disable", "application_name": "swift-redis-locks",
        // A standby may be behind. It would refuse claims because of old stock, and without an error, since a refusal
        // writes nothing.
        "target_session_attrs": "read-write",
    ]

    /// The host names to resolve before calling libpq, whose own lookup would block.
    var namesToResolve: [String] {
        addresses == nil ? hosts.map(\.name).filter { !$0.isEmpty && !$0.hasPrefix("/") && !$0.hasPrefix("@") } : []
    }

    /// The hosts and ports for error messages, without the user or the password.
    package var location: String { hosts.map(\.description).joined(separator: ", ") }

    /// Returns each address of each host, in the order in which libpq would try them.
    ///
    /// - Parameter first: the address to try first, if it is still among them. The others follow in order.
    func servers(resolved: [String: [String]], startingAt first: ServerAddress? = nil) -> [ServerAddress] {
        var servers: [ServerAddress] = []
        for (index, host) in hosts.enumerated() {
            let found = self.addresses.map { [$0[index]] } ?? (host.isSocket ? [""] : resolved[host.name] ?? [])
            servers += found.map { ServerAddress(host: host, address: $0) }
        }
        let start: Int = servers.firstIndex { $0.host == first?.host && $0.address == first?.address } ?? 0
        servers = Array(servers[start...] + servers[..<start])
        if shufflesHosts { servers.shuffle() }
        guard keywords["target_session_attrs"] == "prefer-standby", servers.count > 1 else { return servers }
        return ["standby", "any"].flatMap { attributes in
            servers.map { ServerAddress(host: $0.host, address: $0.address, sessionAttributes: attributes) }
        }
    }

    /// Returns the keywords for libpq. They include the address, so that libpq resolves nothing itself.
    func connectKeywords(for server: ServerAddress, credentials: LoginCredentials? = nil) -> [(String, String)] {
        var keywords: [String: String] = keywords
        if let attributes = server.sessionAttributes { keywords["target_session_attrs"] = attributes }
        if let user = credentials?.user { keywords["user"] = user }
        if let password = credentials?.password { keywords["password"] = password }
        var pairs = keywords.map { ($0.key, $0.value) }
        pairs.append(("host", server.host.name))
        pairs.append(("hostaddr", server.address))
        pairs.append(("port", server.host.port))
        // Empty values keep libpq from using the environment (`PGOPTIONS` here, and `PGHOSTADDR` above).
        if keywords["options"] == nil { pairs.append(("options", "")) }
        pairs.append(("replication", ""))
        pairs.append(("client_encoding", "UTF8"))
        // The client enforces its own deadline, because libpq's timeout applies only to blocking calls.
        pairs.append(("connect_timeout", "0"))
        return pairs
    }

    private static func list(_ text: String) -> [String] {
        text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    }

    // MARK: From C

    private static func parse(_ url: String) throws(DatabaseError) -> [String: String] {
        guard !url.utf8.contains(0) else {
            throw DatabaseError(.invalidURL, "The database URL must not contain a zero byte.")
        }
        var errorMessage: UnsafeMutablePointer<CChar>?
        let options = PQconninfoParse(url, &errorMessage)
        // Never show libpq's error message, because it may quote the URL.
        let complaint: String = LibPQ.text(errorMessage) ?? ""
        if let errorMessage { PQfreemem(errorMessage) }
        guard let options else {
            let installed: Int = Int(PQlibVersion()) / 10_000
            for (keyword, version) in allowedSince where version > installed && complaint.contains(keyword) {
                throw DatabaseError(
                    .invalidURL,
                    "The database URL sets `\(keyword)`, which needs libpq \(version), but this program runs with libpq "
                        + "\(installed): install a newer libpq.")
            }
            throw DatabaseError(
                .invalidURL,
                "libpq cannot parse the database URL: write postgresql://user:password@host:port/database, percent-encode "
                    + "the password, and leave out other clients' parameters, such as pgbouncer= and schema=.")
        }
        defer { PQconninfoFree(options) }
        return values(of: options)
    }

    /// Returns a keyword's default from the environment (`PGHOST`, `PGPORT`) or from libpq itself.
    private static func `default`(_ keyword: String) -> String? {
        guard let options = PQconndefaults() else { return nil }
        defer { PQconninfoFree(options) }
        return values(of: options)[keyword]
    }

    private static func values(of options: UnsafeMutablePointer<PQconninfoOption>) -> [String: String] {
        var found: [String: String] = [:]
        var option = options
        while let keyword = option.pointee.keyword {
            if let value = option.pointee.val { found[String(cString: keyword)] = String(cString: value) }
            option += 1
        }
        return found
    }
}
