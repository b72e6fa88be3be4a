import ReservationStoreConformance
import ReservationsPostgreSQL
import TestSupport

/// Keeps a transaction open, and observes which calls wait meanwhile.
package struct Bystander {
    package let client: PostgreSQLClient

    package init(client: PostgreSQLClient) { self.client = client }

    package func during<Value: Sendable>(
        _ statements: [String], commits: Bool, _ body: @Sendable () async throws -> Value
    ) async throws -> Value {
        try await client.withTransaction { (transaction) async throws(DatabaseError) in
            for sql in statements { _ = try await transaction.run(sql) }
            let result = await Result<Value, any Error>(body)
            if !commits { _ = try await transaction.run("ROLLBACK AND CHAIN") }
            return result
        }.get()
    }

    /// Starts the call, and returns once it waits for this event in the server, or has ended without waiting.
    package func start<Value: Sendable>(
        until event: String, _ call: @escaping @Sendable () async throws -> Value
    ) async throws -> Task<Value, any Error> {
        let ended = Tally()
        let task = Task {
            defer { ended.add() }
            return try await call()
        }
        let sql =
            "SELECT 1 FROM pg_stat_activity WHERE wait_event = $1 AND application_name = current_setting('application_name')"
        try await waitUntil("the call waits for \(event)") {
            try await client.query(sql, [event]).count + ended.value > 0
        }
        return task
    }
}
