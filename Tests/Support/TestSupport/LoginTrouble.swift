import Synchronization

/// Breaks the login of the Redis user `app`, whose password is `secret`, in one of several ways.
package final class LoginTrouble: Sendable {
    package enum Kind: CaseIterable, Sendable {
        case oldToken, disabledUser, deletedUser, providerThrows
    }

    private struct ProviderError: Error {}

    private let kind: Kind
    private let servers: [RedisTestServer]
    private let token = Mutex<String?>("secret")

    package init(_ kind: Kind, on servers: [RedisTestServer]) throws {
        self.kind = kind
        self.servers = servers
        try change("on", ">secret", "~*", "&*", "+@all")
    }

    /// The text by which a log message identifies the failure.
    package var cause: String { kind == .providerThrows ? "ProviderError" : "WRONGPASS" }

    package func password() throws -> String {
        guard let token = token.withLock({ $0 }) else { throw ProviderError() }
        return token
    }

    /// Breaks the login, and ends the user's connections.
    package func begin() throws {
        switch kind {
        case .oldToken: try change("resetpass", ">secret2")
        case .disabledUser: try change("off")
        case .deletedUser: for server in servers { try server.command("ACL", "DELUSER", "app") }
        case .providerThrows: token.withLock { $0 = nil }
        }
        for server in servers { _ = try server.send(["CLIENT", "KILL", "USER", "app"]) }
    }

    package func end() throws {
        try change("on", "resetpass", ">secret2", "~*", "&*", "+@all")
        token.withLock { $0 = "secret2" }
    }

    private func change(_ rules: String...) throws {
        for server in servers { _ = try server.send(["ACL", "SETUSER", "app"] + rules) }
    }
}
