import HistoryChecking
import RedisLocks
import TestSupport

/// Processes of the released commit and of this build contend for the same names; then what they did is checked.
struct MixedFleet {
    enum Workload: String, CaseIterable {
        case oneName = "one name"
        case handOff = "hand-off"
        case sets = "sets of names"
        case modes = "every mode in turn"

        var tasks: Int { self == .handOff ? 4 : 1 }

        /// How often the lock must go from one version to the other: before a node's restart, and again after it.
        var changes: Int { self == .modes ? 40 * NamedMode.allCases.count : 40 }

        /// What the first and the second process of a version lock. All have "b"; the sets differ in their other names.
        func names(isReleased: Bool) -> [[String]] {
            // With one ticket at a time all holders conflict, and the queue empties for those who cannot join it.
            if self == .modes, !isReleased { return [["b"]] }
            guard self == .sets else { return [["b"], ["b"]] }
            return isReleased ? [["a", "b"], ["b"]] : [["b", "c"], ["a", "b", "c"]]
        }
    }

    let released: String
    let nodes: Int
    let isGuarded: Bool
    let workload: Workload

    private static let maximumTTL: Duration = .seconds(2)

    /// Runs every combination, and returns whether all went as promised.
    static func run(_ arguments: Arguments) async throws -> Bool {
        let released = try arguments.string("released")
        var (passed, failed) = (0, 0)
        for nodes in [1, 3] {
            for isGuarded in [false, true] {
                // Tickets run the plain lock's restart guard, whose quarantines take most of the time here.
                for workload in Workload.allCases where workload != .modes || !isGuarded {
                    let fleet = MixedFleet(released: released, nodes: nodes, isGuarded: isGuarded, workload: workload)
                    let problems = await fleet.problems()
                    print(
                        "\(nodes) node(s), restart guard \(isGuarded ? "on" : "off"), \(workload.rawValue):",
                        terminator: " ")
                    print(problems.isEmpty ? "ok" : (["FAILED"] + problems.prefix(5)).joined(separator: "\n  "))
                    if problems.isEmpty { passed += 1 } else { failed += 1 }
                }
            }
        }
        print("\(passed) passed, \(failed) failed")
        return failed == 0
    }

    private func problems() async -> [String] {
        do {
            return try await RedisTestQuorum.with(.init(count: nodes)) { quorum in
                try await RedisTestServer.with { store in
                    try await withTemporaryDirectory { folder in try await run(quorum, store, folder) }
                }
            }
        } catch {
            return ["\(error)"]
        }
    }

    private func run(_ quorum: RedisTestQuorum, _ store: RedisTestServer, _ folder: String) async throws -> [String] {
        let workers = try start(quorum, store, folder)
        defer { for worker in workers { worker.process.close() } }
        try await waitForTurns(of: workers)
        if isGuarded {
            try await restartNode(of: quorum)
            try await waitForTurns(of: workers)
        }
        try LineFile("\(folder)/stop").append("")
        for worker in workers where try await worker.process.waitForExit() != 0 {
            throw TestSupportError("A worker failed: \(worker.process.output)")
        }
        let history = try LockHistory(lines: workers.flatMap { try readText($0.history).split(separator: "\n") })
        var problems = history.check(inside: true).map { "\($0)" }
        let increments = try workers.flatMap { try $0.numbers(after: "wrote") }.count
        let counter = Int(try store.command("GET", "value")) ?? 0
        if counter != increments { problems.append("The counter is \(counter) after \(increments) increments.") }
        return problems
    }

    /// The servers are new: under the restart guard they begin in quarantine, too.
    private func start(_ quorum: RedisTestQuorum, _ store: RedisTestServer, _ folder: String) throws -> [Worker] {
        var workers: [Worker] = []
        for isReleased in [true, false] {
            for names in workload.names(isReleased: isReleased) {
                let client = "\(isReleased ? "released" : "current")-\(workers.count)"
                let (history, stats) = ("\(folder)/\(client).history", "\(folder)/\(client).stats")
                let command = workload == .modes && !isReleased ? "modes" : "contend"
                var arguments = [command, "--client", client, "--first-id", "\(workers.count * 100_000_000)"]
                arguments += ["--history", history, "--stats", stats, "--stop", "\(folder)/stop", "--store", store.url]
                arguments += ["--tasks", "\(workload.tasks)", "--wait", "5000"]
                arguments += ["--maximum-ttl", "\(Self.maximumTTL.milliseconds)"]
                arguments += quorum.urls.flatMap { ["--node", $0] } + names.flatMap { ["--name", $0] }
                if isGuarded { arguments.append("--restart-guard") }
                // It is read before the worker has begun.
                _ = try LineFile(stats)
                let program = isReleased ? released : try SupervisedProcess.sibling("lock-worker")
                let process = try SupervisedProcess(program, arguments)
                workers.append(Worker(process: process, isReleased: isReleased, history: history, stats: stats))
            }
        }
        return workers
    }

    /// Until the versions have taken turns from now on, every process has held the lock, and has passed it on if it can.
    private func waitForTurns(of workers: [Worker]) async throws {
        let before = try workers.map { try $0.numbers(after: "wrote").count }
        try await waitUntil("the versions have taken turns", within: .seconds(60)) {
            var holders: [(token: Int64, isReleased: Bool)] = []
            var haveAllHeld = true
            for (worker, count) in zip(workers, before) {
                if try await worker.process.waitForExit(within: .milliseconds(20)) != nil {
                    throw TestSupportError("A worker ended: \(worker.process.output)")
                }
                let tokens = try worker.numbers(after: "wrote").dropFirst(count)
                let lacksHandOff = try workload == .handOff && worker.numbers(after: "handed-off").isEmpty
                if tokens.isEmpty || lacksHandOff { haveAllHeld = false }
                holders += tokens.map { ($0, worker.isReleased) }
            }
            holders.sort { $0.token < $1.token }
            let changes = zip(holders, holders.dropFirst()).count { $0.isReleased != $1.isReleased }
            return haveAllHeld && changes >= workload.changes
        }
    }

    /// Both versions must keep to its quarantine, whichever of them notices the restart.
    private func restartNode(of quorum: RedisTestQuorum) async throws {
        let start = ContinuousClock.now
        try await quorum.restartEmpty([0])
        // A node keeps tokens from its first vote on.
        try await waitUntil("the restarted node votes", within: .seconds(60)) {
            try quorum.servers[0].command("EXISTS", "{redis-locks:tokens}:fence", "{redis-locks:lanes}:fence") != "0"
        }
        let quarantine = start.duration(to: .now)
        guard quarantine > Self.maximumTTL else {
            throw TestSupportError(
                "The restarted node voted after \(quarantine), while its leases could still be held.")
        }
    }

    private struct Worker {
        let process: SupervisedProcess
        let isReleased: Bool
        let history: String
        let stats: String

        func numbers(after word: String) throws -> [Int64] {
            try readText(stats).split(separator: "\n").filter { $0.hasPrefix("\(word) ") }
                .compactMap { Int64($0.dropFirst(word.count + 1)) }
        }
    }
}
