import Logging

/// A transaction that is in a migration's way. Its query is not shown, since that may contain buyers' data.
struct Blocker: Hashable {
    let transaction: String
    /// For example `process 4711 (pg_dump, backup)`.
    let description: String

    private static let columns = """
        DISTINCT l.virtualtransaction, coalesce('process ' || l.pid || ' (' || coalesce(nullif(concat_ws(', ',
            nullif(a.application_name, ''), a.usename, nullif(a.backend_type, 'client backend')), ''), 'the server') || ')',
            'a prepared transaction')
        FROM pg_locks l LEFT JOIN pg_stat_activity a ON a.pid = l.pid
        """
    private static let othersLocks = """
        l.granted AND l.pid IS DISTINCT FROM pg_backend_pid()
            AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database())
        """

    /// Returns the transactions that use the table now and still do after `time`. Vacuums are left out, because an
    /// autovacuum may yield its lock.
    static func lingering(on table: String, for time: Duration, in transaction: Transaction) async throws(DatabaseError)
        -> [Blocker]
    {
        let sql =
            "SELECT \(columns) WHERE \(othersLocks) AND l.relation = $1::regclass AND l.mode <> 'ShareUpdateExclusiveLock'"
        var blockers = all(in: try await transaction.run(sql, [table]))
        for _ in 1...10 where !blockers.isEmpty {
            try? await Task.sleep(for: time / 10)
            let remaining = Set(all(in: try await transaction.run(sql, [table])).map(\.transaction))
            blockers.removeAll { !remaining.contains($0.transaction) }
        }
        return blockers
    }

    /// Returns the transactions that use a view of the schema, or hold a stronger lock on one of its tables than a sale takes.
    static func ofTables(in schema: String, asking client: PostgreSQLClient) async throws(DatabaseError) -> [Blocker] {
        let sql = """
            SELECT \(columns) WHERE \(othersLocks) AND EXISTS (
                SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = l.relation AND n.nspname = $1
                    AND (c.relkind = 'v' OR l.mode NOT IN ('AccessShareLock', 'RowShareLock', 'RowExclusiveLock')))
            """
        return all(in: try await client.query(sql, [schema], mayCommit: false))
    }

    /// Returns the transactions that block a running statement with this text.
    static func of(statement: String, asking client: PostgreSQLClient) async throws(DatabaseError) -> [Blocker] {
        let sql = """
            SELECT \(columns) WHERE l.pid IN (
                SELECT unnest(pg_blocking_pids(w.pid)) FROM pg_stat_activity w WHERE w.query = $1 AND w.datname = current_database())
            """
        return all(in: try await client.query(sql, [statement], mayCommit: false))
    }

    private static func all(in rows: Rows) -> [Blocker] {
        rows.map { Blocker(transaction: $0[0] ?? "", description: $0[1] ?? "") }
    }
}

/// Logs whom a migration waits for, whenever that changes.
struct BlockerLog {
    private let logger: Logger
    private var latest: String?

    init(logger: Logger) {
        self.logger = logger
    }

    mutating func report(_ blockers: [Blocker]) {
        let names = blockers.map(\.description).sorted().prefix(5).joined(separator: ", ")
        guard !names.isEmpty, names != latest else { return }
        latest = names
        logger.warning("The migration waits for other transactions", metadata: ["blockers": "\(names)"])
    }

    var timeout: DatabaseError {
        DatabaseError(
            .timedOut,
            "The migration has changed nothing, because \(latest ?? "other transactions") kept a table in use for too long: "
                + "let that work finish or end it, and migrate again.")
    }
}
