import RedisLocks

/// How long and how often.
struct RunOptions: Sendable, Equatable {
    var rounds = 5
    var seconds = 2.0
    var isQuick = false
    /// The interpreter that has the other libraries; `nil` for none.
    var peersPython: String?
    /// The example service's program; `nil` where it was not built.
    var service: String?
    /// The libraries that run in processes of their own: that of this program, or with `--against` ours and then the other one.
    var builds = [Build(name: "library", program: ContenderProcess.ownProgram)]
    /// The builds of Benchmarks/Against: ours, and with `--against` also the other one.
    var clients: [Build] = []

    var isComparison: Bool { builds.count > 1 }

    /// What a build may send. Only our own library is watched, and that of another commit may acquire without a script.
    func verbs(ofBuild index: Int, ours: Set<String>) -> Set<String> {
        index == 0 ? ours : ours.union(ServerDelta.plainAcquire)
    }

    static let quick = RunOptions(rounds: 2, seconds: 0.3, isQuick: true)
}

/// A program that contends with one version of the library.
struct Build: Sendable, Equatable {
    var name: String
    var program: String
}

/// What a run needs to know besides its workload.
struct Context {
    var options: RunOptions
    var servers: Servers
    var progress: Progress
    /// Others on these servers. What they send, too, the harness does not count.
    var company = Servers.Company()
    var areServersShared: Bool { company.isLocking }
    /// Marks this run's names.
    static let mark = "bench-\(String(UInt32.random(in: 0 ... .max), radix: 16))"
    var mark: String { Self.mark }

    static let ttl = Contest.ttl

    /// Five servers of our own, or all that were given; `nil`, and a note, when that is a single one.
    func quorum(for workload: String) -> Servers? {
        if servers.isPrivate { return servers(5, for: workload) }
        return servers.endpoints.count > 1 ? servers : servers(5, for: workload)
    }

    /// The first so many servers; `nil`, and a note, when there are fewer.
    func servers(_ count: Int, for workload: String) -> Servers? {
        if let servers = servers.first(count) { return servers }
        progress.note("\(workload) needs \(count) nodes; left out.")
        return nil
    }
}

/// What came of a workload.
struct Outcome: Sendable {
    var rows: [ResultRow] = []
}

/// A client of the library with what it was seen to send.
struct OpenedLibrary: Sendable {
    let locks: RedisLocks
    let commands: [LockCommands]
    var verbs: Set<String> { commands.reduce(into: []) { $0.formUnion($1.verbs) } }

    /// Connects, lends the client to `body`, and shuts it down.
    ///
    /// New private nodes are told that they are new; given ones are left alone.
    static func with<Result: Sendable>(
        _ servers: Servers, configuration: RedisLocks.Configuration = .benchmark,
        _ body: (OpenedLibrary) async throws -> Result
    ) async throws -> Result {
        let urls = servers.endpoints.map(\.url)
        let locks = try RedisLocks(
            urls.count == 1 ? .node(urls[0]) : .redlock(urls),
            configuration: configuration.guarded(if: servers.isPrivate))
        do {
            try await locks.connect()
            if servers.isPrivate { _ = try await locks.initializeNodes(force: true) }
            let commands = try await CommandCapture.watch(locks, nodes: servers.endpoints, ttl: Context.ttl)
            let result = try await body(OpenedLibrary(locks: locks, commands: commands))
            await locks.shutdown()
            return result
        } catch {
            await locks.shutdown()
            throw error
        }
    }
}
