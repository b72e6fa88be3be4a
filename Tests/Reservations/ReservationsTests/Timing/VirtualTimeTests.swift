import Foundation
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Synchronization
import Testing

@Suite("A service in the virtual time of a test bed", .timeLimit(.minutes(5)))
struct VirtualTimeTests {
    private let shirt = [Line(.counted("shirt"))]

    private func withShop(
        _ body: @Sendable (ReservationService, InMemoryReservationStore, LockTestBed) async throws -> Void
    ) async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore(clockOf: bed.locks)
            try await store.stock(.counted("shirt"), 9)
            try await body(ReservationService(store: store, strategy: .locked(bed.locks)), store, bed)
        }
    }

    @Test("The sweeper ends a hold when its time is over, and a consumer hears of it")
    func expiry() async throws {
        try await withShop { service, _, bed in
            let kinds = Mutex<[ReservationEvent.Kind]>([])
            let consumer = try service.feed.consumer("mail", locks: bed.locks, from: .beginning) { event in
                kinds.withLock { $0.append(event.kind) }
            }
            async let _ = service.run()
            async let _ = consumer.run()
            let hold = try await service.reserve(shirt, for: "ann")
            #expect(hold.createdAt.ISO8601Format() == "2026-01-01T00:00:00Z")
            await bed.advance(by: .seconds(299))
            #expect(kinds.withLock { $0 } == [.held])
            await bed.advance(by: .seconds(11))
            #expect(kinds.withLock { $0 } == [.held, .expired])
        }
    }

    @Test("A consumer repeats a failing event with pauses that grow to 30 s")
    func backOff() async throws {
        try await withShop { service, _, bed in
            _ = try await service.reserve(shirt, for: "ann")
            let calls = Mutex<[ContinuousClock.Instant]>([])
            let consumer = try service.feed.consumer("mail", locks: bed.locks, from: .beginning) { _ in
                calls.withLock { $0.append(bed.now) }
                throw StoreError(.failed, "The mail server is down.")
            }
            async let _ = consumer.run()
            await bed.advance(by: .seconds(100))
            let pauses = calls.withLock { zip($0.dropFirst(), $0).map { ($0 - $1) / .seconds(1) } }
            // After each long pause, it resigns, and stands again a second later.
            #expect(pauses.map { ($0 * 4).rounded() / 4 } == [0.25, 0.5, 1, 2, 4, 9, 17, 31, 31])
        }
    }

    @Test("A consumer with an unsaved bookmark stops during an outage, although the clock stands still")
    func stopInOutage() async throws {
        try await withShop { service, store, bed in
            _ = try await service.reserve(shirt, for: "ann")
            let consumer = try service.feed.consumer("mail", locks: bed.locks, from: .beginning) { _ in
                store.inject(.outage)
            }
            let running = Task(executorPreference: bed.executor) { try await consumer.run() }
            await bed.advance(by: .seconds(3))
            running.cancel()
            try await running.value
            store.heal()
            #expect(try await store.position(ofConsumer: "mail")?.bookmark == "0")
        }
    }

    @Test("A call to a store that hangs ends at its deadline")
    func deadline() async throws {
        try await withShop { service, store, bed in
            var faults = InMemoryReservationStore.Faults()
            faults.before = { _ in
                try? await bed.locks.clock.sleep(for: .seconds(3_600))  // sleep: virtual time
                return nil
            }
            store.set(faults)
            let start = bed.now
            let error = await #expect(throws: ReservationError.self) {
                try await bed.advanceUntilDone { try await service.availability(of: "shirt") }
            }
            #expect(error?.code == .busy)
            #expect((.seconds(30) ..< .seconds(31)).contains(bed.now - start))
        }
    }

    @Test("A retry after a lost response waits for the clock")
    func retry() async throws {
        try await withShop { service, store, bed in
            store.inject(.lostAnswer, times: 1)
            let start = bed.now
            let hold = try await bed.advanceUntilDone { try await service.reserve(shirt, for: "ann") }
            #expect(hold.state == .held)
            #expect(bed.now > start)
        }
    }

    @Test("The feed waits for events in virtual time")
    func feed() async throws {
        try await withShop { service, _, bed in
            let start = bed.now
            let page = try await bed.advanceUntilDone { try await service.feed.page(after: "0", wait: .seconds(60)) }
            #expect(page.events.isEmpty)
            #expect(bed.now - start == .seconds(60))
        }
    }

    @Test("Without the test bed's clock, a retry under `locked` ends although the test never advances it")
    func realTime() async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore()
            try await store.stock(.counted("shirt"), 1)
            store.inject(.lostAnswer, times: 1)
            let start = bed.now
            let hold = try await ReservationService(store: store, strategy: .locked(bed.locks)).reserve(
                shirt, for: "ann")
            #expect(hold.state == .held)
            #expect(bed.now == start)
        }
    }
}
