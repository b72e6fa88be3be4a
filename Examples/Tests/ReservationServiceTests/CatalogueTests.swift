import Foundation
import RedislockKit
import ReservationServiceKit
import Reservations
import ServiceSupport
import TestSupport
import Testing

@Suite("The service's catalogue follows the store", .timeLimit(.minutes(5)))
struct CatalogueTests {
    @Test("After an import takes an item off sale, a repeated request is replayed and a new one is refused")
    func repeatedAfterImport() async throws {
        try await TestService.with { service in
            let buyer = Buyer()
            let first = try await service.seat("A1", as: buyer, key: "click")
            try await service.shop.service.importItem([.counted("shirt")])
            #expect(try await service.hold(#"{"item":"shirt"}"#, as: buyer).status == 201)
            let again = try await service.seat("A1", as: buyer, key: "click")
            #expect(try again.status == 201 && again.path() == first.path())
            #expect(try await service.seat("A2", as: buyer).status == 404)
        }
    }

    @Test(
        "A store with imported items gets no demonstration stock, and sells 50 seats or 21 nights under one lock",
        arguments: StoreKind.allCases)
    func imported(kind: StoreKind) async throws {
        try await withTemporaryDirectory { folder in
            let place = kind == .sqlite ? "sqlite:\(folder)/r.sqlite" : try await TestService.makeDatabase()
            let schema = kind == .sqlite ? nil : "my shop"
            let seats = (1...50).map { Bucket.seat("hall", "\($0)") }
            let nights = (10...30).map { Bucket.night("room", "2031-03-\($0)") }
            let store = try await StoreChoice.open(place, schema: schema)
            try await store.migrate()
            for buckets in [seats, nights] { try await ReservationService(store: store).importItem(buckets) }
            await store.close()
            try await TestService.with(store: place) {
                $0.schema = schema
            } _: { service in
                #expect(try await service.shop.store.items(after: nil, limit: 10) == ["hall", "room"])
                #expect(try await service.send(.GET, "/v1/items").each("id", of: "items") == ["hall", "room"])
                for buckets in [seats, nights] {
                    let held = try await service.hold(buckets.map(\.json.text).joined(separator: ","), as: Buyer())
                    #expect(held.status == 201 && held.header("Fencing-Token") != nil, "\(held.text)")
                }
            }
        }
    }

    @Test(
        "A running service picks up imported items, names, limits and strategies, even under a demonstration item's id")
    func follows() async throws {
        try await TestService.with { service in
            #expect(try await service.send(.GET, "/v1/shop").json["demo"] as? Bool == true)
            try await service.shop.service.importItem([.counted("concert")], capacity: 5, limit: 2)
            try await waitUntil("the import is on offer") {
                try await service.send(.GET, "/v1/shop").each("id", of: "items") == ["concert"]
            }
            let item = try await service.send(.GET, "/v1/items/concert")
            #expect(item.json["demo"] as? Bool == false && item.json["capacity"] as? Int == 5)
            let rush = #"{"item":"concert","units":1,"buyers":1,"seconds":1}"#
            #expect(try await service.admin(.POST, "/v1/admin/rush", body: rush).status == 422)
            #expect(try await service.hold(#"{"item":"poster"}"#, as: Buyer()).code == "unknown-bucket")
            let greedy = try await service.hold(#"{"item":"concert","quantity":3}"#, as: Buyer())
            #expect(greedy.status == 409 && greedy.code == "buyer-limit" && greedy.json["limit"] as? Int == 2)

            let attributes = ["name": "Standing", "strategy": "queued"]
            try await service.shop.service.importItem([.counted("concert")], capacity: 5, attributes)
            let known = [("If-None-Match", try #require(item.header("ETag")))]
            try await waitUntil("the new name is served, although the stock is unchanged") {
                try await service.send(.GET, "/v1/items/concert", headers: known).json["title"] as? String == "Standing"
            }
            #expect(try await service.hold(#"{"item":"concert"}"#, as: Buyer()).status == 202)
            // A newly imported queued item uses its waiting line from the first request.
            try await service.shop.service.importItem([.counted("new")], attributes)
            #expect(try await service.hold(#"{"item":"new"}"#, as: Buyer()).status == 202)
        }
    }

    @Test("An item whose id has special characters can be read, watched, closed and reopened")
    func closing() async throws {
        try await TestService.with { service in
            let (id, encoded) = ("a/b, 표+%", "a%2Fb%2C%20%ED%91%9C%2B%25")
            let (buyer, line, reason) = (Buyer(), Bucket.counted(id).json.text, #"{"reason":"over"}"#)
            try await service.shop.service.importItem([.counted(id)], capacity: 7)
            #expect(try await service.send(.GET, "/v1/items/\(encoded)").id == id)
            for path in ["/v1/items/\(encoded)/events", "/v1/stock/events?item=\(encoded.replacing("%20", with: "+"))"]
            {
                var events = try service.events(path).makeAsyncIterator()
                var heard = ""
                while !heard.contains(#""available":7"#) { heard += try #require(try await events.next()) }
            }
            let held = try await service.hold(line, as: buyer, key: "first")
            #expect(try await service.admin(.POST, "/v1/admin/items/\(encoded)/close", body: reason).status == 200)
            for path in ["/v1/shop", "/v1/items"] {
                #expect(try await service.send(.GET, path).text.contains(#""items":[]"#))
            }
            #expect(try await service.admin(.GET, "/v1/admin/overview").text.contains(#""closed":true"#))
            #expect(try await service.hold(line, as: buyer).code == "item-closed")
            #expect(try await service.hold(line, as: buyer, key: "first").id == held.id)
            #expect(
                try await service.admin(
                    .POST, held.path(under: "/v1/admin") + "/confirm", body: #"{"reason":"cash","reference":"1"}"#
                ).state == "confirmed")
            #expect(try await service.admin(.POST, "/v1/admin/items/\(encoded)/reopen", body: reason).status == 200)
            #expect(try await service.hold(line, as: buyer).status == 201)
        }
    }

    @Test("A strategy for an item that is not on offer is a bad argument")
    func unknownItem() async throws {
        let failure = await #expect(throws: Failure.self) {
            try await TestService.with {
                $0.itemStrategies = ["unicorn": .queued]
            } _: { _ in
            }
        }
        #expect(failure?.status.code == 64 && failure?.sentence.contains("unicorn") == true)
    }
}
