import Foundation
import RedisLocks
import RedisLocksTesting
import Reservations
import Testing

@Suite("Everyday use of the API", .timeLimit(.minutes(5)))
struct PlainUseTests {
    @Test("The body of `withFence` can change a local variable each time it runs")
    func fence() async throws {
        try await LockTestBed.with { bed in
            var tokens: [Int64] = []
            try await bed.locks.withFence("row", attempts: 2) { token in
                tokens.append(token)
                if tokens.count == 1 { throw StaleFence(token: token) }
            }
            #expect(tokens.count == 2 && tokens == tokens.sorted())
        }
    }

    @Test("A service uses its initializer's strategy, and you can ignore the results of `confirm` and `cancel`")
    func strategy() async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore()
            let service = try ReservationService(store: store, strategy: .locked(bed.locks))
            try await service.restock(.counted("shirt"), by: 2, actor: "stock", key: "opening")
            let paid = try await service.reserve([Line(.counted("shirt"))], for: "ann", key: "first")
            let unpaid = try await service.reserve([Line(.counted("shirt"))], for: "ann", key: "second")
            try await service.confirm(paid.id, for: "ann")
            try await service.cancel(unpaid.id, for: "ann")
            let state = try #require(try await store.states(of: [.counted("shirt")]).first)
            #expect(state.sold == 1 && state.held == 0)
            #expect(state.fence > 0)
        }
    }

    @Test("An error's `localizedDescription` equals its description")
    func localized() {
        let errors: [any Error] = [
            LockError(.closed, "Gone."), StaleFence(token: 1), QueueError(.misconfigured, "Wrong."),
        ]
        for error in errors { #expect(error.localizedDescription == "\(error)") }
    }
}
