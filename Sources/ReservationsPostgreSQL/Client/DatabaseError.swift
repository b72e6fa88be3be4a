/// Why the database did not do what was asked.
package struct DatabaseError: Error, Sendable, Hashable, CustomStringConvertible {
    package enum Code: String, Sendable, Hashable {
        /// The client could not connect: no server is listening, the host is unknown, or the attempt timed out.
        case connectFailed
        /// The server refuses us until somebody changes a setting.
        case refused
        /// The connection broke, the server stopped responding, or the server is shutting down.
        case connectionLost
        /// The server answered with an error: see ``DatabaseError/sqlState``.
        case server
        /// The answer did not come in time, and the statement was cancelled.
        case timedOut
        /// The task was cancelled.
        case cancelled
        /// No connection became free in time, or too many calls are already waiting for one.
        case exhausted
        /// The client was closed.
        case closed
        /// The URL is malformed or has unsupported parameters.
        case invalidURL
        /// A connection was misused, or libpq cannot handle the input.
        case failed
    }

    package let code: Code
    /// The five-character SQLSTATE, if the server reported the error.
    package let sqlState: String?
    /// The constraint that was violated.
    package let constraint: String?
    /// One sentence, without passwords and without values of rows.
    package let message: String
    /// Whether the statements may have been committed although this is an error.
    package var effectIsUnknown = false
    /// Whether a login that has worked before is refused.
    var isLoginOutage: Bool = false

    package init(_ code: Code, _ message: String, sqlState: String? = nil, constraint: String? = nil) {
        self.code = code
        self.sqlState = sqlState
        self.constraint = constraint
        self.message = message
    }

    package var description: String { message }

    /// Wraps a server error. Its text is included only if it cannot contain stored data or parameters.
    init(sqlState: String, text: String, constraint: String?, server: String = "PostgreSQL") {
        let code: Code =
            switch sqlState {
            case _ where Self.endsConnection(sqlState): .connectionLost
            case _ where Self.isRefusal(sqlState): .refused
            default: .server
            }
        // Class 22 (data exception) quotes the input, as in "invalid input syntax for type integer: ...".
        let quoted = sqlState.hasPrefix("22") ? "a value does not fit" : text
        self.init(code, "\(server): \(quoted) (\(sqlState)).", sqlState: sqlState, constraint: constraint)
    }

    /// Whether the server or session is read-only. If so, nothing was written, and another server may be the primary.
    var isReadOnly: Bool { sqlState == Self.readOnly }
    private static let readOnly = "25006"

    private static func endsConnection(_ state: String) -> Bool {
        state.hasPrefix("08")
            || ["57P01", "57P02", "57P03", "57P05", "25P03", "25P04", "53300", readOnly].contains(state)
    }

    private static func isRefusal(_ state: String) -> Bool {
        // Authorization, no such database or schema, no permission, a database that was dropped.
        state.hasPrefix("28") || state.hasPrefix("3D") || state.hasPrefix("3F") || state == "42501" || state == "57P04"
    }
}
