import RedisLocks

/// Workloads a to d: so many workers take and release locks, each under a name of its own.
struct LockWorkload: Sendable {
    var name: String
    var title: String
    var nodes: Int
    var workers: Int
    var isPinned = false
    var target: Double?
    /// How many times as fast as the fastest other library it is to be, where those are measured.
    var lead: Double?

    static let all = [
        LockWorkload(name: "a", title: "1 worker, 1 node", nodes: 1, workers: 1, target: 0.80),
        LockWorkload(
            name: "a'", title: "1 worker, 1 node, all on one core", nodes: 1, workers: 1, isPinned: true, target: 0.60),
        LockWorkload(name: "b", title: "64 workers, 64 names, 1 node", nodes: 1, workers: 64, target: 0.75, lead: 1),
        LockWorkload(name: "c", title: "1 worker, 5 nodes", nodes: 5, workers: 1, target: 0.85),
        LockWorkload(name: "d", title: "64 workers, 64 names, 5 nodes", nodes: 5, workers: 64, target: 0.70, lead: 4),
    ]
}

extension LockWorkload {
    /// Nothing when there are not enough nodes, or none can be pinned.
    func run(_ context: Context) async throws -> Outcome {
        let found = nodes == 1 ? context.servers(1, for: name) : context.quorum(for: name)
        guard let servers = found else { return Outcome() }
        if isPinned, !servers.pin(true) {
            context.progress.note("\(name) needs servers of our own, on a system that can pin processes; left out.")
            _ = servers.pin(false)
            return Outcome()
        }
        defer { if isPinned { _ = servers.pin(false) } }
        return try await OpenedLibrary.with(servers) { library in
            guard workers == 1 else { return Outcome(rows: try await measure(context, servers, library, nil)) }
            return try await OpenedLibrary.with(servers, configuration: Self.blocking) { blocking in
                // The reactors' threads came after the others had been pinned.
                if isPinned { _ = servers.pin(true) }
                return Outcome(rows: try await measure(context, servers, library, blocking))
            }
        }
    }

    /// For a lone task that waits for the servers' answers itself.
    private static var blocking: RedisLocks.Configuration {
        var configuration = RedisLocks.Configuration.benchmark
        configuration.maximumBlocking = .microseconds(500)
        return configuration
    }

    private func measure(
        _ context: Context, _ servers: Servers, _ library: OpenedLibrary, _ blocking: OpenedLibrary?
    ) async throws -> [ResultRow] {
        let contenders = try contenders(context, servers, library, blocking)
        var rounds = try Rounds(context, on: servers)
        if workers == 1, servers.isPrivate { rounds = rounds.inShortTurns() }
        let all = try await rounds.run(contenders) { context.progress.step(name, $0) }
        for contender in contenders { await contender.close() }
        let index = { (wanted: String) in contenders.firstIndex { $0.name == wanted } }
        let plain = index("plain").map { all[$0] }
        let majority = index(Self.majorityBaseline).map { all[$0] }
        let peers = zip(contenders, all).filter { $0.0 is PeerContender }.map(\.1)
        let halves = await HalfTimes.both(context, library, on: servers.endpoints, depth: workers, in: name)
        return zip(contenders, all).map { contender, samples in
            let raw = index(contender.baseline).map { all[$0] }
            let isPipelined = contender.baseline == Self.pipelinedBaseline
            var row = ResultRow.of(
                contender, in: name, nodes: servers.endpoints.count, workers: workers, samples: samples, raw: raw,
                // These loops wait for their releases: beside them, whoever does not wait would look better than it is.
                majority: isPipelined ? nil : majority, plain: isPipelined ? nil : plain)
            if isPipelined, !context.areServersShared {
                // Nobody has waited for them: the servers tell whether each pair that they counted had its deletion.
                let pairs = samples.reduce(0) { $0 + $1.countedOperations } * servers.endpoints.count
                let deleted = samples.reduce(0) { $0 + ($1.server?.calls["del"] ?? 0) }
                row.extra["deletions_per_pair"] = Double(deleted) / Double(max(pairs, 1))
            }
            if contender.name == "library", let told = index(RelayContender.title).map({ all[$0] }) {
                row.set("ratio_to_task", to: Spread.ratio(of: samples.map(\.perSecond), to: told.map(\.perSecond)))
            }
            row.isPinned = isPinned
            if !row.isPeer { row.halves = contender.name == "plain" ? halves.plain : halves.ours }
            if contender.name == "library", let target {
                row.targets = [Target(kind: .atLeast, value: target, of: "ratio_to_raw")]
                compare(&row, samples, with: peers)
            }
            return row
        }
    }

    /// Round by round, with whichever other library was the fastest in it.
    func compare(_ row: inout ResultRow, _ samples: [Sample], with peers: [[Sample]]) {
        guard !peers.isEmpty else { return }
        let best = samples.indices.map { round in peers.map { $0[round].perSecond }.max() ?? 0 }
        row.set("ratio_to_best_peer", to: Spread.ratio(of: samples.map(\.perSecond), to: best))
        if let lead { row.targets.append(Target(kind: .atLeast, value: lead, of: "ratio_to_best_peer")) }
    }

    private static let pipelinedBaseline = "raw, release pipelined"
    /// With several nodes the library needs only most of them for a lock, while `raw` waits for all.
    private static let majorityBaseline = "raw, majority"

    private func contenders(
        _ context: Context, _ servers: Servers, _ library: OpenedLibrary, _ blocking: OpenedLibrary?
    ) throws -> [any Contender] {
        let mark = "\(context.mark):\(name)"
        var result: [any Contender] = []
        let ours = { (name: String, library: OpenedLibrary, pair: @escaping LibraryPairs.Pair, baseline: String) in
            let names = (0..<workers).map { "\(mark):\(name):\($0)" }
            return LibraryContender(
                name, library, workers: workers, ttl: Context.ttl, pair: pair, baseline: baseline,
                nameOf: { worker, _ in names[worker] })
        }
        result.append(ours("library", library, LibraryPairs.awaited, "raw"))
        result.append(ours("library, withLock", library, LibraryPairs.body, "raw"))
        if let blocking { result.append(ours("library, maximumBlocking", blocking, LibraryPairs.awaited, "raw")) }
        for (name, key, isSpelt) in [("raw", "raw", false), ("raw, spelt", "spelt", true)] {
            result.append(
                try RawContender(
                    name, nodes: servers.endpoints, commands: library.commands,
                    settings: .init(depth: workers, prefix: "\(mark):\(key):", names: workers, spellsCommands: isSpelt))
            )
        }
        if servers.endpoints.count > 1 {
            result.append(
                try RawContender(
                    Self.majorityBaseline, nodes: servers.endpoints, commands: library.commands,
                    settings: .init(
                        depth: workers, prefix: "\(mark):majority:", names: workers, awaitsMajority: true)))
        }
        result.append(try told(servers, library, mark: "\(mark):told:"))
        let pipelined = Self.pipelinedBaseline
        result.append(ours("library, release pipelined", library, LibraryPairs.pipelined, pipelined))
        result.append(
            try RawContender(
                pipelined, nodes: servers.endpoints, commands: library.commands,
                settings: .init(
                    depth: workers, prefix: "\(mark):pipelined:", names: workers, hasPipelinedRelease: true)))
        result.append(
            try RawContender(
                "plain", nodes: servers.endpoints, commands: try Self.plainCommands(on: servers.endpoints),
                settings: .init(depth: workers, prefix: "\(mark):plain:", names: workers)))
        if let python = context.options.peersPython {
            result += PeerContender.all(
                python: python, nodes: servers.endpoints, workers: workers, prefix: "\(mark):peer:")
        }
        return result
    }

    private func told(_ servers: Servers, _ library: OpenedLibrary, mark: String) throws -> any Contender {
        guard workers > 1 else {
            return try RelayContender(nodes: servers.endpoints, commands: library.commands, key: mark)
        }
        return try CrowdRelayContender(
            nodes: servers.endpoints, commands: library.commands, prefix: mark, workers: workers)
    }

    /// Loads the release script that other libraries use, and answers the commands of each node.
    static func plainCommands(on endpoints: [Endpoint]) throws -> [LockCommands] {
        try endpoints.map { endpoint in
            let digest = try RawConnection(endpoint).query(["SCRIPT", "LOAD", LockCommands.plainReleaseScript])
            return .plain(ttl: Int(Context.ttl.components.seconds * 1000), releaseDigest: digest)
        }
    }
}
