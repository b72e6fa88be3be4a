import Foundation
import TestSupport

/// Holds per second on PostgreSQL with two versions of the library, in alternating rounds: `--against`.
///
/// Each round of each version has new processes of `reservation-client`, on a new schema with that version's functions.
struct VersionComparison {
    private struct Situation {
        let title: String
        let buyers: Int
        let items: Int
        var processes: Int = 1
        /// Those of `reservation-client`.
        var options: [String] = []
    }

    private static let situations = [
        Situation(title: "one item, 512 buyers", buyers: 512, items: 1),
        Situation(title: "one item with a limit, 512 buyers", buyers: 512, items: 1, options: ["limit"]),
        Situation(title: "one buyer alone", buyers: 1, items: 1),
        Situation(title: "1,000 items, 32 buyers", buyers: 32, items: 1_000),
        Situation(title: "1,000 items, 512 buyers", buyers: 512, items: 1_000),
        Situation(title: "1,000 items, 512 buyers who confirm", buyers: 512, items: 1_000, options: ["confirm"]),
        Situation(
            title: "1,000 unequal items, 3 processes", buyers: 510, items: 1_000, processes: 3, options: ["zipf"]),
    ]

    let context: Context

    func run() async throws -> Outcome {
        guard let redis = context.servers(1, for: "A reservation workload") else { return Outcome() }
        // It tells new nodes that they are new.
        try await OpenedLibrary.with(redis) { _ in }
        var options = PostgreSQLTestCluster.Options()
        options.isDurable = true
        return try await PostgreSQLTestCluster.with(options) { cluster in
            try await Relay.with([Int(cluster.port)], adding: redis.delay) { ports in
                let places = [cluster.url.replacing(":\(cluster.port)", with: ":\(ports[0])"), redis.endpoints[0].url]
                var outcome = Outcome()
                for situation in Self.situations {
                    for strategy in ["atomic", "pessimistic", "optimistic", "locked"] {
                        outcome.rows += try await measure(strategy, situation, at: places, cluster)
                    }
                }
                return outcome
            }
        }
    }

    /// The sum over all processes.
    private static func speed(of processes: Int, _ program: String, _ arguments: [String]) async throws -> Double {
        try await withThrowingTaskGroup(of: String.self) { group in
            for _ in 0..<processes { group.addTask { try await Program.run(program, arguments) } }
            return try await group.reduce(0) { sum, output in
                guard let speed = Double(output.trimmingCharacters(in: .whitespacesAndNewlines)) else {
                    throw BenchmarkError("\(program) printed no number: \(output)")
                }
                return sum + speed
            }
        }
    }

    private func measure(
        _ strategy: String, _ situation: Situation, at places: [String], _ cluster: PostgreSQLTestCluster
    ) async throws -> [ResultRow] {
        let options = context.options
        var speeds: [[Double]] = options.builds.map { _ in [] }
        for round in 1...options.rounds {
            context.progress.step(
                ComparisonWorkload.name, "round \(round) of \(options.rounds), \(strategy), \(situation.title)")
            let order = options.builds.indices
            for index in round.isMultiple(of: 2) ? order.reversed() : Array(order) {
                // scripts/bench builds it beside the client of locks.
                let program =
                    URL(filePath: options.builds[index].program).deletingLastPathComponent().path
                    + "/reservation-client"
                let numbers = [situation.buyers / situation.processes, situation.items, situation.processes]
                let arguments =
                    places + [context.mark, strategy, "\(options.seconds)"] + numbers.map(String.init)
                    + situation.options
                let speed = try await Self.speed(of: situation.processes, program, arguments)
                speeds[index].append(speed)
                // Else the next round would pay for the vacuum of these tables.
                _ = try await Program.run(
                    "\(cluster.programs)/psql", [cluster.url, "-qc", "DROP SCHEMA reservations CASCADE"])
            }
        }
        return options.builds.enumerated().map { index, build in
            var row = ResultRow(
                workload: ComparisonWorkload.name, impl: "\(build.name), \(strategy), \(situation.title)", nodes: 1,
                workers: situation.buyers)
            row.unit = .hold
            row.rounds = options.rounds
            row.opsPerSecond = Spread(speeds[index])
            if index == 0 { row.set("ratio_to_against", to: Spread.ratio(of: speeds[0], to: speeds[1])) }
            return row
        }
    }
}
