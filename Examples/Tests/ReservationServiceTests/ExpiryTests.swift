import ReservationServiceKit
import ServiceSupport
import TestSupport
import Testing

@Suite("Holds that expire, over HTTP", .timeLimit(.minutes(5)))
struct ExpiryTests {
    @Test("An expired hold cannot be confirmed, and another buyer can reserve its seat", arguments: StoreKind.allCases)
    func expiryInRealTime(kind: StoreKind) async throws {
        try await TestService.with(kind) { settings in
            settings.limits.shortestHold = .seconds(1)
        } _: { service in
            let buyer = Buyer()
            let id = try #require(try await service.seat("E1", as: buyer, ttl: 1).id)
            try await waitUntil("the hold is over") {
                try await service.send(.GET, "/v1/reservations/\(id)", as: buyer).state == "expired"
            }
            let late = try await service.send(.POST, "/v1/reservations/\(id)/confirm", as: buyer)
            #expect(late.status == 410)
            #expect(late.code == "hold-expired")
            #expect(late.json["retryable"] as? Bool == false)
            #expect(try await service.seat("E1", as: Buyer()).status == 201)
        }
    }
}
