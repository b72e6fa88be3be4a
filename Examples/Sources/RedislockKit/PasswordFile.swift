import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// A password in a file that another program keeps up to date.
package final class PasswordFile: Sendable {
    let path: String
    /// Only a regular file is read again, because a pipe can be read only once.
    let isRegular: Bool
    private let last: OutlinedMutex<String>

    /// The access tokens of cloud providers are a few thousand bytes long.
    private static let limit = 65_536

    package init(_ path: String) throws(Failure) {
        self.path = path
        var status = stat()
        isRegular = stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        last = OutlinedMutex(try Self.read(path))
    }

    /// Reads the file again. If that fails, as it may while the file is being rewritten, returns the previous password.
    package var password: String {
        last.withLock { last in
            if isRegular, let new = try? Self.read(path) { last = new }
            return last
        }
    }

    package var provider: RedisLocks.Credentials.Provider { { _ in .init(password: self.password) } }

    private static func read(_ path: String) throws(Failure) -> String {
        func failure(_ trouble: String) -> Failure { Failure(.usage, "the file \(trouble)") }
        guard let file = fopen(path, "re") else { throw failure("cannot be read: \(String(cString: strerror(errno)))") }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: limit + 1)
        let count = fread(&bytes, 1, bytes.count, file)
        guard ferror(file) == 0 else { throw failure("cannot be read: \(String(cString: strerror(errno)))") }
        guard count <= limit else { throw failure("is larger than 64 KiB; it must contain only the password") }
        guard let text = String(validating: bytes[..<count], as: UTF8.self), !text.contains("\0") else {
            throw failure("is not UTF-8 text; save it as UTF-8")
        }
        let lines = text.unicodeScalars.trimmingPrefix(["\u{FEFF}"]).split { $0 == "\n" || $0 == "\r" }
        guard lines.count == 1 else {
            throw failure("has \(lines.count) lines; it must contain only the password, on one line")
        }
        return String(lines[0])
    }
}
