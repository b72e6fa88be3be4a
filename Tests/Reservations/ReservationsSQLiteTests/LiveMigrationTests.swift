import Foundation
import GRDB
import InMemoryLogging
import Logging
import Reservations
import ReservationsSQLite
import SQLiteSupport
import TestSupport
import Testing

@Suite("Migrations of a SQLite file that is in use", .timeLimit(.minutes(5)))
struct LiveMigrationTests {
    private static let backToSchema6 = """
        DROP TRIGGER reservation_keeps_to_refusals; DROP TABLE reservation_refused_payment; DROP TABLE reservation_feed_consumer;
        DROP TRIGGER reservation_item_added; DROP TRIGGER reservation_item_changed; DROP TABLE reservation_terms_version;
        DROP TRIGGER reservation_keeps_to_window; DROP TABLE reservation_seat; DROP TABLE reservation_layout;
        ALTER TABLE reservation DROP is_exchange; ALTER TABLE reservation_item DROP opens_at;
        ALTER TABLE reservation_item DROP closes_at; ALTER TABLE reservation_item DROP scheduled_at;
        DROP INDEX reservation_by_state; DROP INDEX reservation_line_resolved; UPDATE reservation_schema SET version = 6
        """

    /// Runs `body` while another connection has the write lock.
    private func besideWriter<Value>(_ harness: SQLiteHarness, _ body: () async throws -> Value) async throws -> Value {
        var configuration = GRDB.Configuration()
        configuration.allowsUnsafeTransactions = true
        let other = try DatabaseQueue(path: harness.path, configuration: configuration)
        try await other.writeWithoutTransaction { try $0.execute(sql: "BEGIN IMMEDIATE") }
        defer { try? other.close() }
        return try await body()
    }

    @Test("With nothing to do, it does not wait for a writer. With a step to take, it gives up naming the writer")
    func timeout() async throws {
        try await withStore({ $0.migrationTimeout = .milliseconds(1) }) { harness in
            try await besideWriter(harness) { try await harness.sqlite.migrate() }
            try await harness.sqlite.withDatabase { try $0.execute(sql: Self.backToSchema6) }
            let error = try await besideWriter(harness) {
                await #expect(throws: StoreError.self) { try await harness.sqlite.migrate() }
            }
            #expect(error?.code == .busy)
            #if os(Linux)
                #expect(error?.message.hasPrefix("Process \(getpid()) (") == true, "\(error as Any)")
            #endif
        }
    }

    @Test("It outwaits a writer who takes longer than a sale may wait")
    func longWriter() async throws {
        let log = InMemoryLogHandler()
        try await withStore { configuration in
            configuration.busyTimeout = .milliseconds(50)
            configuration.logger = Logger(label: "test") { _ in log }
        } _: { harness in
            try await harness.sqlite.withDatabase { try $0.execute(sql: Self.backToSchema6) }
            let migration = try await besideWriter(harness) {
                let migration = Task { try await harness.sqlite.migrate() }
                try await waitUntil("it names the writer") { log.entries.contains { $0.metadata["writer"] != nil } }
                return migration
            }
            try await migration.value
            #expect(try await harness.store.audit(grace: .zero).isClean)
            #expect(
                try await harness.sqlite.withDatabase {
                    try Int.fetchOne($0, sql: "SELECT version FROM reservation_schema")
                } == 10)
        }
    }
}
