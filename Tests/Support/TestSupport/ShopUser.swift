/// The manual's Redis user, which may access only `~shop:* &shop:*`.
package enum ShopUser {
    /// Creates the user, and passes `body` the URLs with its login. Throws if a server has denied it anything.
    ///
    /// - Parameter pages: further pages of the manual, whose commands the user gets as well.
    package static func with(
        _ urls: [String], on servers: [RedisTestServer], adding pages: [String] = [],
        _ body: ([String]) async throws -> Void
    ) async throws {
        let words = try rule(in: "operating/redis.md") + pages.flatMap(rule).filter { $0.hasPrefix("+") }
        guard words.filter({ $0.contains("*") }) == ["~shop:*", "&shop:*"] else {
            throw TestSupportError("The manual's first user is not limited to its prefix: \(words)")
        }
        for server in servers { _ = try server.send(words) }
        try await body(urls.map { $0.replacing("://", with: "://shop:PASSWORD@") })
        for server in servers where server.isAnswering {
            let log = try server.command("ACL", "LOG")
            guard log.isEmpty else { throw TestSupportError("The server has denied something: \(log)") }
        }
    }

    /// The user as an entry of ``RedisTestServer/Options/users``, which outlasts a restart.
    package static func entry() throws -> String {
        try rule(in: "operating/redis.md").dropFirst(2).joined(separator: " ")
    }

    private static func rule(in page: String) throws -> [String] {
        let root = #filePath.split(separator: "/").dropLast(4).joined(separator: "/")
        let lines = try readText("/\(root)/docs/\(page)").split(separator: "\n")
        return (lines.first { $0.hasPrefix("ACL SETUSER") } ?? "").split(separator: " ").map(String.init)
    }
}
