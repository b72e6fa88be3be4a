/// A Redis Cluster whose slots a test moves and whose masters it replaces.
///
/// Roles and slot owners are queried from the servers each time, so they stay correct after the Cluster's own
/// failovers.
package final class RedisTestCluster: Sendable {
    package struct Options: Sendable {
        package var shards: Int
        /// The number of replicas of each master.
        package var replicas: Int
        /// `cluster-node-timeout`: a killed master is replaced a second or two after this. The default outlasts a
        /// stall. A longer one would delay the repetition of a failed election, which takes four times as long.
        package var nodeTimeout: Duration
        /// `cluster-require-full-coverage`: a shard without a master stops the others.
        package var requiresFullCoverage = false
        package var server: RedisTestServer.Options

        package init(
            shards: Int = 3, replicas: Int = 0, nodeTimeout: Duration = .seconds(15),
            server: RedisTestServer.Options = .init()
        ) {
            self.shards = shards
            self.replicas = replicas
            self.nodeTimeout = nodeTimeout
            self.server = server
        }
    }

    struct Member: Sendable {
        let server: RedisTestServer
        let id: String
        let busPort: UInt16
    }

    package static let slotCount = 16384

    package let options: Options
    /// The servers of each shard, whatever their roles. The first of each begins as its master.
    package let shards: [[RedisTestServer]]
    let members: [Member]

    private init(_ options: Options, members: [Member]) {
        self.options = options
        self.members = members
        let size = 1 + options.replicas
        shards = (0..<options.shards).map { members[$0 * size..<($0 + 1) * size].map(\.server) }
    }

    /// Starts a Cluster, runs `body`, and cleans up.
    package static func with<Result>(
        _ options: Options = Options(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: (RedisTestCluster) async throws -> Result
    ) async throws -> Result {
        let cluster = try await start(options)
        do {
            let result = try await body(cluster)
            await cluster.cleanUp()
            return result
        } catch {
            await cluster.cleanUp()
            throw error
        }
    }

    /// Returns when every server lists all others in `CLUSTER SLOTS`, and replicas acknowledge writes.
    ///
    /// That takes at least two seconds, because a master refuses writes for that long after it starts.
    package static func start(_ options: Options = Options()) async throws -> RedisTestCluster {
        let count = options.shards * (1 + options.replicas)
        let members = try await RedisTestServer.inParallel(Array(0..<count)) { _ in try startMember(options) }
        let cluster = RedisTestCluster(options, members: members)
        try await cluster.form()
        return cluster
    }

    package func cleanUp() async {
        _ = try? await RedisTestServer.inParallel(servers) { $0.cleanUp() }
    }

    private static func startMember(_ options: Options, attempts: Int = 3) throws -> Member {
        let busPort = try LoopbackPort.findFree()
        var settings = options.server.replicating
        settings.configuration.insert(
            contentsOf: [
                "cluster-enabled yes", "cluster-port \(busPort)", "cluster-announce-ip 127.0.0.1",
                "cluster-node-timeout \(options.nodeTimeout.milliseconds)", "cluster-replica-validity-factor 0",
                "cluster-allow-replica-migration no",
                "cluster-require-full-coverage \(options.requiresFullCoverage ? "yes" : "no")",
            ], at: 0)
        do {
            let server = try RedisTestServer(settings)
            return Member(server: server, id: try server.command("CLUSTER", "MYID"), busPort: busPort)
        } catch  where attempts > 1 {
            // Someone else may have taken the port of the bus.
            return try startMember(options, attempts: attempts - 1)
        }
    }

    private func form() async throws {
        _ = try await RedisTestServer.inParallel(Array(members.enumerated())) { index, member in
            try member.server.command("CLUSTER", "SET-CONFIG-EPOCH", "\(index + 1)")
        }
        for (index, shard) in shards.enumerated() {
            let (first, end) = (Self.slotCount * index / shards.count, Self.slotCount * (index + 1) / shards.count)
            try shard[0].command("CLUSTER", "ADDSLOTSRANGE", "\(first)", "\(end - 1)")
        }
        // A server may know of a master only through gossip, without its slots, and still report the Cluster as
        // healthy.
        try await gossip(until: "all servers know each other and all slots") {
            try servers.allSatisfy { server in
                let known = try server.command("CLUSTER", "NODES")
                return try members.allSatisfy { known.contains($0.id) } && Self.coversAllSlots(layout(seenBy: server))
            }
        }
        _ = try await RedisTestServer.inParallel(shards) { [self] shard in
            for replica in shard.dropFirst() { try replica.command("CLUSTER", "REPLICATE", id(of: shard[0])) }
        }
        try await waitUntilSettled()
    }

    // MARK: Addresses

    package var servers: [RedisTestServer] { members.map(\.server) }

    /// `redis+cluster://` with one server of each shard, and the password.
    package var url: String {
        let credentials = options.server.password.map { ":\($0)@" } ?? ""
        return "redis+cluster://\(credentials)\(shards.map { $0[0].address }.joined(separator: ","))"
    }

    /// `CLUSTER MYID`
    package func id(of server: RedisTestServer) -> String { members.first { $0.server === server }?.id ?? "" }

    // MARK: Slot owners

    /// CRC-16 of the key, or of its `{tag}`.
    package static func slot(of key: String) -> Int {
        var bytes = Array(key.utf8)[...]
        if let open = bytes.firstIndex(of: UInt8(ascii: "{")),
            let close = bytes[open...].firstIndex(of: UInt8(ascii: "}")), close > open + 1
        {
            bytes = bytes[(open + 1)..<close]
        }
        var sum: UInt16 = 0
        for byte in bytes {
            sum ^= UInt16(byte) << 8
            for _ in 0..<8 { sum = sum & 0x8000 == 0 ? sum << 1 : (sum << 1) ^ 0x1021 }
        }
        return Int(sum) % slotCount
    }

    package func slot(of key: String) -> Int { Self.slot(of: key) }

    package func master(of key: String) throws -> RedisTestServer { try master(ofSlot: slot(of: key)) }

    /// The owner according to the first server that knows all slots. The owner may be dead.
    package func master(ofSlot slot: Int) throws -> RedisTestServer { try Self.owner(of: slot, in: layout()) }

    /// The responsive server of that shard that reports itself as a master.
    package func master(ofShard shard: Int) throws -> RedisTestServer {
        let masters = try shards[shard].filter { try $0.isAnswering && $0.isMaster() }
        guard masters.count == 1 else { throw TestSupportError("Shard \(shard) has \(masters.count) masters.") }
        return masters[0]
    }

    /// The other responsive servers of the master's shard.
    package func replicas(of master: RedisTestServer) -> [RedisTestServer] {
        shards[shard(of: master)].filter { $0 !== master && $0.isAnswering }
    }

    package func shard(of server: RedisTestServer) -> Int {
        (members.firstIndex { $0.server === server } ?? 0) / (1 + options.replicas)
    }

    package func shard(of key: String) throws -> Int { shard(of: try master(of: key)) }

    /// The first of `stem-0`, `stem-1`, ... that lives on that shard.
    ///
    /// - Parameter prefix: what a client puts before a name to make it a key.
    package func name(onShard shard: Int, _ stem: String = "name", prefix: String = "") throws -> String {
        let layout = try layout()
        for number in 0..<100_000 {
            let name = "\(stem)-\(number)"
            if self.shard(of: try Self.owner(of: slot(of: prefix + name), in: layout)) == shard { return name }
        }
        throw TestSupportError("No name like \(stem) lives on shard \(shard).")
    }

    /// An entry of `CLUSTER SLOTS`: the master comes first.
    typealias Stretch = (slots: ClosedRange<Int>, servers: [RedisTestServer])

    /// A server that hears of a master's demotion before the promotion lists no owner for its slots in between.
    static func coversAllSlots(_ layout: [Stretch]) -> Bool { layout.map(\.slots.count).reduce(0, +) == slotCount }

    private func layout() throws -> [Stretch] {
        for viewer in servers where viewer.isAnswering {
            let seen = try layout(seenBy: viewer)
            if Self.coversAllSlots(seen) { return seen }
        }
        throw TestSupportError("No server knows the owners of all slots.")
    }

    func layout(seenBy viewer: RedisTestServer) throws -> [Stretch] {
        guard case .array(let entries) = try viewer.send(["CLUSTER", "SLOTS"]) else {
            throw TestSupportError("\(viewer.address) does not list its slots.")
        }
        return try entries.map { entry in
            guard case .array(let parts) = entry, parts.count > 2, case .integer(let first) = parts[0],
                case .integer(let last) = parts[1]
            else { throw TestSupportError("Not a range of slots: \(entry)") }
            let listed = parts.dropFirst(2).compactMap { node -> RedisTestServer? in
                guard case .array(let fields) = node else { return nil }
                return members.first { fields.contains(.text($0.id)) }?.server
            }
            return (first...last, listed)
        }
    }

    static func owner(of slot: Int, in layout: [Stretch]) throws -> RedisTestServer {
        guard let owner = layout.first(where: { $0.slots.contains(slot) })?.servers.first else {
            throw TestSupportError("Nobody has slot \(slot).")
        }
        return owner
    }
}
