import Foundation
import NIOHTTP1
import ReservationServiceKit
import Reservations
import ServiceSupport
import TestSupport
import Testing

@Suite("Mistakes of callers and operators", .timeLimit(.minutes(5)))
struct MistakeTests {
    private static let stock = "/v1/admin/items/poster/stock"

    @Test(
        "A restock key applies once even with another reason, including a key that was stored with its reason",
        arguments: StoreKind.allCases)
    func stockKey(kind: StoreKind) async throws {
        try await TestService.with(kind) { service in
            try await service.shop.service.restock(.counted("poster"), by: 5, actor: "operator: delivery", key: "old")
            var capacities: [Int?] = []
            for (key, reason) in [("old", "delivery"), ("new", "delivry"), ("new", "delivery")] {
                let answer = try await service.admin(
                    .POST, Self.stock, key: key, body: #"{"delta":5,"reason":"\#(reason)"}"#)
                capacities.append(answer.json["capacity"] as? Int)
            }
            #expect(capacities == [29, 34, 34])
            let other = try await service.admin(.POST, Self.stock, key: "new", body: #"{"delta":6,"reason":"more"}"#)
            #expect(other.status == 422)
            #expect(
                try await service.shop.service.ledger(ofItem: "poster", limit: 1_000).last?.actor == "operator: delivry"
            )
        }
    }

    @Test(
        "Confirm, return and cancel refuse a body that asks for a part of the reservation, and change nothing",
        arguments: ["confirm", "return", ""])
    func part(action: String) async throws {
        try await TestService.with { service in
            let buyer = Buyer()
            let held = try await service.hold(#"{"item":"poster","quantity":3}"#, as: buyer)
            let own = "/v1/reservations/\(try #require(held.id))"
            if action == "return" { _ = try await service.send(.POST, own + "/confirm", as: buyer) }
            let before = try await service.send(.GET, own, as: buyer).state
            let (method, path) = action.isEmpty ? (HTTPMethod.DELETE, own) : (.POST, "\(own)/\(action)")
            let parts = [
                #"{"lines":[{"item":"poster"}]}"#, #"{"Quantity":1}"#, #"[{"seat":"A1"}]"#, "why=x&seats=A1",
                #"{"items":[{"seat":"A1"}]}"#, "{lines:[]}", #"{"lines" :[1]"#, "seats%5B%5D=A1",
            ]
            for body in parts {
                let answer = try await service.send(method, path, as: buyer, body: body)
                #expect(answer.status == 422 && answer.text.contains("whole reservation"), "\(body): \(answer.text)")
            }
            #expect(try await service.send(.GET, own, as: buyer).state == before)
            for body in [#"{"why":"no seat"}"#, "{}", "thanks"] {
                #expect(try await service.send(method, path, as: buyer, body: body).status == 200)
            }
        }
    }

    @Test("The error for a JSON member of the wrong type names the expected type")
    func types() async throws {
        try await TestService.with { service in
            let lines = [
                #"{"item":7}"#: "a string", #"{"item":"poster","quantity":"2"}"#: "a number", "7": "an object",
            ]
            for (line, expected) in lines {
                let answer = try await service.hold(line, as: Buyer())
                #expect(answer.text.contains("must be \(expected)"), "\(answer.text)")
            }
        }
    }

    @Test("The service is not ready without Redis, even if only some items need it")
    func readiness() async throws {
        try await RedisTestServer.with { redis in
            try await TestService.with(nodes: [redis.url]) {
                $0.strategy = .atomic
            } _: { service in
                try await RedisTestServer.blocking { try redis.kill() }
                // The probe must not wait for the connect timeout, which is 20 s in these tests.
                let answer = try await service.send(.GET, "/readyz", within: .seconds(15))
                #expect(answer.status == 503, "\(answer.text)")
            }
        }
    }

    @Test("The service is not ready if the Redis server of its waiting lines is unreachable")
    func queueAway() async throws {
        try await TestService.with {
            $0.queueNode = "redis://127.0.0.1:1"
        } _: { service in
            let answer = try await service.send(.GET, "/readyz")
            #expect(answer.status == 503 && answer.json["lines"] as? Bool == false)
        }
    }
}
