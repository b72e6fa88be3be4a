import PostgreSQLSupport
import TestSupport
import Testing

@testable import ReservationsPostgreSQL

/// Several servers, of which not every one is there or may write.
@Suite("Failover", .timeLimit(.minutes(5)))
struct FailoverTests {
    @Test("a first server that is silent does not keep the second from being tried")
    func silentFirstInRealTime() async throws {
        let cluster = try await PostgreSQLTestCluster.shared.value
        try await FakePeer.with({ connection in while true { _ = try connection.readChunk() } }) { peer in
            let url = "postgresql://postgres@127.0.0.1:\(peer.port),127.0.0.1:\(cluster.port)/postgres"
            try await withClient(
                url: url,
                {
                    $0.connectTimeout = .milliseconds(500)
                    $0.acquireTimeout = .seconds(100)
                }
            ) { client in
                let answer = try await client.query("SELECT inet_server_port()")[0, 0]
                #expect(answer == "\(cluster.port)")
                #expect(peer.acceptedCount > 0)
            }
        }
    }

    /// Runs `body` with the ports of a silent server, a closed port and the primary, by the letters `s`, `c` and `p`.
    private func withHosts(_ order: String, _ body: (_ url: String, _ silent: FakePeer) async throws -> Void)
        async throws
    {
        let cluster = try await PostgreSQLTestCluster.shared.value
        try await FakePeer.with({ try $0.hang() }) { peer in
            let ports: [Character: UInt16] = ["s": peer.port, "p": cluster.port]
            let hosts = order.map { "127.0.0.1:\(ports[$0, default: 1])" }
            try await body("postgresql://postgres@\(hosts.joined(separator: ","))/postgres", peer)
        }
    }

    @Test(
        "a silent server at any place of the list costs less than its timeout, and delays only the first connection",
        arguments: ["csp", "scp", "cps", "ssp"])
    func silentServer(order: String) async throws {
        try await withHosts(order) { url, silent in
            try await withClient(url: url, { $0.connectTimeout = .seconds(200) }) { client in
                _ = try await client.query("SELECT 1")
                let attempts = silent.acceptedCount
                _ = try? await client.query("SELECT pg_terminate_backend(pg_backend_pid())")
                let answer = try await client.query("SELECT 1")[0, 0]
                #expect(answer == "1")
                #expect(silent.acceptedCount == attempts)
            }
        }
    }

    @Test("the error names the silent server, even if its timeout has not passed", arguments: [1, 200])
    func silentErrorInRealTime(seconds: Int) async throws {
        try await withHosts("cs") { url, silent in
            let configure = { (configuration: inout ClientConfiguration) in
                configuration.connectTimeout = .seconds(seconds)
                configuration.acquireTimeout = .seconds(2)
            }
            try await withClient(url: url, configure) { client in
                let error = try await #require(throws: DatabaseError.self) { try await client.query("SELECT 1") }
                #expect(error.code == .connectFailed)
                #expect(error.message.contains("PostgreSQL at 127.0.0.1:\(silent.port) did not answer"), "\(error)")
                #expect(error.message.contains("Could not connect to PostgreSQL at 127.0.0.1:1:"), "\(error)")
            }
        }
    }

    @Test(
        "the error names the server that has refused the login or the set-up",
        arguments: [("nobody@", "postgres", "28"), ("postgres@", "nowhere", "3D"), ("postgres@", "postgres", "42")])
    func refusingServer(user: String, database: String, errorClass: String) async throws {
        let live = "127.0.0.1:\(try await PostgreSQLTestCluster.shared.value.port)"
        var configuration = ClientConfiguration(
            options: try ConnectionOptions("postgresql://\(user)127.0.0.1:1,\(live)/\(database)?password=wr0ng"),
            schema: "public")
        configuration.settings = ["no_such_setting": "on"]
        configuration.connectTimeout = .seconds(30)
        // Only a refusal ends the call at once.
        configuration.acquireTimeout = errorClass == "42" ? .milliseconds(200) : .seconds(60)
        let client = try PostgreSQLClient(configuration)
        var message = ""
        try await waitUntil("the server has responded") {
            let error = try await #require(throws: DatabaseError.self) { try await client.query("SELECT 1") }
            message = error.message
            return error.sqlState?.hasPrefix(errorClass) == true
        }
        #expect(message.contains("PostgreSQL at \(live)"), "\(message)")
        await client.close()
    }

    @Test("thousands of addresses that fail at once do not overflow the stack")
    func manyAddresses() async throws {
        // libpq refuses this mode before it opens a socket.
        let options = try ConnectionOptions("host=many.test port=1 sslmode=nonsense")
        var configuration = ClientConfiguration(options: options, schema: "public")
        configuration.acquireTimeout = .milliseconds(200)
        let client = try PostgreSQLClient(
            configuration, reactor: nil, lookup: { _ in .success(Array(repeating: "127.0.0.1", count: 2_000)) })
        try await waitUntil("all addresses have failed") {
            let error = try await #require(throws: DatabaseError.self) { try await client.query("SELECT 1") }
            return error.message.contains("nonsense") && !error.message.contains("did not answer")
        }
        await client.close()
    }

    @Test("a long connect timeout extends only the wait for the first connection", arguments: [true, false])
    func slowStart(isInURL: Bool) async throws {
        let cluster = try await PostgreSQLTestCluster.shared.value
        let slow = try FaultProxy(to: cluster.port, speaking: .postgreSQL)
        slow.set(.replies, .delay(.milliseconds(100)))
        var configuration = PostgreSQLReservationStore.Configuration()
        configuration.acquireTimeout = .milliseconds(50)
        configuration.maximumConnections = 1
        var url = "postgresql://postgres@127.0.0.1:\(slow.port)/postgres?sslmode=disable"
        if isInURL { url += "&connect_timeout=900" } else { configuration.connectTimeout = .seconds(900) }
        let store = try PostgreSQLReservationStore(url: url, configuration: configuration)
        do {
            let second = try await store.client.withTransaction { _ in
                await Task { try await store.client.query("SELECT 1") }.result
            }
            let error = #expect(throws: DatabaseError.self) { try second.get() }
            #expect(error?.code == .exhausted)
        } catch {
            Issue.record(error)
        }
        await store.close()
        await slow.stop()
    }

    @Test("a slow server is used, although the next one has been tried meanwhile")
    func slowServer() async throws {
        let cluster = try await PostgreSQLTestCluster.shared.value
        let slow = try FaultProxy(to: cluster.port, speaking: .postgreSQL)
        slow.set(.replies, .hold)
        try await FakePeer.with({ _ in slow.heal() }) { next in
            let url = "postgresql://postgres@127.0.0.1:\(slow.port),127.0.0.1:\(next.port)/postgres?sslmode=disable"
            try await withClient(url: url) { client in
                let answer = try await client.query("SELECT 1")[0, 0]
                #expect(answer == "1")
                #expect(slow.seen.connections == 1)
            }
        }
        await slow.stop()
    }

    @Test("a server that may only read is not taken for the store, unless it is asked for")
    func readOnlyServerInRealTime() async throws {
        let cluster = try await PostgreSQLTestCluster.shared.value
        try await withClient { admin in
            _ = try await admin.query("DROP ROLE IF EXISTS reader")
            _ = try await admin.query("CREATE ROLE reader LOGIN")
            _ = try await admin.query("ALTER ROLE reader SET default_transaction_read_only = on")
        }
        let url = cluster.url(user: "reader")
        try await withClient(url: url, { $0.acquireTimeout = .seconds(2) }) { client in
            let error = await #expect(throws: DatabaseError.self) { try await client.query("SELECT 1") }
            #expect(error?.code == .connectFailed)
            #expect(error?.message.contains("session is read-only") == true, "\(error?.message ?? "")")
        }
        try await withClient(url: url + "?target_session_attrs=any") { client in
            let answer = try await client.query("SELECT current_user")[0, 0]
            #expect(answer == "reader")
        }
    }

    @Test("a connection that may no longer write is replaced, and what it refused was certainly not done")
    func demoted() async throws {
        try await withClient({ $0.maximumConnections = 1 }) { client in
            _ = try await client.query("SET default_transaction_read_only = on")
            let create = "CREATE TABLE t_\(freshSchema()) (n int)"
            let error = await #expect(throws: DatabaseError.self) { try await client.query(create) }
            #expect(error?.sqlState == "25006")
            #expect(error?.code == .connectionLost)
            #expect(error?.effectIsUnknown == false)
            _ = try await client.query(create)
        }
    }
}
