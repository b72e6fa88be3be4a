import Foundation
import GRDB
import Reservations

/// Copies a whole database with SQLite's backup API, which includes commits that are only in the `-wal` file.
enum Backup {
    static func run<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws(StoreError) -> Value {
        try await Connections.onThread { Result { try body() } }.mapError { StoreError($0) }.get()
    }

    /// Writes the copy to a temporary file, and renames it to `path` when it is complete.
    static func write(_ source: some DatabaseReader, to path: String) throws {
        let files = FileManager.default
        // SQLite would treat an existing `-wal` or `-journal` file as part of the copy.
        if let taken = [path, path + "-wal", path + "-journal"].first(where: isTaken) {
            throw StoreError(
                .misconfigured,
                "\(taken) already exists and will not be overwritten: choose another name for the backup.")
        }
        let partial = "\(path).\(UUID().uuidString).partial"
        defer { for end in ["", "-wal", "-shm", "-journal"] { try? files.removeItem(atPath: partial + end) } }
        let copy = try DatabaseQueue(path: partial)
        // Those who may not read the store may not read its copy.
        try files.setAttributes([.posixPermissions: mode(of: source.path)], ofItemAtPath: partial)
        try source.backup(to: copy)
        // Without WAL mode, the copy is a single file that can be opened in a read-only folder.
        try copy.writeWithoutTransaction { try $0.execute(sql: "PRAGMA journal_mode = DELETE") }
        try copy.close()
        try files.moveItem(atPath: partial, toPath: path)
        let folder = open(URL(fileURLWithPath: path).deletingLastPathComponent().path, O_RDONLY | O_CLOEXEC)
        defer { if folder >= 0 { close(folder) } }
        guard folder < 0 || fsync(folder) == 0 else {
            throw StoreError(
                .unavailable,
                "The backup was written, but its folder could not be synced to the disk: \(String(cString: strerror(errno)))."
            )
        }
    }

    /// Restores the backup in one transaction, so that a failure leaves the store unchanged.
    ///
    /// - Returns: the path of a copy of the replaced database, or `nil` if it had no tables.
    static func restore(_ path: String, from backup: String) throws -> String? {
        guard Set([path, backup].map { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path }).count == 2 else {
            throw StoreError(
                .misconfigured, "Nothing was restored, because \(backup) is the store itself. Name a backup.")
        }
        let source = try checked(backup)
        do {
            let isNew: Bool = !FileManager.default.fileExists(atPath: path)
            let target = try DatabaseQueue(path: path)
            if isNew {
                // A new store is no more open than the backup, but its owner can write to it.
                let narrowed: mode_t = mode(of: path) & mode(of: backup) | 0o600
                try FileManager.default.setAttributes([.posixPermissions: narrowed], ofItemAtPath: path)
            }
            // Take and keep an exclusive lock on the file. This fails while any process has the store open.
            try target.writeWithoutTransaction {
                try $0.execute(sql: "PRAGMA locking_mode = EXCLUSIVE; BEGIN IMMEDIATE; COMMIT")
            }
            let hasTables: Bool = try target.read { try Int.fetchOne($0, sql: "PRAGMA schema_version") != 0 }
            let kept: String? = hasTables ? unusedName(beside: path) : nil
            if let kept { try write(target, to: kept) }
            try source.backup(to: target)
            try target.close()
            return kept
        } catch let error as DatabaseError where error.resultCode == .SQLITE_BUSY {
            throw StoreError(.busy, "\(path) is in use: stop every process that has it open, then restore again.")
        } catch let error as DatabaseError where [.SQLITE_CORRUPT, .SQLITE_NOTADB].contains(error.resultCode) {
            throw StoreError(
                .misconfigured,
                "\(path) is too damaged to be written to: move it away with its -wal and -shm files, and restore again."
            )
        }
    }

    /// Unlike `fileExists`, this also finds a symbolic link that leads nowhere.
    private static func isTaken(_ path: String) -> Bool {
        (try? FileManager.default.attributesOfItem(atPath: path)) != nil
    }

    /// A symbolic link has a mode of its own, which is 777.
    private static func mode(of path: String) -> mode_t {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_mode & 0o777 : 0o600
    }

    private static func unusedName(beside path: String) -> String {
        var number: Int = 1
        while isTaken("\(path).replaced-\(number)") { number += 1 }
        return "\(path).replaced-\(number)"
    }

    private static func checked(_ backup: String) throws -> DatabaseQueue {
        var configuration = GRDB.Configuration()
        configuration.readonly = true
        let flaw: String
        do {
            let source = try DatabaseQueue(path: backup, configuration: configuration)
            let (isStore, verdict) = try source.read {
                (try $0.tableExists("reservation_schema"), try String.fetchOne($0, sql: "PRAGMA integrity_check(1)"))
            }
            if isStore, verdict == "ok" { return source }
            flaw = isStore ? "it is damaged" : "it is not a reservation store"
        } catch let error as DatabaseError {
            flaw = error.message ?? "it cannot be read"
        }
        throw StoreError(.misconfigured, "Nothing was restored from \(backup): \(flaw). Name another backup.")
    }
}
