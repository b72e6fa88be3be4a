import Foundation
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Synchronization
import TestSupport
import Testing

/// Where the sweeper is always a moment faster than whoever looks for overdue holds.
private struct SweptMeanwhile: StoreWrapper {
    let inner: any ReservationStore

    func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] {
        _ = try await inner.expire(nil, limit: limit)
        return try await inner.expire(buckets, limit: limit)
    }
}

/// Where the sweeper has begun to end all overdue holds, and commits only when they were in the way of somebody so many
/// times. Whoever else wants to end them passes over them.
private struct SweeperUnderWay: QueueingStoreWrapper {
    let queueing: any QueueingReservationStore
    let looks: Int
    /// How many holds it has not got to yet, so that others can end them.
    var untouched = 0
    let found = Tally()
    let ended = Tally()

    func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] {
        guard untouched > 0, ended.add() == 1 else { return [] }
        return try await inner.expire(buckets, limit: untouched)
    }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        let outcome = try await inner.claim(claim, by: rule)
        if case .short = outcome { try await commitInTime() }
        return outcome
    }

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        let outcome = try await inner.resolve(resolution)
        if case .short = outcome { try await commitInTime() }
        return outcome
    }

    func decide(_ batch: QueueBatch) async throws(StoreError) -> BatchOutcome {
        let outcome = try await queueing.decide(batch)
        if case .overdue = outcome { try await commitInTime() }
        return outcome
    }

    private func commitInTime() async throws(StoreError) {
        if found.add() == looks { _ = try await inner.expire(nil, limit: 1_000) }
    }
}

@Suite("The sweeper and a claim at once", .timeLimit(.minutes(5)))
struct SweeperRaceTests {
    @Test("A claim gets the units that the sweeper frees between its two looks")
    func sweptBetween() async throws {
        #expect(try await seatAfterItsHold(in: { SweptMeanwhile(inner: $0) }).state == .held)
    }

    @Test("A claim gets the units that the sweeper has not freed yet when it looks again")
    func sweeperUnderWay() async throws {
        #expect(try await seatAfterItsHold(in: { SweeperUnderWay(queueing: $0, looks: 2) }).state == .held)
    }

    /// Somebody reserves a seat a second after another buyer's hold on it is over.
    private func seatAfterItsHold(
        in store: (InMemoryReservationStore) -> any ReservationStore
    ) async throws -> Reservation {
        let time = Mutex(Date(timeIntervalSince1970: 1_800_000_000))
        let wrapped = store(InMemoryReservationStore(now: { time.withLock { $0 } }))
        let service = try ReservationService(store: wrapped)
        try await service.restock(.seat("concert", "A1"), by: 1, actor: "box office")
        _ = try await service.reserve([Line(.seat("concert", "A1"))], for: "ann", ttl: .seconds(60))
        time.withLock { $0 += 61 }
        // In real time, a stall between two looks would use up the time for retries.
        return try await inVirtualTime(on: wrapped) { try await $0.reserve([Line(.seat("concert", "A1"))], for: "ben") }
    }

    @Test("A claim is not repeated for units of overdue holds that are too few for it")
    func tooFewOverdue() async throws {
        let time = Mutex(Date(timeIntervalSince1970: 1_800_000_000))
        let store = SweeperUnderWay(queueing: InMemoryReservationStore(now: { time.withLock { $0 } }), looks: .max)
        let service = try ReservationService(store: store)
        try await service.restock(.counted("shirt"), by: 3, actor: "stock")
        _ = try await service.reserve([Line(.counted("shirt"))], for: "ann", ttl: .seconds(60))
        _ = try await service.reserve([Line(.counted("shirt"), quantity: 2)], for: "ben", ttl: .seconds(600))
        time.withLock { $0 += 61 }
        await #expect(throws: ReservationError.self) {
            try await service.reserve([Line(.counted("shirt"), quantity: 2)], for: "cid")
        }
        #expect(store.found.value == 2)
    }

    @Test("A claim that takes seconds is not repeated for long, although overdue holds have enough for it")
    func slowLooks() {
        let shirt = BucketState(bucket: .counted("shirt"), capacity: 1, held: 1, sold: 0, version: 1, fence: 0)
        let shortage = Shortage(
            bucket: shirt.bucket, requested: 1, state: shirt, heldByHolder: 0, heldByOthers: 0, nextReleaseAt: nil,
            asOf: Date(timeIntervalSince1970: 1_800_000_000))
        let start = ContinuousClock.now
        var budget = RetryBudget()
        let answers = [0, 1, 6].map { budget.allowsRetry(after: Refusal([shortage]), at: start + .seconds($0)) }
        #expect(answers == [true, true, false])
    }

    @Test("A late payment gets the units that the sweeper has not freed yet when it looks again")
    func latePayment() async throws {
        let time = Mutex(Date(timeIntervalSince1970: 1_800_000_000))
        let memory = InMemoryReservationStore(now: { time.withLock { $0 } })
        var configuration = ReservationService.Configuration()
        configuration.lateConfirmation = .rehold
        let store = SweeperUnderWay(queueing: memory, looks: 2)
        let service = try ReservationService(store: store, configuration: configuration)
        try await service.restock(.counted("shirt"), by: 1, actor: "stock")
        let late = try await service.reserve([Line(.counted("shirt"))], for: "ann", ttl: .seconds(60))
        time.withLock { $0 += 61 }
        _ = try await memory.expire(nil, limit: 1)
        _ = try await service.reserve([Line(.counted("shirt"))], for: "ben", ttl: .seconds(60))
        time.withLock { $0 += 61 }
        let sale = try await inVirtualTime(on: store, configuration: configuration) {
            try await $0.confirm(late.id, for: "ann")
        }
        #expect(sale.state == .confirmed)
    }

    @Test(
        "Who has waited in line gets the units that the sweeper has not freed yet when the line looks again",
        arguments: [2, 12])
    func queued(looks: Int) async throws {
        let time = Mutex(Date(timeIntervalSince1970: 1_800_000_000))
        let memory = InMemoryReservationStore(now: { time.withLock { $0 } })
        try await memory.stock(.counted("shirt"), 1)
        _ = try await ReservationService(store: memory).reserve(
            [Line(.counted("shirt"))], for: "ann", ttl: .seconds(60))
        time.withLock { $0 += 61 }
        // On a busy machine twelve looks may take longer than the line's patience: it stands still.
        let start = ContinuousClock.now
        try await withQueueRig(store: SweeperUnderWay(queueing: memory, looks: looks), now: { start }) { rig, _ in
            let outcome = try await rig.outcome(of: "ben")
            #expect(outcome == "held")
        }
    }

    @Test("Who has waited in line gets units of which the line frees some, and the sweeper the others a moment later")
    func queuedForSeveral() async throws {
        let time = Mutex(Date(timeIntervalSince1970: 1_800_000_000))
        let memory = InMemoryReservationStore(now: { time.withLock { $0 } })
        try await memory.stock(.counted("shirt"), 2)
        let service = try ReservationService(store: memory)
        for buyer in ["ann", "cid"] {
            _ = try await service.reserve([Line(.counted("shirt"))], for: buyer, ttl: .seconds(60))
        }
        time.withLock { $0 += 61 }
        let store = SweeperUnderWay(queueing: memory, looks: 2, untouched: 1)
        let start = ContinuousClock.now
        try await withQueueRig(store: store, now: { start }) { rig, _ in
            let both = try await rig.service.reserve([Line(.counted("shirt"), quantity: 2)], for: "ben")
            #expect(both.state == .held)
        }
    }

    /// Where large carts that end together take longer than a statement may.
    private struct SlowSweeps: StoreWrapper {
        let inner: any ReservationStore

        func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] {
            guard limit <= 10 else { throw StoreError(.busy, "canceling statement due to statement timeout") }
            return try await inner.expire(buckets, limit: limit)
        }
    }

    @Test("Holds end, a few at once, when many take too long")
    func tooMuchAtOnce() async throws {
        let time = Mutex(Date(timeIntervalSince1970: 1_800_000_000))
        var configuration = ReservationService.Configuration()
        configuration.limits.liveHoldsPerHolder = nil
        let service = try ReservationService(
            store: SlowSweeps(inner: InMemoryReservationStore(now: { time.withLock { $0 } })),
            configuration: configuration)
        try await service.restock(.counted("shirt"), by: 30, actor: "stock")
        for _ in 0..<30 { _ = try await service.reserve([Line(.counted("shirt"))], for: "ann", ttl: .seconds(60)) }
        time.withLock { $0 += 61 }
        #expect(try await service.sweep() == 30)
    }

    @Test("What the sweeper has just given back can be taken out of stock")
    func restock() async throws {
        let time = Mutex(Date(timeIntervalSince1970: 1_800_000_000))
        let store = SweptMeanwhile(inner: InMemoryReservationStore(now: { time.withLock { $0 } }))
        let service = try ReservationService(store: store)
        try await service.restock(.counted("shirt"), by: 1, actor: "stock")
        _ = try await service.reserve([Line(.counted("shirt"))], for: "ann", ttl: .seconds(60))
        time.withLock { $0 += 61 }
        #expect(try await service.restock(.counted("shirt"), by: -1, actor: "stock").capacity == 0)
    }

    @Test("Old keys are forgotten although holds cannot be ended")
    func forgetsWithoutSweeping() async throws {
        let (memory, forgotten) = (InMemoryReservationStore(), Gate())
        var faults = InMemoryReservationStore.Faults()
        faults.before = { $0 == .expire ? StoreError(.refusedByConstraint, "Injected.") : nil }
        faults.after = { method in
            if method == .forget { forgotten.open() }
            return nil
        }
        memory.set(faults)
        let service = try ReservationService(store: memory)
        let running = Task { try await service.run() }
        await forgotten.wait()
        #expect(!running.isCancelled)
        running.cancel()
        try await running.value
    }
}
