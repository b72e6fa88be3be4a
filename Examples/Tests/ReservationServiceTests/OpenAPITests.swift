import Foundation
import Hummingbird
import NIOHTTP1
import ReservationServiceKit
import Reservations
import ServiceSupport
import TestSupport
import Testing

@Suite("The OpenAPI document", .timeLimit(.minutes(5)))
struct OpenAPITests {
    private static func document() throws -> [String: Any] {
        try #require(
            try JSONSerialization.jsonObject(with: Data(PageFile.openAPI.bytes)) as? [String: Any])
    }

    @Test("The OpenAPI document describes exactly the routes that the service has")
    func routes() async throws {
        try await TestService.with { service in
            let assets = Set(PageFile.assets.map { "/\($0.name)" }).union(["/favicon.ico"])
            let routes = ShopRouter.make(service.shop).routes.map { ("\($0.path)", $0.method.rawValue.lowercased()) }
            let served = Set(routes.filter { !assets.contains($0.0) }.map { "\($0.1) \($0.0)" })
            let paths = try #require(try Self.document()["paths"] as? [String: [String: Any]])
            let described = Set(paths.flatMap { path, operations in operations.keys.map { "\($0) \(path)" } })
            #expect(served.subtracting(described) == [])
            #expect(described.subtracting(served) == [])
        }
    }

    @Test("The OpenAPI document mentions every problem code, and all its references resolve")
    func references() async throws {
        let document = try Self.document()
        let text = String(decoding: PageFile.openAPI.bytes, as: UTF8.self)
        let schema = Schema(document: document)
        let references = Set(text.matches(of: /"\$ref": "([^"]+)"/).map { String($0.output.1) })
        #expect(references.count > 20)
        for reference in references { #expect(schema.resolve(reference) != nil, "\(reference)") }
        for code in ProblemCodes.all { #expect(text.contains("`\(code)`") == true, "\(code)") }
    }

    @Test("The service's responses match the OpenAPI document", arguments: StoreKind.allCases)
    func answers(kind: StoreKind) async throws {
        try await TestService.with(kind) { settings in
            settings.limits.shortestHold = .seconds(1)
        } _: { service in
            let walk = Walk(service: service, document: try Self.document())
            try await walk.buy()
            try await walk.look()
            try await walk.operate()
            try await walk.order()
            try await walk.editOrder()
            try await walk.seat()
            // The walk must cover every operation except the event streams.
            let left = walk.unseen.filter { !$0.hasSuffix("/events") }
            #expect(left == [])
        }
    }
}

/// Calls every operation, and checks each response against the document.
private final class Walk {
    let service: TestService
    private let schema: Schema
    private let paths: [String: [String: Any]]
    private var seen: Set<String> = []

    init(service: TestService, document: [String: Any]) {
        self.service = service
        schema = Schema(document: document)
        paths = document["paths"] as? [String: [String: Any]] ?? [:]
    }

    /// The operations that have not been called yet.
    var unseen: [String] {
        paths.flatMap { path, operations in operations.keys.map { "\($0) \(path)" } }.filter { !seen.contains($0) }
            .sorted()
    }

    @discardableResult
    private func ask(
        _ method: HTTPMethod, _ pattern: String, _ values: [String: String] = [:], query: String = "",
        as buyer: Buyer? = nil, token: String? = nil, key: String? = nil, body: String? = nil,
        headers: [(String, String)] = [], expect status: Int
    ) async throws -> TestService.Answer {
        let path = values.reduce(pattern) { $0.replacingOccurrences(of: "{\($1.key)}", with: $1.value) }
        let answer = try await service.send(
            method, path + query, as: buyer, token: token, key: key, body: body, headers: headers)
        let name = "\(method.rawValue.lowercased()) \(pattern)"
        seen.insert(name)
        #expect(answer.status == status, "\(name): \(answer.text)")
        let operation = paths[pattern]?[method.rawValue.lowercased()] as? [String: Any]
        var response = (operation?["responses"] as? [String: Any])?[String(answer.status)] as? [String: Any]
        if let reference = response?["$ref"] as? String { response = schema.resolve(reference) }
        guard let response else {
            Issue.record("\(name) answers \(answer.status), which is not described: \(answer.text)")
            return answer
        }
        check(answer, by: response, name)
        return answer
    }

    private func check(_ answer: TestService.Answer, by response: [String: Any], _ name: String) {
        guard let content = response["content"] as? [String: [String: Any]] else {
            #expect(answer.bytes.isEmpty, "\(name)")
            return
        }
        let type = String((answer.header("Content-Type") ?? "").prefix { $0 != ";" })
        guard let described = content[type]?["schema"] as? [String: Any] else {
            Issue.record("\(name) answers \(type), which is not described")
            return
        }
        guard type.hasSuffix("json") else { return }
        #expect(schema.flaws(of: answer.json, by: described) == [], "\(name): \(answer.text)")
    }

    func buy() async throws {
        let buyer = Buyer()
        let reservation = "/v1/reservations/{id}"
        try await ask(.POST, "/v1/sessions", expect: 201)
        let seat = "{\"lines\":[{\"item\":\"concert\",\"seat\":\"A1\"},{\"item\":\"poster\",\"quantity\":2}]}"
        let held = try await ask(.POST, "/v1/reservations", as: buyer, key: "1", body: seat, expect: 201)
        let id = ["id": try #require(held.id)]
        try await ask(.POST, "/v1/reservations", as: buyer, key: "1", body: seat, expect: 201)
        try await ask(.POST, "/v1/reservations", as: buyer, body: seat, expect: 400)
        try await ask(.POST, "/v1/reservations", key: "2", body: seat, expect: 401)
        try await ask(
            .POST, "/v1/reservations", as: buyer, key: "2", body: seat, headers: [("Origin", "http://x")], expect: 403)
        try await ask(
            .POST, "/v1/reservations", as: buyer, key: "2", body: "{\"lines\":[{\"item\":\"x\"}]}", expect: 404)
        let only = "{\"lines\":[{\"item\":\"concert\",\"seat\":\"A1\"}]}"
        try await ask(.POST, "/v1/reservations", as: Buyer(), key: "2", body: only, expect: 409)
        let many = "{\"lines\":[{\"item\":\"poster\",\"quantity\":23}]}"
        try await ask(.POST, "/v1/reservations", as: Buyer(), key: "2", body: many, expect: 409)
        try await ask(.POST, "/v1/reservations", as: buyer, key: "1", body: only, expect: 422)
        try await ask(.GET, reservation, id, as: buyer, expect: 200)
        try await ask(.GET, reservation, id, as: Buyer(), expect: 404)
        try await ask(.POST, reservation + "/return", id, as: buyer, expect: 409)
        try await ask(.POST, reservation + "/extend", id, as: buyer, expect: 200)
        try await ask(.POST, reservation + "/confirm", id, as: buyer, expect: 200)
        try await ask(.POST, reservation + "/extend", id, as: buyer, body: "{\"ttl\":60}", expect: 409)
        try await ask(.DELETE, reservation, id, as: buyer, expect: 409)
        try await ask(.POST, reservation + "/return", id, as: buyer, expect: 200)
        try await ask(.POST, reservation + "/return", id, as: buyer, expect: 200)
        let night = "{\"lines\":[{\"item\":\"harbour-room\",\"night\":\"\(demoNight(1))\"}],\"ttl\":1}"
        let short = try await ask(.POST, "/v1/reservations", as: buyer, key: "3", body: night, expect: 201)
        let shortID = ["id": try #require(short.id)]
        try await waitUntil("the hold is over") {
            try await service.send(.GET, "/v1/reservations/\(shortID["id"] ?? "")", as: buyer).state == "expired"
        }
        // A hold reads as expired at once, but the sweeper frees its units and changes the ETag later.
        try await waitUntil("its night is free again") {
            try await service.send(.GET, "/v1/items/harbour-room").json["held"] as? Int == 0
        }
        try await ask(.POST, reservation + "/confirm", shortID, as: buyer, expect: 410)
        try await ask(.GET, reservation, shortID, as: buyer, expect: 200)
        try await ask(.GET, "/v1/requests/{key}", ["key": "1"], as: buyer, expect: 404)
        try await ask(.GET, "/v1/requests/{key}/events", ["key": "1"], as: buyer, expect: 404)
        try await ask(.DELETE, "/v1/requests/{key}", ["key": "1"], as: buyer, expect: 404)
        try await lineUp()
    }

    private func lineUp() async throws {
        let buyer = Buyer()
        let request = "/v1/requests/{key}"
        let name = ["key": "in-line"]
        let none = "{\"lines\":[{\"item\":\"drop-queued\"}]}"
        let drop = ["id": "drop-queued"]
        try await ask(.POST, "/v1/reservations", as: buyer, key: "held", body: none, expect: 409)
        try await ask(
            .POST, "/v1/admin/items/{id}/stock", drop, token: TestService.adminToken, key: "more",
            body: "{\"delta\":1,\"reason\":\"more\"}", expect: 200)
        // A buyer with too many holds joins the line, and is refused there.
        let hoarder = Buyer()
        for number in 1...service.shop.settings.limits.liveHolds {
            let seat = "{\"lines\":[{\"item\":\"concert\",\"seat\":\"G\(number)\"}]}"
            try await ask(.POST, "/v1/reservations", as: hoarder, key: "\(number)", body: seat, expect: 201)
        }
        try await ask(.POST, "/v1/reservations", as: hoarder, key: "in-line", body: none, expect: 202)
        try await waitUntil("the request is refused") {
            try await service.send(.GET, "/v1/requests/in-line", as: hoarder).state == "refused"
        }
        try await ask(.GET, request, name, as: hoarder, expect: 200)
        try await ask(.GET, request + "/events", name, as: hoarder, expect: 200)
        try await ask(.DELETE, request, name, as: hoarder, expect: 409)
        try await ask(.POST, "/v1/reservations", as: buyer, key: "held", body: none, expect: 202)
        try await waitUntil("the request is decided") {
            try await service.send(.GET, "/v1/requests/held", as: buyer).status == 303
        }
        try await ask(.GET, request, ["key": "held"], as: buyer, expect: 303)
        try await ask(.DELETE, request, ["key": "held"], as: buyer, expect: 303)
        try await ask(.POST, "/v1/reservations", as: buyer, key: "held", body: none, expect: 201)
    }

    func look() async throws {
        try await ask(.GET, "/", expect: 200)
        try await ask(.GET, "/operator", expect: 200)
        try await ask(.GET, "/v1/shop", expect: 200)
        try await ask(.GET, "/v1/stock/events", expect: 422)
        try await ask(.GET, "/v1/items", expect: 200)
        for (item, more) in [("concert", "/seats"), ("harbour-room", "/nights")] {
            let answer = try await ask(.GET, "/v1/items/{id}", ["id": item], expect: 200)
            let tag = [("If-None-Match", answer.header("ETag") ?? "")]
            try await ask(.GET, "/v1/items/{id}", ["id": item], headers: tag, expect: 304)
            try await ask(.GET, "/v1/items/{id}" + more, ["id": item], expect: 200)
            try await ask(.GET, "/v1/items/{id}" + more, ["id": "poster"], expect: 404)
        }
        for path in ["/healthz", "/readyz", "/metrics", "/openapi.json"] { try await ask(.GET, path, expect: 200) }
        try await ask(.GET, "/problems/{code}", ["code": "out-of-stock"], expect: 200)
        try await ask(.GET, "/problems/{code}", ["code": "none"], expect: 404)
    }

    func order() async throws {
        let (buyer, token, reason) = (Buyer(), TestService.adminToken, #"{"reason":"asked"}"#)
        let (own, anyones) = ("/v1/reservations/{id}", "/v1/admin/reservations/{id}")
        let (one, two) = (TestService.posters(1), TestService.posters(2))
        let held = try await ask(.POST, "/v1/reservations", as: buyer, key: "1", body: one, expect: 201)
        var id = ["id": try #require(held.id)]
        try await ask(.POST, own + "/change", id, as: buyer, body: two, expect: 400)
        let changed = try await ask(.POST, own + "/change", id, as: buyer, key: "2", body: two, expect: 200)
        try await ask(.POST, anyones + "/cancel", id, token: token, body: reason, expect: 409)
        try await ask(.GET, anyones, id, token: token, expect: 200)
        try await ask(.GET, "/v1/backend/reservations/{id}", id, token: TestService.backendToken, expect: 200)
        id["id"] = changed.id
        try await ask(
            .POST, anyones + "/confirm", id, token: token, body: #"{"reason":"r","reference":"1"}"#, expect: 200)
        id["id"] = try await ask(.POST, own + "/partial-return", id, as: buyer, key: "3", body: one, expect: 200).id
        try await ask(.POST, anyones + "/return", id, token: token, body: reason, expect: 200)
        try await ask(.GET, "/v1/reservations", query: "?limit=2", as: buyer, expect: 200)
        for path in ["/v1/admin/reservations", "/v1/admin/export"] {
            try await ask(.GET, path, token: token, expect: 200)
        }
        for path in ["/v1/backend/reservations", "/v1/backend/events"] {
            try await ask(.GET, path, token: TestService.backendToken, expect: 200)
        }
        try await ask(.POST, "/v1/admin/items/{id}/close", ["id": "poster"], token: token, body: reason, expect: 200)
        try await ask(.POST, "/v1/reservations", as: buyer, key: "4", body: one, expect: 409)
        try await ask(.POST, "/v1/admin/items/{id}/reopen", ["id": "poster"], token: token, body: reason, expect: 200)
    }

    func editOrder() async throws {
        let (buyer, order, poster) = (Buyer(), "/v1/orders/{id}", #"[{"item":"poster"}]"#)
        let held = try await ask(
            .POST, "/v1/reservations", as: buyer, key: "1", body: TestService.posters(2), expect: 201)
        let id = ["id": try #require(held.id)]
        try await ask(.POST, order + "/extend", id, as: buyer, expect: 200)
        try await ask(.POST, order + "/cart", id, as: buyer, key: "2", body: "{\"add\":\(poster)}", expect: 200)
        try await ask(.POST, order + "/sale", id, as: buyer, key: "3", body: "{\"remove\":\(poster)}", expect: 409)
        try await ask(.GET, "/v1/backend/orders/{id}", id, token: TestService.backendToken, expect: 200)
        try await ask(.GET, "/v1/admin/orders/{id}", id, token: TestService.adminToken, expect: 200)
        try await ask(.DELETE, order, id, as: buyer, expect: 200)
    }

    func seat() async throws {
        let backend = TestService.backendToken
        let user = [("On-Behalf-Of", "ann")]
        let best = { (count: Int) in #"{"best":{"item":"concert","count":\#(count)}}"# }
        let lines = { (seat: String) in #""lines":[{"item":"concert","seat":"\#(seat)"}]"# }
        try await ask(.GET, "/v1/items/{id}/layout", ["id": "concert"], expect: 200)
        try await ask(.GET, "/v1/items/{id}/layout", ["id": "poster"], expect: 404)
        try await ask(.POST, "/v1/reservations", token: backend, key: "1", body: best(13), headers: user, expect: 409)
        let held = try await ask(
            .POST, "/v1/reservations", token: backend, key: "1", body: best(2), headers: user, expect: 201)
        var id = ["id": try #require(held.id)]
        try await ask(
            .POST, "/v1/reservations/{id}/confirm", id, token: backend, key: "pay", headers: user, expect: 200)
        for key in ["pay", "second"] {
            try await ask(
                .POST, "/v1/reservations/{id}/payment", id, token: backend, key: key, headers: user, expect: 200)
        }
        id["id"] = try await ask(
            .POST, "/v1/reservations/{id}/exchange", id, token: backend, key: "2", body: "{\(lines("H1"))}",
            headers: user, expect: 200
        ).id
        try await ask(
            .POST, "/v1/admin/reservations/{id}/exchange", id, token: TestService.adminToken, key: "3",
            body: "{\"reason\":\"view\",\(lines("H2"))}", expect: 200)
        try await ask(.GET, "/v1/orders/{id}", id, token: backend, headers: user, expect: 200)
        let window = SaleWindow(opensAt: Date() + 3_600, closesAt: Date() + 7_200)
        try await service.shop.service.inventory.set(terms: [ItemTerms("concert", window: window)], actor: "test")
        try await ask(.POST, "/v1/reservations", token: backend, key: "4", body: best(2), headers: user, expect: 409)
        try await waitUntil("/v1/shop shows the window of sale") {
            try await service.send(.GET, "/v1/shop").text.contains("opensAt")
        }
        for path in ["/v1/shop", "/v1/items"] { try await ask(.GET, path, expect: 200) }
    }

    func operate() async throws {
        let token = TestService.adminToken
        let stock = "/v1/admin/items/{id}/stock"
        let poster = ["id": "poster"]
        try await ask(.GET, "/v1/admin/overview", token: token, expect: 200)
        try await ask(.GET, "/v1/admin/items", token: token, expect: 200)
        try await ask(.POST, "/v1/admin/holders/erase", token: token, body: #"{"holder":"nobody"}"#, expect: 200)
        try await ask(.GET, "/v1/admin/overview", expect: 401)
        try await ask(.GET, "/v1/admin/overview", token: "guessed", expect: 403)
        for (delta, reason, status) in [(3, "found", 200), (-999, "lost", 409), (1, "", 422)] {
            let body = "{\"delta\":\(delta),\"reason\":\"\(reason)\"}"
            try await ask(.POST, stock, poster, token: token, key: "\(status)", body: body, expect: status)
        }
        try await ask(.POST, stock, poster, token: token, body: "{\"delta\":3,\"reason\":\"found\"}", expect: 400)
        try await ask(.GET, "/v1/admin/items/{id}/ledger", ["id": "concert"], token: token, expect: 200)
        try await ask(.GET, "/v1/admin/items/{id}/ledger", poster, query: "?after=x", token: token, expect: 422)
        try await ask(.GET, "/v1/admin/invariants", token: token, expect: 200)
        try await ask(.GET, "/v1/admin/rush", token: token, expect: 200)
        let rush = "{\"item\":\"drop-atomic\",\"units\":3,\"buyers\":10,\"seconds\":1}"
        try await ask(.POST, "/v1/admin/rush", token: token, body: rush, expect: 202)
        try await ask(.POST, "/v1/admin/rush", token: token, body: rush, expect: 409)
        try await waitUntil("the rush is over") {
            try await service.admin(.GET, "/v1/admin/rush").state != "running"
        }
        let done = try await ask(.GET, "/v1/admin/rush", token: token, expect: 200)
        #expect(done.json["clean"] as? Bool == true, "\(done.text)")
        #expect(done.json["confirmed"] as? Int == 3)
        try await ask(.GET, "/v1/admin/overview", token: token, expect: 200)
    }
}
