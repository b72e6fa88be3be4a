import RedisLocks
import TestSupport

/// The faults that are injected into a topology, one at a time.
protocol TopologyFaults {
    var url: String { get }

    /// Injects one fault, repairs it, and returns its name.
    mutating func strike(_ workers: [SupervisedProcess]) async throws -> String

    /// The faults that a run needs to be meaningful. The run continues until each has occurred.
    var required: Set<String> { get }

    /// Returns the problems that are specific to this topology.
    func problems(in report: TopologyReport) -> [String]
}

/// Many processes contend for a few names while masters are replaced or slots move; then their leases are checked.
struct TopologyTorture {
    private let seconds: Int
    private let processes: Int
    private let seed: UInt64
    private let isGuarded: Bool

    /// Long enough that a paused holder still has its lease when the Sentinels have promoted another master.
    private static let ttl: Duration = .seconds(3)
    static let names =
        (1...6).map { "name-\($0)" } + ["hall", "stage", "foyer"].flatMap { ["{\($0)}:1", "{\($0)}:2"] }

    init(_ arguments: Arguments) throws {
        seconds = try arguments.number("seconds", default: 60)
        processes = try arguments.number("processes", default: 6)
        seed = try arguments.seed()
        isGuarded = !arguments.isSet(Client.unguarded)
        guard seconds > 0, processes > 1 else {
            throw TestSupportError("--seconds needs at least 1, and --processes at least 2.")
        }
    }

    /// Returns whether the run passed.
    func failovers() async throws -> Bool {
        print("a master, 2 replicas, 3 Sentinels, \(processes) processes, seed \(seed)")
        return try await RedisTestGroup.with(Failovers.options) { group in
            let faults = Failovers(group, seed: seed)
            try await initialize(faults.url)
            return try await run(faults)
        }
    }

    /// Returns whether the run passed.
    func slotMoves() async throws -> Bool {
        print("a Cluster of 3 masters with 2 replicas each, \(processes) processes, seed \(seed)")
        return try await RedisTestCluster.with(.init(replicas: 2)) { cluster in
            // Initialize first, because a server that has a token stream does not count as new.
            try await initialize(cluster.url)
            return try await run(SlotMoves(cluster, seed: seed))
        }
    }

    private func initialize(_ url: String) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.connectTimeout = .seconds(20)
        try await RedisLocks.with(.node(url), configuration: configuration) { locks in
            for node in try await locks.initializeNodes() where node.outcome != .initialized {
                throw TestSupportError("\(node)")
            }
        }
    }

    private func run(_ faults: some TopologyFaults) async throws -> Bool {
        var faults = faults
        return try await withTemporaryDirectory { folder in
            let workers = try (0..<processes).map { try start($0, faults.url, folder) }
            defer { for worker in workers { worker.close() } }
            let began = ContinuousClock.now
            var counts: [String: Int] = [:]
            try await awaitGrants(to: workers, folder)
            while began.duration(to: .now) < .seconds(seconds) || !faults.required.isSubset(of: counts.keys) {
                counts[try await faults.strike(workers), default: 0] += 1
                try await awaitGrants(to: workers, folder)
            }
            let lasted = began.duration(to: .now)
            _ = try LineFile("\(folder)/stop")
            for worker in workers where try await worker.waitForExit() != 0 {
                throw TestSupportError("A worker failed: \(worker.output)")
            }
            let report = try TopologyReport(folder: folder, workers: processes)
            let problems = report.history.check(inside: true).map { "\($0)" } + faults.problems(in: report)
            print("\(lasted.components.seconds) s: \(report.summary(faults: counts))")
            for problem in problems.prefix(20) { print("  \(problem)") }
            print(problems.isEmpty ? "violations 0" : "VIOLATED \(problems.count) times")
            return problems.isEmpty
        }
    }

    /// Waits until every process has recovered from the last fault, so that the next fault hits active leases.
    private func awaitGrants(to workers: [SupervisedProcess], _ folder: String) async throws {
        let grants = { (index: Int) in (try? readText("\(folder)/grants-\(index)"))?.utf8.count ?? 0 }
        for (index, before) in workers.indices.map(grants).enumerated() {
            do {
                try await waitUntil("worker \(index) is granted a lock again") { grants(index) > before }
            } catch {
                let last = (try? readText("\(folder)/failures-\(index)"))?.split(separator: "\n").last
                throw TestSupportError("\(error) Its last error: \(last ?? "none"). \(workers[index].output)")
            }
        }
    }

    private func start(_ index: Int, _ url: String, _ folder: String) throws -> SupervisedProcess {
        var arguments = ["hold", "--node", url, "--client", "worker-\(index)", "--until", "\(folder)/stop"]
        for name in Self.names { arguments += ["--name", name] }
        for file in ["history", "grants", "failures"] { arguments += ["--\(file)", "\(folder)/\(file)-\(index)"] }
        let ttl = "\(Int(Self.ttl / .milliseconds(1)))"
        arguments += ["--first-id", "\(index * 100_000_000)", "--ttl", ttl, "--maximum-ttl", ttl, "--wait", "300"]
        if !isGuarded { arguments.append("--\(Client.unguarded)") }
        return try SupervisedProcess(SupervisedProcess.sibling("lock-worker"), arguments)
    }
}
