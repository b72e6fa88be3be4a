import RedisLocks
import TestSupport
import Testing

/// Normal use of a quorum of real servers. The tests that inject faults are in `IntegrationTests/Quorum`.
@Suite("A quorum of real servers", .timeLimit(.minutes(5)))
struct QuorumTests {
    @Test("Locking a free name costs each node one acquire and one release")
    func commandCounts() async throws {
        // Requests pile up at a node that lags, and the client would then batch them.
        let configuration = RedisLocks.Configuration.patient.with { $0.batchesRequests = false }
        try await withQuorum(3, configuration: configuration) { servers, locks in
            try await locks.acquire("warm").release()
            try await locks.readAllAnswers()
            let before = try servers.map { try $0.commandCounts()["evalsha"] ?? 0 }
            for _ in 0..<10 { try await locks.acquire("job").release() }
            // A call returns when two nodes have replied, so the third may not have run the last release yet.
            try await locks.readAllAnswers()
            let after = try servers.map { try $0.commandCounts()["evalsha"] ?? 0 }
            #expect(zip(after, before).map { $0 - $1 } == [20, 20, 20])
        }
    }

    @Test("One server under two host names is detected by its run_id, and does not vote twice")
    func sameServerTwice() async throws {
        try await RedisTestServer.with { server in
            let urls = ["redis://127.0.0.1:\(server.port)", "redis://localhost:\(server.port)"]
            var configuration = RedisLocks.Configuration()
            configuration.connectTimeout = .seconds(30)
            try await RedisLocks.with(.redlock(urls), configuration: configuration) { locks in
                let error = await #expect(throws: LockError.self) { try await locks.connect() }
                #expect(error?.code == .misconfigured)
                #expect("\(error as Any)".contains("is the same server as node"))
            }
        }
    }

    @Test("A server that is declared durable but has no append-only file is refused")
    func notDurable() async throws {
        try await RedisTestServer.with { server in
            try await RedisLocks.with(.node(server.url, isDurable: true), configuration: .patient) { locks in
                let error = await #expect(throws: LockError.self) { try await locks.connect() }
                #expect(error?.code == .misconfigured)
                #expect("\(error as Any)".contains("appendonly yes"))
            }
        }
    }

    @Test(
        "`connect` tolerates a minority of nodes that refuse the login, but fails if a majority does",
        arguments: [1, 2])
    func refusingNodes(count: Int) async throws {
        try await withServers(3) { servers in
            for server in servers.prefix(count) { try server.command("CONFIG", "SET", "requirepass", "secret") }
            try await RedisLocks.with(.redlock(servers.map(\.url)), configuration: .patient) { locks in
                let error: LockError?
                do throws(LockError) {
                    try await locks.connect()
                    error = nil
                } catch let refusal {
                    error = refusal
                }
                #expect(error?.code == (count == 1 ? nil : .misconfigured))
            }
        }
    }
}
