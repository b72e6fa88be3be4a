import Reactor
import TestSupport
import Testing

@testable import RedisLocks

/// Covers the rows of the manual's error table that concern connecting, and reentrant calls from child tasks.
@Suite("Errors while connecting", .timeLimit(.minutes(5)))
struct ConnectingErrorTests {
    @Test("A server older than 5.0 is refused, and the message says what is needed", arguments: ["4.0.14", "2.8.24"])
    func tooOld(version: String) async throws {
        var options = FakeLockNode.Options()
        options.version = version
        let node = try await withFakeNode(.patient, options) { request, _ in
            .healthy(request.script)
        } body: { _, locks in
            let error = try await #require(throws: LockError.self) {
                _ = try await locks.acquire("x", wait: .upTo(.seconds(3600)))
            }
            #expect(error.code == .misconfigured)
            #expect("\(error)".contains(version) && "\(error)".contains("5.0 or later"))
        }
        #expect(node.requests.isEmpty)
    }

    @Test("Redis 5.0 is accepted, and so is a server that reports a future version", arguments: ["5.0.0", "9.1.0"])
    func oldEnough(version: String) async throws {
        var options = FakeLockNode.Options()
        options.version = version
        let node = try await withFakeNode(.patient, options) { request, _ in
            .healthy(request.script)
        } body: { _, locks in
            try await locks.acquire("x").release()
        }
        #expect(node.requestsBesidesRenewals.map(\.script) == [.acquire, .release])
    }

    @Test(
        "The client reconnects to a server that temporarily rejects connections",
        arguments: ["ERR max number of clients reached", "LOADING Redis is loading the dataset in memory"])
    func turnedAway(line: String) async throws {
        var options = FakeLockNode.Options()
        options.turnsAway = [line, line]
        let node = try await withFakeNode(.patient, options) { request, _ in
            .healthy(request.script)
        } body: { _, locks in
            try await locks.acquire("x", wait: .upTo(.seconds(60))).release()
        }
        #expect(node.connectionCount == 3)
        #expect(node.requestsBesidesRenewals.map(\.script) == [.acquire, .release])
    }

    @Test("After a MOVED reply, the client asks the server for its role, because it may have been demoted")
    func moved() async throws {
        let configuration = RedisLocks.Configuration.patient.with {
            $0.fixedTimers.roleCheckInterval = .milliseconds(100)
        }
        _ = try await withFakeNode(configuration) { _, _ in
            .error("MOVED 3999 127.0.0.1:6381")
        } body: { node, locks in
            let task = Task { try await locks.acquire("x", wait: .upTo(.seconds(60))) }
            try await waitUntil("the role is asked for") { node.verbs.contains("ROLE") }
            task.cancel()
            let error = await #expect(throws: LockError.self) { try await task.value }
            #expect(error?.code == .cancelled)
        }
    }

    @Test("The client tries a refused login only once, so that it cannot get the account locked")
    func refusedOnce() async throws {
        var options = FakeLockNode.Options()
        options.turnsAway = ["NOAUTH Authentication required.", "NOAUTH Authentication required."]
        let node = try await withFakeNode(.patient, options) { request, _ in
            .healthy(request.script)
        } body: { _, locks in
            let error = try await #require(throws: LockError.self) {
                _ = try await locks.acquire("x", wait: .upTo(.seconds(3600)))
            }
            #expect(error.code == .misconfigured)
        }
        #expect(node.connectionCount == 1)
        #expect(node.requests.isEmpty)
    }

    @Test("An unknown host and a server that never replies both give `quorumUnreachable`, with different messages")
    func unreachableInRealTime() async throws {
        var configuration = RedisLocks.Configuration.patient
        configuration.connectTimeout = .milliseconds(300)
        configuration.nodeTimeout = .milliseconds(500)
        configuration.fixedTimers = FixedTimers()
        let peer = try FakePeer { try $0.hang() }
        let clients = [
            ("localhost:1", try withoutNameService("redis://localhost:1", configuration)),
            ("127.0.0.1:\(peer.port)", try RedisLocks(.node(peer.url), configuration: configuration)),
        ]
        for (location, locks) in clients {
            let error = await #expect(throws: LockError.self) {
                _ = try await locks.acquire("x", wait: .upTo(.milliseconds(200)))
            }
            await locks.shutdown()
            let message = error?.description ?? "acquired"
            #expect(error?.code == .quorumUnreachable)
            #expect(message.contains(location), "\(message)")
            #expect(message.contains(" find ") == location.hasPrefix("localhost"), "\(message)")
        }
        await peer.stop()
    }

    /// Creates a client that cannot resolve any host name.
    private func withoutNameService(_ url: String, _ configuration: RedisLocks.Configuration) throws -> RedisLocks {
        try RedisLocks(.node(url), configuration: configuration) { Resolver.lookUp($0, asksNameService: false) }
    }

    @Test("A child task inside a lock's body fails at once with `reentrant` if it asks for the same name")
    func reentrantChild() async throws {
        let node = try await withFakeNode { request, _ in
            .healthy(request.script)
        } body: { _, locks in
            let codes = try await locks.withLock("outer") { _ in
                await withTaskGroup(of: LockError.Code?.self) { group in
                    for _ in 0..<4 {
                        group.addTask {
                            do {
                                try await locks.withLock("outer", wait: .upTo(.seconds(3600))) { _ in }
                                return nil
                            } catch {
                                return (error as? LockError)?.code
                            }
                        }
                    }
                    return await group.reduce(into: []) { $0.append($1) }
                }
            }
            #expect(codes == Array(repeating: .reentrant, count: 4))
        }
        #expect(node.requestsBesidesRenewals.map(\.script) == [.acquire, .release])
    }
}
