import HistoryChecking
import TestSupport

/// Runs processes of a release and of this build that contend for the same names, and checks their history.
struct MixedFleet {
    /// The release's `lock-worker`.
    let released: String
    let kind: FleetServers.Kind
    let workload: FleetWorkload

    /// How many combinations run at once. They mostly wait for quarantines and pauses.
    private static let width = 4

    /// Runs every combination, and returns whether all passed.
    static func run(_ arguments: Arguments) async throws -> Bool {
        let fleets = all(released: try arguments.string("released"))
        let failed = await withTaskGroup(of: Bool.self) { group in
            var verdicts: [Bool] = []
            for (index, fleet) in fleets.enumerated() {
                if index >= width, let verdict = await group.next() { verdicts.append(verdict) }
                group.addTask { await fleet.passes() }
            }
            for await verdict in group { verdicts.append(verdict) }
            return verdicts.count { !$0 }
        }
        print("\(fleets.count - failed) passed, \(failed) failed")
        return failed == 0
    }

    private func passes() async -> Bool {
        let problems = await problems()
        let verdict = problems.isEmpty ? "ok" : (["FAILED"] + problems.prefix(5)).joined(separator: "\n  ")
        print("\(kind), \(workload.rawValue): \(verdict)")
        return problems.isEmpty
    }

    private static func all(released: String) -> [MixedFleet] {
        // The slowest come first, so that none runs alone at the end.
        var plans: [(FleetServers.Kind, [FleetWorkload])] = [(.failover, [.prefixed, .batches, .shared])]
        plans += [1, 3].map { (.nodes($0, isGuarded: true), [.prefixed]) }
        for count in [1, 3] {
            // Skip the queued modes here. They use the plain lock's restart guard, and its quarantines are slow.
            plans.append((.nodes(count, isGuarded: true), [.oneName, .handOff, .sets]))
        }
        plans += [1, 3].map { (.nodes($0, isGuarded: false), FleetWorkload.allCases.filter { $0 != .prefixed }) }
        plans += [true, false].map { (.newTerm(isRecordedByRelease: $0), [.oneName]) }
        return plans.flatMap { kind, workloads in
            workloads.map { MixedFleet(released: released, kind: kind, workload: $0) }
        }
    }

    private func problems() async -> [String] {
        do {
            return try await FleetServers.with(kind) { servers in
                try await RedisTestServer.with { store in
                    try await withTemporaryDirectory { folder in try await run(servers, store, folder) }
                }
            }
        } catch {
            return ["\(error)"]
        }
    }

    private func run(_ servers: FleetServers, _ store: RedisTestServer, _ folder: String) async throws -> [String] {
        let workers = try start(servers, store, folder)
        defer { for worker in workers { worker.process.close() } }
        try await waitForTurns(of: workers)
        if let fault = servers.fault {
            try await fault()
            try await waitForTurns(of: workers)
        }
        try LineFile("\(folder)/stop").append("")
        for worker in workers where try await worker.process.waitForExit() != 0 {
            throw TestSupportError("A worker failed: \(worker.process.output)")
        }
        var problems = try violations(in: history(of: workers)).map { "\($0)" }
        let increments = try workers.flatMap { try $0.numbers(after: "wrote") }.count
        let counter = Int(try store.command("GET", "value")) ?? 0
        if counter != increments { problems.append("The counter is \(counter) after \(increments) increments.") }
        let runs = try workers.flatMap { try $0.numbers(after: "ran") }
        if Set(runs).count != runs.count { problems.append("An occurrence of the job has run twice.") }
        return problems
    }

    private func violations(in history: LockHistory) -> [Violation] {
        guard workload == .prefixed else { return history.check(inside: true) }
        // The versions share the lock under different names, and each has its own tokens.
        var history = history
        for index in history.operations.indices { history.operations[index].names = ["b"] }
        return LeaseOverlapChecker().check(history)
    }

    private func history(of workers: [Worker]) throws -> LockHistory {
        var history = try LockHistory(lines: workers.flatMap { try readText($0.history).split(separator: "\n") })
        let readers = workers.filter(\.isReader).map(\.name)
        for index in history.operations.indices where readers.contains(history.operations[index].client) {
            history.operations[index].share = LockShare(1, of: Int64(readers.count))
        }
        return history
    }

    private func start(_ servers: FleetServers, _ store: RedisTestServer, _ folder: String) throws -> [Worker] {
        var workers: [Worker] = []
        for isReleased in [true, false] {
            for (index, role) in workload.roles(isReleased: isReleased).enumerated() {
                let name = "\(isReleased ? "released" : "current")-\(workers.count)"
                let history = "\(folder)/\(name).history"
                let stats = "\(folder)/\(name).stats"
                var arguments = ["contend", "--client", name, "--first-id", "\(workers.count * 100_000_000)"]
                arguments += ["--history", history, "--stats", stats, "--stop", "\(folder)/stop", "--store", store.url]
                arguments += ["--mode", role.mode, "--tasks", "\(workload.tasks)", "--wait", "5000"]
                arguments += servers.arguments + role.names.flatMap { ["--name", $0] }
                if case .newTerm(isReleased) = kind, index == 0 { arguments.append("--initialize") }
                if workload == .prefixed, !isReleased { arguments += ["--key-prefix", FleetWorkload.keyPrefix] }
                // Create the file now, because it may be read before the worker has started.
                _ = try LineFile(stats)
                let program = isReleased ? released : try SupervisedProcess.sibling("lock-worker")
                workers.append(
                    Worker(
                        process: try SupervisedProcess(program, arguments), name: name, isReleased: isReleased,
                        isReader: role.mode == "reader", history: history, stats: stats))
            }
        }
        return workers
    }

    /// Waits until the lock has alternated between the versions often enough, and every process has held it and has
    /// exercised its workload's feature.
    private func waitForTurns(of workers: [Worker]) async throws {
        let before = try workers.map { try $0.tokens.count }
        try await waitUntil("the versions have taken turns") {
            var holders: [(token: Int64, isReleased: Bool)] = []
            var haveAllHeld = true
            for (worker, count) in zip(workers, before) {
                if try await worker.process.waitForExit(within: .milliseconds(20)) != nil {
                    throw TestSupportError("A worker ended: \(worker.process.output)")
                }
                let tokens = try worker.tokens.dropFirst(count)
                let lacksHandOff = try workload == .handOff && worker.numbers(after: "handed-off").isEmpty
                // Each version has one reader, so the other holder is of the other version.
                let hasNotShared = try worker.isReader && !worker.numbers(after: "holders").contains(2)
                if tokens.isEmpty || lacksHandOff || hasNotShared { haveAllHeld = false }
                holders += tokens.map { ($0, worker.isReleased) }
            }
            holders.sort { $0.token < $1.token }
            let changes = zip(holders, holders.dropFirst()).count { $0.isReleased != $1.isReleased }
            return haveAllHeld && changes >= workload.changes
        }
    }

    private struct Worker {
        let process: SupervisedProcess
        let name: String
        let isReleased: Bool
        let isReader: Bool
        let history: String
        let stats: String

        var tokens: [Int64] {
            get throws { try numbers(after: isReader ? "read" : "wrote") }
        }

        func numbers(after word: String) throws -> [Int64] {
            try readText(stats).split(separator: "\n").filter { $0.hasPrefix("\(word) ") }
                .compactMap { Int64($0.dropFirst(word.count + 1)) }
        }
    }
}
