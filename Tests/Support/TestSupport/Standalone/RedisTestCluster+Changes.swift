extension RedisTestCluster {
    // MARK: Moving slots

    /// A slot on its way from one master to another.
    package struct Move: Sendable {
        package let slot: Int
        package let source: RedisTestServer
        package let target: RedisTestServer
    }

    /// From here on the source answers `ASK` for the keys that it does not have.
    package func beginMove(_ slot: Int, to target: RedisTestServer) throws -> Move {
        let source = try master(ofSlot: slot)
        try target.command("CLUSTER", "SETSLOT", "\(slot)", "IMPORTING", id(of: source))
        try source.command("CLUSTER", "SETSLOT", "\(slot)", "MIGRATING", id(of: target))
        return Move(slot: slot, source: source, target: target)
    }

    /// Moves these keys, or all that the slot has.
    package func moveKeys(_ move: Move, only chosen: [String]? = nil) throws {
        let credentials = options.server.password.map { ["AUTH", $0] } ?? []
        repeat {
            let keys = try chosen ?? keys(in: move)
            if keys.isEmpty { return }
            let reply = try move.source.send(
                ["MIGRATE", "127.0.0.1", "\(move.target.port)", "", "0", "9000"] + credentials + ["KEYS"] + keys)
            if case .error(let message) = reply { throw TestSupportError("MIGRATE: \(message)") }
        } while chosen == nil
    }

    /// Moves the keys that are left, gives the slot to the target, and waits until all servers that answer know it.
    package func finishMove(_ move: Move) async throws {
        try await RedisTestServer.blocking { [self] in
            try moveKeys(move)
            let others = try servers.filter { server in
                try server !== move.target && server !== move.source && server.isAnswering && server.isMaster()
            }
            for server in [move.target, move.source] + others {
                try server.command("CLUSTER", "SETSLOT", "\(move.slot)", "NODE", id(of: move.target))
            }
        }
        try await gossip(until: "all servers know the owner of slot \(move.slot)") {
            servers.filter(\.isAnswering).allSatisfy {
                (try? Self.owner(of: move.slot, in: layout(seenBy: $0))) === move.target
            }
        }
    }

    /// Leaves the slot with the source. Keys that have already moved become unreachable.
    package func cancelMove(_ move: Move) throws {
        for server in [move.source, move.target] { try server.command("CLUSTER", "SETSLOT", "\(move.slot)", "STABLE") }
    }

    package func move(_ slot: Int, to target: RedisTestServer) async throws {
        try await finishMove(RedisTestServer.blocking { [self] in try beginMove(slot, to: target) })
    }

    private func keys(in move: Move) throws -> [String] {
        let reply = try move.source.send(["CLUSTER", "GETKEYSINSLOT", "\(move.slot)", "1000"])
        guard case .array(let keys) = reply else { throw TestSupportError("GETKEYSINSLOT: \(reply)") }
        return keys.map(\.description)
    }

    // MARK: Replacing masters

    package enum Failover: Sendable {
        /// `CLUSTER FAILOVER`: the master stops writing until the replica has everything.
        case orderly
        /// `CLUSTER FAILOVER FORCE`: by a vote, without the master.
        case force
        /// `CLUSTER FAILOVER TAKEOVER`: without a vote.
        case takeover

        fileprivate var command: [String] {
            switch self {
            case .orderly: ["CLUSTER", "FAILOVER"]
            case .force: ["CLUSTER", "FAILOVER", "FORCE"]
            case .takeover: ["CLUSTER", "FAILOVER", "TAKEOVER"]
            }
        }
    }

    /// Makes a replica the master of its shard, and waits until all servers that answer know it.
    package func failOver(to replica: RedisTestServer, _ kind: Failover = .orderly) async throws {
        var asked: ContinuousClock.Instant?
        try await waitUntil("\(replica.address) is a master") {
            if try replica.isMaster() { return true }
            // A replica gives up after five seconds, as when the masters have voted on this shard a moment ago.
            if asked.map({ $0.duration(to: .now) > .seconds(6) }) ?? true {
                switch try replica.send(kind.command) {
                // A replica also reports this for a live master, until it has connected to the master's cluster bus.
                case .error(let message) where message.contains("is down or failed"): break
                // The previous request may have succeeded just now, and a master refuses the command.
                case .error(let message): if try !replica.isMaster() { throw TestSupportError(message) }
                default: asked = .now
                }
            }
            return false
        }
        try await waitForMaster(ofShard: shard(of: replica))
    }

    /// Kills a master, and returns the replica that the Cluster puts in its place after ``Options/nodeTimeout``.
    @discardableResult
    package func failOver(killing master: RedisTestServer) async throws -> RedisTestServer {
        try await RedisTestServer.blocking { try master.kill() }
        return try await waitForMaster(ofShard: shard(of: master))
    }

    /// Waits until one server of the shard answers as its master, and all servers that answer send clients there.
    @discardableResult
    package func waitForMaster(ofShard shard: Int) async throws -> RedisTestServer {
        try await gossip(until: "all servers know the master of shard \(shard)") {
            guard let master = try? master(ofShard: shard) else { return false }
            return try servers.filter(\.isAnswering).allSatisfy { viewer in
                let seen = try layout(seenBy: viewer)
                guard Self.coversAllSlots(seen) else { return false }
                return seen.compactMap(\.servers.first).allSatisfy { self.shard(of: $0) != shard || $0 === master }
            }
        }
        return try master(ofShard: shard)
    }

    /// Starts a server again, without its data unless it is persistent, and waits as ``waitUntilSettled()`` does.
    package func restart(_ server: RedisTestServer) async throws {
        try await RedisTestServer.blocking { try server.restart() }
        try await waitUntilSettled()
    }

    /// Waits until all responsive servers report a healthy Cluster, acknowledge their masters' writes, and list each
    /// other.
    ///
    /// Shards of which no server answers are left out.
    package func waitUntilSettled() async throws {
        let living = servers.filter(\.isAnswering)
        try await gossip(until: "the Cluster is up") {
            try living.allSatisfy { try $0.command("CLUSTER", "INFO").contains("cluster_state:ok") }
        }
        for shard in Set(living.map(shard(of:))) {
            let master = try await waitForMaster(ofShard: shard)
            // After a takeover, Redis 8 may leave a replica attached to the former master, which is a replica now.
            for replica in replicas(of: master) where try replica.info("replication")["master_port"] != "\(master.port)"
            {
                _ = try replica.send(["CLUSTER", "REPLICATE", id(of: master)])
            }
            // This also gives the replicas an offset, without which they are not listed.
            try await master.waitForReplicas(replicas(of: master).count, writing: name(onShard: shard, "test-support"))
        }
        try await gossip(until: "all servers list each other") {
            try living.allSatisfy { viewer in
                let listed = Set(try layout(seenBy: viewer).flatMap(\.servers).map(\.port))
                return living.allSatisfy { listed.contains($0.port) }
            }
        }
    }

    /// Waits for the condition, and sends `CLUSTER MEET` meanwhile, because gossip alone may take half the node
    /// timeout.
    func gossip(until what: String, _ condition: () throws -> Bool) async throws {
        var next = ContinuousClock.now
        try await waitUntil(what) {
            if try condition() { return true }
            guard next <= .now else { return false }
            let living = members.filter(\.server.isAnswering)
            try await RedisTestServer.blocking {
                for (index, member) in living.enumerated() {
                    for other in living[..<index] {
                        _ = try member.server.send([
                            "CLUSTER", "MEET", "127.0.0.1", "\(other.server.port)", "\(other.busPort)",
                        ])
                    }
                }
            }
            next = .now + .milliseconds(400)
            return false
        }
    }
}
