import RedisLocks

/// Tasks of one process that wait for one name.
public enum Queue {
    /// So many begin to wait between `begin` and `end`. Then they are cancelled.
    ///
    /// Twice: what grows with the first crowd is there for the second.
    public static func run(_ count: Int, url: String, begin: () -> Void, end: () -> Void) async throws {
        let locks = try RedisLocks(.node(url))
        let name = "bench-counted:queue"
        let key = try LockName(name)
        let lease = try await locks.acquire(name)
        for _ in 0..<2 {
            begin()
            let tasks = (0..<count).map { _ in Task.detached { _ = try? await locks.acquire(name) } }
            // To yield takes memory, too: as much as the tasks, where one of their threads is held up.
            while locks.engine.waiterCount < count { try await Task.sleep(for: .milliseconds(5)) }
            // Behind all that the client has to do for them.
            _ = await locks.engine.lease(of: key)
            end()
            for task in tasks { task.cancel() }
            for task in tasks { await task.value }
        }
        try await lease.release()
        await locks.shutdown()
    }
}
