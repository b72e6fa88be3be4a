import CRawRedis
import TestSupport

/// The nodes that are measured: private servers, or those from `--node`.
final class Servers: Sendable {
    let endpoints: [Endpoint]
    /// The private servers, in the order of `endpoints`. Empty with `--node`.
    private let own: [RedisTestServer]
    /// The delay that a relay adds to each round trip to `endpoints`.
    let delay: Duration

    private init(endpoints: [Endpoint], own: [RedisTestServer], delay: Duration = .zero) {
        self.delay = delay
        self.endpoints = endpoints
        self.own = own
    }

    /// Starts private servers on free loopback ports. They die with this process.
    static func start(_ count: Int) async throws -> Servers {
        try await onThread {
            let own = try (0..<count).map { _ in try RedisTestServer() }
            return Servers(endpoints: try own.map { try Endpoint($0.url) }, own: own)
        }
    }

    static func given(_ urls: [String]) throws -> Servers {
        Servers(endpoints: try urls.map { try Endpoint($0) }, own: [])
    }

    var isPrivate: Bool { !own.isEmpty }

    /// Returns the first `count` servers, or `nil` if there are fewer.
    func first(_ count: Int) -> Servers? {
        guard endpoints.count >= count else { return nil }
        return Servers(endpoints: Array(endpoints.prefix(count)), own: Array(own.prefix(count)), delay: delay)
    }

    /// Runs `body` with the same servers behind a relay that adds `more` to each round trip. Private servers only.
    func further<Result>(
        by more: Duration, isolation: isolated (any Actor)? = #isolation, _ body: (Servers) async throws -> Result
    ) async throws -> Result {
        guard more > .zero else { return try await body(self) }
        guard isPrivate else { throw BenchmarkError("Only private servers get a relay.") }
        // Use one relay for the whole delay, because a second relay would add its own overhead.
        return try await Relay.with(try own.map { try Endpoint($0.url).port }, adding: delay + more) { ports in
            let endpoints = try ports.map { try Endpoint("redis://127.0.0.1:\($0)") }
            return try await body(Servers(endpoints: endpoints, own: own, delay: delay + more))
        }
    }

    /// The activity of other clients, which matters because the servers count commands and reads of all clients
    /// together.
    struct Company: Sendable, Equatable {
        /// Others send commands that the harness counts.
        var isLocking = false
        /// Others send anything.
        var isReading = false
    }

    /// Watches the servers for a second, during which the harness must not send anything itself.
    func company() async throws -> Company {
        if isPrivate { return Company() }
        let watchers = try endpoints.map { try RawConnection($0) }
        let before = try watchers.map { try ServerStats($0) }
        try await Task.sleep(for: .seconds(1))
        let delta = ServerDelta(from: before, to: try watchers.map { try ServerStats($0) })
        // The second INFO itself counts as one read on each server.
        return Company(isLocking: delta.hasCommandsOfLocks, isReading: delta.reads != watchers.count)
    }

    /// Pins the servers and this process to one core, or restores the original cores. Private servers only.
    ///
    /// Returns whether that succeeded. macOS does not support pinning.
    func pin(_ isPinned: Bool) -> Bool {
        guard isPrivate else { return false }
        let processes = own.map(\.processIdentifier) + [getpid()]
        return processes.allSatisfy { raw_pin_process($0, isPinned ? 1 : 0) == 0 }
    }

    /// Sends SIGSTOP to a private server. Its connections stay open, but it does not answer.
    func pause(_ index: Int) throws {
        guard own.indices.contains(index) else { throw BenchmarkError("Only private servers are stopped.") }
        try own[index].pause()
    }

    func resume(_ index: Int) throws {
        if own.indices.contains(index) { try own[index].resume() }
    }

    func cleanUp() {
        for server in own { server.cleanUp() }
    }
}

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif
