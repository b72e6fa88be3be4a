import Foundation
import PostgreSQLSupport
import ReservationsPostgreSQL
import Testing

@Suite("The SQL of the guide on fencing", .timeLimit(.minutes(5)))
struct FencedSQLTests {
    @Test("The fenced insert creates a missing row, and refuses an outdated token")
    func insert() async throws {
        let page = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent(
            "../../../../docs/locks/fencing.md")
        let sql = try #require(String(contentsOf: page, encoding: .utf8).firstMatch(of: /INSERT INTO account[^;]+/)).0
        let oneConnection = { (configuration: inout ClientConfiguration) in configuration.maximumConnections = 1 }
        try await withClient(oneConnection) { client in
            _ = try await client.query("CREATE TEMPORARY TABLE account (id int PRIMARY KEY, balance int, fence bigint)")
            for (token, balance, expected) in [(5, 10, "10"), (4, 20, "10"), (5, 30, "30"), (6, 40, "40")] {
                _ = try await client.query(
                    String(sql).replacing(":token", with: "\(token)").replacing(":new", with: "\(balance)"))
                let stored = try await client.query("SELECT balance FROM account")[0, 0]
                #expect(stored == expected)
            }
        }
    }
}
