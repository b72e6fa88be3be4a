#if TLS
    import Reactor

    #if canImport(Darwin)
        import Darwin
    #elseif canImport(Glibc)
        import Glibc
    #endif

    /// Keeps the last usable content of files that may be replaced while the process runs.
    final class TLSSource: Sendable {
        typealias Load = @Sendable () throws(RedisError) -> TLSMaterial

        private let paths: [String]
        private let load: Load
        private let loaded: OutlinedMutex<(digest: Int?, material: TLSMaterial)>

        init(_ paths: [String], load: @escaping Load) throws(RedisError) {
            self.paths = paths
            self.load = load
            loaded = OutlinedMutex((Self.digest(of: paths), try load()))
        }

        var material: TLSMaterial { loaded.withLock { $0.material } }

        /// Blocks while it reads. Unchanged files are not parsed, which is slow for a system's list of authorities.
        func reload() {
            guard let digest = Self.digest(of: paths), digest != loaded.withLock({ $0.digest }) else { return }
            guard let material = try? load() else { return }
            loaded.withLock { $0 = (digest, material) }
        }

        /// Returns `nil` if a file cannot be read, or is a pipe, which gives its content only once.
        private static func digest(of paths: [String]) -> Int? {
            var hasher: Hasher = Hasher()
            var buffer: [UInt8] = Array(repeating: 0, count: 16_384)
            for path in paths {
                var status: stat = stat()
                guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
                guard let file = fopen(path, "re") else { return nil }
                defer { fclose(file) }
                while case let count = fread(&buffer, 1, buffer.count, file), count > 0 {
                    buffer[..<Int(count)].withUnsafeBytes { hasher.combine(bytes: $0) }
                }
            }
            return hasher.finalize()
        }
    }
#endif
