import Foundation
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import Testing

@Suite("Orders: their JSON, their limits and their closures", .timeLimit(.minutes(5)))
struct OrderTests {
    private let store = InMemoryReservationStore()
    private let a = Bucket.counted("a")

    init() async throws {
        try await store.stock(a, 99)
    }

    private func fields(of value: some Encodable) throws -> [String: Any] {
        try #require(JSONSerialization.jsonObject(with: JSONEncoder().encode(value)) as? [String: Any])
    }

    private func decode<Value: Decodable>(_ fields: [String: Any]) throws -> Value {
        try JSONDecoder().decode(Value.self, from: JSONSerialization.data(withJSONObject: fields))
    }

    @Test("A replaced reservation is `replaced` in JSON, and the JSON of 1.0.0 still decodes")
    func json() async throws {
        let store = InMemoryReservationStore { Date(timeIntervalSince1970: 2e9) }
        try await store.stock(a, 9)
        let service = try ReservationService(store: store)
        let id = try await service.reserve([Line(a)], for: "ann").id
        try await service.orders.editCart(id, for: "ann", key: "k") { $0[a] = 2 }
        _ = try await service.applyPayment("p", to: id, for: "ann") { _ in true }
        let order = try await service.orders.editSale(id, for: "ann", key: "sale") { $0[a] = 3 }.order
        #expect(try decode(fields(of: order)) == order && fields(of: order)["state"] as? String == "confirmed")
        for reservation in try await service.orders.history(of: id, for: "ann") {
            var json = try fields(of: reservation)
            #expect(try json["state"] as? String == reservation.state.rawValue && decode(json) == reservation)
            json["state"] = reservation.storedState.rawValue
            json["storedState"] = nil
            #expect(try decode(json) == reservation)
        }
        let event = try #require(try await service.feed.page().events.last)
        var json = try fields(of: event)
        #expect(try json["orderID"] as? String == "\(id)" && decode(json) == event)
        json["orderID"] = nil
        #expect(try (decode(json) as ReservationEvent).orderID == event.reservation.replaces)
    }

    @Test("The quantity of a bucket adds up its lines, and 0 removes them")
    func quantities() {
        var lines = [Line(a), Line(.counted("b")), Line(a, quantity: 2)]
        lines[a] += 1
        #expect(lines == [Line(.counted("b")), Line(a, quantity: 4)] && lines[.counted("c")] == 0)
        lines[a] = 0
        #expect(lines == [Line(.counted("b"))])
    }

    @Test("A cart from before the limits were lowered can shrink, but not grow")
    func lowerLimits() async throws {
        let id = try await ReservationService(store: store).reserve([Line(a, quantity: 9)], for: "ann").id
        var configuration = ReservationService.Configuration()
        configuration.limits.quantityPerLine = 2
        let orders = try ReservationService(store: store, configuration: configuration).orders
        #expect(try await orders.editCart(id, for: "ann", key: "1") { $0[a] -= 1 }.removed == [Line(a)])
        let refusal = try await refusalCode { try await orders.editCart(id, for: "ann", key: "2") { $0[a] += 1 } }
        #expect(refusal?.name == "invalid-request")
    }

    @Test("The closures run on the caller's actor")
    @MainActor func isolation() async throws {
        let service = try ReservationService(store: store)
        let id = try await service.reserve([Line(a)], for: "ann").id
        var runs = 0
        func count() {
            MainActor.assertIsolated()
            runs += 1
        }
        try await service.orders.editCart(id, for: "ann", key: "k") { _ in count() }
        _ = try await service.applyPayment("p", to: id, for: "ann") { _ in
            count()
            return true
        }
        try await service.acting(as: "eve", reason: "test").editSale(id, key: "sale") { _ in count() }
        _ = try await service.reserve(for: "ann", key: "chosen") {
            count()
            return [Line(a)]
        }
        #expect(runs == 4)
    }

    @Test("A call whose order changes each time that its closure runs ends as busy", arguments: [false, true])
    func endlessRace(isPayment: Bool) async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore(clockOf: bed.locks)
            try await store.stock(a, 99)
            let service = try ReservationService(store: store)
            let id = try await service.reserve([Line(a)], for: "ann").id
            let rounds = Tally()
            @Sendable func overtake() async throws -> Bool {
                try await service.orders.editCart(id, for: "ann", key: "tab \(rounds.add())") { $0[a] += 1 }
                await bed.advance(by: .seconds(11))
                return true
            }
            let refusal = try await refusalCode {
                if isPayment {
                    _ = try await service.applyPayment("p", to: id, for: "ann") { _ in try await overtake() }
                }
                try await service.orders.editCart(id, for: "ann", key: "k") { _ in _ = try await overtake() }
            }
            #expect(refusal == .busy && rounds.value == 3)
        }
    }

    @Test("A call for one reservation that was replaced names the call for the whole order")
    func strictCalls() async throws {
        let service = try ReservationService(store: store)
        let id = try await service.reserve([Line(a)], for: "ann").id
        try await service.orders.editCart(id, for: "ann", key: "k") { $0[a] = 2 }
        let calls: [String: () async throws -> Reservation] = [
            "`orders.cancel`": { try await service.cancel(id, for: "ann") },
            "`applyPayment` with a closure": { try await service.confirm(id, for: "ann") },
            "`orders.editCart`": { try await service.orders.change(id, to: [Line(a)], for: "ann", key: "k") },
            "`orders.editSale`": { try await service.giveBack(id, for: "ann") },
        ]
        for (name, call) in calls {
            let error = await #expect(throws: ReservationError.self) { try await call() }
            #expect(error?.code.name == "already-changed" && error?.message.contains(name) == true)
        }
    }

    /// Fails every read of a reservation or an order.
    private struct UnreadableStore: OrderStoreWrapper {
        let orders: any OrderStore
        var inner: any ReservationStore { orders }

        func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation? {
            throw StoreError(.failed, "A read.")
        }

        func orders(of ids: [ReservationID]) async throws(StoreError) -> [ReservationID: Order] {
            throw StoreError(.failed, "A read.")
        }
    }

    @Test("Extending a hold without edits reads nothing, even when it is repeated")
    func plainExtension() async throws {
        let service = try ReservationService(store: UnreadableStore(orders: store))
        let id = try await service.reserve([Line(a)], for: "ann").id
        for _ in 0..<2 { #expect(try await service.extend(id, for: "ann", key: "k").id == id) }
    }
}
