import Synchronization

/// A master and its replicas, which real Sentinels watch or the test fails over. The test can cut the replication
/// links.
package final class RedisTestGroup: Sendable {
    package struct Options: Sendable {
        package var replicas: Int
        /// The number of Sentinels. A majority of them fails the master over.
        package var sentinels: Int
        /// Replicas reach their master through a ``ByteRelay``. It cannot be used with Sentinels, which would bypass
        /// the relay.
        package var hasRelays: Bool
        /// Each data server has a ``ClockShim``. Linux only.
        package var hasClocks: Bool
        /// The options of the data servers. Replicas and Sentinels know their password.
        package var server: RedisTestServer.Options
        /// The options of the Sentinels, such as their own password.
        package var sentinel = RedisTestServer.Options()
        package var service = "locks"
        /// How long a master must be silent before Sentinels consider it dead. The default is so long that a slow
        /// machine never looks like a dead master. The time is shortened only during
        /// ``RedisTestGroup/waitForFailover()``.
        package var downAfter = Duration.seconds(600)
        /// After an election without a winner, Sentinels wait for twice this time.
        package var failoverTimeout = Duration.seconds(3)

        package init(
            replicas: Int = 2, sentinels: Int = 0, hasRelays: Bool = false, hasClocks: Bool = false,
            server: RedisTestServer.Options = .init()
        ) {
            self.replicas = replicas
            self.sentinels = sentinels
            self.hasRelays = hasRelays
            self.hasClocks = hasClocks
            self.server = server
        }
    }

    private struct State {
        var master: RedisTestServer
        /// Each replica's link to the master that it was last told to follow, keyed by the replica's port.
        var links: [UInt16: ByteRelay] = [:]
        /// Includes relays that are no longer used, because the former master would notice if a silent relay were
        /// closed.
        var relays: [ByteRelay] = []
    }

    package let options: Options
    /// The data servers. The first begins as the master.
    package let servers: [RedisTestServer]
    package let sentinels: [RedisTestServer]
    #if os(Linux)
        /// One for each data server; none unless ``Options/hasClocks``.
        package let clocks: [ClockShim]

        /// Makes the clocks of all data servers jump, and returns when the servers report the new time.
        package func jumpClocks(by offset: Duration) async throws {
            for (clock, server) in zip(clocks, servers) { try await clock.jump(by: offset, on: server) }
        }
    #endif
    private let state: Mutex<State>

    private init(_ options: Options, servers: [RedisTestServer], sentinels: [RedisTestServer], clocks: [any Sendable]) {
        self.options = options
        self.servers = servers
        self.sentinels = sentinels
        #if os(Linux)
            self.clocks = clocks.compactMap { $0 as? ClockShim }
        #endif
        state = Mutex(State(master: servers[0]))
    }

    /// Starts a group, runs `body`, and cleans up.
    package static func with<Result>(
        _ options: Options = Options(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: (RedisTestGroup) async throws -> Result
    ) async throws -> Result {
        let group = try await start(options)
        do {
            let result = try await body(group)
            await group.cleanUp()
            return result
        } catch {
            await group.cleanUp()
            throw error
        }
    }

    /// Returns when all replicas acknowledge writes, and all Sentinels know them and each other.
    package static func start(_ options: Options = Options()) async throws -> RedisTestGroup {
        guard !options.hasRelays || options.sentinels == 0 else {
            throw TestSupportError("The Sentinels would make the replicas bypass the relays.")
        }
        var clocks: [any Sendable] = []
        var settings = Array(repeating: options.server.replicating, count: 1 + options.replicas)
        for index in settings.indices where options.hasClocks {
            #if os(Linux)
                let clock = try ClockShim()
                clock.preload(into: &settings[index])
                clocks.append(clock)
            #else
                throw TestSupportError("There is no clock shim on this platform (server \(index)).")
            #endif
        }
        settings += Array(repeating: options.sentinel, count: options.sentinels).map { sentinel in
            var sentinel = sentinel
            sentinel.isSentinel = true
            return sentinel
        }
        let all = try await RedisTestServer.inParallel(settings) { try RedisTestServer($0) }
        let group = RedisTestGroup(
            options, servers: all.dropLast(options.sentinels), sentinels: all.suffix(options.sentinels), clocks: clocks)
        for replica in group.replicas { try await group.follow(replica) }
        try await group.waitForReplicas()
        try await group.startWatching()
        return group
    }

    package func cleanUp() async {
        for relay in state.withLock({ $0.relays }) { relay.stop() }
        _ = try? await RedisTestServer.inParallel(sentinels + servers) { $0.cleanUp() }
    }

    // MARK: Roles

    /// As of the last ``promote(_:followedBy:)``, ``waitForFailover()`` or ``failOver()``.
    package var master: RedisTestServer { state.withLock { $0.master } }

    /// All data servers except ``master``, regardless of their actual role.
    package var replicas: [RedisTestServer] {
        let master = master
        return servers.filter { $0 !== master }
    }

    /// Makes a replica the master, and does not wait for its followers.
    ///
    /// - Parameter followers: by default the other replicas that answer. The former master is told nothing.
    package func promote(_ replica: RedisTestServer, followedBy followers: [RedisTestServer]? = nil) async throws {
        let followers = followers ?? replicas.filter { $0 !== replica && $0.isAnswering }
        try await Self.replicate(replica, ["NO", "ONE"])
        state.withLock { $0.master = replica }
        for follower in followers { try await follow(follower) }
    }

    /// Makes a server a replica of ``master``, over a link that is not cut. The setting survives restarts.
    package func follow(_ server: RedisTestServer) async throws {
        let relay = options.hasRelays ? try ByteRelay(to: master.port) : nil
        try await Self.replicate(server, ["127.0.0.1", "\(relay?.port ?? master.port)"])
        guard let relay else { return }
        state.withLock { state in
            state.links[server.port] = relay
            state.relays.append(relay)
        }
    }

    private static func replicate(_ server: RedisTestServer, _ master: [String]) async throws {
        try await RedisTestServer.blocking {
            try server.command("REPLICAOF", master[0], master[1])
            try server.command("CONFIG", "REWRITE")
        }
    }

    /// Waits until `count` replicas have acknowledged all writes of ``master``. By default, all responsive replicas
    /// must.
    package func waitForReplicas(_ count: Int? = nil) async throws {
        try await master.waitForReplicas(count ?? replicas.count(where: \.isAnswering))
    }

    // MARK: Links

    /// Cuts the links of these replicas, by default of all. Needs ``Options/hasRelays``.
    package func cut(_ cut: ByteRelay.Cut, _ replicas: [RedisTestServer]? = nil) throws {
        for replica in replicas ?? self.replicas { try link(of: replica).cut(cut) }
    }

    package func heal(_ replicas: [RedisTestServer]? = nil) throws {
        for replica in replicas ?? self.replicas { try link(of: replica).heal() }
    }

    private func link(of replica: RedisTestServer) throws -> ByteRelay {
        guard let link = state.withLock({ $0.links[replica.port] }) else {
            throw TestSupportError("\(replica.address) does not replicate through a relay.")
        }
        return link
    }

    // MARK: Sentinels

    /// `redis+sentinel://` with all Sentinels and both passwords; without Sentinels, the URL of ``master``.
    package var url: String {
        guard !sentinels.isEmpty else { return master.url }
        let credentials = options.server.password.map { ":\($0)@" } ?? ""
        let query = options.sentinel.password.map { "?sentinel_password=\($0)" } ?? ""
        return "redis+sentinel://\(credentials)\(sentinelAddresses)/\(options.service)\(query)"
    }

    /// `host:port,host:port,...`
    package var sentinelAddresses: String { sentinels.map(\.address).joined(separator: ",") }

    /// Lets the Sentinels notice that ``master`` is silent, waits until they agree on a successor, and sets ``master``
    /// to it.
    @discardableResult
    package func waitForFailover() async throws -> RedisTestServer {
        // With 1 s they sometimes depose the successor, too.
        try setDownAfter(min(options.downAfter, .seconds(2)))
        let successor = try await waitForSuccessor()
        try setDownAfter(options.downAfter)
        return successor
    }

    private func setDownAfter(_ silence: Duration) throws {
        for sentinel in sentinels where sentinel.isAnswering {
            try sentinel.command(
                "SENTINEL", "SET", options.service, "down-after-milliseconds", "\(silence.milliseconds)")
        }
    }

    private func waitForSuccessor(meanwhile: () throws -> Void = {}) async throws -> RedisTestServer {
        try await waitUntil("the Sentinels name another master") {
            let ports = Set(try sentinels.filter(\.isAnswering).map { try view(of: $0)["port"] })
            guard ports.count == 1, let named = replicas.first(where: { ports.contains("\($0.port)") }) else {
                try meanwhile()
                return false
            }
            state.withLock { $0.master = named }
            return true
        }
        return master
    }

    /// `SENTINEL FAILOVER`, which replaces a live master. Waits until all Sentinels name the successor.
    @discardableResult
    package func failOver() async throws -> RedisTestServer {
        guard let sentinel = sentinels.first(where: \.isAnswering) else {
            throw TestSupportError("No Sentinel answers.")
        }
        // The Sentinel refuses until it has heard from a replica, and while the previous failover is still in progress.
        try await waitUntil("a Sentinel begins a failover") {
            try sentinel.send(["SENTINEL", "FAILOVER", options.service]) == .text("OK")
        }
        return try await waitForSuccessor {
            if try hasGivenUp(sentinel) { _ = try sentinel.send(["SENTINEL", "FAILOVER", options.service]) }
        }
    }

    /// Whether a failover has timed out, as after a stall, and all Sentinels have seen its promotion undone.
    private func hasGivenUp(_ leader: RedisTestServer) throws -> Bool {
        let fields = try view(of: leader)
        guard fields["port"] == "\(master.port)", fields["flags"] == "master" else { return false }
        return try sentinels.filter(\.isAnswering).allSatisfy { sentinel in
            try knownReplicas(of: sentinel).allSatisfy { $0["role-reported"] != "master" }
        }
    }

    /// The server on which all Sentinels agree.
    package var namedMaster: RedisTestServer? {
        let ports = Set(sentinels.map { (try? view(of: $0))?["port"] })
        return servers.first { ports == ["\($0.port)"] }
    }

    /// The number of online replicas, or 0 if the master does not answer. That can happen because a Sentinel closes all
    /// connections of a server whose role it changes.
    package func followers(of master: RedisTestServer?) -> Int {
        guard let master, master.isAnswering, let fields = try? master.info("replication") else { return 0 }
        return fields.values.count { $0.split(separator: ",").contains("state=online") }
    }

    /// Queries the Sentinels each time, because on a busy machine they may replace a master on their own.
    package func settledMaster() async throws -> RedisTestServer {
        var settled = master
        try await waitUntil("all replicas follow the master that the Sentinels name") {
            guard let master = namedMaster, followers(of: master) == options.replicas else { return false }
            settled = master
            return true
        }
        return settled
    }

    /// The fields of `SENTINEL MASTER`.
    package func view(of sentinel: RedisTestServer) throws -> [String: String] {
        Self.pairs(try sentinel.send(["SENTINEL", "MASTER", options.service]))
    }

    /// The entries of `SENTINEL REPLICAS`.
    private func knownReplicas(of sentinel: RedisTestServer) throws -> [[String: String]] {
        guard case .array(let known) = try sentinel.send(["SENTINEL", "REPLICAS", options.service]) else { return [] }
        return known.map(Self.pairs)
    }

    private static func pairs(_ reply: TestReply) -> [String: String] {
        guard case .array(let words) = reply else { return [:] }
        let pairs = stride(from: 1, to: words.count, by: 2).map { ("\(words[$0 - 1])", "\(words[$0])") }
        return Dictionary(pairs) { first, _ in first }
    }

    private func startWatching() async throws {
        _ = try await RedisTestServer.inParallel(sentinels) { [options, master] sentinel in
            // These settings let the Sentinels find each other sooner, and keep a busy machine from putting them in
            // TILT mode for 30 s. The short period ends a TILT mode that a stall has caused since their start.
            try sentinel.command(
                "SENTINEL", "DEBUG", "PUBLISH-PERIOD", "500", "INFO-PERIOD", "500", "TILT-TRIGGER", "600000",
                "TILT-PERIOD", "1")
            let service = options.service
            try sentinel.command(
                "SENTINEL", "MONITOR", service, "127.0.0.1", "\(master.port)", "\(options.sentinels / 2 + 1)")
            // Setting the master's password also makes the Sentinels reconnect to it.
            if let password = options.server.password {
                try sentinel.command("SENTINEL", "SET", service, "auth-pass", password)
            }
            try sentinel.command(
                "SENTINEL", "SET", service, "down-after-milliseconds", "\(options.downAfter.milliseconds)",
                "failover-timeout", "\(options.failoverTimeout.milliseconds)", "parallel-syncs",
                "\(options.replicas + 1)")
        }
        for sentinel in sentinels {
            try await waitUntil("a Sentinel knows the replicas and the other Sentinels") {
                let linked = try knownReplicas(of: sentinel).count { $0["master-link-status"] == "ok" }
                return try linked == options.replicas
                    && view(of: sentinel)["num-other-sentinels"] == "\(sentinels.count - 1)"
            }
        }
    }
}
