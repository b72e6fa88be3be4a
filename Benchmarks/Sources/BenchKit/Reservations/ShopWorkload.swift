import Foundation
import TestSupport

/// Measures shops that run in processes of their own, with one version of the library, or with two in alternating rounds.
///
/// Each round of each version has new processes of `reservation-client`, on a new schema with that version's functions.
struct ShopWorkload {
    private struct Situation {
        let title: String
        let buyers: Int
        let items: Int
        var processes: Int = 1
        /// The options of `reservation-client`.
        var options: [String] = []
        var strategies: [String] = ["atomic", "locked"]
        var store: Store = .postgreSQL
        /// Whether it is a point in the chart of the rate against the number of processes.
        var isCharted: Bool = false
    }

    private enum Store {
        case postgreSQL, sqlite
        /// PostgreSQL behind a relay that adds 2 ms.
        case distant
        /// PostgreSQL, where another transaction keeps the five rarest items locked.
        case blocked
        /// PostgreSQL behind PgBouncer, with four connections for all processes.
        case pooled
        /// PostgreSQL, where another session samples which batch has the turn.
        case sampled
    }

    /// The rate is the sum over all processes, the failures are their mean, and the rest is from the worst process.
    private struct Figures {
        var speed: Double = 0
        var p99: Double = 0
        var failedPercent: Double = 0
        var mebibytes: Double = 0
        var extra: [String: Double] = [:]
    }

    static let workload: Workload = Workload(
        name: "shop", title: "Paid carts per second in several processes", nodes: 1, isDefault: false,
        isComparable: true
    ) { context in
        guard !context.options.clients.isEmpty else {
            throw BenchmarkError("The workload shop needs its client built; use it through scripts/bench.")
        }
        return try await ShopWorkload(name: "shop", context: context).run(ordinary)
    }

    /// The manual's shop: each buyer pays with a closure, and one in ten first adds an item.
    private static let shop: [String] = ["pay", "edit-some"]

    /// Other things that buyers do with their holds.
    private static let checkouts: [(title: String, options: [String])] = [
        ("confirmed", ["confirm"]), ("never edited", ["pay"]), ("always edited", ["pay", "edit"]),
        ("extended", ["pay", "extend"]), ("exchanged", ["pay", "edit-sale"]), ("returned", ["pay", "return"]),
        ("returned without a key", ["pay", "return", "without-key"]),
    ]

    private static let otherCheckouts: [Situation] = checkouts.flatMap { title, options in
        [
            carts("\(title), 1 process", processes: 1, options: options, strategies: ["atomic"]),
            carts("\(title), 4 processes", processes: 4, options: options, strategies: ["atomic"]),
            carts("\(title), SQLite", processes: 1, options: options, strategies: ["atomic"], store: .sqlite),
        ]
    }

    private static let ordinary: [Situation] =
        [1, 2, 4, 8, 16].map { count in
            var situation: Situation = carts(
                count == 1 ? "1 process" : "\(count) processes", processes: count, options: shop)
            situation.isCharted = true
            return situation
        } + otherCheckouts + [
            carts("4 processes", processes: 4, options: shop, strategies: ["pessimistic", "optimistic"]),
            carts("1 process", processes: 1, options: shop, strategies: ["optimistic"]),
            carts("16 processes", processes: 16, options: shop, strategies: ["optimistic"]),
            carts("SQLite, 1 process", processes: 1, options: shop, store: .sqlite),
            carts("pooler, 16 processes", processes: 16, options: shop + ["bystander"], store: .pooled),
            Situation(
                title: "one item, pooler, 16 processes", buyers: 512, items: 1, processes: 16, options: ["bystander"],
                store: .pooled),
            Situation(
                title: "only for the one item, pooler, 16 processes", buyers: 512, items: 1, processes: 16,
                options: ["bystander", "by-item"], strategies: ["locked"], store: .pooled),
            carts("sampled, 1 process", processes: 1, options: shop, strategies: ["atomic"], store: .sampled),
            carts("sampled, 4 processes", processes: 4, options: shop, strategies: ["atomic"], store: .sampled),
            carts("with a consumer, 4 processes", processes: 4, options: shop + ["consume"], strategies: ["atomic"]),
        ]

    private static let compared: [Situation] = [
        Situation(
            title: "one item, 512 buyers", buyers: 512, items: 1,
            strategies: ["atomic", "pessimistic", "optimistic", "locked"]),
        Situation(title: "one item with a limit, 512 buyers", buyers: 512, items: 1, options: ["limit"]),
        Situation(title: "one buyer alone", buyers: 1, items: 1),
        Situation(title: "1,000 items, 32 buyers", buyers: 32, items: 1_000),
        Situation(title: "1,000 items, 512 buyers", buyers: 512, items: 1_000),
        Situation(title: "1,000 items, 512 buyers, 2 ms to the store", buyers: 512, items: 1_000, store: .distant),
        carts("1 process", processes: 1),
        carts("4 processes", processes: 4, strategies: ["atomic", "optimistic", "locked"]),
        carts("8 processes", processes: 8),
        carts("16 processes", processes: 16),
        carts("confirmed, 1 process", processes: 1, options: ["confirm"]),
        carts("confirmed, 4 processes", processes: 4, options: ["confirm"]),
        carts("confirmed, 16 processes", processes: 16, options: ["confirm"], strategies: ["atomic"]),
        carts("edited and paid, 1 process", processes: 1, options: shop),
        carts("edited and paid, 4 processes", processes: 4, options: shop),
        carts("five items blocked, 4 processes", processes: 4, store: .blocked),
        carts("SQLite, 1 process", processes: 1, store: .sqlite),
        Situation(title: "stays, 1 process", buyers: 512, items: 10, options: ["stays"]),
        Situation(title: "stays, 4 processes", buyers: 512, items: 10, processes: 4, options: ["stays"]),
        Situation(title: "best seats, 256 parties", buyers: 256, items: 1, options: ["seats"]),
    ]

    private static func carts(
        _ title: String, processes: Int, options: [String] = [], strategies: [String] = ["atomic", "locked"],
        store: Store = .postgreSQL
    ) -> Situation {
        Situation(
            title: "carts, \(title)", buyers: 512, items: 1_000, processes: processes,
            options: ["zipf", "carts"] + options, strategies: strategies, store: store)
    }

    let name: String
    let context: Context

    func compareVersions() async throws -> Outcome { try await run(Self.compared) }

    private func run(_ situations: [Situation]) async throws -> Outcome {
        guard let redis = context.servers(1, for: "A reservation workload") else { return Outcome() }
        // Opening the library initializes new nodes, which ends their quarantine.
        try await OpenedLibrary.with(redis) { _ in }
        var options = PostgreSQLTestCluster.Options()
        options.isDurable = true
        return try await PostgreSQLTestCluster.with(options) { cluster in
            let cases: [(situation: Situation, strategy: String)] = situations.flatMap { situation in
                situation.strategies.map { (situation, $0) }
            }
            var results: [[[Figures]]] = cases.map { _ in [] }
            // Every round runs all cases, so that a change in the machine's speed affects them alike.
            for round in 1...context.options.rounds {
                for (index, (situation, strategy)) in cases.enumerated() {
                    let delay: Duration = redis.delay + (situation.store == .distant ? .milliseconds(2) : .zero)
                    try await Relay.with([Int(cluster.port)], adding: delay) { ports in
                        let places: [String] = [
                            cluster.url.replacing(":\(cluster.port)", with: ":\(ports[0])"), redis.endpoints[0].url,
                        ]
                        results[index].append(try await measure(strategy, situation, round: round, at: places, cluster))
                    }
                }
            }
            var outcome: Outcome = Outcome()
            outcome.rows = zip(cases, results).flatMap { rows($0.strategy, $0.situation, results: $1) }
            return outcome
        }
    }

    private static func figures(of processes: Int, _ program: String, _ arguments: [String]) async throws -> Figures {
        try await withThrowingTaskGroup(of: String.self) { group in
            for _ in 0..<processes { group.addTask { try await Program.run(program, arguments) } }
            return try await group.reduce(into: Figures()) { total, output in
                let lines: [[Substring]] = output.split(separator: "\n").map { $0.split(separator: " ") }
                for words in lines where words.count == 2 {
                    total.extra.merge([String(words[0]): Double(words[1]) ?? 0], uniquingKeysWith: max)
                }
                let numbers: [Double] = lines.first?.compactMap { Double($0) } ?? []
                guard numbers.count == 4 else { throw BenchmarkError("\(program) printed no figures: \(output)") }
                total.speed += numbers[0]
                total.p99 = max(total.p99, numbers[1])
                total.failedPercent += numbers[2] / Double(processes)
                total.mebibytes = max(total.mebibytes, numbers[3])
            }
        }
    }

    /// Runs one round, and returns the figures of each version.
    private func measure(
        _ strategy: String, _ situation: Situation, round: Int, at places: [String], _ cluster: PostgreSQLTestCluster
    ) async throws -> [Figures] {
        let options = context.options
        context.progress.step(name, "round \(round) of \(options.rounds), \(strategy), \(situation.title)")
        var figures: [Figures] = options.clients.map { _ in Figures() }
        let order = options.clients.indices
        for index in round.isMultiple(of: 2) ? order.reversed() : Array(order) {
            // scripts/bench builds this program in the same folder as lock-client.
            let program =
                URL(filePath: options.clients[index].program).deletingLastPathComponent().path + "/reservation-client"
            let numbers = [situation.buyers / situation.processes, situation.items, situation.processes]
            let arguments =
                [places[1], context.mark, strategy, "\(options.seconds)"] + numbers.map(String.init) + situation.options
                + (context.servers.isPrivate ? ["guard"] : [])
            let session = ShopSession(cluster: cluster, processes: situation.processes, seconds: options.seconds)
            async let blocked: Void = situation.store == .blocked ? session.blockItems() : ()
            async let percentInTurn: Double? = situation.store == .sampled ? session.percentInTurn() : nil
            figures[index] = try await OwnFolder.with("store") { folder in
                let sell: (String) async throws -> Figures = {
                    try await Self.figures(of: situation.processes, program, [$0] + arguments)
                }
                switch situation.store {
                case .sqlite: return try await sell(folder + "/shop.db")
                case .pooled: return try await TestPooler.with(size: 4, server: URL(string: places[0])?.port ?? 0, sell)
                case .postgreSQL, .distant, .blocked, .sampled: return try await sell(places[0])
                }
            }
            try await blocked
            figures[index].extra["turn_percent"] = try await percentInTurn
            // Else the next round would pay for the vacuum of these tables.
            _ = try await Program.run(
                "\(cluster.programs)/psql", [cluster.url, "-qc", "DROP SCHEMA IF EXISTS reservations CASCADE"])
        }
        return figures
    }

    /// Returns a row for each version. `results` has the figures of all versions for each round.
    private func rows(_ strategy: String, _ situation: Situation, results: [[Figures]]) -> [ResultRow] {
        let options = context.options
        let rounds: [[Figures]] = options.clients.indices.map { version in results.map { $0[version] } }
        let speeds: [[Double]] = rounds.map { $0.map(\.speed) }
        return options.clients.enumerated().map { index, build in
            var row = ResultRow(
                workload: name, impl: "\(build.name), \(strategy), \(situation.title)", nodes: 1,
                workers: situation.buyers)
            row.unit = .hold
            row.rounds = options.rounds
            row.opsPerSecond = Spread(speeds[index])
            row.p99 = Spread(rounds[index].map(\.p99))?.median
            row.extra["failed_percent"] = rounds[index].reduce(0) { $0 + $1.failedPercent } / Double(options.rounds)
            row.extra["peak_mib"] = Spread(rounds[index].map(\.mebibytes))?.median
            for name in rounds[index][0].extra.keys {
                row.extra[name] = Spread(rounds[index].compactMap { $0.extra[name] })?.median
            }
            if situation.isCharted, index == 0 {
                row.point = .init(curve: strategy, axis: "processes", x: Double(situation.processes))
            }
            if index == 0, options.isComparison {
                row.set("ratio_to_against", to: Spread.ratio(of: speeds[0], to: speeds[1]))
            }
            return row
        }
    }
}
