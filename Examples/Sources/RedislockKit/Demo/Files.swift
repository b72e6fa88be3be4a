#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The file operations that the demo needs.
enum Files {
    /// Creates a private folder under TMPDIR.
    static func makeTemporaryFolder() throws(Failure) -> String {
        let base = Console.environment("TMPDIR") ?? "/tmp"
        var template = Array("\(base)/redislock-demo.XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw Failure(.software, "cannot create a directory in \(base): \(String(cString: strerror(errno)))")
        }
        return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    static func makeFolder(_ path: String) throws(Failure) {
        guard mkdir(path, 0o700) == 0 else {
            throw Failure(.software, "cannot create the directory \(path): \(String(cString: strerror(errno)))")
        }
    }

    /// Removes the files and then their folder, ignoring any that do not exist.
    static func remove(folder: String, with files: [String]) {
        for file in files { unlink(file) }
        rmdir(folder)
    }

    static func rename(_ old: String, to new: String) {
        Libc.rename(old, new)
    }

    /// Whether the program is somewhere in PATH.
    static func isProgram(_ name: String) -> Bool {
        (Console.environment("PATH") ?? "").split(separator: ":").contains { access("\($0)/\(name)", X_OK) == 0 }
    }

    static func write(_ text: String, to path: String, flags: Int32) {
        let descriptor = Libc.open(path, O_WRONLY | O_CLOEXEC | flags, 0o600)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        let bytes = Array(text.utf8)
        // The result is ignored. A short write here means that the disk is full, and the summary then reports a lost
        // update.
        _ = bytes.withUnsafeBytes { Libc.write(descriptor, $0.baseAddress, $0.count) }
    }

    static func read(_ path: String) -> String {
        let descriptor = Libc.open(path, O_RDONLY | O_CLOEXEC, 0)
        guard descriptor >= 0 else { return "" }
        defer { close(descriptor) }
        var text: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = Libc.read(descriptor, &buffer, buffer.count)
            guard count > 0 else { return String(decoding: text, as: UTF8.self) }
            text += buffer[..<count]
        }
    }

    /// The C functions that are shadowed by the methods of the same names.
    private enum Libc {
        #if canImport(Darwin)
            static func open(_ path: String, _ flags: Int32, _ mode: mode_t) -> Int32 { Darwin.open(path, flags, mode) }
            static func rename(_ old: String, _ new: String) { _ = Darwin.rename(old, new) }
            static let write = Darwin.write
            static let read = Darwin.read
        #else
            static func open(_ path: String, _ flags: Int32, _ mode: mode_t) -> Int32 { Glibc.open(path, flags, mode) }
            static func rename(_ old: String, _ new: String) { _ = Glibc.rename(old, new) }
            static let write = Glibc.write
            static let read = Glibc.read
        #endif
    }
}
