import Foundation
import GRDB
import Reservations
import ReservationsSQLite
import TestSupport
import Testing

@Suite("Rare errors of a SQLite file, and their advice", .timeLimit(.minutes(5)))
struct DamageTests {
    @Test("A file that is too damaged for a restore is restored after it was moved away")
    func damagedTarget() async throws {
        try await withTemporaryDirectory { folder in
            let store = try await SQLiteReservationStore.open("\(folder)/old.sqlite")
            try await store.migrate()
            try await store.backup(to: "\(folder)/backup.sqlite")
            await store.close()
            let path = "\(folder)/shop.sqlite"
            try Data(repeating: 7, count: 8_192).write(to: URL(filePath: path))
            let error = await #expect(throws: StoreError.self) {
                try await SQLiteReservationStore.restore(path, from: "\(folder)/backup.sqlite")
            }
            #expect(error?.message.contains("move it away") == true)
            try FileManager.default.moveItem(atPath: path, toPath: path + ".damaged")
            try await SQLiteReservationStore.restore(path, from: "\(folder)/backup.sqlite")
            let restored = try await SQLiteReservationStore.open(path)
            #expect(try await restored.audit(grace: .zero).isClean)
            await restored.close()
        }
    }

    @Test("A value that this version does not know is refused, and an update is only suggested")
    func unknownValue() async throws {
        try await withTemporaryDirectory { folder in
            let store = try await SQLiteReservationStore.open("\(folder)/shop.sqlite")
            try await store.migrate()
            let service = try ReservationService(store: store)
            try await service.restock(.counted("shirt"), by: 1, actor: "test", key: "opening")
            let hold = try await service.reserve(
                [Line(.counted("shirt"))], for: "ann", key: "k")
            try await DatabaseQueue(path: "\(folder)/shop.sqlite").writeWithoutTransaction {
                try $0.execute(
                    sql: """
                        PRAGMA ignore_check_constraints = ON;
                        DROP TRIGGER reservation_is_resolved_once;
                        UPDATE reservation SET state = 'unheard-of'
                        """)
            }
            let error = await #expect(throws: StoreError.self) { try await store.reservation(hold.id, holder: nil) }
            await store.close()
            #expect(error?.message.contains("If a newer one wrote it") == true, "\(error as Any)")
        }
    }

    @Test("A timeout for migrations outside its range is refused with that range")
    func migrationTimeout() async throws {
        try await withTemporaryDirectory { folder in
            var configuration = SQLiteReservationStore.Configuration()
            configuration.migrationTimeout = .zero
            let error = await #expect(throws: StoreError.self) {
                try await SQLiteReservationStore.open("\(folder)/shop.sqlite", configuration: configuration)
            }
            #expect(error?.message.contains("from 1 ms to 1 day") == true)
        }
    }
}
