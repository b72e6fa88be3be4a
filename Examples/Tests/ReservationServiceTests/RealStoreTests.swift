import ReservationServiceKit
import Reservations
import ServiceSupport
import TestSupport
import Testing

@Suite("A store with real stock", .timeLimit(.minutes(5)))
struct RealStoreTests {
    @Test("From the moment of an import, visitors confirm and return only if that is allowed", arguments: [nil, true])
    func confirming(choice: Bool?) async throws {
        try await TestService.with {
            $0.buyersConfirm = choice
        } _: { service in
            let buyer = Buyer()
            let sale = try await service.hold(#"{"item":"poster"}"#, as: buyer)
            #expect(try await service.send(.POST, sale.path() + "/confirm", as: buyer).status == 200)
            let hold = try await service.hold(#"{"item":"poster"}"#, as: buyer)
            try await service.shop.service.importItem([.counted("poster")], capacity: 200)
            for path in [try hold.path() + "/confirm", try sale.path() + "/return"] {
                #expect(try await service.send(.POST, path, as: buyer).status == (choice == true ? 200 : 403))
            }
            #expect(try await service.send(.GET, "/v1/shop").json["buyersConfirm"] as? Bool == (choice == true))
        }
    }

    @Test(
        "A store that a program has stocked gets no demonstration seats, and only the backend can hold its items",
        arguments: StoreKind.allCases)
    func stockedByProgram(kind: StoreKind) async throws {
        try await withTemporaryDirectory { folder in
            let place = kind == .sqlite ? "sqlite:\(folder)/r.sqlite" : try await TestService.makeDatabase()
            let store = try await StoreChoice.openAndMigrate(place, schema: nil)
            try await ReservationService(store: store).restock(.seat("concert", "A1"), by: 1, actor: "own", key: "k")
            await store.close()
            try await TestService.with(store: place) { service in
                #expect(try await service.shop.service.ledger(limit: 9).count == 1)
                #expect(try await service.send(.GET, "/v1/shop").each("id", of: "items").isEmpty)
                let cart = #"{"lines":[{"item":"concert","seat":"A1"}]}"#
                for body in [cart, #"{"best":{"item":"concert","count":1}}"#] {
                    let answer = try await service.send(.POST, "/v1/reservations", as: Buyer(), key: "k", body: body)
                    #expect(answer.status == 404, "\(answer.text)")
                }
                try await service.shop.service.importItem([.counted("shirt")])
                let buyer = Buyer()
                let change = try await service.hold(#"{"item":"shirt"}"#, as: buyer).path() + "/change"
                #expect(try await service.send(.POST, change, as: buyer, key: "k", body: cart).status == 404)
                #expect(
                    try await service.backend(.POST, "/v1/reservations", for: "ann", key: "k", body: cart).status == 201
                )
            }
        }
    }
}
