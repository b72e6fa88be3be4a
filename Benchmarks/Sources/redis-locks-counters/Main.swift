import ArgumentParser
import BenchKit
import CCounters
import Dispatch
import Foundation
import LockParts
import RedisLocks
import TestSupport

/// `main` is synchronous because valgrind, which counts the instructions, crashes when an async `main` ends.
@main
struct Main {
    static func main() {
        let arguments = CommandLine.arguments
        if arguments.count == 4, arguments[1] == "--part", let repetitions = Int(arguments[3]) {
            Part.all.first { $0.name == arguments[2] }?.make()(repetitions)
            return
        }
        if arguments.count == 4, arguments[1] == "--locks", let repetitions = Int(arguments[3]) {
            Task.detached {
                do {
                    try await Instructions.takeLocks(at: arguments[2], repetitions: repetitions)
                    exit(0)
                } catch {
                    CountersCommand.exit(withError: error)
                }
            }
            while true { pause() }
        }
        Task {
            await CountersCommand.main()
            exit(0)
        }
        dispatchMain()
    }
}

struct CountersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "redis-locks-counters",
        abstract:
            "Counts allocations and system calls for each operation, and holds them against the repository's limits.")

    @Option(help: "The limits.")
    var thresholds: String?

    @Flag(help: "Writes what was counted as the new limits.")
    var update = false

    @Flag(help: "Counts the instructions of each part with valgrind instead.")
    var instructions = false

    func run() async throws {
        if instructions { return try Instructions.report() }
        guard counters_work() == 1 else {
            print("Nothing is counted on this system; Linux with glibc is needed.")
            return
        }
        var measured: [String: [String: Double]] = [:]
        for part in Part.all { measured[part.name] = Counted.part(part) }
        for (name, figures) in try await Self.exchanges() { measured[name] = figures }
        for (nodes, workers) in [(1, 1), (1, 64), (5, 1), (5, 64)] {
            measured["pair, \(nodes) node(s), \(workers) worker(s)"] = try await Self.holds(
                nodes: nodes, workers: workers
            ) { try await $0.acquire($1).release() }
        }
        for nodes in [1, 5] {
            measured["two names, \(nodes) node(s)"] = try await Self.holds(nodes: nodes) {
                try await $0.acquire([$1, "bench-counted:second"]).release()
            }
        }
        measured["renewal, 5 node(s)"] = try await Self.client(nodes: 5) { try await Counted.renewals(by: $0, at: $1) }
        measured["body"] = try await Self.holds { try await $0.withLock($1) { _ in } }
        measured["body, release pipelined"] = try await Self.holds {
            try await $0.withLock($1, release: .pipelined) { _ in }
        }
        measured[Instructions.lockName] = ["instructions": try Instructions.ofLock()]
        show(measured)
        try judge(measured)
    }

    private static func exchanges() async throws -> [(String, [String: Double])] {
        let server = try RedisTestServer()
        defer { server.cleanUp() }
        var result: [(String, [String: Double])] = []
        for exchange in Exchange.all {
            result.append((exchange.name, try await Counted.exchange(exchange, url: server.url)))
        }
        result.append(("task that waits", try await Counted.waitingTask(url: server.url)))
        return result
    }

    private static func holds(
        nodes: Int = 1, workers: Int = 1, _ hold: @escaping Counted.Hold
    ) async throws -> [String: Double] {
        try await client(nodes: nodes) { locks, _ in
            try await Counted.holds(3200, workers: workers, locks: locks, hold)
        }
    }

    /// - Parameter count: gets a client, and the first of its servers.
    private static func client(
        nodes: Int, _ count: (RedisLocks, RedisTestServer) async throws -> [String: Double]
    ) async throws -> [String: Double] {
        let servers = try (0..<nodes).map { _ in try RedisTestServer() }
        defer { for server in servers { server.cleanUp() } }
        let urls = servers.map(\.url)
        let locks = try RedisLocks(nodes == 1 ? .node(urls[0]) : .redlock(urls))
        _ = try await locks.initializeNodes(force: true)
        let result = try await count(locks, servers[0])
        await locks.shutdown()
        return result
    }

    private func show(_ measured: [String: [String: Double]]) {
        let columns = ["allocations", "bytes", "writes", "wakes", "reads", "polls", "sleeps", "instructions"]
        var table = TextTable(["for each"] + columns, leftColumns: 1)
        for (operation, figures) in measured.sorted(by: { $0.key < $1.key }) {
            table.add([operation] + columns.map { column in figures[column].map { $0.formatted(2) } ?? "" })
        }
        print(table.text)
    }

    private func judge(_ measured: [String: [String: Double]]) throws {
        guard let thresholds else { return }
        if update {
            let old = (try? Thresholds(file: thresholds)) ?? Thresholds()
            return try old.updated(to: measured).write(to: thresholds)
        }
        let excesses = try Thresholds(file: thresholds).excesses(in: measured)
        for excess in excesses { print("too much: \(excess)") }
        if !excesses.isEmpty { throw ExitCode.failure }
    }
}
