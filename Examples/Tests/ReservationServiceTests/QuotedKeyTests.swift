import Foundation
import NIOHTTP1
import ReservationServiceKit
import Reservations
import ServiceSupport
import TestSupport
import Testing

@Suite("An Idempotency-Key in quotes", .timeLimit(.minutes(5)))
struct QuotedKeyTests {
    private static let poster = "{\"item\":\"poster\"}"
    private static let stock = "/v1/admin/items/poster/stock"
    private static let delivery = "{\"delta\":5,\"reason\":\"found\"}"

    @Test("A quoted key equals the same key without quotes, whichever is sent first", arguments: StoreKind.allCases)
    func equal(kind: StoreKind) async throws {
        try await TestService.with(kind) { service in
            for (first, second) in [("a", #""a""#), (#""b""#, "b"), (#""c\"\\ d""#, #"c"\ d"#)] {
                let buyer = Buyer()
                let id = try #require(try await service.hold(Self.poster, as: buyer, key: first).id)
                #expect(try await service.hold(Self.poster, as: buyer, key: second).id == id)
                for step in ["extend", "confirm", "return"] {
                    let path = "/v1/reservations/\(id)/\(step)"
                    let done = try await service.send(.POST, path, as: buyer, key: first)
                    #expect(done.status == 200 && done.header("Idempotent-Replayed") == nil)
                    let again = try await service.send(.POST, path, as: buyer, key: second)
                    #expect(again.status == 200 && again.header("Idempotent-Replayed") == "true", "\(step)")
                }
                let added = try await service.admin(.POST, Self.stock, key: first, body: Self.delivery)
                let again = try await service.admin(.POST, Self.stock, key: second, body: Self.delivery)
                #expect(again.status == 200 && again.json["capacity"] as? Int == added.json["capacity"] as? Int)
            }
        }
    }

    @Test("A key that is not a valid RFC 8941 string is used verbatim")
    func malformed() async throws {
        try await TestService.with { service in
            let buyer = Buyer()
            var ids: Set<String> = []
            for key in ["a", #""a"#, #"a""#, #""a"b"#, #""\a""#] {
                ids.insert(try #require(try await service.hold(Self.poster, as: buyer, key: key).id))
            }
            #expect(ids.count == 5)
            #expect(try await service.hold(Self.poster, as: buyer, key: #""""#).status == 422)
        }
    }

    @Test("A key that an earlier version stored with its quotes is still replayed", arguments: StoreKind.allCases)
    func stored(kind: StoreKind) async throws {
        try await TestService.with(kind) { service in
            let library = service.shop.service
            let key = #""old""#
            // Try several, because the stored name depends on a random bit of the id.
            for _ in 0..<8 {
                let buyer = Buyer()
                let holder = try #require(Caller(secret: buyer.token)).holder
                let id = try await library.reserve([Line(.counted("poster"))], for: holder, key: key).id
                #expect(try await service.hold(Self.poster, as: buyer, key: key).id == "\(id)")
                func replay(_ step: String) async throws {
                    let answer = try await service.send(.POST, "/v1/reservations/\(id)/\(step)", as: buyer, key: key)
                    #expect(answer.status == 200 && answer.header("Idempotent-Replayed") == "true", "\(step)")
                }
                _ = try await library.extend(id, for: holder, key: key)
                try await replay("extend")
                _ = try await library.confirm(id, for: holder, key: key)
                try await replay("confirm")
                let other = try await service.send(.POST, "/v1/reservations/\(id)/confirm", as: buyer, key: #""new""#)
                #expect(other.code == "already-confirmed")
                _ = try await library.giveBack(id, for: holder, key: key)
                try await replay("return")
            }
            try await library.restock(.counted("poster"), by: 5, actor: "operator: found", key: key)
            let again = try await service.admin(.POST, Self.stock, key: key, body: Self.delivery)
            #expect(again.json["capacity"] as? Int == 29)
        }
    }

    @Test("A request in a line is found under the key as it was sent", arguments: StoreKind.allCases)
    func inLine(kind: StoreKind) async throws {
        try await TestService.with(kind) {
            $0.decidesInLines = false
        } _: { service in
            let (buyer, drop) = (Buyer(), Bucket.counted("drop-queued"))
            let holder = try #require(Caller(secret: buyer.token)).holder
            try await service.shop.service.restock(drop, by: 5, actor: "test", key: "k")
            _ = try await service.shop.service.submit([Line(drop)], for: holder, key: #""old""#)
            for (name, place) in [("old", "%22old%22"), ("new", "new")] {
                let answer = try await service.hold("{\"item\":\"drop-queued\"}", as: buyer, key: "\"\(name)\"")
                #expect(answer.header("Location") == "/v1/requests/\(place)")
                #expect(try await service.send(.GET, "/v1/requests/%22\(name)%22", as: buyer).state == "waiting")
            }
            #expect(try await service.shop.line.lag().reduce(0) { $0 + $1.waiting } == 2)
        }
    }
}
