import Foundation
import TestSupport

/// The total time for which PostgreSQL connections were in use, and the part of it that they waited for a lock.
struct DatabaseTime: Sendable, Equatable, Codable {
    var microseconds: Double
    var waiting: Double
}

extension DatabaseTime {
    /// Parses `psql`'s output: one line per sample, with the numbers of busy and of waiting connections. Returns `nil`
    /// if there is no sample.
    init?(looks: String, seconds: Double) {
        let counts = looks.split(separator: "\n").map { $0.split(separator: "|").compactMap { Double($0) } }
            .filter { $0.count == 2 }
        guard !counts.isEmpty else { return nil }
        let each = seconds * 1e6 / Double(counts.count)
        microseconds = counts.reduce(0) { $0 + $1[0] } * each
        waiting = counts.reduce(0) { $0 + $1[1] } * each
    }
}

/// Samples PostgreSQL's connections twenty times a second, over a separate connection.
///
/// The mean number of busy connections times the duration estimates their total busy time. After one second, the
/// sampling error is a few percent. The server's own sum (`pg_stat_database.active_time`) is up to ten seconds late,
/// and does not show lock waits.
struct DatabaseWatch {
    private let psql = Process()
    private let output = Pipe()

    /// `extend` is excluded because it is a wait for a table's file to grow, not for another transaction.
    private static let question = """
        SELECT count(*) FILTER (WHERE state <> 'idle'),
            count(*) FILTER (WHERE wait_event_type = 'Lock' AND wait_event <> 'extend')
        FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() \\watch 0.05

        """

    init(_ cluster: PostgreSQLTestCluster) throws {
        let input = Pipe()
        psql.executableURL = URL(fileURLWithPath: "\(cluster.programs)/psql")
        psql.arguments = ["-XAtq", cluster.url]
        psql.standardInput = input
        psql.standardOutput = output
        try psql.run()
        try input.fileHandleForWriting.write(contentsOf: Data(Self.question.utf8))
        try input.fileHandleForWriting.close()
        // Wait for the first sample and discard it, so that psql's startup is not part of the measurement.
        _ = output.fileHandleForReading.availableData
    }

    /// Stops sampling. `seconds` is the time since sampling began.
    func end(after seconds: Double) -> DatabaseTime? {
        // This process's threads block the gentler signals, and its children inherit that mask.
        kill(psql.processIdentifier, SIGKILL)
        // A pipe holds many minutes of samples, so it is enough to read it now.
        let looks = output.fileHandleForReading.readDataToEndOfFile()
        psql.waitUntilExit()
        return DatabaseTime(looks: String(decoding: looks, as: UTF8.self), seconds: seconds)
    }
}
