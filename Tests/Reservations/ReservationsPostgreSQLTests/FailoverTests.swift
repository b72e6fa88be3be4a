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
