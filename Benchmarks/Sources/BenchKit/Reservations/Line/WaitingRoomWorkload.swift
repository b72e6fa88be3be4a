import Foundation
import RedisLocks
import TestSupport

/// Measures how long it takes until all buyers in a waiting line know their decision, and what each waiter costs.
///
/// Two processes of the example service share one SQLite file. All buyers wait at the first, and the second decides.
/// The second starts only after all buyers have joined, so that the line moves at full speed.
struct WaitingRoomWorkload: Sendable {
    static let name = "waiting-line"
    static let workload = Workload(
        name: name, title: "Waiting line: many who listen to live events", nodes: 1, isDefault: false
    ) { try await WaitingRoomWorkload(waiters: $0.options.isQuick ? 200 : 2_000).run($0) }

    let waiters: Int
    private static let item = "drop-queued"

    private struct Result: Sendable {
        var decisions: [EventCrowd.Decision] = []
        var complaints: Set<String> = []
        var standings = 0
        var seconds = 0.0
        var bytesPerWaiter: Double?
    }

    func run(_ context: Context) async throws -> Outcome {
        guard let program = context.options.service else {
            context.progress.note(
                "\(Self.name) needs the example service, which `scripts/bench --only waiting-line` builds; left out.")
            return Outcome()
        }
        guard context.servers.isPrivate, let redis = context.servers(1, for: Self.name)?.endpoints[0].url else {
            context.progress.note(
                "\(Self.name) needs a server of our own: the service's keys have names of its own; left out.")
            return Outcome()
        }
        let locks = try RedisLocks(.node(redis))
        try await locks.connect()
        _ = try await locks.initializeNodes(force: true)
        await locks.shutdown()
        context.progress.step(Self.name, "\(waiters) waiters")
        let count = waiters
        let result = try await onThread { try Self.measure(program, redis, count) }
        return Outcome(rows: [row(result)])
    }

    private static func measure(_ program: String, _ redis: String, _ count: Int) throws -> Result {
        let folder = try OwnFolder("line")
        defer { folder.remove() }
        let token = EventCrowd.makeToken()
        let common = ["--store", "sqlite:\(folder.path)/line.sqlite", "--node", redis, "--admin-token", token]
        let door = try ServiceProgram(program, common + ["--no-line-owner", "--strategy", "atomic"])
        defer { door.end() }
        try door.addUnits(count, of: item, token: token)
        let before = door.residentBytes
        var result = Result()
        let crowd = EventCrowd(port: door.port, item: item)
        try crowd.connect(count)
        try crowd.lineUp(within: .seconds(120))
        try crowd.listen(within: .seconds(60))
        if let before, let now = door.residentBytes { result.bytesPerWaiter = Double(now - before) / Double(count) }
        let start = ContinuousClock.now
        let owner = try ServiceProgram(program, common)
        defer { owner.end() }
        try crowd.hear(within: .seconds(120))
        result.seconds = (ContinuousClock.now - start) / .seconds(1)
        (result.decisions, result.complaints) = (crowd.decisions, crowd.complaints)
        result.standings = crowd.standings
        return result
    }

    private func row(_ result: Result) -> ResultRow {
        var tally = Tally()
        for decision in result.decisions { tally.succeeded(after: decision.lag) }
        tally.sample.seconds = result.seconds
        var faults = Faults()
        // Waiters that never got their decision count as lost.
        faults.lost = waiters - result.decisions.count
        faults.duplicates = result.decisions.count - Set(result.decisions.map(\.id)).count
        faults.oversold = max(0, result.decisions.count - waiters)
        faults.findings = result.complaints.sorted().prefix(3).map { String($0) }
        var row = ResultRow.of(
            [tally], in: Self.name, impl: "sqlite queued, \(waiters) listeners", workers: waiters, faults: faults)
        // The time includes the owner's startup, so a throughput would be meaningless.
        row.opsPerSecond = nil
        row.clientMicrosecondsPerOp = nil
        row.extra["fan_out_lag_p99_ms"] = row.p99.map { $0 / 1000 }
        row.extra["bytes_per_waiter"] = result.bytesPerWaiter
        row.extra["standings_told"] = Double(result.standings)
        return row
    }
}

/// A process of the example service on a free port. It ends when this process does.
final class ServiceProgram: Sendable {
    let port: UInt16
    private let supervisor: ProcessSupervisor

    /// Blocks until the service listens.
    init(_ program: String, _ arguments: [String]) throws {
        supervisor = try ProcessSupervisor(folder: try makeTemporaryDirectory("service"))
        do {
            let common = ["serve", "--demo", "--port", "0", "--log-level", "warning", "--rate", "100000"]
            try supervisor.start(program, common + arguments)
            port = try Self.awaitPort(supervisor)
        } catch {
            supervisor.close()
            throw error
        }
    }

    private static func awaitPort(_ supervisor: ProcessSupervisor) throws -> UInt16 {
        let limit = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < limit {
            let status = try supervisor.waitForExit(within: .milliseconds(20))
            let log = (try? String(contentsOfFile: "\(supervisor.folder)/log", encoding: .utf8)) ?? ""
            if let status { throw BenchmarkError("The example service ended with status \(status): \(log)") }
            guard let line = log.split(separator: "\n").first(where: { $0.contains("Listening on ") }) else { continue }
            if let port = line.split(separator: ":").last.flatMap({ UInt16($0) }) { return port }
        }
        throw BenchmarkError("The example service does not listen.")
    }

    func end() { supervisor.close() }

    /// The process's resident memory, or `nil` if the system does not report it.
    var residentBytes: Int? {
        let status = try? String(contentsOfFile: "/proc/\(supervisor.child)/status", encoding: .utf8)
        let line = status?.split(separator: "\n").first { $0.hasPrefix("VmRSS:") }
        return line?.split(separator: " ").compactMap { Int($0) }.first.map { $0 * 1024 }
    }

    /// Adds stock through the operator's API.
    func addUnits(_ count: Int, of item: String, token: String) throws {
        let connection = try LoopbackConnection(port)
        defer { connection.close() }
        try connection.send(
            "POST", "/v1/admin/items/\(item)/stock", token: token, key: "stock",
            body: #"{"delta":\#(count),"reason":"benchmark"}"#)
        var answer = HTTPReader()
        while !answer.isComplete, !answer.isBroken {
            guard let bytes = connection.read() else { throw BenchmarkError("The example service has hung up.") }
            answer.feed(bytes)
        }
        guard answer.status == 200 else {
            throw BenchmarkError("The example service adds no units: \(String(decoding: answer.body, as: UTF8.self))")
        }
    }
}
