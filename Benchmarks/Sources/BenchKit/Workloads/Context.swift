import RedisLocks

/// The number and length of the rounds, and the programs that a run uses.
struct RunOptions: Sendable, Equatable {
    var rounds = 5
    var seconds = 2.0
    var isQuick = false
    /// The Python interpreter that has the other libraries, or `nil` without `--peers`.
    var peersPython: String?
    /// The example service's program, or `nil` if it was not built.
    var service: String?
    /// The builds that run in child processes: this program, or with `--against` ours followed by the other commit's.
    var builds = [Build(name: "library", program: ContenderProcess.ownProgram)]
    /// The builds of Benchmarks/Against: ours, and with `--against` also the other one.
    var clients: [Build] = []

    var isComparison: Bool { builds.count > 1 }

    static let quick = RunOptions(rounds: 2, seconds: 0.3, isQuick: true)
}

/// A program that contends with one version of the library.
struct Build: Sendable, Equatable {
    var name: String
    var program: String
}

/// The options, servers and progress display that all workloads of a run share.
struct Context {
    var options: RunOptions
    var servers: Servers
    var progress: Progress
    /// The activity of other clients on these servers. The harness omits the counters that they affect.
    var company = Servers.Company()
    var areServersShared: Bool { company.isLocking }
    /// The prefix of this run's lock names.
    static let mark = "bench-\(String(UInt32.random(in: 0 ... .max), radix: 16))"
    var mark: String { Self.mark }

    static let ttl = Contest.ttl

    /// Returns five private servers, or all servers from `--node`. If there is only one, it prints a note and returns
    /// `nil`.
    func quorum(for workload: String) -> Servers? {
        if servers.isPrivate { return servers(5, for: workload) }
        return servers.endpoints.count > 1 ? servers : servers(5, for: workload)
    }

    /// Returns the first `count` servers. If there are fewer, it prints a note and returns `nil`.
    func servers(_ count: Int, for workload: String) -> Servers? {
        if let servers = servers.first(count) { return servers }
        progress.note("\(workload) needs \(count) nodes; left out.")
        return nil
    }
}

/// The results of a workload.
struct Outcome: Sendable {
    var rows: [ResultRow] = []
}

/// A client of the library, with its captured commands.
struct OpenedLibrary: Sendable {
    let locks: RedisLocks
    let commands: [LockCommands]
    var verbs: Set<String> { commands.reduce(into: []) { $0.formUnion($1.verbs) } }

    /// Connects, lends the client to `body`, and shuts it down.
    ///
    /// Private nodes are initialized. Nodes from `--node` are left alone.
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
