import Foundation
import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

/// An application with its own tables in the store's database, set up as the manual describes. Its role has no
/// privileges on the store's tables.
struct OwnShop: Sendable {
    let store: PostgreSQLReservationStore
    let shop: ShopChecker
    let client: PostgreSQLClient
    let schema: String

    static func with(url: String? = nil, _ body: (OwnShop) async throws -> Void) async throws {
        try await withStore(url: url, settings: ["idle_in_transaction_session_timeout": "0"]) { store in
            let schema = try #require(try await store.client.query("SELECT current_schema()")[0, 0])
            let role = "own_\(schema)"
            let setUp = ["CREATE ROLE \(role)", "CREATE SCHEMA \(role) AUTHORIZATION \(role)"]
            let grants = try recipe("GRANT USAGE", in: schema).replacing("TO shop", with: "TO \(role)")
            let statements = setUp + grants.split(separator: ";").map(String.init).filter { $0.contains("GRANT") }
            _ = try await store.client.run(statements.map { Statement($0, isPrepared: false) }, mayCommit: true)
            let settings = [
                "role": role, "idle_in_transaction_session_timeout": "0", "DateStyle": "German",
                "TimeZone": "Asia/Seoul",
                "standard_conforming_strings": "off", "array_nulls": "off", "enable_seqscan": "on",
            ]
            try await withClient(url: url, schema: role, { $0.settings = settings }) { client in
                let shop = try ShopChecker(Rig(PostgreSQLHarness(postgres: store)))
                let own = OwnShop(store: store, shop: shop, client: client, schema: schema)
                try await own.run(recipe: "CREATE TABLE orders")
                try await body(own)
                try await shop.rig.expectCleanAudit()
            }
        }
    }

    /// The SQL block in the manual that contains these words.
    static func recipe(_ words: String, in schema: String) throws -> String {
        let page = try readText(
            URL(filePath: #filePath).deletingLastPathComponent().path + "/../../../docs/reservations/own-database.md")
        let blocks = page.components(separatedBy: "```sql\n").dropFirst().map { $0.components(separatedBy: "```")[0] }
        return try #require(blocks.first { $0.contains(words) }).replacing(
            #/([ ,])reservations\b/#.wordBoundaryKind(.simple)
        ) { "\($0.1)\(schema)" }
    }

    @discardableResult
    func run(recipe words: String, _ parameters: [String] = []) async throws -> Rows? {
        let statements = SchemaSource.statements(of: try Self.recipe(words, in: schema))
        return try await client.run(
            statements.map { Statement($0.sql, parameters, isPrepared: false) }, mayCommit: true
        ).last
    }

    func order(_ hold: Reservation, key: String = "payment") async throws {
        try await run(recipe: "INSERT INTO orders", ["\(hold.id)", hold.holder, key, "9.50"])
    }

    func sql(_ kind: String, _ ids: [ReservationID], _ rest: String = "'ann'") -> String {
        "SELECT * FROM \(schema).\(kind)_reservations('{\(ids.map(\.description).joined(separator: ","))}', \(rest))"
    }

    /// The rows joined into one string, or the SQLSTATE if the statement fails.
    func answer(_ sql: String) async -> String {
        do {
            return try await client.query(sql).values.map { $0 ?? "NULL" }.joined(separator: " ")
        } catch {
            return error.sqlState ?? error.message
        }
    }
}
