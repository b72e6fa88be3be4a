import Foundation
import Reservations

/// Detects that the opened file was replaced, by a backup say. SQLite would go on writing to the old file, while new
/// processes sell the same units again from the new one.
struct FileIdentity: Sendable {
    private let path: String
    private let original: [UInt64]

    init(of path: String) {
        self.path = path
        original = Self.deviceAndInode(at: path)
    }

    /// Makes the path absolute, because the process may change its directory before the pool opens more connections.
    static func absolute(_ path: String) -> String {
        let isWhole = path.isEmpty || ["/", ":", "file:"].contains { path.hasPrefix($0) }
        return isWhole ? path : FileManager.default.currentDirectoryPath + "/" + path
    }

    /// Returns the file's device and inode numbers, or an empty array if the file is missing.
    private static func deviceAndInode(at path: String) -> [UInt64] {
        var info = stat()
        // On Darwin, a device number is signed and can be negative.
        return stat(path, &info) == 0 ? [UInt64(truncatingIfNeeded: info.st_dev), UInt64(info.st_ino)] : []
    }

    func check() throws(StoreError) {
        guard Self.deviceAndInode(at: path) == original else {
            throw StoreError(
                .misconfigured, "The database file was moved or replaced while it was in use: restart this process."
            )
        }
    }
}
