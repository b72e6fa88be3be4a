import Foundation

/// Finds the process that is writing to a database, for error messages. This works only on Linux.
enum WriteLockHolder {
    /// The byte of the `-shm` file that a writer locks.
    private static let writeLockOffset = 120

    /// For example `Process 4711 (sqlite3)`.
    ///
    /// `fcntl` would need a second descriptor, and closing that would release this process's locks on the file.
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

    /// Reads until the end of the file, because files in `/proc` report a size of 0.
    private static func read(_ path: String) -> String {
        String(decoding: (try? FileHandle(forReadingAtPath: path)?.readToEnd()) ?? Data(), as: UTF8.self)
    }
}
