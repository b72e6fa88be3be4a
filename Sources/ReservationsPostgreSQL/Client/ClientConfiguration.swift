import Reactor

/// How the client connects, and how long it waits.
package struct ClientConfiguration: Sendable {
    package var options: ConnectionOptions
    /// Asked for each connection, in place of the password in `options`.
    var credentials: LoginCredentials.Provider?
    /// Gets the reason when a client that has logged in before cannot open a connection.
    var onLoginFailure: @Sendable (String) -> Void = { _ in }
    /// Set as `search_path` on every connection.
    package var schema: String
    package var minimumConnections = 0
    package var maximumConnections = 10
    /// How many calls may wait for a connection at once.
    package var maximumWaiters = 10_000
    /// How long a call may wait for a connection.
    package var acquireTimeout: Duration = .seconds(10)
    /// Replaces ``acquireTimeout`` until the client has opened its first connection.
    var firstAcquireTimeout: Duration?
    /// How long connecting may take, from the DNS lookup to the end of the login.
    package var connectTimeout: Duration = .seconds(5)
    /// How long a statement may take, by the server's clock.
    package var statementTimeout: Duration = .seconds(15)
    /// How long a statement may wait for a row.
    package var lockTimeout: Duration = .seconds(2)
    /// How long a transaction may do nothing before the server ends it: a process that hangs must not keep its locks.
    package var idleInTransactionTimeout: Duration = .seconds(30)
    /// The age at which a connection is replaced.
    package var lifetime: Duration = .seconds(1800)
    /// How long a connection above the minimum is kept without work.
    package var idleTime: Duration = .seconds(60)
    /// Further settings of the server for every connection, by name.
    package var settings: [String: String] = [:]

    package init(options: ConnectionOptions, schema: String) {
        self.options = options
        self.schema = schema
    }

    /// The client's timeout for a batch. The server's timeout fires first, unless the server or the network hangs.
    var answerTimeout: Duration { statementTimeout + .seconds(5) }

    var limits: PoolLimits {
        PoolLimits(
            minimum: min(max(minimumConnections, 0), max(maximumConnections, 1)), maximum: max(maximumConnections, 1),
            reserved: maximumConnections / 5, rowWaits: max((maximumConnections - maximumConnections / 5) * 3 / 4, 1),
            maximumWaiters: maximumWaiters, lifetime: lifetime, idleTime: idleTime)
    }

    /// Returns a statement that applies the settings: to the session if the backend has this process id, and otherwise
    /// only to the transaction. Its first column is true in the former case.
    ///
    /// A pooler reports a process id of its own at login, so no setting is ever left on its shared sessions.
    func settings(keptBy process: CInt) -> Statement {
        var values = [
            ("search_path", Self.quoted(schema)),
            ("statement_timeout", Self.milliseconds(statementTimeout)),
            ("lock_timeout", Self.milliseconds(lockTimeout)),
            ("idle_in_transaction_session_timeout", Self.milliseconds(idleInTransactionTimeout)),
            ("default_transaction_isolation", "read committed"),
            // A plan that was cached while the tables were empty must not scan them after they have grown.
            ("enable_seqscan", "off"),
            // JIT would spend time compiling queries that take only microseconds.
            ("jit", "off"),
            ("standard_conforming_strings", "on"),
            // The client must receive the warning that a commit did not wait for its standby.
            ("client_min_messages", "notice"),
        ]
        values += settings.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        let calls = values.indices.map { "set_config($\($0 * 2 + 2), $\($0 * 2 + 3), pooled)" }
        return Statement(
            "SELECT NOT pooled, "
                + (calls + [Self.connectionCheck, Self.durability, Self.otherTimeouts]).joined(separator: ", ")
                + " FROM (SELECT pg_backend_pid() <> $1 AS pooled) p",
            ["\(process)"] + values.flatMap { [$0.0, $0.1] }, isPrepared: false)
    }

    /// Makes the server check while it works whether the client is still connected, and stop if it is not.
    ///
    /// This needs PostgreSQL 14 or newer, and is not available on all operating systems.
    private static let connectionCheck = """
        CASE WHEN current_setting('server_version_num')::int >= 140000 AND version() LIKE '%linux%'
            THEN set_config('client_connection_check_interval', '1s', pooled) END
        """

    /// Turns off server timeouts that would end an import, an audit or an idle connection. The store has its own limits
    /// for these.
    private static let otherTimeouts: String = """
        CASE WHEN current_setting('server_version_num')::int >= 140000 THEN set_config('idle_session_timeout', '0', pooled) END,
        CASE WHEN current_setting('server_version_num')::int >= 170000 THEN set_config('transaction_timeout', '0', pooled) END
        """

    /// Makes acknowledged commits survive a server crash, even if commits are asynchronous by default. Values other
    /// than `off` are kept, because they differ only in how they wait for standbys.
    private static let durability = """
        CASE WHEN current_setting('synchronous_commit') = 'off' THEN set_config('synchronous_commit', 'on', pooled) END
        """

    package static func quoted(_ identifier: String) -> String {
        // Compare scalars: a quotation mark with a combining accent is a different `Character` in Swift, but still ends
        // the identifier for the server.
        let quote: Unicode.Scalar = "\""
        var text = String.UnicodeScalarView([quote])
        for scalar in identifier.unicodeScalars {
            text.append(contentsOf: scalar == quote ? [quote, quote] : [scalar])
        }
        text.append(quote)
        return String(text)
    }

    package static func milliseconds(_ duration: Duration) -> String {
        // The server accepts timeouts of up to about 24 days.
        "\(Int64(min(max(duration, .milliseconds(1)), .seconds(24 * 86_400)) / .milliseconds(1)))ms"
    }
}
