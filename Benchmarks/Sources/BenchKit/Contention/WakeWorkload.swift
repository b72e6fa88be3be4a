import CRawRedis
import RedisLocks

/// Measures the time from a release in one process to the start of the body in a waiting process.
struct WakeWorkload {
    static let name = "wake-up"

    func run(_ context: Context) async throws -> Outcome {
        guard let servers = context.servers(1, for: Self.name) else { return Outcome() }
        return try await OpenedLibrary.with(servers) { library in
            let url = servers.endpoints[0].url
            let waiter = try await onThread { try ContenderProcess(.wait(url: url)) }
            defer { waiter.end() }
            let watcher = try RawConnection(servers.endpoints[0])
            var row = try await measure(context, library, watcher, waiter)
            row.extra["killed_holder_ms"] = try await killedHolders(context, watcher, waiter, url: url)
            return Outcome(rows: [row])
        }
    }

    private func measure(
        _ context: Context, _ library: OpenedLibrary, _ watcher: RawConnection, _ waiter: ContenderProcess
    ) async throws -> ResultRow {
        let rounds = context.options.rounds
        var sample = Sample()
        for round in 0...rounds {
            context.progress.step(Self.name, "round \(round) of \(rounds)")
            for turn in 0..<(context.options.isQuick ? 20 : 200) {
                let time = try await once("\(context.mark):wake:\(round):\(turn)", library, watcher, waiter)
                // The first round warms up.
                if round > 0 { sample.latencies.record(time) }
            }
        }
        var row = ResultRow(workload: Self.name, impl: "library", nodes: 1, workers: 1)
        row.rounds = rounds
        row.setLatencies(sample)
        return row
    }

    /// The longest time, in milliseconds, from the expiry of a killed holder's key to the next grant.
    private func killedHolders(
        _ context: Context, _ watcher: RawConnection, _ waiter: ContenderProcess, url: String
    ) async throws -> Double? {
        var delays: [Double] = []
        for turn in 0..<(context.options.isQuick ? 1 : 20) {
            let name = "\(context.mark):killed:\(turn)"
            context.progress.step(Self.name, "a holder is killed")
            let holder = try await onThread { try ContenderProcess(.wait(url: url)) }
            defer { holder.end() }
            _ = try await onThread { try holder.ask("hold \(name)") }
            let owner = try watcher.query(["GET", name])
            try await Self.register(waiter, for: name, watcher)
            try await onThread { holder.kill() }
            let (asked, left) = (raw_now_ns(), UInt64(try watcher.query(["PTTL", name])))
            // If the machine stalls, the lease may have expired before its holder was killed.
            let isLeftBehind = try watcher.query(["EVAL", Self.isOwners, "1", name, owner]) == "1"
            let granted = try await onThread { UInt64(try waiter.ask(nil)) ?? 0 }
            guard isLeftBehind, let left else { continue }
            let expiry = asked + left * 1_000_000
            guard granted > expiry - 2_000_000 else {
                throw BenchmarkError("A waiter got a lock before its holder's time was over.")
            }
            delays.append((Double(granted) - Double(expiry)) / 1e6)
        }
        return delays.max()
    }

    private static let isOwners = "return redis.call('GET', KEYS[1]) == ARGV[1] and 1 or 0"

    /// Makes `waiter` wait for the name, and returns when the server tracks the name for it.
    private static func register(_ waiter: ContenderProcess, for name: String, _ watcher: RawConnection) async throws {
        // Keys that earlier requests read stay tracked, so wait for the count to rise above its current value.
        let before = try tracked(watcher)
        try waiter.say("wait \(name)")
        let patience = raw_now_ns() + 30_000_000_000
        repeat {
            guard raw_now_ns() < patience else { throw BenchmarkError("A waiter's name was never registered.") }
            // sleep: no event tells that the server has registered a name
            try await Task.sleep(for: .milliseconds(1))
        } while try tracked(watcher) <= before
    }

    /// Returns the nanoseconds from the release to the waiter's grant, on the machine's shared clock.
    private func once(
        _ name: String, _ library: OpenedLibrary, _ watcher: RawConnection, _ waiter: ContenderProcess
    ) async throws -> UInt64 {
        let lease = try await library.locks.acquire(name, ttl: .seconds(60))
        try await Self.register(waiter, for: name, watcher)
        // Start the thread before the release, because starting it takes half as long as the measured interval.
        async let said = onThread { try waiter.ask(nil) }
        // Let all threads go idle.
        try await Task.sleep(for: .milliseconds(5))
        let released = raw_now_ns()
        try await lease.release()
        guard let granted = UInt64(try await said), granted > released else {
            throw BenchmarkError("A waiter got a lock before it was released.")
        }
        return granted - released
    }

    private static func tracked(_ watcher: RawConnection) throws -> Int {
        let lines = try watcher.query(["INFO", "stats"]).split(whereSeparator: \.isNewline)
        let line = lines.first { $0.hasPrefix("tracking_total_keys:") }
        return line.flatMap { Int($0.dropFirst("tracking_total_keys:".count)) } ?? 0
    }
}
