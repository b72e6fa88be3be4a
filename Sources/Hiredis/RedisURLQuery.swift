/// The parameters of a URL, in our spelling and in those of other clients. Errors never quote a parameter, because it
/// may be the rest of a password.
struct RedisURLQuery {
    private(set) var database: String?
    /// `nil` where the query does not say.
    private(set) var isEncrypted: Bool?
    private(set) var files = TLSFiles()
    private(set) var sentinelUser: String?
    private(set) var sentinelPassword: String?
    private var asksForVerification = false

    /// Whether it has a parameter that only makes sense with TLS.
    var needsTLS: Bool { asksForVerification || files != TLSFiles() }

    /// - Parameter value: percent-decoded.
    mutating func add(_ name: Substring, _ value: String) throws(RedisError) {
        // Clients write sentinel_password, sentinel-password or sentinelPassword.
        switch name.lowercased().filter({ $0 != "_" && $0 != "-" }) {
        case "db", "database": try Self.set(&database, to: value, "databases")
        case "username", "password": throw .invalidURL("has credentials in its query; write them as user:password@host")
        case "sentinelusername", "sentineluser":
            try Self.set(&sentinelUser, to: value.isEmpty ? nil : value, "users of Sentinels")
        case "sentinelpassword":
            try Self.set(&sentinelPassword, to: value.isEmpty ? nil : value, "passwords of Sentinels")
        case "ssl", "tls": try Self.set(&isEncrypted, to: Self.truth(of: value), "values of ssl")
        case "cacert", "sslcacerts": try Self.set(&files.authorities, to: Self.file(value, "cacert"), "cacerts")
        case "cert", "sslcertfile": try Self.set(&files.certificate, to: Self.file(value, "cert"), "certs")
        case "key", "sslkeyfile": try Self.set(&files.key, to: Self.file(value, "key"), "keys")
        case "sslcertreqs": try verify(["required", "cert_required"].contains(value.lowercased()))
        case "sslcheckhostname": try verify(Self.truth(of: value))
        default:
            throw .invalidURL(
                "has a query parameter other than db, ssl, cacert, cert, key, sentinel_username and sentinel_password; "
                    + "leave it out, or if the ? belongs to the password, write it as %3F")
        }
    }

    /// One part of a URL may be given twice, if both say the same.
    static func set<Value: Equatable>(_ part: inout Value?, to value: Value?, _ plural: String) throws(RedisError) {
        guard let value else { return }
        guard part == nil || part == value else { throw .invalidURL("has two different \(plural); leave one out") }
        part = value
    }

    private mutating func verify(_ isWanted: Bool) throws(RedisError) {
        guard isWanted else {
            throw .invalidURL(
                "turns off the check of the server's certificate, which is not supported; remove that "
                    + "parameter, and use cacert=FILE to trust a private authority or the certificate itself")
        }
        asksForVerification = true
    }

    private static func truth(of value: String) throws(RedisError) -> Bool {
        switch value.lowercased() {
        case "true", "yes", "1": true
        case "false", "no", "0": false
        default: throw .invalidURL("has a query parameter that must be true or false")
        }
    }

    private static func file(_ value: String, _ name: String) throws(RedisError) -> String {
        guard !value.isEmpty else { throw .invalidURL("has a \(name) that names no file") }
        return value
    }
}

extension RedisError {
    static func invalidURL(_ trouble: String) -> RedisError {
        RedisError(.invalidURL, "The Redis URL \(trouble).")
    }
}
