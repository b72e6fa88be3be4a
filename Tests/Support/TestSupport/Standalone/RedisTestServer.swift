import Dispatch
import Synchronization

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// A private `redis-server` with a free loopback port and its own folder. It never outlives this process.
///
/// All calls block for the milliseconds that a local server takes, and may come from any thread.
package final class RedisTestServer: Sendable {
    package struct Options: Sendable {
        /// `requirepass`: the default user's password.
        package var password: String?
        /// ACL users as in `redis.conf`, without the word `user`: `"worker on >secret ~lock:* -@all +evalsha"`.
        package var users: [String] = []
        /// Listens on a Unix socket, too: ``RedisTestServer/unixSocketPath``.
        package var unixSocket = false
        /// Listens by TLS, too: ``RedisTestServer/tlsPort``.
        package var tls: TLS?
        /// Writes the append-only file with every command, so that acknowledged writes survive
        /// ``RedisTestServer/kill()``.
        package var isPersistent = false
        /// As in `redis.conf`, such as `"2mb"`. An empty server holds about one megabyte: `"100kb"` is full from the start.
        package var maxMemory: String?
        package var maxMemoryPolicy: String?
        /// Starts as a replica of this server, which must have no password unless `configuration` sets `masterauth`.
        package var replicaOf: RedisTestServer?
        /// Runs as a Sentinel that monitors no master.
        package var isSentinel = false
        /// A library to preload, and the environment that it needs, as for ``ClockShim``. Neither may contain blanks.
        var preload: (library: String, environment: [String])?
        /// Further lines of `redis.conf`, such as `"notify-keyspace-events KEA"`. They come last, and so override the
        /// others.
        package var configuration: [String] = []

        package init() {}
    }

    package let options: Options
    package let port: UInt16
    /// The server's working folder.
    package let folder: String
    private let supervisor: ProcessSupervisor
    private let client = Mutex<RESPClient?>(nil)
    private let isPaused = Atomic(false)

    /// How often another port is tried when someone else takes the one that was found free.
    private static let portAttempts = 20
    private static let adminPassword = "test-support"

    /// Starts a server and waits until it answers.
    package init(_ options: Options = Options()) throws {
        try InstalledProgram.folder(of: "redis-server", fromPackage: "redis-server")
        self.options = options
        folder = try makeTemporaryDirectory()
        do {
            try POSIX.writeFile(Self.configuration(options, folder: folder), to: "\(folder)/redis.conf")
            supervisor = try ProcessSupervisor(folder: folder)
            try options.tls?.makeCertificates(supervisor)
        } catch {
            removeRecursively(folder)
            throw error
        }
        var attempt = 1
        while true {
            let candidate = try LoopbackPort.findFree(count: options.tls == nil ? 1 : 2)
            switch try Self.start(supervisor, options, port: candidate) {
            case .ready:
                port = candidate
                return
            case .portTaken where attempt < Self.portAttempts: attempt += 1
            case .portTaken: throw TestSupportError("No free loopback port in \(attempt) attempts.")
            }
        }
    }

    /// Starts a server, runs `body` with it, and cleans up. Starting takes no thread from the tests that run meanwhile.
    package static func with<Result>(
        _ options: Options = Options(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: (RedisTestServer) async throws -> Result
    ) async throws -> Result {
        let server = try await started(options)
        defer { server.cleanUp() }
        return try await body(server)
    }

    /// Starts a server without taking a thread from the tests that run meanwhile. The caller cleans up.
    package static func started(_ options: Options = Options()) async throws -> RedisTestServer {
        try await blocking { try RedisTestServer(options) }
    }

    /// Runs blocking work on its own thread, so that it does not take a thread from the concurrently running tests.
    package static func blocking<Result: Sendable>(
        _ body: @escaping @Sendable () throws -> Result
    ) async throws -> Result {
        try await withCheckedThrowingContinuation { continuation in
            DispatchQueue(label: "redis-server").async {
                continuation.resume(with: Swift.Result { try body() })
            }
        }
    }

    deinit {
        cleanUp()
    }

    // MARK: Addresses

    /// `redis://127.0.0.1:port`, with the default user's password where one is set.
    package var url: String { url() }

    /// `redis://user:password@127.0.0.1:port/database`, of the parts given. The parts are not percent-encoded here.
    package func url(user: String = "", password: String? = nil, database: Int? = nil) -> String {
        let password = password ?? (user.isEmpty ? options.password : nil)
        let credentials = password.map { "\(user):\($0)@" } ?? ""
        return "redis://\(credentials)127.0.0.1:\(port)" + (database.map { "/\($0)" } ?? "")
    }

    /// Nothing listens there unless ``Options/unixSocket`` is set.
    package var unixSocketPath: String { "\(folder)/redis.sock" }

    /// The server's process id, or 0 while none runs. Do not send signals to it: use the functions below.
    package var processIdentifier: pid_t { supervisor.child }

    /// Whether the server is running and not paused.
    package var isAnswering: Bool { supervisor.child != 0 && !isPaused.load(ordering: .relaxed) }

    /// What the server has logged since it was last started.
    package var log: String { (try? POSIX.readFile("\(folder)/log")) ?? "" }

    // MARK: Commands

    /// Sends one command as an administrator and returns the reply as `redis-cli` would print it.
    ///
    /// - Throws: a ``TestSupportError`` with the server's message for an error reply, and also if the server does not
    ///   answer within a minute. A command is never sent twice.
    @discardableResult
    package func command(_ arguments: String...) throws -> String {
        let reply = try send(arguments)
        if case .error(let message) = reply { throw TestSupportError(message) }
        return reply.description
    }

    /// Like ``command(_:)``, but keeps the reply's shape; an error reply is a value.
    package func send(_ arguments: [String]) throws -> TestReply {
        try client.withLock { slot in
            if slot?.isStale ?? true { slot = try connect() }
            guard let client = slot else { throw TestSupportError("Not connected.") }
            // Do not reuse the connection after a failure, or after a command that may have killed this very
            // connection, which the server closes a moment later.
            slot = nil
            let reply = try client.send(arguments)
            if !arguments.starts(with: ["CLIENT", "KILL"]) { slot = client }
            return reply
        }
    }

    /// The last fencing token that the server has issued as a client's only node, or `nil` before the first.
    package func lastToken() throws -> Int64? {
        guard case .array(let fields) = try send(["XINFO", "STREAM", "{redis-locks:tokens}:fence"]),
            let name = fields.firstIndex(where: { $0.description == "last-generated-id" }), name + 1 < fields.count
        else { return nil }
        let parts = fields[name + 1].description.split(separator: "-").compactMap { Int64($0) }
        return parts.count == 2 ? parts[0] * 1000 + parts[1] : nil
    }

    /// Creates a token sequence that follows the server's clock, for tests that count the cost of acquiring a free
    /// lock.
    ///
    /// A sequence that a first lock creates starts 5 ms ahead, at an arbitrary point within that millisecond. If the
    /// next locks use up that millisecond's tokens before the clock has reached it, one of them needs the script.
    package func beginSequence() throws {
        try command("XADD", "{redis-locks:tokens}:fence", "MAXLEN", "0", "1-0", "", "")
    }

    /// How often each command was called since the start or `CONFIG RESETSTAT`, by its lower-case name.
    ///
    /// Commands inside scripts count, as well as this fixture's own (`info`, and `auth` and `client|setname` once).
    package func commandCounts() throws -> [String: Int] {
        var counts: [String: Int] = [:]
        for line in try command("INFO", "commandstats").split(whereSeparator: \.isNewline) {
            let parts = line.split(separator: ":", maxSplits: 1)
            guard parts.count == 2, parts[0].hasPrefix("cmdstat_") else { continue }
            let calls = parts[1].split(separator: ",").first { $0.hasPrefix("calls=") }
            counts[String(parts[0].dropFirst("cmdstat_".count))] = calls.flatMap { Int($0.dropFirst("calls=".count)) }
        }
        return counts
    }

    // MARK: Life

    /// SIGTERM, and waits until the process is gone. Nothing happens when none runs.
    package func terminate() throws {
        try end(with: "TERM")
    }

    /// SIGKILL, and waits until the process is gone. Nothing happens when none runs.
    package func kill() throws {
        try end(with: "KILL")
    }

    /// Starts the server again on the same port and in the same folder, after killing it if it runs.
    package func restart() throws {
        try kill()
        guard case .ready = try Self.start(supervisor, options, port: port) else {
            throw TestSupportError("Someone else took port \(port) while the server was down.")
        }
    }

    /// Starts the server after a ``kill()`` and does not wait until it has loaded its data and serves.
    package func restartWithoutWaiting() throws {
        try kill()
        try Self.launch(supervisor, options, port: port)
    }

    /// Kills the server and starts it without any of its data.
    package func restartEmpty() throws {
        try kill()
        for path in ["\(folder)/appendonlydir", "\(folder)/dump.rdb"] { removeRecursively(path) }
        try restart()
    }

    /// SIGSTOP: connections stay open and nobody answers.
    package func pause() throws {
        try supervisor.signal("STOP")
        isPaused.store(true, ordering: .relaxed)
    }

    /// SIGCONT.
    package func resume() throws {
        try supervisor.signal("CONT")
        isPaused.store(false, ordering: .relaxed)
    }

    /// Kills the server and removes its folder. It is idempotent, and is also called when the object is released.
    package func cleanUp() {
        client.withLock { $0 = nil }
        supervisor.close()
    }

    private func end(with signal: String) throws {
        client.withLock { $0 = nil }
        isPaused.store(false, ordering: .relaxed)
        guard supervisor.child != 0 else { return }
        try supervisor.signal(signal)
        // A paused process handles SIGTERM only after it has been resumed.
        if signal != "KILL" { try supervisor.signal("CONT") }
        guard try supervisor.waitForExit(within: .seconds(30)) != nil else {
            throw TestSupportError("The server ignores SIG\(signal).")
        }
    }
}

// MARK: - Starting

extension RedisTestServer {
    private enum Start {
        case ready
        case portTaken
    }

    /// The fixture has its own private user, so a test can restrict the default user freely.
    private var needsAdmin: Bool { options.password != nil || !options.users.isEmpty }

    private func connect() throws(TestSupportError) -> RESPClient {
        let client = try RESPClient(port: port)
        if needsAdmin {
            let reply = try client.send(["AUTH", "test-support", Self.adminPassword])
            guard reply == .text("OK") else { throw TestSupportError("AUTH: \(reply)") }
        }
        _ = try client.send(["CLIENT", "SETNAME", "test-support"])
        return client
    }

    private static func configuration(_ options: Options, folder: String) -> String {
        var lines = [
            "bind 127.0.0.1", "dir \(folder)", "daemonize no", "save \"\"", "shutdown-timeout 0",
            // A replica's first synchronization should not wait for further replicas.
            "repl-diskless-sync-delay 0",
            "appendonly \(options.isPersistent ? "yes" : "no")", "appendfsync always",
        ]
        if let password = options.password { lines.append("requirepass \(password)") }
        if options.password != nil || !options.users.isEmpty {
            lines.append("user test-support on >\(adminPassword) ~* &* +@all")
        }
        lines += options.users.map { "user \($0)" }
        if options.unixSocket { lines += ["unixsocket \(folder)/redis.sock", "unixsocketperm 700"] }
        if let limit = options.maxMemory { lines.append("maxmemory \(limit)") }
        if let policy = options.maxMemoryPolicy { lines.append("maxmemory-policy \(policy)") }
        if let master = options.replicaOf { lines.append("replicaof 127.0.0.1 \(master.port)") }
        if let tls = options.tls { lines += tls.configuration }
        lines += options.configuration
        return lines.joined(separator: "\n") + "\n"
    }

    private static func launch(_ supervisor: ProcessSupervisor, _ options: Options, port: UInt16) throws {
        var command = ["redis-server", "\(supervisor.folder)/redis.conf", "--port", "\(port)"]
        if options.isSentinel { command.append("--sentinel") }
        if options.tls != nil { command += ["--tls-port", "\(tlsPort(beside: port))"] }
        if let preload = options.preload {
            // `env` executes the server in its own place, so the process id stays the same.
            try supervisor.start("env", ["LD_PRELOAD=\(preload.library)"] + preload.environment + command)
        } else {
            try supervisor.start(command[0], Array(command.dropFirst()))
        }
    }

    /// Returns when the process that was started, and no other, listens on the port and answers.
    private static func start(_ supervisor: ProcessSupervisor, _ options: Options, port: UInt16) throws -> Start {
        try launch(supervisor, options, port: port)
        let deadline = ContinuousClock.now + .seconds(30)
        while ContinuousClock.now < deadline {
            // Returns at once if the process exits. Otherwise the timeout is the polling interval.
            if let status = try supervisor.waitForExit(within: .milliseconds(2)) {
                let log = (try? POSIX.readFile("\(supervisor.folder)/log")) ?? ""
                if log.contains("Address already in use") { return .portTaken }
                throw TestSupportError("redis-server ended with status \(status):\n\(log)")
            }
            // Only the log distinguishes our server from another one on the same port.
            let greeting = options.isSentinel ? "Sentinel ID is" : "Ready to accept connections"
            guard try POSIX.readFile("\(supervisor.folder)/log").contains(greeting) else { continue }
            guard let client = try? RESPClient(port: port), let reply = try? client.send(["PING"]) else { continue }
            if case .error(let message) = reply, message.hasPrefix("LOADING") { continue }
            return .ready
        }
        throw TestSupportError(
            "redis-server does not answer:\n\((try? POSIX.readFile("\(supervisor.folder)/log")) ?? "")")
    }
}
