import Foundation
import NIOHTTP1
import ReservationServiceKit
import Reservations
import ServiceSupport
import Testing

@Suite("The routes for a whole order", .timeLimit(.minutes(5)))
struct OrderRouteTests {
    /// An order of three posters, which both its visitor and the backend can act on.
    private struct Posters {
        let service: TestService
        let buyer = Buyer()
        private(set) var id = ""

        init(_ service: TestService) async throws {
            self.service = service
            id = try #require(try await backend(.POST, "/v1/reservations", key: "first", TestService.posters(3)).id)
        }

        @discardableResult
        func backend(_ method: HTTPMethod, _ path: String, key: String? = nil, _ body: String? = nil) async throws
            -> TestService.Answer
        {
            let holder = try #require(Caller(secret: buyer.token)).holder
            return try await service.backend(method, path, for: holder, key: key, body: body)
        }

        @discardableResult
        func post(_ route: String, key: String? = nil, _ body: String) async throws -> TestService.Answer {
            try await backend(.POST, "/v1/orders/\(id)/\(route)", key: key, body)
        }

        func visit(_ route: String, key: String? = nil, _ body: String) async throws -> TestService.Answer {
            try await service.send(.POST, "/v1/orders/\(id)/\(route)", as: buyer, key: key, body: body)
        }

        func pay() async throws {
            let current = try await backend(.GET, "/v1/orders/\(id)").json["current"] as? [String: Any]
            let paid = try await backend(.POST, "/v1/reservations/\(current?["id"] ?? "")/payment", key: "payment")
            #expect(paid.json["verdict"] as? String == "sold")
        }
    }

    private func list(_ name: String, _ quantity: Int = 1) -> String {
        #"{"\#(name)":[{"item":"poster","quantity":\#(quantity)}]}"#
    }

    /// The numbers of units that the order has, and that the edit has removed and added.
    private func units(_ answer: TestService.Answer) -> [Int] {
        [(answer.json["order"] as? [String: Any])?["lines"], answer.json["removed"], answer.json["added"]].map {
            ($0 as? [[String: Any]])?.compactMap { $0["quantity"] as? Int }.reduce(0, +) ?? -1
        }
    }

    @Test("A repeated edit takes effect once, and other lists with its key are refused", arguments: StoreKind.allCases)
    func repeated(kind: StoreKind) async throws {
        try await TestService.with(kind) { service in
            let order = try await Posters(service)
            for body in [list("add", 2), #"{"add":[{"item":"poster"},{"item":"poster"}],"remove":[]}"#] {
                #expect(units(try await order.post("cart", key: "more", body)) == [5, 0, 2])
            }
            #expect(units(try await order.post("cart", key: "less", list("remove"))) == [4, 1, 0])
            let other = try await order.post("cart", key: "more", list("add"))
            #expect(other.code == "idempotency-key-reused" && other.header("Idempotent-Replayed") == nil)
            try await order.pay()
            #expect(units(try await order.post("cart", key: "more", list("add", 2))) == [4, 0, 2])
            let again = try await order.post("sale", key: "more", list("add", 2))
            #expect(again.status == 422 && again.text.contains("already made"), "\(again.text)")

            let before = try await service.shop.service.availability(of: "poster")[0]
            let exchange = #"{"remove":[{"item":"poster"}],"add":[{"item":"concert","seat":"A1"}],"restocking":false}"#
            for _ in 0..<2 { #expect(units(try await order.post("sale", key: "torn", exchange)) == [4, 1, 1]) }
            #expect(try await order.post("sale", key: "torn", list("remove")).status == 422)
            let after = try await service.shop.service.availability(of: "poster")[0]
            #expect(after.capacity == before.capacity - 1 && after.sold == before.sold - 1)
        }
    }

    @Test("A return that earlier limits have accepted can be repeated")
    func lowerLimits() async throws {
        try await TestService.with {
            $0.limits.cartLines = 1
        } _: { service in
            let earlier = try ReservationService(store: service.shop.store)
            let id = try await earlier.reserve(["A1", "A2"].map { Line(.seat("concert", $0)) }, for: "ann", key: "1").id
            try await earlier.confirm(id, for: "ann")
            try await earlier.orders.editSale(id, for: "ann", key: "all") { $0 = [] }
            let body = #"{"remove":[{"item":"concert","seat":"A2"},{"item":"concert","seat":"A1"}]}"#
            let answer = try await service.backend(.POST, "/v1/orders/\(id)/sale", for: "ann", key: "all", body: body)
            #expect(units(answer) == [2, 2, 0], "\(answer.text)")
        }
    }

    @Test("An invalid edit is refused with the place of its flaw, and changes nothing")
    func flaws() async throws {
        try await TestService.with { service in
            let order = try await Posters(service)
            let flaws = [
                ("{}", "/add"), (list("remove", 4), "/remove"), (list("remove", -1), "/remove/0/quantity"),
                (list("add", 9_000_000_000_000_000), "/add/0/quantity"), (list("add", 998), "/add"),
                (#"{"add":[{"item":"poster"}],"remove":[{"item":"poster"}]}"#, "/add"),
                (#"{"add":[{"item":"poster"},{"item":"concert"}]}"#, "/add/1"), (TestService.posters(1), "/lines"),
                (#"{"remove":[{"item":"poster"}],"restocking":false}"#, "/restocking"),
            ]
            for (body, pointer) in flaws {
                let answer = try await order.post("cart", key: "k", body)
                #expect(answer.status == 422 && answer.each("pointer", of: "errors") == [pointer], "\(answer.text)")
            }
            #expect(try await order.post("cart", list("add")).code == "idempotency-key-missing")
            #expect(try await order.backend(.DELETE, "/v1/orders/\(order.id)", list("remove")).status == 422)
            #expect(units(try await order.post("cart", key: "k", list("remove", 3))) == [3, 3, 0])
        }
    }

    @Test("The first id extends and cancels an edited order, and the routes for one reservation name those routes")
    func firstID() async throws {
        try await TestService.with { service in
            let order = try await Posters(service)
            try await order.post("cart", key: "more", list("add"))
            let (one, whole) = ("/v1/reservations/\(order.id)", "/v1/orders/\(order.id)")
            let strict: [(HTTPMethod, String, String)] = [
                (.POST, one + "/extend", "POST /v1/orders/{id}/extend"), (.DELETE, one, "DELETE /v1/orders/{id}"),
            ]
            for (method, path, route) in strict {
                for answer in [
                    try await order.backend(method, path), try await service.send(method, path, as: order.buyer),
                ] {
                    #expect(answer.code == "already-changed" && answer.json["orderRoute"] as? String == route)
                }
            }
            let extended = try await order.post("extend", key: "pay", #"{"ttl":3600}"#)
            let current = try #require(extended.json["current"] as? [String: Any])
            #expect(extended.id == order.id && current["expiresInSeconds"] as? Double ?? 0 > 3_000)
            let repeated = try await order.backend(
                .POST, "/v1/orders/\(current["id"] ?? "")/extend", key: "pay", #"{"ttl":3600}"#)
            #expect(repeated.header("Idempotent-Replayed") == "true")
            #expect(try await service.send(.DELETE, whole, as: Buyer()).status == 404)
            for _ in 0..<2 { #expect(try await order.backend(.DELETE, whole).state == "cancelled") }
        }
    }

    @Test("The backend and the operator read an order by its number alone")
    func byNumber() async throws {
        try await TestService.with { service in
            let id = try await Posters(service).id
            for (part, token) in [("backend", TestService.backendToken), ("admin", TestService.adminToken)] {
                let answer = try await service.send(.GET, "/v1/\(part)/orders/\(id)", token: token)
                #expect(answer.id == id && answer.json["holder"] != nil)
                #expect(
                    try await [401, 403].contains(service.send(.GET, "/v1/\(part)/orders/\(id)", as: Buyer()).status))
            }
            #expect(try await service.backend(.GET, "/v1/backend/orders/\(id)", for: "bob").status == 404)
            #expect(try await service.send(.GET, "/v1/orders/\(id)", token: TestService.backendToken).status >= 400)
        }
    }

    @Test("A visitor's limits also hold for an id that is not the current one")
    func visitorLimits() async throws {
        try await TestService.with { service in
            let order = try await Posters(service)
            #expect(units(try await order.visit("cart", key: "1", list("add"))) == [4, 0, 1])
            let extended = try await order.visit("extend", #"{"ttl":3600}"#).json["current"] as? [String: Any]
            #expect((1...600).contains(extended?["expiresInSeconds"] as? Double ?? 0))
            try await order.post("extend", #"{"ttl":3600}"#)
            #expect(try await order.visit("extend", "{}").code == "extension-limit")
            #expect(try await order.visit("cart", key: "2", list("add")).status == 403)
            #expect(units(try await order.visit("cart", key: "1", list("add"))) == [4, 0, 1])
            #expect(units(try await order.visit("cart", key: "2", list("remove"))) == [3, 1, 0])
            try await order.pay()
            for body in [list("add"), #"{"remove":[{"item":"poster"}],"restocking":false}"#] {
                #expect(try await order.visit("sale", key: "3", body).status == 403)
            }
            #expect(units(try await order.visit("sale", key: "3", list("remove"))) == [2, 1, 0])
            // The visitor's key has edited the cart, which does not keep the shop from using the same text.
            #expect(try await order.visit("sale", key: "2", list("remove")).status == 422)
            #expect(units(try await order.post("sale", key: "2", list("remove"))) == [1, 1, 0])
        }
    }

    @Test("Where the backend holds and confirms, a visitor can only read and cancel an order")
    func leftToBackend() async throws {
        try await TestService.with {
            $0.visitorsHold = false
            $0.buyersConfirm = false
        } _: { service in
            let order = try await Posters(service)
            for (route, body) in [("cart", list("remove")), ("sale", list("remove")), ("extend", "{}")] {
                #expect(try await order.visit(route, key: "1", body).status == 403, "\(route)")
            }
            #expect(try await service.send(.DELETE, "/v1/orders/\(order.id)", as: order.buyer).state == "cancelled")
        }
    }
}
