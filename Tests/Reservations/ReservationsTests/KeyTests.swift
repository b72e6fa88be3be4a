import Reservations
import ReservationsSupport
import Testing

/// An idempotency key identifies one call among the calls of the same operation on the same object.
@Suite("Idempotency keys", .timeLimit(.minutes(5)))
struct KeyTests {
    private let shirt = Bucket.counted("shirt")

    private func service(
        _ harness: MemoryHarness = MemoryHarness(), late: ReservationService.Configuration.LateConfirmation = .reject
    ) async throws -> ReservationService {
        var configuration = ReservationService.Configuration()
        configuration.lateConfirmation = late
        let service = try ReservationService(store: harness.store, configuration: configuration)
        try await service.restock(shirt, by: 9, actor: "stock")
        return service
    }

    private func code(_ body: () async throws(ReservationError) -> Reservation) async -> String? {
        do throws(ReservationError) {
            _ = try await body()
            return nil
        } catch {
            return error.code.name
        }
    }

    @Test("One key can be used for all calls about a purchase")
    func oneKey() async throws {
        let service = try await service()
        let held = try await service.reserve([Line(shirt)], for: "ann", key: "order")
        for _ in 0..<2 {
            _ = try await service.extend(held.id, for: "ann", ttl: .seconds(600), key: "order")
        }
        // The same key replays both the confirmation and the hold, in either order.
        for _ in 0..<2 {
            #expect(try await service.confirm(held.id, for: "ann", key: "order").state == .confirmed)
            #expect(try await service.reserve([Line(shirt)], for: "ann", key: "order").id == held.id)
        }
        // One payment may be for several holds.
        let other = try await service.reserve([Line(shirt)], for: "ann", key: "order, second part")
        #expect(try await service.confirm(other.id, for: "ann", key: "order").id == other.id)
        #expect(try await service.giveBack(held.id, for: "ann", key: "order").state == .returned)
        #expect(try await service.availability(of: "shirt").first?.sold == 1)
    }

    @Test("One delivery's key can restock each of its buckets once")
    func deliveries() async throws {
        let service = try await service()
        let seats = ["A12", "A13"].map { Bucket.seat("concert", $0) }
        // These two buckets are described by the same words.
        let items = [Bucket.counted("a seat b"), .seat("a", "b")]
        for _ in 0..<2 {
            for bucket in seats + items {
                #expect(try await service.restock(bucket, by: 1, actor: "box office", key: "opening").capacity == 1)
            }
        }
        let error = await #expect(throws: ReservationError.self) {
            try await service.restock(seats[0], by: -1, actor: "box office", key: "opening")
        }
        #expect(error?.code == .idempotencyKeyReused)
    }

    @Test("Reusing a key with different parameters is refused")
    func reused() async throws {
        let service = try await service()
        let held = try await service.reserve([Line(shirt)], for: "ann", key: "order")
        _ = try await service.extend(held.id, for: "ann", ttl: .seconds(600), key: "more")
        let extended = await code { () async throws(ReservationError) in
            try await service.extend(held.id, for: "ann", ttl: .seconds(900), key: "more")
        }
        #expect(extended == "idempotency-key-reused")
    }

    @Test("A second payment is refused, and repeating the first succeeds")
    func secondPayment() async throws {
        let service = try await service()
        let held = try await service.reserve([Line(shirt)], for: "ann")
        _ = try await service.confirm(held.id, for: "ann", key: "payment 1")
        let second = await code { () async throws(ReservationError) in
            try await service.confirm(held.id, for: "ann", key: "payment 2")
        }
        #expect(second == "already-confirmed")
        #expect(try await service.confirm(held.id, for: "ann", key: "payment 1").state == .confirmed)
    }

    @Test("A late payment that took the units again can be repeated with the old or the new reservation id")
    func latePayment() async throws {
        let harness = MemoryHarness()
        let service = try await service(harness, late: .rehold)
        let held = try await service.reserve([Line(shirt)], for: "ann", key: "order")
        try await harness.age(held.id, by: .seconds(700))
        let confirmed = try await service.confirm(held.id, for: "ann", key: "payment 1")
        // A caller that starts over after a crash gets the new id, and confirms that one.
        let found = try await service.reserve([Line(shirt)], for: "ann", key: "order")
        #expect(found.id == confirmed.id && found.id != held.id)
        for id in [held.id, confirmed.id] {
            #expect(try await service.confirm(id, for: "ann", key: "payment 1") == confirmed)
            let second = await code { () async throws(ReservationError) in
                try await service.confirm(id, for: "ann", key: "payment 2")
            }
            #expect(second == "already-confirmed")
        }
        #expect(try await service.availability(of: "shirt").first?.sold == 1)
    }

    @Test("The default `hasRequest` finds a key without changing the store")
    func defaultLookup() async throws {
        let store = ScriptedStore { _, _, _ in nil }
        try await store.stockShirts()
        _ = try await ReservationService(store: store).reserve([Line(.counted("shirt"))], for: "ann", key: "click")
        #expect(try await store.hasRequest(RequestName(caller: "ann", key: "click")))
        #expect(try await !store.hasRequest(RequestName(caller: "ann", key: "other")))
        #expect(try await store.ledger(ofItem: nil, after: 0, limit: 10).count == 2)
    }
}
