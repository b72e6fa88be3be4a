import Foundation

/// Where a Redis server is, and how to log in.
public struct Endpoint: Sendable, Equatable {
    var host = "127.0.0.1"
    var port = 6379
    /// The path of a Unix socket. It takes precedence over the host and the port.
    var path: String?
    var user: String?
    var password: String?
    var database: Int?
    /// The URL as it was given.
    let url: String

    /// Whether traffic to this server stays on this machine. A name other than `localhost` may resolve to any address.
    var isLocal: Bool { path != nil || ["localhost", "127.0.0.1", "::1"].contains(host.lowercased()) }

    /// - Parameter url: `redis://[user[:password]@]host[:port][/db]` or `unix:///path/to/socket`, as in the library.
    /// - Throws: ``BenchmarkError``, which does not quote a password.
    public init(_ url: String) throws {
        self.url = url
        guard let parts = URLComponents(string: url), let scheme = parts.scheme else {
            throw BenchmarkError("A node's URL cannot be read; expected redis://host:port or unix:///path.")
        }
        switch scheme {
        case "unix": path = parts.path
        case "redis":
            guard let host = parts.host, !host.isEmpty else { throw BenchmarkError("A node's URL names no host.") }
            // hiredis wants an IPv6 address without its brackets.
            self.host = host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
            if let port = parts.port { self.port = port }
            if parts.path.count > 1 {
                guard let database = Int(parts.path.dropFirst()) else {
                    throw BenchmarkError("\(host): the database is a number.")
                }
                self.database = database
            }
        default:
            throw BenchmarkError(
                "\(scheme)://\(parts.host ?? ""): expected redis:// or unix://; the raw loops speak no TLS.")
        }
        if let user = parts.user, !user.isEmpty { self.user = user }
        password = parts.password
    }
}
