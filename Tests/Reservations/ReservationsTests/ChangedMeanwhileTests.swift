import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import Synchronization
import TestSupport
import Testing

/// Lets a test observe, delay or fail a call after the store has answered it.
private struct HookedStore: StoreWrapper, SeatingStore, BatchingStore {
    let memory = InMemoryReservationStore()
    let hook: @Sendable (String) async -> StoreError?

    var inner: any ReservationStore { memory }
    var maximumBatchSize: Int { memory.maximumBatchSize }
    var concurrentBatches: Int { memory.concurrentBatches }

    private func hooked<Value>(_ name: String, _ value: Value) async throws(StoreError) -> Value {
        if let error = await hook(name) { throw error }
        return value
    }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try await hooked("claim " + claim.cart.buckets[0].label, memory.claim(claim, by: rule))
    }

    func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?] {
        try await memory.attempt(batch: batch, by: rule, mode: mode)
    }

    func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?] {
        try await memory.resolve(batch: batch, mode: mode)
    }

    func buckets(of ids: [ReservationID], for kind: Resolution.Kind) async throws(StoreError) -> [[Bucket]] {
        try await memory.buckets(of: ids, for: kind)
    }

    func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]] {
        try await hooked("shortages", memory.shortages(for: claims))
    }

    func neighbours(of bucket: Bucket, limit: Int) async throws(StoreError) -> [BucketState] {
        try await hooked("neighbours", memory.neighbours(of: bucket, limit: limit))
    }

    func items(after last: String?, limit: Int) async throws(StoreError) -> [String] {
        try await hooked("items", memory.items(after: last, limit: limit))
    }

    func itemStates(of items: [String]) async throws(StoreError) -> [ItemState] {
        try await memory.itemStates(of: items)
    }

    func totals(of items: [String]) async throws(StoreError) -> [ItemTotals] { try await memory.totals(of: items) }

    func totals(from first: String, before end: String?, limit: Int) async throws(StoreError) -> [ItemTotals] {
        try await memory.totals(from: first, before: end, limit: limit)
    }

    func seats(ofItem item: String) async throws(StoreError) -> [Seat] {
        try await hooked("seats", memory.seats(ofItem: item))
    }

    func availability(ofSeats item: String, since cursor: Int64?) async throws(StoreError) -> SeatAvailability {
        try await hooked("availability", memory.availability(ofSeats: item, since: cursor))
    }

    func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome {
        try await hooked("count", memory.count(stocktake))
    }

    func setStock(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome {
        try await memory.setStock(levels, terms: terms, actor: actor, dryRun: dryRun)
    }

    func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool {
        try await memory.setClosed(isClosed, item: item, actor: actor)
    }

    func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState] {
        try await memory.itemStates(after: last, limit: limit)
    }
}

@Suite("Calls that overlap with other calls and changes", .timeLimit(.minutes(5)))
struct ChangedMeanwhileTests {
    private let hall = (1...6).map { StockLevel(.seat("hall", "A\($0)"), capacity: 1) }
    private let gate = Gate()
    private let calls = Tally()

    /// A store that blocks the first call with this name until the gate opens.
    private func store(holding name: String) -> HookedStore {
        HookedStore { [gate, calls] in
            if $0 == name, calls.add() == 1 { await gate.wait() }
            return nil
        }
    }

    @Test("Under `locked`, seats requested while a best-seats request is being refused are still held with a token")
    func strategyOfEveryHold() async throws {
        let bed = try LockTestBed()
        let store = store(holding: "claim {none}")
        let service = try ReservationService(store: store, configuration: .with(.locked(bed.locks)))
        try await service.inventory.set(hall, actor: "stock")
        async let refusal = refusalCode {
            try await service.reserve(best: BestSeats("hall", count: 7), for: "ann", key: "k")
        }
        try await waitUntil("the refusal looks up its key") { calls.value == 1 }
        await withDiscardingTaskGroup { group in
            for seat in hall + hall {
                group.addTask { _ = try? await service.reserve([Line(seat.bucket)], for: "bob") }
            }
        }
        gate.open()
        #expect(try await refusal?.name == "no-seats-together")
        #expect(
            try await service.ledger(limit: 1_000).filter { $0.kind == .hold }.map { $0.fence > 0 }
                == hall.map { _ in true })
        await bed.shutdown()
    }

    @Test(
        "A shared read that hangs delays only its own callers", arguments: ["shortages", "neighbours", "availability"])
    func silentRead(name: String) async throws {
        var configuration = ReservationService.Configuration()
        configuration.timeout = .seconds(120)
        let service = try ReservationService(store: store(holding: name), configuration: configuration)
        try await service.inventory.set(hall, actor: "stock")
        _ = try await service.reserve([Line(hall[0].bucket)], for: "ann")
        let ask = { @Sendable [hall] () async -> Void in
            for _ in 1...2 { _ = try? await service.reserve([Line(hall[0].bucket)], for: "bob") }
        }
        let best = { @Sendable (key: String) in
            try await service.reserve(best: BestSeats("hall", count: 2), for: "bob", key: key).state
        }
        let first = Task {
            await ask()
            return try await best("first")
        }
        try await waitUntil("the read has begun") { calls.value > 0 }
        let start = ContinuousClock.now
        await ask()
        #expect(try await best("second") == .held)
        #expect(.now - start < .seconds(119), "A call waited until its deadline.")
        gate.open()
        #expect(try await first.value == .held)
    }

    @Test(
        "A stocktake whose response is lost counts as a repetition only if an earlier call has applied it",
        arguments: [1, 2])
    func lostStocktake(lostCall: Int) async throws {
        let store = HookedStore { [calls] in
            $0 == "count" && calls.add() == lostCall ? StoreError(.unavailable, "Lost.", effect: .unknown) : nil
        }
        let inventory = try ReservationService(store: store).inventory
        for isRepetition in [false, true] {
            let result = try await inventory.count([StockCount("shirt", onHand: 5)], actor: "x", key: "k")
            #expect(result.isRepetition == isRepetition && result.available == [5])
        }
        #expect(calls.value == 3)
    }

    @Test("Stocking an existing item does not read the catalogue", arguments: ["SKU-7", "caf\u{E9}"])
    func existingItem(name: String) async throws {
        gate.open()
        let inventory = try ReservationService(store: store(holding: "items")).inventory
        for bucket in [Bucket.counted(name), .counted(name), .seat(name, "A1")] {
            try await inventory.set([StockLevel(bucket, capacity: 1)], actor: "stock")
        }
        #expect(calls.value == 1)
    }

    @Test(
        "After an item becomes `queued`, old best-seats and mixed-cart requests replay, new ones fail, and halls stay cached"
    )
    func becomesQueued() async throws {
        gate.open()
        let store = store(holding: "seats")
        let before = try ReservationService(store: store)
        try await before.inventory.set(hall + [StockLevel(.counted("cap"), capacity: 9)], actor: "stock")
        let line = try WaitingLine(
            store: store.memory, queue: InMemoryReservationQueue(), locks: RedisLocks(.node("redis://127.0.0.1:1")))
        let after = try ReservationService(before, strategies: ["hall": .queued(line)])
        let requests: [(ReservationService, String) async throws -> Reservation] = [
            { try await $0.reserve(best: BestSeats("hall", count: 2), for: "ann", key: $1) },
            { try await $0.reserve([Line(.counted("cap")), Line(hall[0].bucket)], for: "bob", key: $1) },
        ]
        for request in requests {
            let first = try await request(before, "old")
            #expect(try await request(after, "old") == first)
            #expect(try await refusalCode { try await request(after, "new") }?.name == "invalid-request")
        }
        _ = try await requests[0](ReservationService(after, strategies: [:]), "again")
        #expect(calls.value == 1)
    }
}
