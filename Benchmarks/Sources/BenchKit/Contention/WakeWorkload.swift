import CRawRedis
import Histogram
import RedisLocks

/// From a release in one process to the start of the body in another that waits; beside a waiter in C that hears of the same
/// change and acquires with the same script.
struct WakeWorkload {
    static let name = "wake"

    func run(_ context: Context) async throws -> Outcome {
        guard let servers = context.servers(1, for: Self.name) else { return Outcome() }
        return try await OpenedLibrary.with(servers) { library in
            let url = servers.endpoints[0].url
            let (ours, raw) = try await onThread {
                (try ContenderProcess(.wait(url: url)), try ContenderProcess(.waitRaw(url: url)))
            }
            defer {
                ours.end()
                raw.end()
            }
            let commands = library.commands[0]
            for line in TaughtCommands.lines(acquire: commands.acquire, release: commands.release) { try raw.say(line) }
            return try await measure(context, library, try RawConnection(servers.endpoints[0]), [ours, raw], url: url)
        }
    }

    private func measure(
        _ context: Context, _ library: OpenedLibrary, _ watcher: RawConnection, _ waiters: [ContenderProcess],
        url: String
    ) async throws -> Outcome {
        let rounds = context.options.rounds
        let turns = context.options.isQuick ? 20 : 200
        var samples: [[Sample]] = []
        for round in 0...rounds {
            var sample = Self.names.map { _ in Sample() }
            context.progress.step(Self.name, "round \(round) of \(rounds)")
            for turn in 0..<turns {
                // By turns: the machine may be faster in the next second.
                for index in waiters.indices {
                    let name = "\(context.mark):wake:\(round):\(index):\(turn)"
                    // The last waiter's answer has the figures of the last two rows.
                    for (offset, time) in try await once(name, library, watcher, waiters[index]).enumerated() {
                        sample[index + offset].latencies.record(time)
                        sample[index + offset].operations += 1
                    }
                }
            }
            // The first round warms up.
            if round > 0 { samples.append(sample) }
        }
        var rows = Self.names.indices.map { row in Self.row(row, samples.map { $0[row] }) }
        Self.compare(&rows[0], samples)
        rows[0].extra["killed_holder_ms"] = try await killedHolders(context, watcher, waiters[0], url: url)
        rows[0].targets.append(Target(kind: .atMost, value: 150, of: "killed_holder_ms"))
        return Outcome(rows: rows)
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
            // On a machine that stands still, the lease may have ended before its holder.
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

    /// Lets it wait for the name, and returns when the server would tell it of a change.
    private static func register(_ waiter: ContenderProcess, for name: String, _ watcher: RawConnection) async throws {
        // What a granted request has read stays registered: only one more than now is the waiter's.
        let before = try tracked(watcher)
        try waiter.say("wait \(name)")
        let patience = raw_now_ns() + 30_000_000_000
        repeat {
            guard raw_now_ns() < patience else { throw BenchmarkError("A waiter's name was never registered.") }
            // sleep: no event tells that the server has registered a name
            try await Task.sleep(for: .milliseconds(1))
        } while try tracked(watcher) <= before
    }

    /// Nanoseconds until it had the lock, and until its task knew where that is another moment. All clocks are the machine's.
    private func once(
        _ name: String, _ library: OpenedLibrary, _ watcher: RawConnection, _ waiter: ContenderProcess
    ) async throws -> [UInt64] {
        let lease = try await library.locks.acquire(name, ttl: .seconds(60))
        try await Self.register(waiter, for: name, watcher)
        // Before the release: to start a thread takes a core for half as long as what is measured.
        async let said = onThread { try waiter.ask(nil) }
        // Everybody sleeps.
        try await Task.sleep(for: .milliseconds(5))
        let released = raw_now_ns()
        try await lease.release()
        let moments = try await said.split(separator: " ").compactMap { UInt64($0) }
        guard let first = moments.first, first > released else {
            throw BenchmarkError("A waiter got a lock before it was released.")
        }
        return moments.map { $0 - released }
    }

    private static func tracked(_ watcher: RawConnection) throws -> Int {
        let lines = try watcher.query(["INFO", "stats"]).split(whereSeparator: \.isNewline)
        let line = lines.first { $0.hasPrefix("tracking_total_keys:") }
        return line.flatMap { Int($0.dropFirst("tracking_total_keys:".count)) } ?? 0
    }

    private static let names = ["library", "raw waiter", "raw waiter, told to a task"]

    private static func row(_ index: Int, _ samples: [Sample]) -> ResultRow {
        let all = Sample.merged(samples)
        var row = ResultRow(workload: name, impl: names[index], nodes: 1, workers: 1)
        row.rounds = samples.count
        row.setLatencies(all)
        return row
    }

    /// The library's times by those of the raw waiter, and by those of a task that it tells: p50 round by round, and p99 of all
    /// rounds together, for in one of them too few take that long.
    private static func compare(_ row: inout ResultRow, _ samples: [[Sample]]) {
        let together = names.indices.map { row in Sample.merged(samples.map { $0[row] }) }
        for (percentile, limit, rounds) in [(50.0, 1.3, samples), (99.0, 3.0, [together])] {
            let figures = names.indices.map { row in
                rounds.compactMap { $0[row].microseconds(percentile: percentile) }
            }
            let name = "p\(Int(percentile))_ratio"
            row.set(name, to: Spread.ratio(of: figures[0], to: figures[1]))
            row.set("\(name)_to_task", to: Spread.ratio(of: figures[0], to: figures[2]))
            row.targets.append(Target(kind: .atMost, value: limit, of: name))
        }
    }
}
