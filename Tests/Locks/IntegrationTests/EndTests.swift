import InMemoryLogging
import Logging
import Reactor
import TestSupport
import Testing

@testable import RedisLocks

@Suite("What is left when it is over", .timeLimit(.minutes(5)))
struct EndTests {
    @Test("A request that has to be sent again behind its own release leaves no key")
    func overtakenByRelease() async throws {
        try await withLocks { server, locks in
            try await locks.connect()
            // The server forgets the scripts, and is taught RELEASE again: an ACQUIRE is then asked twice, the second time
            // behind the RELEASE of the task that was cancelled.
            let lease = try await locks.acquire("other")
            #expect(try server.command("SCRIPT", "FLUSH") == "OK")
            try await lease.release()

            try server.pause()
            let waiter = Task { try await locks.acquire("x", ttl: .seconds(60), wait: .upTo(.seconds(30))) }
            let engine = locks.engine
            while await engine.attemptsUnderWay == 0 { await Task.yield() }
            waiter.cancel()
            await #expect(throws: LockError.self) { _ = try await waiter.value }
            try server.resume()
            // Behind everything else on the same connection, twice: once for the repeated ACQUIRE, once for its RELEASE.
            _ = try await locks.status(of: "y")
            _ = try await locks.status(of: "y")
            #expect(try server.command("EXISTS", "x") == "0")
        }
    }

    @Test("What a server reads when it goes on, long after everybody gave up, is taken back at once")
    func stoodStillInRealTime() async throws {
        try await withLocks(configuration: .short(.seconds(3))) { server, locks in
            try await locks.connect()
            try server.pause()
            // Longer than the connection is kept on which the request went out: its RELEASE has to wait for another one.
            await #expect(throws: LockError.self) {
                _ = try await locks.acquire("x", wait: .upTo(.seconds(1)))
            }
            try await Task.sleep(for: .seconds(7))  // sleep: the server stands still for more than twice the ttl
            try server.resume()
            try await waitUntil("the request is executed") { try server.commandCounts()["set", default: 0] > 0 }
            try await waitUntil("nobody has the name") { try server.command("EXISTS", "x") == "0" }
            #expect(try server.command("INFO", "stats").contains("expired_keys:0"), "it was given back, not waited out")
        }
    }

    @Test("A client that is thrown away leaves no object behind", arguments: ["unused", "used", "holding"])
    func freed(state: String) async throws {
        try await RedisTestServer.with { server in
            let weak = WeakParts()
            do {
                let locks = try RedisLocks(.node(server.url), configuration: .patient)
                weak.client = locks.client
                weak.engine = locks.engine
                weak.reactor = locks.engine.runtime.reactor
                if state != "unused" {
                    weak.state = try await locks.withLock("x") { $0.state }
                }
                if state == "holding" {
                    let lease = try await locks.acquire("y")
                    weak.handle = lease.handle
                }
            }
            try await waitUntil("everything is freed") { weak.isEmpty }
            #expect(try server.command("EXISTS", "x", "y") == "0")
            #expect(weak.isEmpty)
        }
    }

    @Test("A request whose time is up is let go of, although the server is away")
    func lateRequest() async throws {
        try await withLocks(configuration: .fourSecondsPerRequest) { server, locks in
            try await locks.connect()
            try server.kill()
            let request = try locks.client.request(
                ["x"], ttl: nil, wait: .upTo(.milliseconds(200)), hasBody: false)
            let weak = WeakParts()
            let result = await withCheckedContinuation { answered in
                let witness = LeaseState(names: [], token: 0, deadline: .now)
                weak.state = witness
                locks.engine.acquire(request) { result in
                    withExtendedLifetime(witness) { answered.resume(returning: result) }
                }
            }
            guard case .failed = result else { throw TestSupportError("No server has granted a lock.") }
            try await waitUntil("it is let go of") { weak.isEmpty }
            #expect(weak.isEmpty)
        }
    }

    @Test("A lease that goes together with its client is reported all the same")
    func abandonedWithClient() async throws {
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await RedisTestServer.with { server in
            for _ in 0..<20 {
                handler.clear()
                do { _ = try await RedisLocks(.node(server.url), configuration: .patient, logger: logger).acquire("x") }
                try await waitUntil("it is reported") {
                    handler.entries.contains { "\($0.message)".hasPrefix("A lease was dropped") }
                }
            }
            #expect(handler.entries.contains { $0.level == .notice })
        }
    }
}

extension LockEngine {
    fileprivate var attemptsUnderWay: Int { session?.waiters.machines.count { $0.state == .attempting } ?? 0 }
}

private final class WeakParts {
    weak var client: LockClient?
    weak var engine: LockEngine?
    weak var reactor: Reactor?
    weak var handle: LeaseHandle?
    weak var state: LeaseState?

    var isEmpty: Bool {
        client == nil && engine == nil && reactor == nil && handle == nil && state == nil
    }
}
