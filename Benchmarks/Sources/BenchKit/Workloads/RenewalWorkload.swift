import CRawRedis
import RedisLocks

/// One process holds many leases, and does nothing but renew them.
struct RenewalWorkload {
    static let name = "renewal"

    func run(_ context: Context) async throws -> Outcome {
        guard let servers = context.servers(1, for: Self.name) else { return Outcome() }
        let isQuick = context.options.isQuick
        let count = isQuick ? 2000 : 10_000
        let ttl: Duration = isQuick ? .seconds(6) : .seconds(30)
        return try await OpenedLibrary.with(servers) { library in
            context.progress.step(Self.name, "taking \(count) leases")
            let leases = try await Self.acquire(count, library.locks, prefix: "\(context.mark):renewal:", ttl: ttl)
            // Wait until every lease has been renewed once before measuring.
            context.progress.step(Self.name, "letting the renewals settle")
            try await Task.sleep(for: ttl / 3)
            context.progress.step(Self.name, "renewing \(count) leases")
            var row = try await Self.measure(
                context, seconds: isQuick ? 4 : 30, servers: servers, verbs: library.verbs)
            row.extra["lease_count"] = Double(count)
            row.errors = leases.count { !$0.isValid }
            if row.errors > 0 { row.firstError = "\(row.errors) leases were lost" }
            try await Self.release(leases)
            return Outcome(rows: [row])
        }
    }

    /// Acquires with many tasks as fast as possible, because the renewals of leases that were taken together are the
    /// hardest to spread.
    static func acquire(_ count: Int, _ locks: RedisLocks, prefix: String, ttl: Duration) async throws -> [Lease] {
        try await withThrowingTaskGroup(of: [Lease].self) { group in
            for worker in 0..<64 {
                group.addTask {
                    var leases: [Lease] = []
                    for number in stride(from: worker, to: count, by: 64) {
                        leases.append(try await locks.acquire("\(prefix)\(number)", ttl: ttl))
                    }
                    return leases
                }
            }
            return try await group.reduce(into: []) { $0 += $1 }
        }
    }

    static func release(_ leases: [Lease]) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for worker in 0..<64 {
                group.addTask {
                    for index in stride(from: worker, to: leases.count, by: 64) { try await leases[index].release() }
                }
            }
            try await group.waitForAll()
        }
    }

    /// Reads the server's counters twice a second, to see how evenly the renewals arrive.
    private static func measure(
        _ context: Context, seconds: Double, servers: Servers, verbs: Set<String>
    ) async throws -> ResultRow {
        let watchers = try servers.endpoints.map { try RawConnection($0) }
        var looks = [try watchers.map { try ServerStats($0) }]
        let (start, cpu) = (raw_now_ns(), raw_process_cpu_us())
        for _ in 0..<Int(seconds * 2) {
            try await Task.sleep(for: .milliseconds(500))
            looks.append(try watchers.map { try ServerStats($0) })
        }
        let elapsed = Double(raw_now_ns() - start) / 1e9
        let used = Double(raw_process_cpu_us() - cpu)
        var row = ResultRow(workload: name, impl: "library", nodes: servers.endpoints.count, workers: 1)
        row.rounds = 1
        row.extra["cpu_percent"] = used / 10_000 / elapsed
        if context.areServersShared { return row }
        let total = ServerDelta(from: looks[0], to: looks[looks.count - 1])
        let renewals = Double(total.sent(verbs))
        let buckets = zip(looks, looks.dropFirst()).map { Double(ServerDelta(from: $0, to: $1).sent(verbs)) }
        row.commandsPerOp = 1
        row.clientMicrosecondsPerOp = used / max(renewals, 1)
        row.serverMicrosecondsPerOp = Double(total.microseconds(verbs)) / max(renewals, 1)
        row.extra["renewals_per_s"] = renewals / elapsed
        if let all = total.reads, !context.company.isReading {
            // Our own INFO commands count as reads too.
            let reads = max(Double(all - looks.count), 1)
            row.readsPerOp = reads / max(renewals, 1)
            row.extra["renewals_per_read"] = renewals / reads
        }
        row.extra["peak_to_mean"] = (buckets.max() ?? 0) / max(renewals / Double(max(buckets.count, 1)), 1)
        return row
    }
}
