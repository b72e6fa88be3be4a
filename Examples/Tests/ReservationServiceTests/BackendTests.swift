import Foundation
import ReservationServiceKit
import Reservations
import ServiceSupport
import TestSupport
import Testing

@Suite("A shop's backend", .timeLimit(.minutes(5)))
struct BackendTests {
    @Test(
        "The backend holds, changes, confirms and returns for a user without rate limits, and the feed reports each step",
        arguments: StoreKind.allCases)
    func order(kind: StoreKind) async throws {
        try await TestService.with(kind) {
            ($0.limits.requestsPerSecond, $0.limits.burst, $0.buyersConfirm) = (0.001, 1, false)
        } _: { service in
            let user = "%EA%B9%80%207"
            func post(_ path: String, _ key: String, _ posters: Int? = nil) async throws -> TestService.Answer {
                try await service.backend(.POST, path, for: user, key: key, body: posters.map(TestService.posters))
            }
            let held = try await post("/v1/reservations", "1", 1)
            #expect(held.json["holder"] as? String == "김 7")
            #expect(try await service.backend(.GET, held.path(), for: "other").status == 404)
            #expect(try await post(held.path() + "/change", "2", 25).code == "out-of-stock")
            let changed = try await post(held.path() + "/change", "2", 3)
            #expect(changed.json["replaces"] as? String == held.id)
            let again = try await post(held.path() + "/change", "2", 3)
            #expect(again.id == changed.id && again.header("Idempotent-Replayed") == "true")
            let stale = try await post(held.path() + "/confirm", "pay-1")
            #expect(stale.code == "already-changed" && stale.json["replacedBy"] as? String == changed.id)
            #expect(try await post(changed.path() + "/confirm", "pay-1").state == "confirmed")
            let rest = try await post(changed.path() + "/partial-return", "3", 1)
            #expect(rest.text.contains(#""quantity":2"#))
            let found = try await service.backend(
                .GET, "/v1/backend/reservations?holder=\(user)&state=confirmed&item=poster&reference=pay-1")
            #expect(found.each("id", of: "reservations") == [rest.id ?? ""])

            var (kinds, cursor) = ([String](), 0)
            while kinds.count < 4 {
                let page = try await service.backend(.GET, "/v1/backend/events?after=\(cursor)&limit=3&wait=5")
                kinds += page.each("kind", of: "events")
                cursor = try #require(page.json["cursor"] as? Int)
            }
            #expect(kinds == ["held", "changed", "confirmed", "changed"])
            let all = try await service.backend(.GET, "/v1/backend/events?wait=5")
            #expect(all.text.ranges(of: #""partialReturn":true"#).count == 1)
        }
    }

    @Test("Only the backend can apply a payment, and each verdict has the status 200", arguments: StoreKind.allCases)
    func payment(kind: StoreKind) async throws {
        try await TestService.with(kind) { _ in
        } _: { service in
            func post(_ path: String, _ key: String?, _ posters: Int? = nil) async throws -> TestService.Answer {
                try await service.backend(.POST, path, for: "ann", key: key, body: posters.map(TestService.posters))
            }
            func verdict(_ hold: TestService.Answer, _ key: String) async throws -> String {
                let answer = try await post(hold.path() + "/payment", key)
                #expect(answer.status == 200)
                let sale = answer.json["sale"] as? [String: Any]
                return [answer.json["verdict"], answer.json["reason"], sale?["reference"]].compactMap { $0 as? String }
                    .joined(separator: " ")
            }
            let old = try await post("/v1/reservations", "1", 1)
            let hold = try await post(old.path() + "/change", "2", 2)
            #expect(try await post(hold.path() + "/payment", nil).status == 400)
            #expect(try await service.send(.POST, hold.path() + "/payment", as: Buyer(), key: "p").status == 403)
            #expect(try await service.backend(.POST, hold.path() + "/payment", for: "bob", key: "p").status == 404)
            let early = try await post(old.path() + "/payment", "p")
            #expect(early.status == 409 && early.json["heldSuccessor"] as? String == hold.json["id"] as? String)
            #expect(early.header("Retry-After") == nil && early.json["retryAfterSeconds"] != nil)
            #expect(early.json["retryable"] as? Bool == true)
            #expect((early.json["detail"] as? String)?.contains("does not match") == true)
            #expect(try await verdict(hold, "p") == "sold p")
            #expect(try await verdict(old, "p") == "sold p")
            #expect(try await verdict(hold, "q") == "already-sold p")
            _ = try await post(hold.path() + "/return", nil)
            #expect(try await verdict(hold, "p") == "returned")
            let first = try await post("/v1/reservations", "3", 1)
            let last = try await post(first.path() + "/change", "4", 2)
            _ = try await service.backend(.DELETE, last.path(), for: "ann")
            #expect(try await verdict(first, "r") == "refused changed")
        }
    }

    @Test("Each response, each event and the export have the order's id", arguments: StoreKind.allCases)
    func orderID(kind: StoreKind) async throws {
        try await TestService.with(kind) { _ in
        } _: { service in
            func post(_ path: String, _ key: String, _ posters: Int? = nil) async throws -> TestService.Answer {
                try await service.backend(.POST, path, for: "ann", key: key, body: posters.map(TestService.posters))
            }
            let first = try await post("/v1/reservations", "1", 1)
            let id = try #require(first.id)
            let second = try await post(first.path() + "/change", "2", 2)
            let cart = try await post(second.path() + "/change", "3", 3)
            let sale = try await post(cart.path() + "/payment", "p").json["sale"] as? [String: Any]
            let rest = try await post(cart.path() + "/partial-return", "4", 1)
            let order = try await service.backend(.GET, "/v1/orders/\(second.id ?? "")", for: "ann")
            let (current, purchase) = (
                order.json["current"] as? [String: Any], order.json["purchase"] as? [String: Any]
            )
            #expect(order.id == id && order.json["state"] as? String == "confirmed" && order.json["paidAt"] != nil)
            #expect([current?["id"], purchase?["id"]].map { $0 as? String } == [rest.id, cart.id])
            #expect(try await service.backend(.GET, "/v1/orders/\(id)", for: "bob").status == 404)
            let returned = try await post(rest.path() + "/return", "5")
            let repeated = try await post(first.path() + "/return", "5")
            let ended = try await post(second.path() + "/change", "3", 3).json["reservation"] as? [String: Any]
            let documents =
                [first, second, cart, rest, returned, repeated].map(\.json) + [sale, current, purchase, ended]
            #expect(documents.allSatisfy { $0?["orderId"] as? String == id })
            let found = try await service.backend(.GET, "/v1/backend/reservations")
            #expect(found.each("orderId", of: "reservations") == Array(repeating: id, count: 4))
            try await waitUntil("the feed has all events") {
                try await service.backend(.GET, "/v1/backend/events").each("orderId", of: "events")
                    == Array(repeating: id, count: 6)
            }
            let rows = try await service.send(.GET, "/v1/admin/export", token: TestService.adminToken).text
            let column = rows.split(whereSeparator: \.isNewline).map { String($0.split(separator: ",").last ?? "") }
            #expect(column == ["order", id, id, id, id])
        }
    }

    @Test("A buyer cannot see or act on others' reservations, and cannot confirm if only the backend may")
    func rights() async throws {
        try await TestService.with {
            $0.buyersConfirm = false
        } _: { service in
            let buyer = Buyer()
            let held = try await service.seat("A1", as: buyer)
            #expect(try await service.seat("A2", as: Buyer()).status == 201)
            let own = try await service.send(.GET, "/v1/reservations", as: buyer)
            #expect(own.each("id", of: "reservations") == [held.id ?? ""] && !own.text.contains("holder"))
            #expect(try await service.send(.GET, "/v1/reservations?holder=x", as: buyer).status == 422)
            let holder = try #require(Caller(secret: buyer.token)).holder
            for (token, status) in [(Buyer().token, 403), (TestService.adminToken, 401), ("", 401)] {
                let answer = try await service.send(
                    .GET, held.path(), token: token, headers: [("On-Behalf-Of", holder)])
                #expect(answer.status == status)
            }
            #expect(try await service.send(.GET, "/v1/backend/events", as: buyer).status == 403)
            #expect(try await service.backend(.GET, "/v1/admin/reservations").status == 403)
            for user in [nil, "%FF", "a%00", String(repeating: "u", count: 257)] {
                let answer = try await service.backend(.GET, "/v1/reservations", for: user)
                #expect(answer.status == 422 && answer.text.contains("On-Behalf-Of"))
            }
            for action in ["/confirm", "/return", "/partial-return"] {
                #expect(try await service.send(.POST, held.path() + action, as: buyer, key: "k").status == 403)
            }
            #expect(try await service.backend(.POST, held.path() + "/confirm", for: holder).status == 400)
            #expect(
                try await service.backend(.POST, held.path() + "/confirm", for: holder, key: "pay").state == "confirmed"
            )
            let search = "/v1/backend/reservations"
            #expect(try await service.backend(.GET, search + "?holder=").status == 422)
            #expect(try await service.backend(.GET, "\(search)/\(held.id ?? "")", for: "other").status == 404)
            #expect(
                try await service.backend(.GET, search, for: holder).each("id", of: "reservations") == [held.id ?? ""])
        }
    }

    @Test("An empty backend token disables the backend's routes")
    func off() async throws {
        try await TestService.with {
            $0.backendToken = ""
        } _: { service in
            let events = try await service.send(.GET, "/v1/backend/events", token: "")
            #expect(events.status == 404)
            #expect(try await service.backend(.GET, "/v1/reservations", for: "u").status == 401)
        }
    }

    @Test("A long poll does not count against the buyers' request limit, and ends on an event or at shutdown")
    func longPoll() async throws {
        let (answers, teller) = AsyncStream<TestService.Answer?>.makeStream()
        // This client outlives the service.
        let http = WebClient()
        defer { http.close() }
        try await TestService.with {
            ($0.limits.requests, $0.limits.requestTime) = (1, .seconds(600))
        } _: { service in
            let listener = TestService(running: service.running, http: http)
            async let first = listener.backend(.GET, "/v1/backend/events?wait=600")
            try await waitUntil("the long poll is waiting") { service.shop.admission.backend.count == 1 }
            #expect(try await service.seat("A1", as: Buyer()).status == 201)
            let page = try await first
            #expect(page.each("kind", of: "events") == ["held"])
            let cursor = try #require(page.json["cursor"] as? Int)
            Task { teller.yield(try? await listener.backend(.GET, "/v1/backend/events?wait=600&after=\(cursor)")) }
            try await waitUntil("the second long poll is waiting") { service.shop.admission.backend.count == 1 }
        }
        for await last in answers.prefix(1) { #expect(last?.text.hasPrefix(#"{"events":[],"#) == true) }
    }

    @Test("A ttl above the longest hold is refused, and a late confirmation can reserve the units again")
    func lateInRealTime() async throws {
        try await TestService.with {
            ($0.hold, $0.limits.longestHold, $0.lateConfirmation) = (.seconds(1), .seconds(30 * 86_400), .rehold)
        } _: { service in
            let buyer = Buyer()
            let short = try await service.seat("A1", as: buyer)
            func hold(for ttl: Int) async throws -> TestService.Answer {
                let body = #"{"lines":[{"item":"poster"}],"ttl":\#(ttl)}"#
                return try await service.backend(.POST, "/v1/reservations", for: "ann", key: "1", body: body)
            }
            #expect(try await hold(for: 30 * 86_400 + 1).status == 422)
            let long = try await hold(for: 30 * 86_400)
            #expect(long.status == 201 && long.json["expiresAt"] as? String == long.json["hardDeadline"] as? String)
            try await waitUntil("the hold has expired") {
                try await service.send(.GET, short.path(), as: buyer).state == "expired"
            }
            let paid = try await service.send(.POST, short.path() + "/confirm", as: buyer, key: "pay")
            #expect(paid.state == "confirmed" && paid.json["replaces"] as? String == short.id)
        }
    }
}
