import RedisLocks
import ReservationServiceKit
import ServiceSupport
import SuiteSupport
import TestSupport
import Testing

@Suite("The service with Sentinels and in a Cluster", .serialized, .timeLimit(.minutes(5)))
struct TopologyTests {
    private func serve(on url: String, _ body: @escaping @Sendable (TestService) async throws -> Void) async throws {
        let outcome = try await RedisLocks.with(.node(url), configuration: .patient) {
            try await $0.initializeNodes()[0].outcome
        }
        try #require(outcome == .initialized)
        try await TestService.with(nodes: [url]) {
            $0.nodes.maximumTTL = .seconds(5)
        } _: { service in
            try await service.expectReadiness(200)
            try await body(service)
        }
    }

    @Test("Of several locked carts that share a seat and span the shards, exactly one is held, with all its seats")
    func carts() async throws {
        try await RedisTestCluster.with(.init(replicas: 1)) { cluster in
            try await serve(on: cluster.url) { service in
                let carts = ["B", "C", "D"].map { row in ["A1"] + (1...5).map { "\(row)\($0)" } }
                let statuses = try await withThrowingTaskGroup(of: Int.self) { group in
                    for cart in carts { group.addTask { try await service.verdict(onSeats: cart) } }
                    return try await group.reduce(into: []) { $0.append($1) }
                }
                #expect(statuses.sorted() == [201, 409, 409])
                var rests: [Int] = []
                for cart in carts { rests.append(try await service.verdict(onSeats: Array(cart.dropFirst()))) }
                #expect(rests.sorted() == [201, 201, 409])
                for shard in cluster.shards { #expect(try shard[0].command("KEYS", "*:fence").contains("concert")) }
            }
        }
    }

    @Test("The service keeps selling after a failover, and is not ready when no replica is left to confirm locks")
    func failover() async throws {
        try await RedisTestGroup.with(.init(sentinels: 3)) { group in
            try await serve(on: group.url) { service in
                #expect(try await service.verdict(onSeats: ["A1", "A2"]) == 201)
                try group.master.kill()
                try await group.waitForFailover()
                try await service.expectReadiness(200)
                #expect(try await service.verdict(onSeats: ["A2", "A3"]) == 409)
                #expect(try await service.verdict(onSeats: ["A3", "A4"]) == 201)
                for replica in group.replicas where replica.isAnswering { try replica.kill() }
                try await waitUntil("the master is alone") { group.followers(of: group.master) == 0 }
                try await service.expectReadiness(503)
                for _ in 1...3 { #expect(try await service.send(.GET, "/readyz").json["locks"] as? Bool == false) }
            }
        }
    }
}

extension TestService {
    /// Repeats the request while the status is 503, and returns the final status.
    fileprivate func verdict(onSeats seats: [String]) async throws -> Int {
        let (lines, buyer) = (seats.map { "{\"item\":\"concert\",\"seat\":\"\($0)\"}" }, Buyer())
        var status = 0
        try await waitUntil("the cart has a verdict") {
            status = try await hold(lines.joined(separator: ","), as: buyer, key: "cart").status
            return status != 503
        }
        return status
    }
}
