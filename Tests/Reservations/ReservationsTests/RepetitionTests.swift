import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Testing

@Suite("Repeating a hold while its lock or queue is unavailable", .timeLimit(.minutes(5)))
struct RepetitionTests {
    private let cart = [Line(.counted("shirt"))]

    @Test("A repeated request through a wrapped store returns its hold while Redis is down", arguments: [false, true])
    func outage(isCustom: Bool) async throws {
        try await LockTestBed.with { bed in
            let store = ScriptedStore { _, _, _ in nil }
            try await store.stockShirts()
            let hold = try await ReservationService(store: store).reserve(cart, for: "ann", key: "click")
            bed.nodes[0].inject(.unreachable)
            let strategy = isCustom ? Strategy(WithoutRedis()) : .locked(bed.locks)
            let service = try ReservationService(store: store, configuration: .with(strategy))
            #expect(
                try await bed.advanceUntilDone { try await service.reserve(cart, for: "ann", key: "click") } == hold)
            let other = try await bed.advanceUntilDone {
                try await refusalCode { try await service.reserve(cart, for: "ann", key: "new") }
            }
            #expect(other == .unavailable)
        }
    }

    @Test("A repeated request returns its hold although the other calls of its batch find the row locked")
    func lockedRow() async throws {
        let store = ScriptedStore { number, claim, _ in
            number > 1 && claim.cart.lines == cart ? .failure(StoreError(.busy, "Injected.")) : nil
        }
        try await store.stockShirts()
        let service = try ReservationService(store: store)
        let hold = try await service.reserve(cart, for: "ann", key: "click")
        #expect(try await service.reserve(cart, for: "ann", key: "click") == hold)
    }

    @Test("A repeated request returns its hold although the waiting line is not running")
    func closedLine() async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore()
            try await store.stockShirts()
            let hold = try await ReservationService(store: store).reserve(cart, for: "ann", key: "click")
            let line = try WaitingLine(store: store, queue: InMemoryReservationQueue(), locks: bed.locks)
            let service = try ReservationService(store: store, configuration: .with(.queued(line)))
            #expect(try await service.reserve(cart, for: "ann", key: "click") == hold)
            #expect(try await refusalCode { try await service.submit(cart, for: "ann", key: "new") } == .lineClosed)
        }
    }

    @Test("Under `locked`, a repeated request does not wait for the locks of a frozen process")
    func repetitions() async throws {
        await #expect(throws: Never.self) {
            try await withRig(MemoryHarness(), .locked, TroubleChecks.repetitionsTakeNoLock)
        }
    }

    private struct WithoutRedis: ReservationStrategy {
        let name = "without-redis"

        func claim(_ claim: Claim, in store: any ReservationStore) async -> StrategyResult {
            StrategyResult(.failure(StoreError(.unavailable, "Redis does not respond.")), attempts: 0)
        }
    }
}
