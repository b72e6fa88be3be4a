import RedisLocks
import RedisLocksTesting
import Synchronization
import Testing

/// An ordered log of events, which any number of tasks can append to.
final class Recorder<Element: Sendable>: Sendable {
    private let state = Mutex<[Element]>([])

    func record(_ element: Element) {
        state.withLock { $0.append(element) }
    }

    var all: [Element] { state.withLock { $0 } }
}

/// Returns the code of the `LockError` that `body` throws, or `nil` if it throws no `LockError`.
func code(_ body: () async throws -> some Any) async -> LockError.Code? {
    do {
        _ = try await body()
        return nil
    } catch {
        return (error as? LockError)?.code
    }
}

/// Waits until the task is cancelled.
func waitForCancellation() async {
    let (stream, continuation) = AsyncStream.makeStream(of: Void.self)
    for await _ in stream {}
    continuation.finish()
}

extension Fault {
    /// The server refuses the request at once, without executing it.
    static let loading = Fault.refuse("LOADING Redis is loading the dataset in memory")
}

extension InMemoryServer {
    /// Sets the name's lane as if the server had accepted `token`.
    func raise(_ name: String, to token: Int64) throws {
        let lane = try LockName(name).lane
        withRedis { redis, now in
            let key = Array(Keyspace.unprefixed.lanesKey.utf8)
            guard case .lanes(var lanes)? = redis.entry(key, at: now)?.value else {
                Issue.record("The server has not issued any tokens yet.")
                return
            }
            lanes[lane] = token
            redis.set(key, to: InMemoryRedis.Entry(.lanes(lanes)))
        }
    }
}
