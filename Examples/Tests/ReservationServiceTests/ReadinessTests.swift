import ReservationServiceKit
import Reservations
import ServiceSupport
import TestSupport
import Testing

@testable import ReservationsPostgreSQL

@Suite("The service on limited or failing servers", .timeLimit(.minutes(5)))
struct ReadinessTests {
    /// Each of these settings makes Redis refuse writes while it is 1.
    static let settings = ["maxmemory", "min-replicas-to-write"]

    @Test("With a pool of two, the service sells to ten buyers at once")
    func smallPool() async throws {
        try await TestService.with(.postgreSQL) {
            $0.poolSize = 2
        } _: { service async throws in
            #expect((service.shop.store as? PostgreSQLReservationStore)?.configuration.maximumConnections == 2)
            let holds = (0..<10).map { _ in Task { try await service.hold(#"{"item":"poster"}"#, as: Buyer()).status } }
            for hold in holds { #expect(try await hold.value == 201) }
        }
    }

    @Test(
        "While Redis refuses writes, the service is ready only if it falls back and has no open queued item",
        arguments: zip(settings, [true, false]))
    func refusedWritesInRealTime(setting: String, fallsBack: Bool) async throws {
        try await RedisTestServer.with { redis in
            try await TestService.with(nodes: [redis.url]) {
                $0.fallsBack = fallsBack
                $0.nodes.restartGuard = .unsafeOff
            } _: { service async throws in
                let probes = (0..<20).map { _ in Task { try await service.send(.GET, "/readyz").status } }
                for probe in probes { #expect(try await probe.value == 200) }
                _ = try redis.send(["CONFIG", "SET", setting, "1"])
                #expect(try await service.send(.GET, "/readyz").status == 503)

                // The import takes the demonstration's queued items off sale.
                _ = try await StockImport(StockFile(Array("item,capacity\ncap,1".utf8)), into: service.shop.store).run()
                #expect(try await service.hold(#"{"item":"cap"}"#, as: Buyer()).status == (fallsBack ? 201 : 503))
                let answer = try await service.send(.GET, "/readyz")
                #expect(answer.json["locks"] as? Bool == false)
                #expect(answer.status == (fallsBack ? 200 : 503))

                _ = try redis.send(["CONFIG", "SET", setting, "0"])
                try await waitUntil("locks are available again") {
                    try await service.send(.GET, "/readyz").json["locks"] as? Bool == true
                }
            }
        }
    }
}
