import Foundation
import ReservationServiceKit
import Reservations
import ServiceSupport
import Testing

@Suite("What a visitor may hold", .timeLimit(.minutes(5)))
struct VisitorLimitTests {
    private static let hour = #"{"ttl":3600}"#

    private static func seconds(from first: TestService.Answer, to last: TestService.Answer) throws -> Double {
        let times = try [first.json["createdAt"], last.json["expiresAt"]].map {
            try Date(try #require($0 as? String), strategy: Date.ISO8601FormatStyle(includingFractionalSeconds: true))
        }
        return times[1].timeIntervalSince(times[0])
    }

    @Test("A visitor cannot ask for a longer hold than --hold, but the backend can")
    func newHold() async throws {
        try await TestService.with { service in
            for body in [
                #"{"lines":[{"item":"poster"}],"ttl":181}"#, #"{"best":{"item":"concert","count":1},"ttl":3600}"#,
            ] {
                let refused = try await service.send(.POST, "/v1/reservations", as: Buyer(), key: "1", body: body)
                #expect(refused.status == 422 && refused.text.contains("at most 180 s"), "\(refused.text)")
            }
            #expect(try await service.seat("A1", as: Buyer(), ttl: 180).status == 201)
            let long = #"{"lines":[{"item":"poster"}],"ttl":3600}"#
            #expect(
                try await service.backend(.POST, "/v1/reservations", for: "ann", key: "1", body: long).status == 201)
        }
    }

    @Test("A visitor's longer hold that was accepted earlier is still returned for its key")
    func acceptedEarlier() async throws {
        try await TestService.with { service in
            let buyer = Buyer()
            let holder = try #require(Caller(secret: buyer.token)).holder
            let hold = try await service.shop.service.reserve(
                [Line(.seat("concert", "A1"))], for: holder, ttl: .seconds(600), key: "1")
            #expect(try await service.seat("A1", as: buyer, ttl: 600, key: "1").id == "\(hold.id)")
        }
    }

    @Test(
        "A visitor's extensions end at three times --hold, also after a change, and the backend's do not",
        arguments: StoreKind.allCases)
    func extensions(kind: StoreKind) async throws {
        try await TestService.with(kind) { service in
            let buyer = Buyer()
            let first = try await service.hold(#"{"item":"poster","quantity":3}"#, as: buyer)
            // As if the store's clock were a minute ahead, so that no stall of this machine lengthens the hold.
            let now = Date()
            service.shop.observer.clock.note(now + 60, askedAt: now, answeredAt: now)
            let early = try await service.send(.POST, first.path() + "/extend", as: buyer, key: "1", body: Self.hour)
            #expect((470...540).contains(try Self.seconds(from: first, to: early)), "\(early.text)")

            let holder = try #require(Caller(secret: buyer.token)).holder
            let paying = try await service.backend(.POST, first.path() + "/extend", for: holder, body: #"{"ttl":600}"#)
            #expect(try Self.seconds(from: first, to: paying) > 540)
            let repeated = try await service.send(.POST, first.path() + "/extend", as: buyer, key: "1", body: Self.hour)
            #expect(repeated.status == 200, "\(repeated.text)")

            for more in [TestService.posters(4), #"{"lines":[{"item":"concert","seat":"A1"}]}"#] {
                #expect(
                    try await service.send(.POST, first.path() + "/change", as: buyer, key: "2", body: more).status
                        == 403)
            }
            let changed = try await service.send(
                .POST, first.path() + "/change", as: buyer, key: "2", body: TestService.posters(2))
            for key in ["3", nil] {
                let refused = try await service.send(
                    .POST, changed.path() + "/extend", as: buyer, key: key, body: Self.hour)
                #expect(refused.code == "extension-limit", "\(refused.text)")
            }
        }
    }

    @Test("With --backend-holds, a visitor can only read and cancel what the backend has held")
    func backendHolds() async throws {
        try await TestService.with {
            $0.visitorsHold = false
        } _: { service in
            let (buyer, body) = (Buyer(), TestService.posters(1))
            let holder = try #require(Caller(secret: buyer.token)).holder
            let held = try await service.backend(.POST, "/v1/reservations", for: holder, key: "1", body: body)
            let requests = try [
                ("/v1/reservations", body), (held.path() + "/change", TestService.posters(2)),
                (held.path() + "/extend", "{}"),
            ]
            for (path, body) in requests {
                #expect(try await service.send(.POST, path, as: buyer, key: "2", body: body).status == 403, "\(path)")
            }
            #expect(try await service.send(.DELETE, held.path(), as: buyer).state == "cancelled")
        }
    }
}
