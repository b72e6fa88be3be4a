/// Tasks acquire and release locks, each with its own name. Compares `withLock` with two C loops.
struct LockWorkload: Sendable {
    var name: String
    var title: String
    var nodes: Int
    var workers: Int
    var isPinned = false

    static let all = [
        LockWorkload(name: "one-task", title: "1 task, one node", nodes: 1, workers: 1),
        LockWorkload(name: "many-tasks", title: "64 tasks with a name each, one node", nodes: 1, workers: 64),
        LockWorkload(name: "one-task-redlock", title: "1 task, Redlock", nodes: 5, workers: 1),
        LockWorkload(name: "many-tasks-redlock", title: "64 tasks with a name each, Redlock", nodes: 5, workers: 64),
        LockWorkload(name: "one-core", title: "1 task and its node on one core", nodes: 1, workers: 1, isPinned: true),
    ]

    var workload: Workload {
        Workload(
            name: name, title: title, nodes: nodes, isPrivateOnly: isPinned, isComparable: true,
            delays: isPinned ? [.zero] : RoundTrip.defaults
        ) { try await run($0) }
    }

    /// Returns no rows if there are too few nodes, or if pinning is needed but impossible.
    private func run(_ context: Context) async throws -> Outcome {
        let found = nodes == 1 ? context.servers(1, for: name) : context.quorum(for: name)
        guard let servers = found else { return Outcome() }
        defer { if isPinned { _ = servers.pin(false) } }
        return try await OpenedLibrary.with(servers) { library in
            if isPinned, !servers.pin(true) {
                context.progress.note("\(name) needs servers of our own, on a system that can pin processes; left out.")
                return Outcome()
            }
            return Outcome(rows: try await measure(context, servers, library))
        }
    }

    private func measure(_ context: Context, _ servers: Servers, _ library: OpenedLibrary) async throws -> [ResultRow] {
        let contenders = try await ours(context, servers, library) + others(context, servers, library)
        var rounds = try Rounds(context, on: servers)
        if workers == 1, servers.isPrivate { rounds = rounds.inShortTurns() }
        let all = try await rounds.run(contenders) { context.progress.step(name, $0) }
        let samples = { (wanted: String) in contenders.firstIndex { $0.name == wanted }.map { all[$0] } }
        var rows = zip(contenders, all).map { contender, own in
            var row = ResultRow.of(
                contender, in: name, nodes: servers.endpoints.count, workers: workers, samples: own,
                raw: samples("raw"), plain: samples("plain"))
            row.isPinned = isPinned
            return row
        }
        let peers = zip(contenders, all).filter { $0.0 is PeerContender }.map(\.1)
        rows[0].set("ratio_to_best_peer", to: Self.ratio(of: all[0], toBestOf: peers))
        return rows.compared(all, in: context)
    }

    /// Compares each round with the fastest other library in that round. Returns `nil` if there are no other libraries.
    static func ratio(of samples: [Sample], toBestOf peers: [[Sample]]) -> Spread? {
        let best = samples.indices.map { round in peers.map { $0[round].perSecond }.max() ?? 0 }
        return Spread.ratio(of: samples.map(\.perSecond), to: best)
    }

    private func ours(_ context: Context, _ servers: Servers, _ library: OpenedLibrary) async throws -> [any Contender]
    {
        let prefix = "\(context.mark):\(name):library"
        guard context.options.isComparison else {
            let names = (0..<workers).map { "\(prefix):\($0)" }
            return [
                LibraryContender("library, withLock", library, workers: workers, ttl: Context.ttl) { worker, _ in
                    names[worker]
                }
            ]
        }
        // Both builds run the same program in a child process, so that only the library differs.
        var result: [any Contender] = []
        for build in context.options.builds {
            result.append(
                try await BuildContender(
                    build, prefix: prefix, workers: workers, on: servers, verbs: library.contestVerbs))
        }
        return result
    }

    private func others(_ context: Context, _ servers: Servers, _ library: OpenedLibrary) throws -> [any Contender] {
        let mark = "\(context.mark):\(name)"
        var result: [any Contender] = []
        for (name, commands) in [("raw", library.commands), ("plain", try Self.plainCommands(on: servers.endpoints))] {
            result.append(
                try RawContender(
                    name, nodes: servers.endpoints, commands: commands,
                    settings: .init(depth: workers, prefix: "\(mark):\(name):", names: workers)))
        }
        if let python = context.options.peersPython {
            result += PeerContender.all(
                python: python, nodes: servers.endpoints, workers: workers, prefix: "\(mark):peer:")
        }
        return result
    }

    /// Loads the release script that other libraries use, and returns the commands for each node.
    static func plainCommands(on endpoints: [Endpoint]) throws -> [LockCommands] {
        try endpoints.map { endpoint in
            let digest = try RawConnection(endpoint).query(["SCRIPT", "LOAD", LockCommands.plainReleaseScript])
            return .plain(ttl: Int(Context.ttl.components.seconds * 1000), releaseDigest: digest)
        }
    }
}
