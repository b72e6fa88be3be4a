#if os(Linux)
    import Dispatch
    import Glibc
    import Synchronization

    /// Lets a test control a server's wall clock. Linux only.
    ///
    /// A small library, which is compiled once per process, is preloaded into the server. It shifts the time by the
    /// values in a memory-mapped file.
    package final class ClockShim: Sendable {
        private let folder: String
        private let library: String
        /// The offset in ns, the rate in parts per billion, and the instant from which the rate applies.
        private let settings: Mutex<[Int64]>

        package init() throws {
            library = try Self.compiledLibrary.get()
            folder = try makeTemporaryDirectory("clock-shim")
            settings = Mutex([0, 0, 0])
            try POSIX.writeFile(String(repeating: "\0", count: 24), to: path)
        }

        deinit {
            removeRecursively(folder)
        }

        private var path: String { "\(folder)/settings" }

        /// Makes a server that is started with these options use this clock.
        package func preload(into options: inout RedisTestServer.Options) {
            options.preload = (library, ["CLOCK_SHIM=\(path)"])
        }

        /// Makes the clock jump forward or back, and waits until the server reports the new time. Valkey reads the
        /// clock only once per millisecond, so a command right after a jump can still see the old time.
        ///
        /// The clock must run at the true rate.
        package func jump(by offset: Duration, on server: RedisTestServer) async throws {
            try shift(by: offset)
            let shifted = Self.trueTime()
            let totalOffset = settings.withLock { $0[0] }
            try await waitUntil("the server's clock has jumped") {
                let reading = try Self.time(of: server) - totalOffset
                return shifted <= reading && reading <= Self.trueTime()
            }
        }

        /// Changes the clock's offset without waiting for the server.
        package func shift(by offset: Duration) throws {
            try change { $0[0] += offset.nanoseconds }
        }

        /// From now on, the clock runs faster than true time by this fraction, such as 0.08 for 8 %.
        package func setRate(_ rate: Double) throws {
            try change { settings in
                settings[1] = Int64(rate * 1_000_000_000)
                settings[2] = Self.trueTime()
            }
        }

        /// This machine's wall clock, in ns.
        private static func trueTime() -> Int64 {
            var now = timespec()
            clock_gettime(CLOCK_REALTIME, &now)
            return Int64(now.tv_sec) * 1_000_000_000 + Int64(now.tv_nsec)
        }

        /// The server's wall clock, in ns.
        private static func time(of server: RedisTestServer) throws -> Int64 {
            let parts = try server.command("TIME").split(separator: "\n").compactMap { Int64($0) }
            guard parts.count == 2 else { throw TestSupportError("The reply to TIME is not two numbers.") }
            return parts[0] * 1_000_000_000 + parts[1] * 1000
        }

        /// The numbers are written in place, one at a time, so the rate's origin must be written before the rate.
        private func change(_ body: (inout [Int64]) -> Void) throws {
            try settings.withLock { settings in
                body(&settings)
                let file = open(path, O_WRONLY | O_CLOEXEC)
                guard file >= 0 else { throw TestSupportError.system("open \(path)") }
                defer { close(file) }
                for index in [2, 1, 0] {
                    guard pwrite(file, &settings[index], 8, off_t(index * 8)) == 8 else {
                        throw TestSupportError.system("write \(path)")
                    }
                }
            }
        }

        // MARK: The library

        /// The library is compiled into a temporary folder, which is removed when the process exits.
        private static let compiledLibrary = Result { () throws -> String in
            let folder = try makeTemporaryDirectory("clock-shim")
            let library = "\(folder)/clock-shim.so"
            libraryFolder.withLock { $0 = folder }
            atexit { ClockShim.libraryFolder.withLock { $0.map(removeRecursively) } }
            let source = #filePath.split(separator: "/").dropLast().joined(separator: "/")
            // The toolchains from swift.org come with clang, and Debian's Swift needs gcc.
            let clang = try? InstalledProgram.folder(of: "clang", fromPackage: "clang") + "/clang"
            let compiler = try clang ?? InstalledProgram.folder(of: "gcc", fromPackage: "gcc") + "/gcc"
            let file = "/\(source)/ClockShim/clock-shim.c"
            let status = try run([compiler, "-O1", "-shared", "-fPIC", "-o", library, file])
            guard status == 0 else {
                throw TestSupportError("\(compiler) could not compile \(file): status \(status).")
            }
            return library
        }

        private static let libraryFolder = Mutex<String?>(nil)

        private static func run(_ arguments: [String]) throws -> CInt {
            var argv: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) }
            defer { for pointer in argv { free(pointer) } }
            argv.append(nil)
            var pid: pid_t = 0
            let code = posix_spawnp(&pid, arguments[0], nil, nil, argv, environ)
            guard code == 0 else { throw TestSupportError.system("posix_spawn \(arguments[0])", code) }
            var status: CInt = 0
            while waitpid(pid, &status, 0) < 0 && errno == EINTR {}
            return status
        }
    }

    extension Duration {
        fileprivate var nanoseconds: Int64 {
            let (seconds, attoseconds) = components
            return seconds * 1_000_000_000 + attoseconds / 1_000_000_000
        }
    }
#endif
