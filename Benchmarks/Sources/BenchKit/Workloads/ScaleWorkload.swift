import RedisLocks

/// How the cost of a lock grows with nodes, with waiters, with clients that compete, and with names.
struct ScaleWorkload {
    static let name = "scale"

    private let context: Context
    private let seconds: Double

    init(_ context: Context) {
        self.context = context
        // Each point gets one longer run, because only the shape of the curve matters.
        seconds = context.options.isQuick ? context.options.seconds : context.options.seconds * 2
    }

    func run() async throws -> Outcome {
        Outcome(rows: try await nodes() + waiters() + clients() + names())
    }

    // MARK: Nodes

    private func nodes() async throws -> [ResultRow] {
        let counts = context.options.isQuick ? [1, 3] : [1, 3, 5, 7, 9]
        var rows: [ResultRow] = []
        for count in counts {
            guard let servers = context.servers(count, for: Self.name) else { continue }
            rows += try await OpenedLibrary.with(servers) { library in
                let mark = "\(context.mark):nodes:\(count)"
                let one = try await measure(
                    LibraryContender("library", library, workers: 1, ttl: Context.ttl) { _, _ in "\(mark):one" },
                    "library, \(count) node(s)", nodes: count, workers: 1, servers)
                let raw = try await measure(
                    RawContender(
                        "raw", nodes: servers.endpoints, commands: library.commands,
                        settings: .init(prefix: "\(mark):raw", names: 1)),
                    "raw, \(count) node(s)", nodes: count, workers: 1, servers)
                let many = try await measure(
                    LibraryContender("library", library, workers: 64, ttl: Context.ttl) { worker, _ in
                        "\(mark):\(worker)"
                    },
                    "library, \(count) node(s), 64 workers", nodes: count, workers: 64, servers)
                return zip([one, raw, many], ["library", "raw", "library, 64 workers"]).map {
                    $0.at(count, "nodes", on: $1)
                }
            }
        }
        return rows
    }

    // MARK: Waiters

    /// Tasks of one process that all want one name.
    private func waiters() async throws -> [ResultRow] {
        guard let servers = context.servers(1, for: Self.name) else { return [] }
        let counts = context.options.isQuick ? [1, 10, 100] : [1, 3, 10, 30, 100, 300, 1000]
        return try await OpenedLibrary.with(servers) { library in
            var rows: [ResultRow] = []
            for count in counts {
                let mark = "\(context.mark):waiters"
                let row = try await measure(
                    LibraryContender("library", library, workers: count, ttl: Context.ttl) { _, _ in mark },
                    "library, 1 name, \(count) waiter(s)", nodes: 1, workers: count, servers)
                rows.append(row.at(count, "waiters"))
            }
            return rows
        }
    }

    /// Clients that compete for one name. Like processes, each has its own connections.
    private func clients() async throws -> [ResultRow] {
        guard let servers = context.servers(1, for: Self.name) else { return [] }
        let counts = context.options.isQuick ? [1, 2] : [1, 2, 4, 8, 16]
        var rows: [ResultRow] = []
        for count in counts {
            let row = try await OpenedLibrary.with(servers) { first in
                let others = try (1..<count).map { _ in
                    try RedisLocks(.node(servers.endpoints[0].url), configuration: .benchmark)
                }
                let mark = "\(context.mark):clients"
                let contenders = ([first.locks] + others).map { locks in
                    LibraryContender(
                        "library", OpenedLibrary(locks: locks, commands: first.commands), workers: 1, ttl: Context.ttl
                    ) { _, _ in mark }
                }
                let row = try await measure(
                    Together(contenders), "library, 1 name, \(count) client(s)", nodes: 1, workers: count, servers)
                for locks in others { await locks.shutdown() }
                return row
            }
            rows.append(row.at(count, "clients"))
        }
        return rows
    }

    // MARK: Names

    /// Measures a lock's cost while the same client holds many names. No renewals are due: `renewal` measures those.
    private func names() async throws -> [ResultRow] {
        guard let servers = context.servers(1, for: Self.name) else { return [] }
        let counts = context.options.isQuick ? [1, 1000] : [1, 10, 100, 1000, 10_000, 100_000]
        return try await OpenedLibrary.with(servers) { library in
            var rows: [ResultRow] = []
            for count in counts {
                let row = try await measure(library, holding: count, servers)
                rows.append(row.at(count, "names"))
            }
            return rows
        }
    }

    /// Every point has the same number of workers. They cycle through `count` further names, and at least one per
    /// worker.
    private func measure(_ library: OpenedLibrary, holding count: Int, _ servers: Servers) async throws -> ResultRow {
        let (workers, prefix) = (64, "\(context.mark):names:\(count):")
        let watcher = try RawConnection(servers.endpoints[0])
        let before = try ServerStats(watcher).memory
        let held = try await RenewalWorkload.acquire(count, library.locks, prefix: "\(prefix)held:", ttl: .seconds(60))
        let grown = Double(try ServerStats(watcher).memory - before)
        var row = try await measure(
            LibraryContender("library", library, workers: workers, ttl: Context.ttl) { worker, turn in
                "\(prefix)\(Self.name(of: worker, in: turn, workers: workers, names: max(count, workers)))"
            },
            "library, \(count) name(s)", nodes: 1, workers: workers, servers)
        try await RenewalWorkload.release(held)
        // With fewer names, the allocator's granularity dominates the figure.
        if count >= 10_000 { row.extra["server_bytes_per_name"] = grown / Double(count) }
        return row
    }

    /// Each worker cycles through its own names: `worker`, `worker + workers`, and so on. `names` must be at least
    /// `workers`.
    static func name(of worker: Int, in turn: Int, workers: Int, names: Int) -> Int {
        let own = (names - worker + workers - 1) / workers
        return worker + turn % own * workers
    }

    private func measure(
        _ contender: any Contender, _ impl: String, nodes: Int, workers: Int, _ servers: Servers
    ) async throws -> ResultRow {
        let rounds = try Rounds(context, on: servers, rounds: 1, seconds: seconds)
        let samples = try await rounds.run([contender]) { _ in
            context.progress.step(Self.name, impl)
        }
        var row = ResultRow.of(
            contender, in: Self.name, nodes: nodes, workers: workers, samples: samples[0], raw: nil, plain: nil)
        row.impl = impl
        return row
    }
}

/// Runs several contenders concurrently, and reports them as one.
private final class Together: Contender {
    let name = "library"
    let verbs: Set<String>
    private let contenders: [any Contender]

    init(_ contenders: [any Contender]) {
        self.contenders = contenders
        verbs = contenders.reduce(into: []) { $0.formUnion($1.verbs) }
    }

    func run(seconds: Double) async throws -> Sample {
        let parts = try await withThrowingTaskGroup(of: Sample.self) { group in
            for contender in contenders { group.addTask { try await contender.run(seconds: seconds) } }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        var sample = Sample.merged(parts)
        sample.byWorker = parts.map(\.operations)
        // They ran concurrently, and each has measured the whole process.
        sample.seconds = parts.map(\.seconds).max() ?? 0
        sample.clientMicroseconds = parts.map(\.clientMicroseconds).max() ?? 0
        return sample
    }
}

extension ResultRow {
    fileprivate func at(_ count: Int, _ axis: String, on curve: String = "library") -> ResultRow {
        var row = self
        row.point = Point(curve: curve, axis: axis, x: Double(count))
        return row
    }
}
