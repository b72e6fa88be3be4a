import ArgumentParser
import BenchKit
import Foundation
import LockParts
import RedisLocks
import TestSupport

/// Instructions as valgrind counts them, which hardly depends on what else the machine does.
enum Instructions {
    static let lockName: String = "withLock, 1 node(s), 64 worker(s)"
    private static let workers: Int = 64

    static func report() throws {
        var table = TextTable(["for each", "instructions"], leftColumns: 1)
        for part in Part.all {
            table.add([part.name, try each(["--part", part.name], few: 100, many: 1100).short])
        }
        table.add([lockName, try ofLock().short])
        print(table.text)
    }

    /// Returns the instructions of all of the client's threads for one acquire and release.
    static func ofLock() throws -> Double {
        let server = try RedisTestServer()
        defer { server.cleanUp() }
        return (try each(["--locks", server.url], few: 10, many: 110) / Double(workers)).rounded()
    }

    /// The work that ``ofLock()`` counts. It runs in a child process.
    static func takeLocks(at url: String, repetitions: Int) async throws {
        var configuration = RedisLocks.Configuration()
        // Under valgrind, everything takes fifty times as long.
        configuration.ttl = .seconds(60)
        configuration.nodeTimeout = .seconds(15)
        configuration.connectTimeout = .seconds(30)
        try await RedisLocks.with(.node(url), configuration: configuration) { locks in
            let names = (0..<workers).map { "bench-counted:\($0)" }
            try await Counted.run(repetitions, names: names, locks: locks) { try await $0.withLock($1) { _ in } }
        }
    }

    /// Subtracts a short run from a long one, which cancels the startup cost.
    private static func each(_ arguments: [String], few: Int, many: Int) throws -> Double {
        try (count(arguments + ["\(many)"]) - count(arguments + ["\(few)"])) / Double(many - few)
    }

    private static func count(_ arguments: [String]) throws -> Double {
        let process = Process()
        let output = Pipe()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments =
            [
                "valgrind", "--tool=callgrind", "--fair-sched=try", "--callgrind-out-file=/dev/null",
                CommandLine.arguments[0],
            ]
            + arguments
        process.standardError = output
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        let line = text.split(separator: "\n").first { $0.contains("Collected :") }
        guard process.terminationStatus == 0, let line,
            let number = line.split(separator: " ").last.flatMap({ Double($0) })
        else { throw BenchmarkError("valgrind ended with status \(process.terminationStatus):\n\(text)") }
        return number
    }
}
