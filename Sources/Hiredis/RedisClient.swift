import Reactor

/// A ``RedisConnection`` for tasks: any number of them share it.
///
/// Pinned to its Reactor, so a task that runs there already calls without a thread change. Cancelling a task that waits
/// for a reply ends the wait at once; the command's place in the pipeline stays, and its late reply is dropped.
/// Must be closed by whoever made it.
package actor RedisClient {
    package nonisolated let reactor: Reactor
    private nonisolated let ownsReactor: Bool
    let connection: RedisConnection

    package nonisolated var unownedExecutor: UnownedSerialExecutor { reactor.asUnownedSerialExecutor() }

    /// - Parameter reactor: where to run; `nil` for a Reactor of its own, which ``close(timeout:)`` stops.
    /// - Throws: ``RedisError`` as ``RedisConnection/init(url:configuration:reactor:preamble:)`` does, and
    ///   `connectFailed` when the system has no descriptors left for a Reactor.
    package init(
        url: RedisURL,
        configuration: RedisConfiguration = RedisConfiguration(),
        preamble: RedisPreamble = .none,
        reactor: Reactor? = nil
    ) throws(RedisError) {
        try self.init(
            url: url, configuration: configuration, preamble: preamble, reactor: reactor, lookup: configuration.lookup)
    }

    init(
        url: RedisURL, configuration: RedisConfiguration, preamble: RedisPreamble, reactor: Reactor?,
        lookup: @escaping Resolver.Lookup
    ) throws(RedisError) {
        self.reactor = try Self.resolve(reactor)
        ownsReactor = reactor == nil
        do throws(RedisError) {
            connection = try RedisConnection(
                url: url, configuration: configuration, reactor: self.reactor, preamble: preamble,
                lookup: lookup)
        } catch {
            if reactor == nil { self.reactor.stop() }
            throw error
        }
    }

    private static func resolve(_ reactor: Reactor?) throws(RedisError) -> Reactor {
        if let reactor { return reactor }
        do throws(ReactorError) {
            return try Reactor()
        } catch {
            throw RedisError(.connectFailed, "The client cannot start its thread: \(error).")
        }
    }

    /// Sends one command and waits for its reply.
    ///
    /// - Returns: what the server replied, errors included.
    /// - Throws: ``RedisError`` when there was no reply; `cancelled` when the task was cancelled.
    package func command(_ command: RedisCommand, timeout: Duration) async throws(RedisError) -> RedisValue {
        try await perform { connection, completion in
            connection.submit(command, deadline: .now + timeout, completion: completion)
        }
    }

    /// Runs a script; see ``RedisConnection/evaluate(_:deadline:completion:)``.
    package func evaluate(
        _ script: RedisScript, keys: [String], arguments: [String], timeout: Duration
    ) async throws(RedisError) -> RedisValue {
        try await perform { connection, completion in
            connection.evaluate(
                RedisScriptCall(script, keys: keys, arguments: arguments), deadline: .now + timeout,
                completion: completion)
        }
    }

    /// Sends commands in a row, and waits for all their results, which come in the same order.
    ///
    /// If the task is cancelled, the commands that have no reply yet fail with `cancelled`.
    package func pipeline(_ commands: [RedisCommand], timeout: Duration) async -> [Result<RedisValue, RedisError>] {
        guard !Task.isCancelled else {
            return commands.map { .failure(RedisError(.cancelled, "\($0.name) was cancelled.")) }
        }
        let ticket = Ticket<[Result<RedisValue, RedisError>]>()
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { task in
                ticket.task = task
                ticket.requests = connection.submit(commands, deadline: .now + timeout) { ticket.answer($0) }
            }
        } onCancel: {
            cancel(ticket)
        }
    }

    private func perform(
        _ start: (RedisConnection, @escaping (Result<RedisValue, RedisError>) -> Void) -> RequestID
    ) async throws(RedisError) -> RedisValue {
        guard !Task.isCancelled else { throw RedisError(.cancelled, "The task was cancelled before it sent anything.") }
        let ticket = Ticket<Result<RedisValue, RedisError>>()
        let result = await withTaskCancellationHandler {
            await withUnsafeContinuation { task in
                ticket.task = task
                ticket.requests = [start(connection) { ticket.answer($0) }]
            }
        } onCancel: {
            cancel(ticket)
        }
        return try result.get()
    }

    /// No tombstone is needed: the ticket is filled in the same iteration in which the handler was installed, and this comes
    /// to the Reactor in a later one.
    private nonisolated func cancel(_ ticket: Ticket<some Sendable>) {
        reactor.execute {
            self.assumeIsolated { client in
                for id in ticket.requests { client.connection.cancel(id) }
            }
        }
    }

    /// A task that waits, and what it has submitted.
    ///
    /// Guard: read and written on the Reactor only.
    private final class Ticket<Answer: Sendable>: @unchecked Sendable {
        var task: UnsafeContinuation<Answer, Never>?
        var requests: [RequestID] = []

        func answer(_ answer: Answer) { task.take()?.resume(returning: answer) }
    }

    // MARK: Health

    package var health: RedisHealth { connection.health }

    /// How many times a connection was made ready.
    package var generation: UInt64 { connection.generation }

    /// See ``RedisConnection/replaceConnection(because:)``.
    package func replaceConnection(because reason: RedisError) { connection.replaceConnection(because: reason) }

    // MARK: Closing

    /// Takes no more commands, waits for those under way, at most for `timeout`, and closes.
    ///
    /// Stops the Reactor if the client made it; must not be awaited by a task that runs on that Reactor.
    package nonisolated func close(timeout: Duration) async {
        await drain(timeout: timeout)
        if ownsReactor { await reactor.stopAndWait() }
    }

    private func drain(timeout: Duration) async {
        await withCheckedContinuation { continuation in
            connection.close(deadline: .now + timeout) { continuation.resume() }
        }
    }
}
