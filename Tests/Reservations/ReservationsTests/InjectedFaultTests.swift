import Foundation
import RedisLocks
import RedisLocksTesting
import Reservations
import Testing

/// Checks the behaviour that the article "Testing your service" describes.
@Suite("Testing a service", .timeLimit(.minutes(5)))
struct InjectedFaultTests {
    private let seat = Bucket.seat("concert", "A12")

    private func opened(
        _ store: InMemoryReservationStore, _ strategy: Strategy = .atomic
    ) async throws -> ReservationService {
        let service = try ReservationService(store: store, configuration: .patient(strategy))
        try await service.restock(seat, by: 1, actor: "test", key: "opening")
        return service
    }

    private func available(_ service: ReservationService) async throws -> Int? {
        try await service.availability(of: seat.item).first?.available
    }

    @Test("A call during an injected outage changes nothing, and succeeds after `heal()`")
    func outage() async throws {
        let store = InMemoryReservationStore()
        let service = try await opened(store)
        store.inject(.outage)
        let error = await #expect(throws: ReservationError.self) {
            try await service.reserve([Line(seat)], for: "ann", key: "click")
        }
        #expect(error?.code == .unavailable)
        store.heal()
        #expect(try await available(service) == 1)
        #expect(try await service.reserve([Line(seat)], for: "ann", key: "click").state == .held)
    }

    @Test("A call whose response is lost once succeeds, and takes effect once")
    func lostAnswer() async throws {
        let store = InMemoryReservationStore()
        let service = try await opened(store)
        store.inject(.lostAnswer, times: 1)
        #expect(try await available(service) == 1, "reads are answered")
        let held = try await service.reserve([Line(seat)], for: "ann", key: "click")
        store.inject(.lostAnswer, times: 1)
        let sold = try await service.confirm(held.id, for: "ann", key: "payment")
        #expect(sold.id == held.id && sold.state == .confirmed)
        #expect(try await service.ledger(limit: 1_000).count == 3, "each call took effect once")
    }

    @Test("If every response is lost, the outcome is unknown, and repeating the request later returns the hold")
    func lostAnswers() async throws {
        let store = InMemoryReservationStore()
        let service = try await opened(store)
        store.inject(.lostAnswer)
        let error = await #expect(throws: ReservationError.self) {
            try await service.reserve([Line(seat)], for: "ann", key: "click")
        }
        #expect(error?.code == .outcomeUnknown)
        store.heal()
        #expect(try await available(service) == 0)
        #expect(try await service.reserve([Line(seat)], for: "ann", key: "click").state == .held)
    }

    @Test("A hold expires when the test bed's clock advances, and its units stay held until a sweep")
    func time() async throws {
        try await LockTestBed.with { bed in
            let start = bed.now
            let store = InMemoryReservationStore(now: {
                Date(timeIntervalSince1970: 1_767_225_600 + (bed.now - start) / .seconds(1))
            })
            let service = try await opened(store, .locked(bed.locks))
            bed.hold("rsv:concert/A12", for: .seconds(2))
            let held = try await bed.advanceUntilDone {
                try await service.reserve([Line(seat)], for: "ann", key: "click")
            }
            await bed.advance(by: .seconds(301))
            #expect(try await service.status(held.id, for: "ann").state == .expired)
            #expect(try await available(service) == 1)
        }
    }

    @Test("Under `locked`, exactly one of fifty buyers gets a seat")
    func rush() async throws {
        try await LockTestBed.with { bed in
            let service = try await opened(InMemoryReservationStore(), .locked(bed.locks))
            let winners = await withTaskGroup(of: Bool.self) { group in
                for buyer in 0..<50 {
                    group.addTask {
                        let held = try? await service.reserve([Line(seat)], for: "buyer-\(buyer)", key: "click")
                        return held != nil
                    }
                }
                return await group.reduce(0) { $0 + ($1 ? 1 : 0) }
            }
            #expect(winners == 1)
        }
    }
}
