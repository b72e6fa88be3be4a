import GRDB
import RedisLocks

/// Stands for your application's own database. Processes on one machine can share its SQLite file.
struct Documents: Sendable {
    private let database: DatabaseQueue

    init(path: String) throws {
        var configuration = Configuration()
        configuration.busyMode = .timeout(5)
        database = try DatabaseQueue(path: path, configuration: configuration)
        try database.write {
            try $0.execute(sql: "CREATE TABLE IF NOT EXISTS document (name TEXT PRIMARY KEY, text TEXT, fence INTEGER)")
        }
    }

    func load(_ name: String) async throws -> String? {
        try await database.read { db in
            try String.fetchOne(db, sql: "SELECT text FROM document WHERE name = ?", arguments: [name])
        }
    }

    /// Throws `StaleFence` if a later holder of the lock, which has a greater token, has saved this document.
    func save(_ text: String, as name: String, token: Int64) async throws {
        try await database.write { db in
            try db.execute(
                literal: """
                    INSERT INTO document VALUES (\(name), \(text), \(token))
                    ON CONFLICT (name) DO UPDATE SET text = \(text), fence = \(token) WHERE fence <= \(token)
                    """)
            if db.changesCount == 1 { return }
            let seen = try Int64.fetchOne(db, sql: "SELECT fence FROM document WHERE name = ?", arguments: [name])
            throw StaleFence(token: token, seen: seen)
        }
    }
}
