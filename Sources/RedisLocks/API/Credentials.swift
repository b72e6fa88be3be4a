import Reactor

extension RedisLocks {
    /// The user name and password with which one connection authenticates.
    ///
    /// ```swift
    /// var configuration = RedisLocks.Configuration()
    /// configuration.credentials = { _ in
    ///     RedisLocks.Credentials(user: "locks", password: try await currentPassword())
    /// }
    /// ```
    ///
    /// If you print or dump this value, neither the user name nor the password appears.
    public struct Credentials: Sendable, CustomStringConvertible, CustomReflectable {
        /// A closure that returns the credentials for a new connection to a server.
        ///
        /// Its argument is the server's address as `host:port`, or the path of its Unix socket.
        public typealias Provider = @Sendable (_ server: String) async throws -> Credentials

        private let value: LoginCredentials

        /// Creates credentials from a password and an optional user name.
        ///
        /// - Parameters:
        ///   - user: the name of the Redis user. If it is `nil`, the client uses the user in the URL, or the server's
        ///     default user if the URL has none.
        ///   - password: the user's password or access token.
        public init(user: String? = nil, password: String) {
            value = LoginCredentials(user: user, password: password)
        }

        /// The placeholder `***`, which keeps the credentials out of logs.
        public var description: String { "***" }
        /// A mirror without children, which keeps the credentials out of the output of `dump`.
        public var customMirror: Mirror { Mirror(self, children: []) }

        package static func forConnections(_ provider: @escaping Provider) -> LoginCredentials.Provider {
            { try await provider($0).value }
        }
    }
}
