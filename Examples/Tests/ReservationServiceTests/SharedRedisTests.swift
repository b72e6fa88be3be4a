import Foundation
import RedisLocks
import RedislockKit
import ReservationServiceKit
import Reservations
import ServiceSupport
import TestSupport
import Testing

@Suite("Services with different stores on one Redis", .timeLimit(.minutes(5)))
struct SharedRedisTests {
    /// Runs `body` once the first service owns all its waiting lines.
    private static func withFirst(
        _ kind: StoreKind = .sqlite, _ body: @escaping @Sendable (TestService, RedisTestServer) async throws -> Void
    ) async throws {
        try await RedisTestServer.with { redis in
            try await TestService.with(kind, nodes: [redis.url]) { _ in
            } _: { first in
                for line in 0..<4 {
                    try await waitUntil("the service owns line \(line)") {
                        try await first.shop.locks.status(of: "rsv:line:\(line)").isHeld == true
                    }
                }
                try await body(first, redis)
            }
        }
    }

    private static func sellInLine(_ service: TestService) async throws {
        let (buyer, key) = (Buyer(), UUID().uuidString)
        try await service.shop.service.restock(.counted("drop-queued"), by: 1, actor: "test", key: key)
        try await waitUntil("the queued request is granted") {
            try await service.hold("{\"item\":\"drop-queued\"}", as: buyer, key: key).status == 201
        }
        try await service.expectReadiness(200)
    }

    @Test(
        "A second service with another store refuses to start and suggests --prefix, but one with the same store starts",
        arguments: StoreKind.allCases)
    func refusal(kind: StoreKind) async throws {
        try await Self.withFirst(kind) { first, redis in
            let failure = await #expect(throws: Failure.self) {
                try await TestService.with(kind, nodes: [redis.url], { _ in }, { _ in })
            }
            #expect(failure?.status == .configuration)
            #expect(failure?.sentence.contains("--prefix") == true)
            try await TestService.with(store: first.shop.settings.store, nodes: [redis.url], { _ in }, Self.sellInLine)
            try await Self.sellInLine(first)
        }
    }

    @Test("Two services with different values of --prefix both sell, and the default key names are the library's")
    func sideBySide() async throws {
        try await Self.withFirst { first, redis in
            try await TestService.with(nodes: [redis.url]) {
                $0.prefix = "two:"
            } _: { second in
                try await Self.sellInLine(first)
                try await Self.sellInLine(second)
                try await first.shop.locks.withLock(Strategy.LockOptions().prefix + "poster") { _ in
                    let held = try await second.hold("{\"item\":\"poster\"}", as: Buyer())
                    #expect(held.status == 201)
                    #expect(try await first.hold("{\"item\":\"poster\"}", as: Buyer()).code == "busy")
                }
                let keys = try redis.send(["KEYS", "*"]).description
                for name in [
                    WaitingLine.Configuration().lockPrefix, RedisStreamQueue.Configuration().prefix, "two:line:",
                    "two:q:",
                ] {
                    #expect(keys.contains(name), "\(keys)")
                }
            }
        }
    }

    @Test(
        "Two services with different key prefixes both sell, unless key prefix and prefix combine to the same lock names"
    )
    func keyPrefixes() async throws {
        try await Self.withFirst { first, redis in
            try redis.command("ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "&shop:*", "+@all")
            try await TestService.with(nodes: [redis.url(user: "shop", password: "secret")]) {
                $0.nodes.keyPrefix = "shop:"
            } _: { second in
                try await Self.sellInLine(second)
                #expect(try await second.hold("{\"item\":\"poster\"}", as: Buyer()).status == 201)
                async let refusal: Void = Self.expectConflict(keyPrefix: "rs", prefix: "v:", on: redis)
                try await Self.expectConflict(keyPrefix: "", prefix: "shop:rsv:", on: redis)
                try await refusal
            }
            #expect(try redis.send(["ACL", "LOG"]) == .array([]))
            try await Self.sellInLine(first)
        }
    }

    /// The service refuses to start. If it has missed the owner's renewal at its start, it becomes unready instead.
    private static func expectConflict(keyPrefix: String, prefix: String, on redis: RedisTestServer) async throws {
        do {
            try await TestService.with(nodes: [redis.url]) {
                $0.nodes.keyPrefix = keyPrefix
                $0.prefix = prefix
            } _: { service in
                try await waitUntil("the waiting lines are reported as blocked") {
                    try await service.send(.GET, "/readyz").json["lines"] as? Bool == false
                }
            }
        } catch let failure as Failure {
            #expect(failure.sentence.contains("--key-prefix uses the prefix \(keyPrefix)\(prefix)"))
        }
    }

    @Test("The service starts although a crashed or paused owner has left its waiting line locks behind")
    func leftBehind() async throws {
        try await RedisTestServer.with { redis in
            let keys = (0..<4).map { "rsv:line:\($0)" }
            for key in keys { _ = try redis.send(["SET", key, "of the crashed", "PX", "600000"]) }
            try await TestService.with(nodes: [redis.url]) { _ in
            } _: { service in
                let status = try await service.shop.locks.status(of: keys[0])
                #expect(status.isHeld == true)
                try await service.expectReadiness(200)
            }
        }
    }

    @Test("A running service is not ready while a service with another store owns its waiting lines")
    func atTheSameMoment() async throws {
        try await RedisTestServer.with { redis in
            try await TestService.with(nodes: [redis.url]) {
                $0.decidesInLines = false
            } _: { loser in
                try await TestService.with(nodes: [redis.url]) { _ in
                } _: { winner in
                    try await waitUntil("the blocked service is not ready") {
                        let answer = try await loser.send(.GET, "/readyz")
                        return answer.status == 503 && answer.json["lines"] as? Bool == false
                    }
                    try await Self.sellInLine(winner)
                }
                try await loser.expectReadiness(200)
            }
        }
    }

    @Test(
        "A new store gets the configured number of partitions, and keeps it when the setting changes",
        arguments: StoreKind.allCases)
    func partitions(kind: StoreKind) async throws {
        try await withTemporaryDirectory { folder in
            let store = kind == .sqlite ? "sqlite:\(folder)/r.sqlite" : try await TestService.makeDatabase()
            for wanted in [8, 4] {
                try await TestService.with(store: store) {
                    $0.linePartitions = wanted
                } _: { service in
                    #expect(try await service.shop.line.lag().count == 8)
                    try await Self.sellInLine(service)
                }
            }
        }
    }
}
