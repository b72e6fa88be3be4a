import Subprocess

/// A private master, two replicas, and one Sentinel that will promote ``successor``.
struct PrivateGroup: Sendable {
    let master: PrivateServers.Server
    let successor: PrivateServers.Server
    private let sentinel: PrivateServers.Server
    private let servers: PrivateServers

    var url: String { "redis+sentinel://127.0.0.1:\(sentinel.port)/demo" }

    /// Returns when the replicas are online and the Sentinel has discovered them.
    init(on servers: PrivateServers) async throws {
        guard Files.isProgram("redis-server"), Files.isProgram("redis-cli") else {
            throw Failure(.notFound, "the demo needs redis-server and redis-cli; install them, or add them to PATH")
        }
        self.servers = servers
        // With diskless sync, a master would wait five seconds for more replicas.
        let quick = "repl-diskless-sync no"
        master = try await servers.add([quick])
        let follows = "replicaof 127.0.0.1 \(master.port)"
        successor = try await servers.add([quick, follows])
        try await servers.add([follows, "replica-priority 0"])
        try await Self.wait(until: master, answers: "INFO replication", with: "state=online", times: 2)
        sentinel = try await servers.add(
            [
                "sentinel monitor demo 127.0.0.1 \(master.port) 1", "sentinel down-after-milliseconds demo 2000",
                "sentinel failover-timeout demo 5000",
            ], isSentinel: true)
        // On a busy machine, the Sentinel would enter TILT mode for 30 s. Versions before 7 refuse this command, which
        // is harmless.
        try await Self.ask(sentinel, "SENTINEL DEBUG INFO-PERIOD 500 TILT-TRIGGER 600000")
        try await Self.wait(until: sentinel, answers: "SENTINEL REPLICAS demo", with: "link-status\nok", times: 2)
    }

    /// Disconnects the successor from its master. The wrong password keeps it from reconnecting.
    func cutOffSuccessor() async throws {
        try await Self.ask(successor, "CONFIG SET masterauth wrong")
        try await Self.ask(successor, "CLIENT KILL TYPE master")
    }

    func waitUntilSuccessor(has key: String) async throws {
        try await Self.wait(until: successor, answers: "TYPE \(key)", with: "string")
    }

    func killMaster() async throws { try await servers.kill(master.number) }

    func waitForPromotion() async throws {
        try await Self.wait(until: sentinel, answers: "SENTINEL MASTER demo", with: "port\n\(successor.port)\n")
    }

    private static func wait(
        until server: PrivateServers.Server, answers command: String, with text: String, times: Int = 1
    ) async throws {
        let end = ContinuousClock.now + .seconds(60)
        while try await ask(server, command).ranges(of: text).count < times {
            guard ContinuousClock.now < end else {
                throw Failure(.software, "the private server \(server.url) never answered \(command) with \(text)")
            }
            try await Task.sleep(for: .milliseconds(50), clock: .continuous)
        }
    }

    @discardableResult
    private static func ask(_ server: PrivateServers.Server, _ command: String) async throws -> String {
        let arguments = ["-h", "127.0.0.1", "-p", "\(server.port)"] + command.split(separator: " ").map(String.init)
        return try await Subprocess.run(
            .name("redis-cli"), arguments: Arguments(arguments),
            environment: .inherit.updating(["REDISCLI_AUTH": nil]), output: .string(limit: 1 << 16), error: .discarded
        ).standardOutput
    }
}
