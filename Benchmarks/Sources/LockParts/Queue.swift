import RedisLocks

/// Tasks of one process that wait for one name.
public enum Queue {
    /// Starts `count` waiting tasks between `begin` and `end`, and then cancels them.
    ///
    /// It does so twice, so that the second pass reuses the buffers that the first has grown.
    public static func run(_ count: Int, url: String, begin: () -> Void, end: () -> Void) async throws {
        let locks = try RedisLocks(.node(url))
        let name = "bench-counted:queue"
        let key = try LockName(name)
        let lease = try await locks.acquire(name)
        for _ in 0..<2 {
            begin()
            let tasks = (0..<count).map { _ in Task.detached { _ = try? await locks.acquire(name) } }
            // Sleep instead of yielding: if a thread is delayed, the yields allocate as much memory as the tasks.
            while locks.engine.waiterCount < count { try await Task.sleep(for: .milliseconds(5)) }
            // This call returns only after the client has finished its work for the waiters.
            _ = await locks.engine.lease(of: key)
            end()
            for task in tasks { task.cancel() }
            for task in tasks { await task.value }
        }
        try await lease.release()
        await locks.shutdown()
    }
}
