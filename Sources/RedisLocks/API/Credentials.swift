import Hiredis

extension RedisLocks {
    /// A user and a password for one connection. Neither is shown when this is printed.
    public struct Credentials: Sendable, CustomStringConvertible, CustomReflectable {
        /// Gives the credentials for a server: `host:port`, or the path of a socket.
        public typealias Provider = @Sendable (_ server: String) async throws -> Credentials

        private let value: RedisCredentials

        /// Without a `user`, it is the one in the URL, or the server's default user.
        public init(user: String? = nil, password: String) {
            value = RedisCredentials(user: user, password: password)
        }

        /// `***`
        public var description: String { "***" }
        /// Has no children.
        public var customMirror: Mirror { Mirror(self, children: []) }

        package static func forConnections(_ provider: @escaping Provider) -> RedisCredentials.Provider {
            { try await provider($0).value }
        }
    }
}
