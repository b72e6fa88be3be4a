import RedisLocks

/// Additional tasks of a worker. They lock other names at the same moment as the worker, so that requests are batched.
///
/// One of them detaches and resumes its lease. All workers share these names, and the history records their leases, so
/// exclusion and the order of tokens are checked for them too.
struct Companions {
    private static let tasks: Int = 6
    private static let names: Int = 24

    let client: Client
    /// Distinguishes the tasks of one worker in the history.
    var label: String = ""

    func accompany(on locks: RedisLocks, _ work: () async throws -> Void) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for task in 0..<Self.tasks {
                group.addTask { try await hold(on: locks, as: "\(client.name)\(label)-companion-\(task)") }
            }
            group.addTask {
                try await Handover(client: client, holder: "\(client.name)\(label)-handover").run(on: locks)
            }
            try await work()
        }
    }

    private func hold(on locks: RedisLocks, as holder: String) async throws {
        let names = ["companion:\(Int.random(in: 0..<Self.names))"]
        do {
            _ = try await client.recorder.withLease(client: holder, names: names) {
                try await locks.acquire(names, wait: .upTo(.zero))
            } body: { _, _ in
                await Task.yield()
            }
        } catch let error as LockError where error.code != .misconfigured {
            // The history has recorded the error.
        }
    }
}
