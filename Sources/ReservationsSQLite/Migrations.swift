import CRedisLocksFiles
import GRDB
import Logging
import Reservations

/// Brings the schema up to date, one step after the other, in one transaction.
///
/// The version is in a table of its own and not in `PRAGMA user_version`, so that an application may keep its own tables in
/// the same file.
struct Migrations {
    /// A new step is added at the end; what was released is never changed. The first makes version ``first``.
    ///
    /// Add a table instead of a column: from SQLite 3.44 on, `ADD COLUMN` reads a whole `STRICT` table under the write lock.
    private static let steps: [String] = [
        redis_locks_sqlite_schema_5, redis_locks_sqlite_schema_6, redis_locks_sqlite_schema_7,
        redis_locks_sqlite_schema_8, redis_locks_sqlite_schema_9, redis_locks_sqlite_schema_10,
    ].map { String(cString: $0) }

    /// Those before it were drafts that no release had: they are not brought up to date.
    private static let first = 5

    /// The oldest version whose programs can use the latest schema. Keep it as long as new steps only add what older
    /// programs can ignore: then both can use one file while a fleet is upgraded or rolled back.
    private static let usableFrom = 5

    private static var latest: Int { first + steps.count - 1 }

    let db: Database

    /// Waits for other writers, such as an import. Waiting holds no lock, so it delays nobody.
    static func run(on connections: Connections, _ configuration: SQLiteReservationStore.Configuration)
        async throws(StoreError)
    {
        let deadline = ContinuousClock.now + configuration.migrationTimeout
        var reported: String?
        while try await !connections.read({ try Migrations(db: $0.db).isUpToDate() }) {
            do throws(StoreError) {
                let call = connections.call(patience: max(deadline - .now, .milliseconds(1)))
                return try await connections.write(call, isShort: false, isKept: { _, _ in true }) {
                    try Migrations(db: $0.db).run()
                }
            } catch {
                guard error.code == .busy else { throw error }
                let writer = WriteLockHolder.describe(databaseAt: connections.path)
                guard .now < deadline else {
                    throw StoreError(
                        .busy,
                        "\(writer) is writing to the database, so it cannot be migrated: end that transaction, and migrate again."
                    )
                }
                if writer != reported {
                    configuration.logger.warning("The migration waits for a writer", metadata: ["writer": "\(writer)"])
                }
                reported = writer
                // A full line of waiters refuses at once. A cancelled task is refused by the next read.
                try? await Task.sleep(for: .milliseconds(20))
            }
        }
    }

    /// Whether there is nothing to do. It only reads, so a process can start while another one writes.
    func isUpToDate() throws -> Bool {
        guard try db.tableExists("reservation_schema"), let version = try version() else { return false }
        try check(version)
        return version >= Self.latest
    }

    /// Needs a transaction that has the write lock: other processes that migrate wait, and find nothing to do.
    func run() throws {
        try db.execute(
            sql: """
                CREATE TABLE IF NOT EXISTS reservation_schema (version INTEGER NOT NULL, usable_from INTEGER NOT NULL)
                STRICT
                """)
        let version = try version()
        if let version { try check(version) }
        let done = version ?? Self.first - 1
        guard done < Self.latest else { return }
        for step in Self.steps.dropFirst(done + 1 - Self.first) {
            try db.execute(sql: step)
        }
        try db.execute(sql: "DELETE FROM reservation_schema")
        try db.execute(
            sql: "INSERT INTO reservation_schema (version, usable_from) VALUES (?, ?)",
            arguments: [Self.latest, Self.usableFrom])
    }

    private func check(_ version: Int) throws {
        guard version > 0 else {
            throw StoreError(
                .misconfigured,
                "The database has version \(version) of the schema, which never existed: restore it from a backup.")
        }
        guard version >= Self.first else {
            throw StoreError(
                .misconfigured,
                "The database has version \(version) of the schema, which is not supported and may sell a late "
                    + "payment twice: save what you need from it, and begin with a new file.")
        }
        guard try version <= Self.latest || isUsable() else {
            throw StoreError(
                .misconfigured,
                "The database has version \(version) of the schema, but this library supports only up to \(Self.latest): "
                    + "update the library.")
        }
    }

    /// Whether the newer program that made this schema says that ours can work with it.
    private func isUsable() throws -> Bool {
        try Int.fetchOne(db, sql: "SELECT usable_from FROM reservation_schema").map { $0 <= Self.latest } ?? false
    }

    /// `nil` when nothing was ever migrated.
    private func version() throws -> Int? {
        try Int.fetchOne(db, sql: "SELECT version FROM reservation_schema")
    }
}
