import Foundation
import GRDB
import Reservations
import ReservationsSQLite
import TestSupport
import Testing

@Suite("Backups of a SQLite store", .timeLimit(.minutes(5)))
struct BackupTests {
    private static let shirt = Bucket.counted("shirt")

    private func withOpen<Value>(
        _ path: String, _ body: (SQLiteReservationStore) async throws -> Value
    ) async throws -> Value {
        var configuration = SQLiteReservationStore.Configuration()
        configuration.busyTimeout = .seconds(60)
        let store = try await SQLiteReservationStore.open(path, configuration: configuration)
        let result: Result<Value, any Error>
        do {
            try await store.migrate()
            result = .success(try await body(store))
        } catch {
            result = .failure(error)
        }
        await store.close()
        return try result.get()
    }

    private func sell(_ buyers: Range<Int>, in store: SQLiteReservationStore) async throws {
        let service = try ReservationService(store: store)
        try await service.restock(Self.shirt, by: 100, actor: "test", key: "once")
        for buyer in buyers.map(String.init) {
            let hold = try await service.reserve([Line(Self.shirt)], for: buyer, key: "k")
            _ = try await service.confirm(hold.id, for: buyer)
        }
    }

    private func expectSold(_ count: Int, at path: String) async throws {
        try await withOpen(path) { store in
            let (states, report) = try await (store.states(of: [Self.shirt]), store.audit(grace: .seconds(60)))
            let integrity = try await store.withDatabase { try String.fetchAll($0, sql: "PRAGMA integrity_check") }
            #expect(states.map(\.sold) == [count] && report.isClean && integrity == ["ok"])
        }
    }

    /// Overwrites the target in place, as `cp` does.
    private func copy(_ source: String, over target: String) throws {
        try Data(contentsOf: URL(filePath: source)).write(to: URL(filePath: target))
    }

    @Test("Copying a backup over a closed database file restores the backup's sales, and no later ones")
    func copied() async throws {
        try await withTemporaryDirectory { folder in
            let (path, backup) = ("\(folder)/shop.db", "\(folder)/backup.db")
            try await withOpen(path) { store in
                try await sell(0..<3, in: store)
                try DatabaseQueue(path: path).backup(to: DatabaseQueue(path: backup))
                try await sell(3..<18, in: store)
            }
            try copy(backup, over: path)
            try await expectSold(3, at: path)
        }
    }

    @Test(
        "A backup of an open store can be restored over a closed, crashed or missing file, and the replaced store is kept",
        arguments: ["closed", "crashed", "missing"])
    func restored(state: String) async throws {
        try await withTemporaryDirectory { folder in
            let (path, backup) = ("\(folder)/shop.db", "\(folder)/backup.db")
            try await withOpen(path) { store in
                try await sell(0..<3, in: store)
                try await store.backup(to: backup)
                try await sell(3..<18, in: store)
            }
            if state == "crashed" { try await crash(at: path) }
            let target = state == "missing" ? "\(folder)/new.db" : path
            let kept = try await SQLiteReservationStore.restore(target, from: backup)
            #expect(kept == (state == "missing" ? nil : path + ".replaced-1"))
            #expect(try await SQLiteReservationStore.restore(target, from: backup) != kept)
            if state == "closed" { try await expectSold(18, at: #require(kept)) }
            #expect(try entries(of: folder).filter { $0.hasPrefix("backup") } == ["backup.db"])
            try await expectSold(3, at: target)
        }
    }

    @Test("A backup right after a crash includes data that was only in the write-ahead log")
    func afterCrash() async throws {
        try await withTemporaryDirectory { folder in
            let (path, backup) = ("\(folder)/shop.db", "\(folder)/backup.db")
            let held = try await crash(at: path)
            try await withOpen(path) { try await $0.backup(to: backup) }
            #expect(try await withOpen(backup) { try await $0.reservation(held, holder: nil) } != nil)
        }
    }

    /// Kills a process right after it has made a hold.
    @discardableResult
    private func crash(at path: String) async throws -> ReservationID {
        _ = try await withOpen(path) {
            try await $0.restock(StockChange(bucket: .counted("item 0"), delta: 100_000, actor: "test"))
        }
        let worker = try WorkerProcess(["buy", path, "crash", "1"])
        var held: ReservationID?
        for await line in worker.lines where held == nil && line.hasPrefix("held ") {
            held = ReservationID(String(line.dropFirst("held ".count)))
            worker.kill()
        }
        #expect(try !Data(contentsOf: URL(filePath: path + "-wal")).isEmpty)
        return try #require(held)
    }

    @Test(
        "Restoring from an invalid backup or into an open store, and backing up over a file, fail and lose no data")
    func refused() async throws {
        try await withTemporaryDirectory { folder in
            let (path, backup) = ("\(folder)/shop.db", "\(folder)/backup.db")
            try await withOpen(path) { store in
                try await store.backup(to: backup)
                try await sell(0..<3, in: store)
                for taken in [backup, path] {
                    let error = await #expect(throws: StoreError.self) { try await store.backup(to: taken) }
                    #expect(error?.message.contains("exists") == true)
                }
                let error = await #expect(throws: StoreError.self) {
                    try await SQLiteReservationStore.restore(path, from: backup)
                }
                #expect(error?.code == .busy)
            }
            let whole = try Data(contentsOf: URL(filePath: backup))
            let contents = ["empty": Data(), "text": Data("no database".utf8), "cut": whole.prefix(whole.count / 2)]
            for (name, bytes) in contents { try bytes.write(to: URL(filePath: "\(folder)/\(name)")) }
            for name in contents.keys + ["missing"] {
                let error = await #expect(throws: StoreError.self) {
                    try await SQLiteReservationStore.restore(path, from: "\(folder)/\(name)")
                }
                #expect(error?.message.contains("Nothing was restored from \(folder)/\(name)") == true)
            }
            try await expectSold(3, at: path)
        }
    }

    @Test(
        "SQLite versions without STRICT tables are refused", arguments: ["3.9.2", "3.36.0", "3.37.0", "3.100.1"])
    func version(text: String) {
        let refusal = Result { try SQLiteVersion.check(text) }
        #expect("\(refusal)".contains("SQLite \(text)") == ["3.9.2", "3.36.0"].contains(text))
    }

    @Test("Copies have the mode of the file itself, also behind a symbolic link", arguments: [0o600, 0o640])
    func modes(mode: Int) async throws {
        try await withTemporaryDirectory { folder in
            let (files, link, backup) = (FileManager.default, "\(folder)/link.db", "\(folder)/backup.db")
            try await withOpen("\(folder)/shop.db") { try await sell(0..<1, in: $0) }
            try files.setAttributes([.posixPermissions: mode], ofItemAtPath: "\(folder)/shop.db")
            try files.createSymbolicLink(atPath: link, withDestinationPath: "shop.db")
            try await withOpen(link) { try await $0.backup(to: backup) }
            let kept = try #require(try await SQLiteReservationStore.restore(link, from: backup))
            for path in [backup, kept] {
                #expect(try files.attributesOfItem(atPath: path)[.posixPermissions] as? Int == mode, "\(path)")
            }
        }
    }

    @Test(
        "A store that a restore creates is as private as its backup, and never open to all",
        arguments: [(0o400, 0o077), (0o777, 0o111)])
    func newStore(mode: Int, absent: Int) async throws {
        try await withTemporaryDirectory { folder in
            let (files, backup, path) = (FileManager.default, "\(folder)/backup.db", "\(folder)/new.db")
            try await withOpen("\(folder)/shop.db") { try await $0.backup(to: backup) }
            try files.setAttributes([.posixPermissions: mode], ofItemAtPath: backup)
            _ = try await SQLiteReservationStore.restore(path, from: backup)
            let found = try #require(try files.attributesOfItem(atPath: path)[.posixPermissions] as? Int)
            #expect(found & 0o600 == 0o600 && found & (absent | 0o002) == 0)
        }
    }

    @Test(
        "A backup onto a link that leads nowhere, and a restore from the store itself, are refused with their reasons")
    func links() async throws {
        try await withTemporaryDirectory { folder in
            let (path, link) = ("\(folder)/shop.db", "\(folder)/link.db")
            try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: "other.db")
            let taken = await #expect(throws: StoreError.self) {
                try await withOpen(path) { try await $0.backup(to: link) }
            }
            try FileManager.default.moveItem(atPath: path, toPath: "\(folder)/other.db")
            let same = await #expect(throws: StoreError.self) {
                try await SQLiteReservationStore.restore(link, from: "\(folder)/other.db")
            }
            #expect(
                taken?.message.contains("already exists") == true && same?.message.contains("the store itself") == true)
        }
    }
}
