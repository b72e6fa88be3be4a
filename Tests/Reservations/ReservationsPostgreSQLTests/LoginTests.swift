import InMemoryLogging
import Logging
import PostgreSQLSupport
import Reservations
import ReservationsPostgreSQL
import Synchronization
import TestSupport
import Testing

@Suite("A store whose password changes", .serialized, .timeLimit(.minutes(5)))
struct LoginTests {
    private struct ProviderError: Error {
        let token = "s3cret"
    }

    enum Trouble: String, CaseIterable {
        case oldToken = "28P01"
        case noLogin = "28000"
        case providerThrows = "ProviderError"
        case providerHangs = "longer than"
    }

    @Test("With several servers, the client uses the credentials that the provider returned for each one")
    func severalServers() async throws {
        let live = "127.0.0.1:\(try await PostgreSQLTestCluster.shared.value.port)"
        let configure = { (configuration: inout PostgreSQLReservationStore.Configuration) in
            configuration.credentials = { .init(user: $0 == live ? "postgres" : "stranger", password: "s3cret") }
        }
        try await withStore(url: "postgresql://127.0.0.1:1,\(live)/postgres", configure) { store in
            let lines = try await store.lag()
            #expect(lines.isEmpty)
        }
    }

    @Test("Calls and the feed recover after a failed login, and no secret is logged", arguments: Trouble.allCases)
    func outageInRealTime(trouble: Trouble) async throws {
        let cluster = try await PostgreSQLTestCluster.shared.value
        let log = InMemoryLogHandler()
        let current = Mutex<Trouble?>(nil)
        let configure = { (configuration: inout PostgreSQLReservationStore.Configuration) in
            configuration.acquireTimeout = .seconds(1)
            configuration.connectTimeout = .seconds(1)
            configuration.logger = Logger(label: "test") { _ in log }
            configuration.credentials = { server in
                #expect(server == "127.0.0.1:\(cluster.port)")
                let now = current.withLock { $0 }
                if now == .providerThrows { throw ProviderError() }
                if now == .providerHangs { for await _ in AsyncStream<Never>(Never.self, { _ in }) {} }
                return .init(user: "rotating", password: now == .oldToken ? "s3cret-old" : #"s3cret ='\&"#)
            }
        }
        try await withClient { admin in
            _ = try? await admin.query(#"CREATE ROLE rotating SUPERUSER LOGIN PASSWORD 's3cret =''\&'"#)
            try await withStore(url: cluster.url(user: "replaced", password: "replaced"), configure) { store in
                let service = try ReservationService(store: store)
                try await service.inventory.set([StockLevel(.counted("shirt"), capacity: 1)], actor: "test")
                current.withLock { $0 = trouble }
                if trouble == .noLogin { _ = try await admin.query("ALTER ROLE rotating NOLOGIN") }
                _ = try await admin.query(
                    "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'rotating'")
                async let event = service.feed.events().first { @Sendable _ in true }
                try await waitUntil("the log names the cause") { "\(log.entries)".contains(trouble.rawValue) }
                let start = ContinuousClock.now
                let error = await #expect(throws: StoreError.self) { try await store.lag() }
                #expect(error?.code == ([.oldToken, .noLogin].contains(trouble) ? .misconfigured : .unavailable))
                #expect(.now - start > .milliseconds(900), "the call has waited for a connection")
                let payment = await #expect(throws: ReservationError.self) {
                    try await service.confirm(.make(), for: "ann", key: "payment")
                }
                #expect(payment?.isRetryable == true && payment?.httpStatus == 503 && payment?.retryAfter != nil)
                #expect(payment?.isLoginOutage == (error?.code == .misconfigured))

                current.withLock { $0 = nil }
                _ = try await admin.query("ALTER ROLE rotating LOGIN")
                try await waitUntil("the store has logged in") { (try? await store.lag()) != nil }
                _ = try await service.reserve([Line(.counted("shirt"))], for: "ann", key: "1")
                #expect(try await event != nil)
                #expect(!"\(log.entries) \(String(describing: error))".contains("s3cret"))
            }
        }
    }
}
