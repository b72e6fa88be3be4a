/// Takes a URL apart. Never quotes what it was given, except parts that cannot hold a secret.
struct RedisURLParser {
    private let text: Substring

    /// Strips the whitespace, byte order mark and quotes that a secrets or environment file may leave around a URL.
    init(_ text: String) {
        var text = text.drop { $0.isWhitespace || $0 == "\u{FEFF}" }
        while text.last?.isWhitespace == true { text.removeLast() }
        let isQuoted = text.count > 1 && text.first == text.last && (text.first == "\"" || text.first == "'")
        self.text = isQuoted ? text.dropFirst().dropLast() : text
    }

    /// `sun_path` holds 104 bytes on macOS, 108 on Linux, the final zero included.
    private static let maximumPathLength = 103
    /// A client may open a connection to each host at the same time.
    private static let maximumHostCount: Int = 64

    func parse() throws(RedisError) -> RedisURL {
        guard let separator = text.firstRange(of: "://") else {
            throw .invalidURL("has no scheme; write redis://host:port or unix:///path")
        }
        let pieces = text[separator.upperBound...].split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        let rest = pieces[0]
        let parameters = pieces.count > 1 ? pieces[1] : ""
        let scheme = text[..<separator.lowerBound].lowercased()
        let query = try query(parameters)
        guard scheme.hasSuffix("+sentinel") || (query.sentinelUser == nil && query.sentinelPassword == nil) else {
            throw .invalidURL("has Sentinel credentials, but is not a Sentinel URL; write redis+sentinel://")
        }
        let parts = scheme.split(separator: "+", maxSplits: 1, omittingEmptySubsequences: false)
        let isSecure = ["rediss", "valkeys"].contains(parts[0])
        let isKnown = isSecure || ["redis", "valkey"].contains(parts[0])
        switch parts.dropFirst().first {
        case nil where isKnown: return try parseTCP(rest, query, isSecure: isSecure)
        case "cluster" where isKnown: return try parseTCP(rest, query, isSecure: isSecure, as: .cluster).asCluster()
        case "sentinel" where isKnown: return try parseTCP(rest, query, isSecure: isSecure, as: .sentinel)
        case _ where ["unix", "redis+unix", "redis+socket"].contains(scheme): return try parseUnix(rest, query)
        default:
            throw .invalidURL(
                "has an unknown scheme; use redis://, rediss://, unix://, redis+sentinel:// or redis+cluster://")
        }
    }

    private enum Hosts { case one, sentinel, cluster }

    private func query(_ parameters: Substring) throws(RedisError) -> RedisURLQuery {
        var query = RedisURLQuery()
        for parameter in parameters.split(separator: "&") {
            let pieces = parameter.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            try query.add(pieces[0], pieces.count > 1 ? decode(pieces[1], "query") : "")
        }
        return query
    }

    private func parseTCP(_ rest: Substring, _ query: RedisURLQuery, isSecure: Bool, as hosts: Hosts = .one)
        throws(RedisError) -> RedisURL
    {
        guard !rest.contains("#") else {
            throw .invalidURL("has a #, which ends a URL; in a password, percent-encode it as %23")
        }
        let authorityEnd = rest.lastIndex(of: "@").map { rest[$0...].firstIndex(of: "/") ?? rest.endIndex }
        let slash = authorityEnd ?? rest.firstIndex(of: "/") ?? rest.endIndex
        let (user, password, address) = try credentials(in: rest[..<slash])
        // In a list without schemes, all but the last server would pass for a part of the password.
        guard !rest[..<slash].contains(#/@[^@,]+,[^@,:]*:[^@]*@/#) else {
            throw .invalidURL(
                "seems to have several servers with passwords; begin each URL with its scheme, or in a password write @ as %40"
            )
        }
        guard hosts != .one || !address.contains(",") else {
            throw .invalidURL(
                "names several hosts; write redis+cluster://A,B for a Cluster, redis+sentinel://A,B/SERVICE for "
                    + "Sentinels, or a URL for each server of Redlock")
        }
        let addresses = address.split(separator: ",")
        guard addresses.count <= Self.maximumHostCount else {
            throw .invalidURL("has \(addresses.count) hosts; name at most \(Self.maximumHostCount)")
        }
        var seeds: [RedisURL.Endpoint] = []
        for address in addresses {
            let address = hosts == .one ? address : address.drop(while: \.isWhitespace)
            let (host, port) = try hostAndPort(address, or: hosts == .sentinel ? 26_379 : 6379)
            if !seeds.contains(.tcp(host: host, port: port)) { seeds.append(.tcp(host: host, port: port)) }
        }
        guard let first = seeds.first else { throw .invalidURL("has no host") }
        var path = rest[slash...].dropFirst()
        while path.last == "/" { path.removeLast() }
        let service = hosts == .sentinel ? try takeService(from: &path, query) : nil
        var url = try url(
            first, user: user, password: password, database: path.isEmpty ? nil : String(path), query,
            tls: tls(query, isSecure: isSecure))
        url.furtherSeeds = Array(seeds.dropFirst())
        if let service { url.topology = .sentinel(service) }
        // A plain URL may turn out to be a Cluster, too. Otherwise it leads to no other host than its own.
        if service == nil, url.tls != nil {
            for case .tcp(let host, _) in seeds { url.clusterHosts.append(host) }
        }
        return url
    }

    private func takeService(
        from path: inout Substring, _ query: RedisURLQuery
    ) throws(RedisError) -> RedisURL.SentinelService {
        let encoded = path.prefix { $0 != "/" }
        path = path.dropFirst(encoded.count + 1)
        // The name is logged, and a password behind a mistyped ? would be part of it.
        guard !encoded.contains("=") else {
            throw .invalidURL("has = in the name of its service; begin parameters with ?, or write it as %3D")
        }
        let name = try decode(encoded, "service")
        guard !name.isEmpty, name.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
            throw .invalidURL("names no service; add the master's name, as in redis+sentinel://host/NAME")
        }
        return RedisURL.SentinelService(name: name, user: query.sentinelUser, password: query.sentinelPassword)
    }

    private func tls(_ query: RedisURLQuery, isSecure: Bool) throws(RedisError) -> TLSContext? {
        guard !isSecure || query.isEncrypted != false else {
            throw .invalidURL("has both rediss:// and ssl=false; write redis:// for no encryption, or leave ssl out")
        }
        guard isSecure || query.isEncrypted == true else {
            if query.needsTLS { throw .invalidURL("has TLS settings, but no TLS scheme; write rediss://") }
            return nil
        }
        guard (query.files.certificate == nil) == (query.files.key == nil) else {
            throw .invalidURL("has only one of cert and key; a certificate needs its key")
        }
        return try TLSContext(query.files)
    }

    private func parseUnix(_ rest: Substring, _ query: RedisURLQuery) throws(RedisError) -> RedisURL {
        let (user, password, encodedPath) = try credentials(in: rest)
        let path = try decode(encodedPath, "path")
        guard path.hasPrefix("/") else { throw .invalidURL("has no absolute path; write unix:///path/to.sock") }
        guard path.utf8.count <= Self.maximumPathLength else {
            throw .invalidURL("has a socket path longer than \(Self.maximumPathLength) bytes")
        }
        guard query.isEncrypted != true, !query.needsTLS else {
            throw .invalidURL("asks for TLS, which a unix socket does not have; leave that out")
        }
        return try url(.unix(path: path), user: user, password: password, database: nil, query, tls: nil)
    }

    /// Builds the URL, taking the database number from the path or the query.
    private func url(
        _ endpoint: RedisURL.Endpoint, user: String?, password: String?, database: String?, _ query: RedisURLQuery,
        tls: TLSContext?
    ) throws(RedisError) -> RedisURL {
        var database = database
        try RedisURLQuery.set(&database, to: query.database, "databases")
        return RedisURL(
            endpoint: endpoint, user: user, password: password,
            database: try number((database ?? "0")[...], "database", in: 0...1_000_000), tls: tls)
    }

    private func credentials(
        in authority: Substring
    ) throws(RedisError) -> (user: String?, password: String?, rest: Substring) {
        // The path of a socket may have an "@", too.
        guard !authority.hasPrefix("/"), let at = authority.lastIndex(of: "@") else { return (nil, nil, authority) }
        let pieces = authority[..<at].split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        let user = try decode(pieces[0], "user")
        let password = pieces.count > 1 ? try decode(pieces[1], "password") : nil
        let rest = authority[authority.index(after: at)...]
        guard user.isEmpty else { return (user, password, rest) }
        return (nil, password?.isEmpty == true ? nil : password, rest)
    }

    private func hostAndPort(_ address: Substring, or defaultPort: Int) throws(RedisError) -> (String, Int) {
        let host: String
        let rest: Substring
        if address.hasPrefix("[") {
            guard let bracket = address.firstIndex(of: "]") else {
                throw .invalidURL("has a host with no closing bracket")
            }
            host = try decode(address[..<bracket].dropFirst(), "host")
            guard host.contains(":") else {
                throw .invalidURL("has brackets around a host that is not an IPv6 address")
            }
            rest = address[bracket...].dropFirst()
        } else {
            let colon = address.firstIndex(of: ":") ?? address.endIndex
            host = try decode(address[..<colon], "host")
            rest = address[colon...]
        }
        guard !host.isEmpty else { throw .invalidURL("has no host") }
        guard host.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
            throw .invalidURL("has a host with invalid characters")
        }
        guard !rest.isEmpty else { return (host, defaultPort) }
        guard rest.hasPrefix(":") else { throw .invalidURL("has something between its host and its port") }
        return (host, try number(rest.dropFirst(), "port", in: 1...65_535))
    }

    private func number(
        _ digits: Substring, _ part: String, in range: ClosedRange<Int>
    ) throws(RedisError) -> Int {
        guard let value = Int(digits), range.contains(value), digits.utf8.allSatisfy({ $0 >= 0x30 && $0 <= 0x39 })
        else {
            throw .invalidURL("has a \(part) that is not a number from \(range.lowerBound) to \(range.upperBound)")
        }
        return value
    }

    private func decode(_ encoded: Substring, _ part: String) throws(RedisError) -> String {
        var bytes: [UInt8] = []
        var rest = encoded.utf8[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                bytes.append(byte)
                continue
            }
            guard rest.count >= 2, let digits = String(rest.prefix(2)), let value = UInt8(digits, radix: 16),
                digits.first != "+"
            else { throw .invalidURL("has a broken percent-encoding in its \(part)") }
            bytes.append(value)
            rest = rest.dropFirst(2)
        }
        guard let decoded = String(validating: bytes, as: UTF8.self), !decoded.utf8.contains(0) else {
            throw .invalidURL("has a \(part) that is not valid UTF-8")
        }
        return decoded
    }
}
