import CRawRedis
import Histogram
import RedisLocks

/// Sends the same stream of requests with all five nodes up, and with one node stopped by SIGSTOP. That node's
/// connection stays open, but it does not answer.
struct StoppedNodeWorkload {
    static let name = "stopped-node"
    /// Requests a second.
    private static let rate = 100.0
    /// The client replaces a connection that was silent for 2 s, and the measurement should include that.
    private static let leastSeconds = 3.0

    func run(_ context: Context) async throws -> Outcome {
        guard let servers = context.servers(5, for: Self.name) else { return Outcome() }
        guard servers.isPrivate else {
            context.progress.note("\(Self.name) stops a server, and so needs servers of our own; left out.")
            return Outcome()
        }
        return try await OpenedLibrary.with(servers) { library in
            let stream = RequestStream(
                locks: library.locks, prefix: "\(context.mark):stopped:", rate: Self.rate, ttl: Context.ttl)
            _ = await stream.run(seconds: 0.5)
            let seconds = max(context.options.seconds, context.options.isQuick ? 0 : Self.leastSeconds)
            var up: [Sample] = []
            var stopped: [Sample] = []
            for round in 1...context.options.rounds {
                context.progress.step(Self.name, "round \(round), all up")
                up.append(await stream.run(seconds: seconds))
                context.progress.step(Self.name, "round \(round), one stopped")
                try servers.pause(4)
                defer { try? servers.resume(4) }
                stopped.append(await stream.run(seconds: seconds))
                try servers.resume(4)
                // Let the node work through the requests that have queued in its socket.
                try await Task.sleep(for: .milliseconds(500))
            }
            return Outcome(rows: [
                Self.row("library, all up", up), Self.row("library, 1 of 5 stopped", stopped, besides: up),
            ])
        }
    }

    static func row(_ impl: String, _ samples: [Sample], besides up: [Sample]? = nil) -> ResultRow {
        let all = Sample.merged(samples)
        var row = ResultRow(workload: name, impl: impl, nodes: 5, workers: 1)
        row.rounds = samples.count
        row.opsPerSecond = Spread(samples.map(\.perSecond))
        row.setLatencies(all)
        row.errors = all.errors
        row.firstError = all.firstError
        if let up = up.map(Sample.merged) {
            for percentile in [50.0, 99.0] {
                // Merge all rounds, because the median of the rounds would hide a slow one.
                let figures = [all, up].map { [$0.microseconds(percentile: percentile)].compactMap { $0 } }
                let name = "p\(Int(percentile))_ratio"
                row.extra[name] = Spread.ratio(of: figures[0], to: figures[1])?.median
            }
        }
        return row
    }
}

/// Sends requests at a fixed rate, whether or not the earlier ones were answered.
///
/// Each latency counts from when the request was due, so a slow answer cannot hide the delay of later requests
/// (coordinated omission).
struct RequestStream: Sendable {
    var locks: RedisLocks
    var prefix: String
    var rate: Double
    var ttl: Duration

    /// The latencies are those of `acquire`.
    func run(seconds: Double) async -> Sample {
        let count = max(Int(seconds * rate), 1)
        let clock = ContinuousClock()
        let start = clock.now
        let interval = Duration.seconds(1) / rate
        return await withTaskGroup(of: Result<Duration, any Error>.self) { group in
            for number in 0..<count {
                let due = start + interval * number
                try? await clock.sleep(until: due, tolerance: .zero)
                group.addTask { await request(number, due: due) }
            }
            var sample = Sample()
            for await result in group {
                switch result {
                case .success(let duration):
                    sample.operations += 1
                    sample.latencies.record(duration.nanoseconds)
                case .failure(let error):
                    sample.errors += 1
                    sample.firstError = sample.firstError ?? "\(error)"
                }
            }
            sample.seconds = Double((clock.now - start).nanoseconds) / 1e9
            sample.byWorker = [sample.operations]
            return sample
        }
    }

    private func request(_ number: Int, due: ContinuousClock.Instant) async -> Result<Duration, any Error> {
        do {
            let lease = try await locks.acquire("\(prefix)\(number)", ttl: ttl)
            let took = ContinuousClock.now - due
            try await lease.release()
            return .success(took)
        } catch {
            return .failure(error)
        }
    }
}

extension Duration {
    var nanoseconds: UInt64 {
        let (seconds, attoseconds) = components
        return UInt64(max(seconds, 0)) * 1_000_000_000 + UInt64(max(attoseconds, 0) / 1_000_000_000)
    }
}
