import Foundation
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
