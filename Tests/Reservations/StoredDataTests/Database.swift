import Foundation
import GRDB
import Reservations
import ReservationsPostgreSQL
import ReservationsSQLite
import Synchronization
import TestSupport

/// Direct access to one test's database, bypassing the store. Its clock is frozen, so that no fixture expires.
protocol Database: Sendable {
    /// The table in which the store keeps its schema version.
    var versionTable: String { get }
    func open() async throws -> any QueueingReservationStore
    /// Sets the clock, in seconds after ``beginning``.
    func setClock(to seconds: Int) async throws
    /// The first column of each row.
    func select(_ sql: String) async throws -> [String]
    /// For each table, a query that returns its rows as text, using the table's current columns.
    func rowQueries() async throws -> [String]
    /// Tables, indexes, triggers and functions, line by line.
    func schema() async throws -> [String]
    /// Call this only while no store is open.
    func save(to fixture: String) async throws
    func restore(from fixture: String) async throws
}

/// This is in the past, so that a store that reads the wrong clock fails the tests now instead of in some years.
private let beginning = 1_780_000_000.125

enum StoreKind: String, CaseIterable {
    case sqlite, postgresql

    /// The schema of the first release.
    var firstVersion: Int { self == .sqlite ? 5 : 6 }

    func withDatabase<Value>(_ body: (any Database) async throws -> Value) async throws -> Value {
        try await withTemporaryDirectory { folder in
            switch self {
            case .sqlite: try await body(SQLiteFile(folder: folder))
            case .postgresql: try await body(PostgreSQLDatabase(folder: folder))
            }
        }
    }
}

extension Database {
    func migrate() async throws {
        let store = try await open()
        do {
            try await store.migrate()
        } catch {
            await store.close()
            throw error
        }
        await store.close()
    }

    func version() async throws -> Int {
        try await select("SELECT CAST(max(version) AS text) FROM \(versionTable)").first.flatMap { Int($0) } ?? 0
    }

    func rows(_ queries: [String]) async throws -> [String] {
        try await select(queries.joined(separator: " UNION ALL ") + " ORDER BY 1")
    }
}

private final class SQLiteFile: Database {
    let versionTable = "reservation_schema"
    private let path: String
    private let clock = Atomic(0)

    init(folder: String) {
        path = "\(folder)/database.sqlite"
    }

    func open() async throws -> any QueueingReservationStore {
        var configuration = SQLiteReservationStore.Configuration()
        configuration.now = { Date(timeIntervalSince1970: beginning + Double(self.clock.load(ordering: .relaxed))) }
        return try await SQLiteReservationStore.open(path, configuration: configuration)
    }

    func setClock(to seconds: Int) { clock.store(seconds, ordering: .relaxed) }

    func select(_ sql: String) throws -> [String] {
        try DatabaseQueue(path: path).read { try String.fetchAll($0, sql: sql) }
    }

    func rowQueries() throws -> [String] {
        try select(
            """
            SELECT printf('SELECT %Q || %s FROM %s', t.name || ': ',
                group_concat('quote("' || c.name || '")', ' || '','' || '), t.name)
            FROM sqlite_master t, pragma_table_info(t.name) c
            WHERE t.type = 'table' AND t.name <> '\(versionTable)' GROUP BY t.name
            """)
    }

    func schema() throws -> [String] {
        try select("SELECT sql FROM sqlite_master WHERE sql IS NOT NULL ORDER BY name")
            .flatMap { $0.components(separatedBy: "\n") }
    }

    func save(to fixture: String) throws {
        try FileManager.default.copyItem(atPath: path, toPath: "\(fixture)/database.sqlite")
    }

    func restore(from fixture: String) throws {
        try Data(contentsOf: URL(filePath: "\(fixture)/database.sqlite")).write(to: URL(filePath: path))
    }
}

struct PostgreSQLDatabase: Database {
    let versionTable = "reservations.schema_version"
    let name = "stored_\(UInt64.random(in: 0...UInt64.max))"
    private let folder: String
    private let programs: String
    private let url: String

    init(folder: String) async throws {
        let cluster = try await PostgreSQLTestCluster.shared.value
        (self.folder, programs, url) = (folder, cluster.programs, cluster.url(user: "postgres", database: name))
        try await run("createdb", "--maintenance-db=\(cluster.url)", name)
        // The store has no hook for its clock, so replace the time functions. Each database has its own catalog, which
        // is not dumped.
        _ = try await select("CREATE TABLE public.clock AS SELECT to_timestamp(\(beginning)) AS moment")
        for function in ["now", "clock_timestamp", "statement_timestamp"] {
            _ = try await select("ALTER FUNCTION pg_catalog.\(function)() RENAME TO true_\(function)")
            _ = try await select(
                "CREATE FUNCTION pg_catalog.\(function)() RETURNS timestamptz LANGUAGE sql STABLE "
                    + "AS 'SELECT moment FROM public.clock'")
        }
    }

    func open() throws -> any QueueingReservationStore { try PostgreSQLReservationStore(url: url) }

    func setClock(to seconds: Int) async throws {
        _ = try await select("UPDATE public.clock SET moment = to_timestamp(\(beginning) + \(seconds))")
    }

    func select(_ sql: String) async throws -> [String] {
        let store = try PostgreSQLReservationStore(url: url)
        do {
            let rows = try await store.client.query(sql)
            await store.close()
            return (0..<rows.count).compactMap { rows[$0, 0] }
        } catch {
            await store.close()
            throw error
        }
    }

    func rowQueries() async throws -> [String] {
        try await select(
            """
            SELECT format('SELECT %L || ROW(%s)::text FROM reservations.%I', table_name || ': ',
                string_agg(quote_ident(column_name), ', ' ORDER BY ordinal_position), table_name)
            FROM information_schema.columns
            WHERE table_schema = 'reservations' AND table_name <> 'schema_version' GROUP BY table_name
            """)
    }

    /// Omits parentheses, because a condition that was dumped and restored may have fewer of them.
    func schema() async throws -> [String] {
        try await dump("--section=pre-data", "--section=post-data")
            // A function's comments may change without a new revision.
            .filter { !$0.drop(while: \.isWhitespace).hasPrefix("--") }
            .map { $0.filter { $0 != "(" && $0 != ")" } }
    }

    func save(to fixture: String) async throws {
        try writeText(try await dump().joined(separator: "\n"), to: "\(fixture)/database.sql")
    }

    func restore(from fixture: String) async throws {
        // Use a copy, because the checkout's path may contain spaces.
        try writeText(try readText("\(fixture)/database.sql"), to: "\(folder)/restore.sql")
        try await run("psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", "--file=\(folder)/restore.sql", url)
    }

    /// Omits the lines that depend on the version of `pg_dump`, which an older `psql` or server would refuse.
    private func dump(_ options: String...) async throws -> [String] {
        let file = "\(folder)/dump.sql"
        try await run("pg_dump", options + ["--schema=reservations", "--no-owner", "--no-acl", "--file=\(file)", url])
        let unwanted = ["\\restrict ", "\\unrestrict ", "-- Dumped ", "SET transaction_timeout "]
        return try readText(file).components(separatedBy: "\n").filter { !unwanted.contains(where: $0.hasPrefix) }
    }

    private func run(_ program: String, _ arguments: String...) async throws { try await run(program, arguments) }

    private func run(_ program: String, _ arguments: [String]) async throws {
        let process = try SupervisedProcess("\(programs)/\(program)", arguments)
        defer { process.close() }
        guard try await process.waitForExit() == 0 else { throw TestSupportError("\(program): \(process.output)") }
    }
}
