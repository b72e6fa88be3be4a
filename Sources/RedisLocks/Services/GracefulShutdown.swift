import ServiceLifecycle

/// Runs `operation`, and cancels it at a graceful shutdown.
///
/// `cancelWhenGracefulShutdown` does the same through an unstructured task, for which the test bed's clock would not wait.
package func cancellingAtGracefulShutdown<Value: Sendable>(_ operation: @escaping @Sendable () async throws -> Value)
    async throws -> Value
{
    let (shutdown, begin) = AsyncStream<Never>.makeStream()
    return try await withThrowingTaskGroup(of: Value?.self) { group in
        group.addTask { try await operation() }
        group.addTask {
            await withGracefulShutdownHandler {
                for await _ in shutdown {}
            } onGracefulShutdown: {
                begin.finish()
            }
            return nil
        }
        while let ended = try await group.next() {
            group.cancelAll()
            if let value = ended { return value }
        }
        preconditionFailure("An operation has ended without a result.")
    }
}
