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
            let engine = locks.core.engine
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
    func stoodStill() async throws {
        try await withLocks { server, locks in
            try await locks.connect()
            try server.pause()
            // Longer than the connection is kept on which the request went out: its RELEASE has to wait for another one.
            await #expect(throws: LockError.self) {
                _ = try await locks.acquire("x", ttl: .seconds(3), wait: .upTo(.seconds(1)))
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
                let locks = try RedisLocks(.node(server.url))
                weak.core = locks.core
                weak.engine = locks.core.engine
                weak.reactor = locks.core.engine.runtime.reactor
                if state != "unused" {
                    weak.state = try await locks.withLock("x", ttl: .seconds(30)) { $0.grant.state }
                }
                if state == "holding" {
                    let lease = try await locks.acquire("y", ttl: .seconds(30))
                    weak.grant = lease.grant
                }
            }
            try await waitUntil("everything is freed") { weak.isEmpty }
            #expect(try server.command("EXISTS", "x", "y") == "0")
            #expect(weak.isEmpty)
        }
    }

    @Test("A request whose time is up is let go of, although the server is away")
    func lateRequest() async throws {
        try await withLocks { server, locks in
            try await locks.connect()
            try server.kill()
            let weak = WeakParts()
            do {
                let core = locks.core
                let terms = try core.configuration.terms(names: [LockName("x")], ttl: .seconds(3), nodes: 1)
                let request = core.engine.request(terms, wait: .milliseconds(200), hasBody: false)
                weak.request = request
                guard case .failed = await core.engine.acquire(request) else {
                    throw TestSupportError("No server has granted a lock.")
                }
            }
            try await waitUntil("it is let go of") { weak.isEmpty }
            #expect(weak.isEmpty)
        }
    }

    @Test("A task that works under its lock keeps nothing of those who waited with it")
    func answered() async throws {
        try await withLocks { server, locks in
            let core = locks.core
            let terms = try core.configuration.terms(names: [LockName("x")], ttl: .seconds(30), nodes: 1)
            let request = core.engine.request(terms, wait: .seconds(60), hasBody: true)
            #expect(try server.command("SET", "x", "somebody", "PX", "60000") == "OK")
            async let lease = core.acquire(request)
            try await waitUntil("it was refused") { await core.engine.hasBeenRefused(request) }
            #expect(try server.command("DEL", "x") == "1")
            let held = try await lease
            #expect(await core.engine.hasForgotten(request))
            try await held.release()
        }
    }

    @Test("A lease that goes together with its client is reported all the same")
    func abandonedWithClient() async throws {
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await RedisTestServer.with { server in
            for _ in 0..<20 {
                handler.clear()
                do { _ = try await RedisLocks(.node(server.url), logger: logger).acquire("x") }
                try await waitUntil("it is reported") {
                    handler.entries.contains { "\($0.message)".hasPrefix("Lease thrown away") }
                }
            }
            #expect(handler.entries.contains { $0.level == .error })
        }
    }
}

extension LockEngine {
    fileprivate var attemptsUnderWay: Int { line.waiters.count { $0.attempt != nil } }
    fileprivate func hasBeenRefused(_ request: Waiter) -> Bool { request.outlook != nil }
    fileprivate func hasForgotten(_ waiter: Waiter) -> Bool { waiter.known == nil && waiter.attempt == nil }
}

private final class WeakParts {
    weak var core: LockCore?
    weak var engine: LockEngine?
    weak var reactor: Reactor?
    weak var grant: Grant?
    weak var state: LeaseState?
    weak var request: Waiter?

    var isEmpty: Bool {
        core == nil && engine == nil && reactor == nil && grant == nil && state == nil && request == nil
    }
}
