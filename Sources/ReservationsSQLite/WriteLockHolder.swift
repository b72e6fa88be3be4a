import Foundation

/// Finds the process that is writing to a database, for error messages. Only Linux tells.
enum WriteLockHolder {
    /// The byte of the `-shm` file that a writer locks.
    private static let writeLockOffset = 120

    /// For example `Process 4711 (sqlite3)`.
    ///
    /// It does not ask `fcntl`: closing a second descriptor of the file would release all locks of this process.
    static func describe(databaseAt path: String) -> String {
        var file = stat()
        guard stat(URL(fileURLWithPath: path).resolvingSymlinksInPath().path + "-shm", &file) == 0 else {
            return "Another connection"
        }
        let inode = ":\(file.st_ino)"
        // A line reads: 1: POSIX ADVISORY WRITE 4711 08:01:1234 120 120
        let locks: [[Substring]] = read("/proc/locks").split(separator: "\n").map { $0.split(separator: " ") }
        let writes = locks.filter { $0.count == 8 && $0[3] == "WRITE" }
        let lock = writes.first { $0[5].hasSuffix(inode) && Int($0[6]) == writeLockOffset }
        guard let process = lock?[4] else { return "Another connection" }
        let name = read("/proc/\(process)/comm").prefix { !$0.isNewline }
        return "Process \(process)" + (name.isEmpty ? "" : " (\(name))")
    }

    /// To the end, since these files report a size of 0.
    private static func read(_ path: String) -> String {
        String(decoding: (try? FileHandle(forReadingAtPath: path)?.readToEnd()) ?? Data(), as: UTF8.self)
    }
}
