/// Decides which of a URL's addresses to try for one connection, and what to report if none works. It has no sockets and no clock.
struct ConnectRaceMachine {
    enum Action: Equatable {
        /// Try the address with this index. The earlier ones keep their whole timeout.
        case start(Int)
        case fail(DatabaseError)
    }

    private let servers: [ServerAddress]
    /// An element for each address that has started; `nil` while it is silent.
    private var failures: [DatabaseError?] = []

    /// - Parameter servers: in the order in which they start; at least one.
    init(_ servers: [ServerAddress]) {
        self.servers = servers
    }

    /// Call this at first, and whenever the latest address has been silent for a while.
    mutating func startNext() -> Action? {
        // As in libpq, a refused login goes to no further server.
        guard failures.count < servers.count, refusal == nil else { return nil }
        failures.append(nil)
        return .start(failures.count - 1)
    }

    mutating func failed(_ index: Int, with error: DatabaseError) -> Action? {
        failures[index] = error
        if index == failures.count - 1, let next = startNext() { return next }
        return failures.contains(nil) ? nil : .fail(summary)
    }

    /// What has happened at each address so far. A server's own error decides the code.
    var summary: DatabaseError {
        let errors: [DatabaseError] = zip(failures, servers).map { $0 ?? .silence(of: $1) }
        let lead: DatabaseError = refusal ?? errors.last { $0.sqlState != nil } ?? errors[0]
        var messages: [String] = [lead.message]
        for error in errors where !messages.contains(error.message) { messages.append(error.message) }
        // libpq's own texts have no full stop.
        for index in messages.indices.dropLast() where ![".", "?"].contains(messages[index].last) {
            messages[index] += "."
        }
        return DatabaseError(lead.code, messages.joined(separator: " "), sqlState: lead.sqlState)
    }

    private var refusal: DatabaseError? { failures.compactMap(\.self).first { $0.code == .refused } }
}

extension DatabaseError {
    static func silence(of server: ServerAddress) -> DatabaseError {
        DatabaseError(.connectFailed, "PostgreSQL at \(server) did not answer in time.")
    }

    /// Adds the server, which the error of a statement does not name.
    func duringSetUp(of server: ServerAddress) -> DatabaseError {
        guard self != .silence(of: server) else { return self }
        let text = "Could not set up the connection to PostgreSQL at \(server). \(message)"
        return DatabaseError(code, text, sqlState: sqlState)
    }
}
