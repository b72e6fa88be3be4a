import InMemoryLogging
import Logging
import Reactor
import TestSupport
import Testing

@testable import RedisLocks

@Suite("Cleanup after requests, leases and clients have ended", .timeLimit(.minutes(5)))
struct EndTests {
    @Test("An acquire that is resent after its own release leaves no key behind")
    func overtakenByRelease() async throws {
        try await withLocks { server, locks in
            try await locks.connect()
            // The server loses its scripts, and only RELEASE is loaded again. The next ACQUIRE is therefore sent twice,
            // the second time after the RELEASE of the cancelled task.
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
            // Each call queues behind all earlier requests on the connection: first the repeated ACQUIRE, then its
            // RELEASE.
            _ = try await locks.status(of: "y")
            _ = try await locks.status(of: "y")
            #expect(try server.command("EXISTS", "x") == "0")
        }
    }

    @Test(
        "Dropping a client deallocates all its objects, and leaves no lock behind",
        arguments: ["unused", "used", "holding"])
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
            // The client does not wait for its last release. The limit is well below the ttl.
            try await waitUntil("no lock is left", within: .seconds(30)) {
                try server.command("EXISTS", "x", "y") == "0"
            }
            #expect(weak.isEmpty)
        }
    }

    @Test("A request that has timed out is deallocated, even while the server is down")
    func lateRequest() async throws {
        try await withLocks(configuration: .patient.timingOut(after: .milliseconds(200)).closingSoon) { server, locks in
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
            guard case .failed = result else {
                throw TestSupportError("The request did not fail, although the server is down.")
            }
            try await waitUntil("the request is deallocated") { weak.isEmpty }
            #expect(weak.isEmpty)
        }
    }

    @Test("A lease that is dropped together with its client is still logged as dropped")
    func abandonedWithClient() async throws {
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await RedisTestServer.with { server in
            for _ in 0..<20 {
                handler.clear()
                do { _ = try await RedisLocks(.node(server.url), configuration: .patient, logger: logger).acquire("x") }
                try await waitUntil("the dropped lease is logged") {
                    handler.entries.contains { "\($0.message)".hasPrefix("A lease was dropped") }
                }
            }
            #expect(handler.entries.contains { $0.level == .warning })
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
