import Foundation
import RedisLocks
import RedisLocksTesting
import Reservations
import Testing

/// What the article "Testing your service" promises.
@Suite("Testing a service", .timeLimit(.minutes(5)))
struct InjectedFaultTests {
    private let seat = Bucket.seat("concert", "A12")

    private func opened(
        _ store: InMemoryReservationStore, _ strategy: Strategy = .atomic
    ) async throws -> ReservationService {
        var configuration = ReservationService.Configuration()
        configuration.strategy = strategy
        let service = try ReservationService(store: store, configuration: configuration)
        try await service.restock(seat, by: 1, actor: "test", key: "opening")
        return service
    }

    private func available(_ service: ReservationService) async throws -> Int? {
        try await service.availability(of: seat.item).first?.available
    }

    @Test("An outage changes nothing, and ends")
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

    @Test("The answer to a request is lost once, and nobody notices")
    func lostAnswer() async throws {
        let store = InMemoryReservationStore()
        let service = try await opened(store)
        store.inject(.lostAnswer, times: 1)
        #expect(try await available(service) == 1, "reads are answered")
        let held = try await service.reserve([Line(seat)], for: "ann", key: "click")
        store.inject(.lostAnswer, times: 1)
        let sold = try await service.confirm(held.id, for: "ann", key: "payment")
        #expect(sold.id == held.id && sold.state == .confirmed)
        #expect(try await service.ledger().count == 3, "each was done once")
    }

    @Test("When all answers are lost the outcome is unknown, and the same request finds it later")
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

    @Test("With the bed's clock, a hold expires when that moves, and is counted until a sweep")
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
            #expect(try await available(service) == 0)
            #expect(try await service.sweep() == 1)
            #expect(try await available(service) == 1)
        }
    }

    @Test("Fifty buyers want one seat under its lock, and one gets it")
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
