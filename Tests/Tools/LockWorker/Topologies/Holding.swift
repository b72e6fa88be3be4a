import HistoryChecking
import RedisLocks
import TestSupport

/// Repeatedly locks one or several names, and holds them briefly or past a renewal, until the stop file exists.
struct Holding: Sendable {
    private let client: Client
    private let stopFile: String
    /// Gets an empty line for each grant, so that the file's size shows progress.
    private let grants: LineFile
    /// The code of each error, and the reason for each loss of a lease.
    private let failures: LineFile

    private static let tasks = 2

    init(_ arguments: Arguments) throws {
        client = try Client(arguments)
        stopFile = try arguments.string("until")
        grants = try LineFile(arguments.string("grants"))
        failures = try LineFile(arguments.string("failures"))
    }

    func run() async throws {
        try await RedisLocks.with(client.nodes, configuration: client.configuration) { locks in
            try await withThrowingDiscardingTaskGroup { group in
                for task in 0..<Self.tasks {
                    group.addTask {
                        let companions = Companions(client: client, label: "-\(task)")
                        while access(stopFile, F_OK) != 0 {
                            try await companions.accompany(on: locks) {
                                try await attempt(locks, as: "\(client.name)-\(task)")
                            }
                        }
                    }
                }
            }
        }
    }

    private func attempt(_ locks: RedisLocks, as holder: String) async throws {
        let names = Array(client.names.shuffled().prefix(Int.random(in: 0..<3) == 0 ? .random(in: 2...3) : 1))
        let hold = Int.random(in: 0..<20) == 0 ? Int.random(in: 200...2000) : .random(in: 0...20)
        do {
            _ = try await client.recorder.withLease(client: holder, names: names) {
                try await locks.acquire(names, wait: client.wait)
            } body: { lease, _ in
                grants.append("")
                try await Task.sleep(for: .milliseconds(hold))  // sleep: the work that a lock protects
                try lease.checkValid()
            }
        } catch let error as LockError where error.code.isRetryable || error.code.leaseLossReason != nil {
            failures.append(error.code.leaseLossReason?.rawValue ?? "\(error.code)")
        }
    }
}
