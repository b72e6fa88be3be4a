import RedisLocks

/// Ten thousand tasks of one process wait for a thousand names that another process holds, for a minute.
struct CrowdWorkload {
    static let name = "many-waiters"

    private let context: Context
    private let tasks: Int
    private let names: Int
    private let seconds: Double

    init(_ context: Context) {
        self.context = context
        (tasks, names, seconds) = context.options.isQuick ? (500, 50, 1.0) : (10_000, 1_000, 60.0)
    }

    /// Measures the waiters while the names are idle, and while their holders renew them at the default interval. One
    /// holding client renews in batches, so that the waiters wake once per batch. Many holding clients do not.
    func run() async throws -> Outcome {
        guard let servers = context.servers(1, for: Self.name) else { return Outcome() }
        let endpoint = servers.endpoints[0]
        var quiet = try await withHolders(1, on: endpoint, ttl: Self.endless) {
            try await measure("library", waitingFor: $0, on: endpoint, ttl: Self.endless)
        }
        let sleepers = try await onThread { [tasks] in try Self.memoryOfSleepers(tasks: tasks, url: endpoint.url) }
        quiet.extra["bytes_per_sleeping_task"] = sleepers / Double(tasks)
        var outcome = Outcome(rows: [quiet])
        for clients in context.options.isQuick ? [2] : [1, 100] {
            let impl = "library, renewed by \(Figure.count(clients, "client"))"
            let row = try await withHolders(clients, on: endpoint, ttl: Context.ttl) {
                try await measure(impl, waitingFor: $0, on: endpoint, ttl: Context.ttl)
            }
            outcome.rows.append(row)
        }
        return outcome
    }

    /// A TTL so long that no renewal happens during the measurement.
    private static let endless: Duration = .seconds(600)

    /// Holds the names, spread over `clients` clients, while `body` runs. `body` gets the names' prefix.
    private func withHolders<Figures>(
        _ clients: Int, on endpoint: Endpoint, ttl: Duration, _ body: (String) async throws -> Figures
    ) async throws -> Figures {
        var configuration = RedisLocks.Configuration.benchmark
        configuration.maximumTTL = Self.endless
        let holders = try (0..<clients).map { _ in try RedisLocks(.node(endpoint.url), configuration: configuration) }
        let prefix = "\(context.mark):crowd:\(clients):\(ttl.components.seconds):"
        var leases: [Lease] = []
        let figures: Result<Figures, any Error>
        do {
            for index in 0..<names {
                leases.append(try await holders[index % clients].acquire("\(prefix)\(index)", ttl: ttl))
            }
            figures = .success(try await body(prefix))
        } catch {
            figures = .failure(error)
        }
        // Shutting down releases the names.
        for holder in holders { await holder.shutdown() }
        withExtendedLifetime(leases) {}
        return try figures.get()
    }

    private func measure(
        _ impl: String, waitingFor prefix: String, on endpoint: Endpoint, ttl: Duration
    ) async throws -> ResultRow {
        let crowd = try await onThread { [names, tasks] in
            try ContenderProcess(.crowd(prefix: prefix, names: names, tasks: tasks, url: endpoint.url))
        }
        defer { crowd.end() }
        let watcher = try RawConnection(endpoint)
        context.progress.step(Self.name, "\(tasks) tasks come")
        _ = try await onThread { try crowd.ask("start") }
        if ttl == Self.endless {
            try await Self.settle(names: names, within: .seconds(30)) { try ServerStats(watcher) }
        } else {
            // sleep: renewals keep the server from going idle, so wait until the first ones are almost due
            try await Task.sleep(for: ttl * 0.3)
        }
        context.progress.step(Self.name, "\(tasks) tasks wait for \(Int(seconds)) s")
        let before = try ServerStats(watcher)
        let spent = try await onThread { [seconds] in Double(try crowd.ask("spend \(seconds)")) ?? 0 }
        let delta = ServerDelta(from: [before], to: [try ServerStats(watcher)])
        let memory = try await onThread { Double(try crowd.ask("memory")) ?? 0 }
        context.progress.step(Self.name, "\(tasks) tasks are cancelled")
        let end = try await onThread { try crowd.ask("cancel").split(separator: " ").compactMap { Double($0) } }
        guard end.count == 2, Int(end[1]) == tasks else {
            throw BenchmarkError("Of \(tasks) tasks \(end.last.map { Int($0) } ?? 0) were cancelled while they waited.")
        }
        var row = ResultRow(workload: Self.name, impl: impl, nodes: 1, workers: tasks)
        row.rounds = 1
        row.extra["percent_of_a_core"] = spent / seconds / 1e4
        row.extra["bytes_per_waiter"] = memory / Double(tasks)
        row.extra["cancel_ms"] = end[0] / 1000
        row.extra.merge(Self.commands(in: delta, seconds: seconds)) { $1 }
        return row
    }

    /// Counts the waiters' commands. The holders' renewals are scripts too, but only they call `PEXPIRE`.
    static func commands(in delta: ServerDelta, seconds: Double) -> [String: Double] {
        let renewals = delta.calls["pexpire", default: 0]
        guard renewals > 0 else {
            return ["commands": Double(delta.sent(["evalsha", "eval", ServerDelta.registration]))]
        }
        let acquires = delta.calls["evalsha", default: 0] - renewals
        return [
            "renewals_per_s": Double(renewals) / seconds, "acquires_per_renewal": Double(acquires) / Double(renewals),
            "reads_per_renewal": Double(delta.calls[ServerDelta.registration, default: 0]) / Double(renewals),
        ]
    }

    /// Returns the memory of the same number of sleeping tasks in a separate process: the lower bound for waiting
    /// tasks.
    private static func memoryOfSleepers(tasks: Int, url: String) throws -> Double {
        let sleepers = try ContenderProcess(
            .crowd(prefix: "\(Context.mark):sleepers:", names: 1, tasks: tasks, url: url))
        defer { sleepers.end() }
        _ = try sleepers.ask("sleep")
        return Double(try sleepers.ask("memory")) ?? 0
    }

    /// Waits until all names are registered, and no more scripts arrive.
    ///
    /// - Throws: if that takes longer than `limit`, as it does on a server that others use.
    static func settle(names: Int, within limit: Duration, _ look: () throws -> ServerStats) async throws {
        let end = ContinuousClock.now + limit
        var last = -1
        while true {
            let stats = try look()
            let asked = stats.commands["evalsha"]?.calls ?? 0
            if asked == last, stats.trackedKeys >= names { return }
            guard ContinuousClock.now < end else {
                throw BenchmarkError("The server did not come to rest within \(limit): others use it, too.")
            }
            last = asked
            // sleep: no event signals that the requests have stopped
            try await Task.sleep(for: .milliseconds(500))
        }
    }
}
