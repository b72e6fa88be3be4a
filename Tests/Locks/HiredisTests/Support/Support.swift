import Dispatch
import Reactor
import Synchronization
import TestSupport
import Testing

@testable import Hiredis

extension RedisClient {
    /// Runs `body` on the reactor with the underlying connection.
    func withConnection<Value: Sendable>(_ body: @Sendable (RedisConnection) -> Value) -> Value {
        body(connection)
    }

    func command(_ arguments: String...) async throws -> RedisValue {
        try await run(RedisCommand(arguments: arguments.map { Array($0.utf8) }))
    }

    func run(_ command: RedisCommand) async throws -> RedisValue {
        try await self.command(command, timeout: .seconds(100))
    }

    /// Runs a command and returns its error, or nil if it succeeds.
    func failure(of arguments: String..., timeout: Duration = .seconds(100)) async -> RedisError? {
        do throws(RedisError) {
            let command = RedisCommand(arguments: arguments.map { Array($0.utf8) })
            _ = try await self.command(command, timeout: timeout)
            return nil
        } catch {
            return error
        }
    }

    /// Yields to the reactor until at least `count` commands are pending.
    func waitForPending(_ count: Int) async throws {
        while withConnection({ $0.pendingCount }) < count {
            try Task.checkCancellation()
            await Task.yield()
        }
    }

    /// Records each change of health from now on.
    func recordHealth() -> Record<RedisHealth> {
        let record = Record<RedisHealth>()
        connection.onHealthChange = { record.append($0) }
        return record
    }

    /// Waits until the health satisfies `predicate`.
    @discardableResult
    func waitForHealth(_ predicate: (RedisHealth) -> Bool) async -> RedisHealth? {
        let (changes, continuation) = AsyncStream.makeStream(of: RedisHealth.self)
        let earlier = connection.onHealthChange
        connection.onHealthChange = { health in
            earlier?(health)
            continuation.yield(health)
        }
        continuation.yield(connection.health)
        for await health in changes where predicate(health) { return health }
        return nil
    }

    /// Connects and stays connected, even if there are no commands.
    func keepConnected(_ keep: Bool = true) {
        connection.isWanted = { keep }
        if keep { _ = connection.connector.demand(by: connection) }
    }
}

extension Result {
    var error: Failure? { if case .failure(let error) = self { error } else { nil } }
}

extension RedisHealth {
    var isReady: Bool { self == .ready }
    var isIdle: Bool { self == .idle }
    var isRefused: Bool { if case .refused = self { true } else { false } }
    var reason: RedisError? {
        switch self {
        case .backingOff(_, let error), .refused(let error): error
        case .idle, .connecting, .ready, .closed: nil
        }
    }
    var isBackingOff: Bool { if case .backingOff = self { true } else { false } }
}

/// A predictable configuration, with short back-offs and a handshake that is a single `PING`.
func testConfiguration(_ change: (inout RedisConfiguration) -> Void = { _ in }) -> RedisConfiguration {
    var configuration = RedisConfiguration()
    configuration.clientName = nil
    configuration.connectTimeout = .seconds(100)
    configuration.stallBound = .seconds(100)
    configuration.backOffBase = .milliseconds(1)
    configuration.backOffCeiling = .milliseconds(100)
    change(&configuration)
    return configuration
}

/// Runs `body` with a client that has its own reactor, and then closes the client.
func withClient<Result>(
    _ url: String,
    _ configuration: RedisConfiguration = testConfiguration(),
    preamble: RedisPreamble = .none,
    lookup: @escaping Resolver.Lookup = Resolver.systemLookup,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (RedisClient) async throws -> Result
) async throws -> Result {
    let client = try RedisClient(
        url: RedisURL(url), configuration: configuration, preamble: preamble, reactor: nil, lookup: lookup)
    do {
        let result = try await body(client)
        await client.close(timeout: .zero)
        return result
    } catch {
        await client.close(timeout: .zero)
        throw error
    }
}

extension FakePeerConnection {
    /// Answers the handshake's single `PING`.
    func shakeHands() throws {
        _ = try readCommand()
        try send("+PONG\r\n")
    }

    /// Answers the handshake, replies to one command with `bytes`, and then reads until the client disconnects.
    func answerOnce(_ bytes: String) throws {
        try shakeHands()
        _ = try readCommand()
        try send(bytes)
        try hang()
    }
}

extension Reactor {
    /// Runs `work` on the reactor and returns what it returns.
    func perform<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            execute { continuation.resume(returning: work()) }
        }
    }
}

/// An ordered log of events, which any thread can append to and a task can wait on.
final class Record<Element: Sendable>: Sendable {
    private let elementsSoFar = Mutex<[Element]>([])
    private let stream: AsyncStream<Void>
    private let signal: AsyncStream<Void>.Continuation

    init() {
        (stream, signal) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    }

    var elements: [Element] { elementsSoFar.withLock { $0 } }

    func append(_ element: Element) {
        elementsSoFar.withLock { $0.append(element) }
        signal.yield()
    }

    /// Waits until the recorded elements satisfy `predicate`. Only one task may wait at a time.
    @discardableResult
    func wait(until predicate: ([Element]) -> Bool) async -> [Element] {
        if predicate(elements) { return elements }
        for await _ in stream where predicate(elements) { break }
        return elements
    }
}

/// A one-time signal that a task or a blocking thread can wait for.
final class Gate: Sendable {
    private let stream: AsyncStream<Void>
    private let continuation: AsyncStream<Void>.Continuation
    private let passage = DispatchSemaphore(value: 0)

    init() {
        (stream, continuation) = AsyncStream.makeStream(of: Void.self)
    }

    func open() {
        continuation.finish()
        passage.signal()
    }

    func wait() async {
        for await _ in stream {}
    }

    /// For a fake peer's thread, which may block.
    func waitBlocking() {
        passage.wait()
        passage.signal()  // for the next waiter
    }
}

/// Shares a value between jobs on the reactor's thread.
///
/// Guard: `value` is only accessed on the reactor's thread, which runs its jobs one at a time.
final class OnReactor<Value>: @unchecked Sendable {
    var value: Value

    init(_ value: Value) {
        self.value = value
    }
}
