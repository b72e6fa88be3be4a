import Foundation
import Logging
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import ServiceLifecycle
import Synchronization
import Testing

private func code(_ body: () async throws(ReservationError) -> Void) async -> String? {
    do throws(ReservationError) {
        try await body()
        return nil
    } catch {
        return error.code.name
    }
}

@Suite("The service", .timeLimit(.minutes(5)))
struct ServiceTests {
    private let shirt = Bucket.counted("shirt")

    private func service(
        _ store: any ReservationStore = InMemoryReservationStore(), stock: Int = 5,
        _ change: (inout ReservationService.Configuration) -> Void = { _ in }
    ) async throws -> ReservationService {
        var configuration = ReservationService.Configuration()
        change(&configuration)
        let service = try ReservationService(store: store, configuration: configuration)
        if stock > 0 { try await service.restock(shirt, by: stock, actor: "stock") }
        return service
    }

    @Test("After the answer to a late confirmation was lost, the old hold's id finds the new reservation")
    func lostLateConfirmation() async throws {
        let harness = MemoryHarness()
        let service = try await service(harness.store) { $0.lateConfirmation = .rehold }
        let held = try await service.reserve([Line(shirt)], for: "ann", ttl: .seconds(60), key: "click")
        try await harness.age(held.id, by: .seconds(700))
        #expect(try await service.status(held.id, for: "ann").state == .expired)
        let confirmed = try await service.confirm(held.id, for: "ann")
        #expect(try await service.status(held.id, for: "ann") == confirmed)
        #expect(try await service.reserve([Line(shirt)], for: "ann", ttl: .seconds(60), key: "click") == confirmed)
        let cancelled = await code { () async throws(ReservationError) in
            _ = try await service.cancel(held.id, for: "ann")
        }
        let extended = await code { () async throws(ReservationError) in
            _ = try await service.extend(held.id, for: "ann")
        }
        #expect([cancelled, extended] == ["already-confirmed", "already-confirmed"])
        for _ in 0..<2 {
            let returned = try await service.giveBack(held.id, for: "ann", key: "back")
            #expect(returned.id == confirmed.id && returned.state == .returned)
        }
        #expect(try await service.availability(of: "shirt").first?.sold == 0)
    }

    @Test("A hold can be created, extended, confirmed and returned")
    func life() async throws {
        let service = try await service()
        let held = try await service.reserve([Line(shirt, quantity: 2)], for: "ann", ttl: .seconds(60), key: "click")
        #expect(held.state == .held)
        #expect(held.expiresAt.timeIntervalSince(held.createdAt) == 60)
        #expect(held.hardDeadline.timeIntervalSince(held.createdAt) == 7_200)
        #expect(try await service.status(held.id, for: "ann") == held)
        let longer = try await service.extend(held.id, for: "ann", ttl: .seconds(120))
        #expect(longer.expiresAt > held.expiresAt)
        let confirmed = try await service.confirm(held.id, for: "ann", key: "payment 1")
        #expect(confirmed.state == .confirmed)
        #expect(try await service.availability(of: "shirt").first?.sold == 2)
        #expect(try await service.giveBack(held.id, for: "ann").state == .returned)
        let ledger = try await service.ledger(ofItem: "shirt", limit: 1_000)
        #expect(ledger.map(\.kind) == [.stock, .hold, .confirm, .return])
        #expect(try await service.audit().isClean)
    }

    @Test("A call with the wrong state, holder or bucket fails with the matching error code")
    func conflicts() async throws {
        let service = try await service()
        let held = try await service.reserve([Line(shirt)], for: "ann")
        #expect(
            await code { () async throws(ReservationError) in _ = try await service.giveBack(held.id, for: "ann") }
                == "not-confirmed")
        _ = try await service.confirm(held.id, for: "ann")
        #expect(
            await code { () async throws(ReservationError) in _ = try await service.cancel(held.id, for: "ann") }
                == "already-confirmed")
        _ = try await service.giveBack(held.id, for: "ann")
        #expect(
            await code { () async throws(ReservationError) in _ = try await service.confirm(held.id, for: "ann") }
                == "already-returned")
        let other = try await service.reserve([Line(shirt)], for: "ann")
        _ = try await service.cancel(other.id, for: "ann")
        #expect(
            await code { () async throws(ReservationError) in _ = try await service.extend(other.id, for: "ann") }
                == "already-cancelled")
        #expect(
            await code { () async throws(ReservationError) in _ = try await service.status(other.id, for: "bob") }
                == "not-found")
        #expect(
            await code { () async throws(ReservationError) in _ = try await service.confirm(other.id, for: "bob") }
                == "not-found")
        #expect(
            await code { () async throws(ReservationError) in
                _ = try await service.reserve([Line(.counted("?"))], for: "ann")
            } == "unknown-bucket")
    }

    @Test(
        "A restock cannot take the capacity below the committed units or above the maximum, which is one for a seat",
        arguments: [-6, -5, 1_000_000_000, .min, .max])
    func restocking(delta: Int) async throws {
        let service = try await service()
        _ = try await service.reserve([Line(shirt)], for: "ann")
        let name = await code { () async throws(ReservationError) in
            _ = try await service.restock(shirt, by: delta, actor: "stock")
        }
        let expected = [-6, -5].contains(delta) ? "capacity-below-commitments" : "invalid-request"
        #expect(name == expected)
        try await service.restock(.seat("hall", "1"), by: 1, actor: "stock")
        #expect(
            await code { () async throws(ReservationError) in
                _ = try await service.restock(.seat("hall", "1"), by: 1, actor: "stock")
            } == "invalid-request")
    }

    @Test("A restock whose response is lost is not applied twice")
    func restockAnswerLost() async throws {
        let memory = InMemoryReservationStore()
        let asked = Tally()
        let service = try await service(FlakyStore(memory) { asked.add() == 1 ? .answerLost : nil })
        #expect(try await service.availability(of: "shirt").first?.capacity == 5)
    }

    @Test(
        "An unknown outcome stays unknown when later tries definitely fail",
        arguments: [
            FlakyStore.Break.busy, .unavailable,
        ])
    func unknownStaysUnknown(later: FlakyStore.Break) async throws {
        let memory = InMemoryReservationStore()
        let asked = Tally()
        let setUp = try await service(memory)
        let held = try await setUp.reserve([Line(shirt)], for: "ann")
        let flaky = FlakyStore(memory) { asked.add() == 1 ? .answerLost : later }
        let service = try ReservationService(store: flaky)
        #expect(
            await code { () async throws(ReservationError) in _ = try await service.reserve([Line(shirt)], for: "bob") }
                == "outcome-unknown")
        #expect(try await memory.states(of: [shirt]).first?.held == 2)
        let again = try ReservationService(store: FlakyStore(memory) { asked.add() % 5 == 1 ? .answerLost : later })
        _ = asked.add(5 - asked.value % 5)
        #expect(
            await code { () async throws(ReservationError) in _ = try await again.confirm(held.id, for: "ann") }
                == "outcome-unknown")
        #expect(try await setUp.status(held.id, for: "ann").state == .confirmed)
    }

    @Test("A cancelled request fails as cancelled, and has no effect")
    func cancelled() async throws {
        let memory = InMemoryReservationStore()
        let service = try await service(memory)
        let task = Task {
            withUnsafeCurrentTask { $0?.cancel() }
            return await code { () async throws(ReservationError) in
                _ = try await service.reserve([Line(shirt)], for: "ann")
            }
        }
        #expect(await task.value == "cancelled")
        #expect(try await memory.states(of: [shirt]).first?.held == 0)
    }

    @Test(
        "Each store error maps to the matching reservation error code",
        arguments: [
            (StoreError.Code.busy, "busy", true), (.unavailable, "unavailable", true),
            (.refusedByConstraint, "failed", false),
            (.misconfigured, "misconfigured", false), (.cancelled, "cancelled", true), (.closed, "closed", true),
            (.failed, "failed", false),
        ])
    func storeErrors(code: StoreError.Code, name: String, isRetryable: Bool) async throws {
        let store = ScriptedStore { _, _, _ in .failure(StoreError(code, "A sentence.")) }
        let service = try await service(store)
        let error = await #expect(throws: ReservationError.self) {
            try await service.reserve([Line(shirt)], for: "ann")
        }
        #expect(error?.code.name == name)
        #expect(error?.isRetryable == isRetryable)
        #expect((error?.retryAfter != nil) == isRetryable)
        #expect(error?.message == "A sentence.")
    }

    @Test("Each item can have its own strategy, and a cart uses that of its first bucket")
    func strategyByItem() async throws {
        let seen = Mutex<[String]>([])
        let store = ScriptedStore { _, _, rule in
            seen.withLock { $0.append(rule.word) }
            return nil
        }
        let service = try await service(store) { $0.strategies = ["a": .optimistic(), "hot": .pessimistic()] }
        for item in ["a", "hot"] { try await service.restock(.counted(item), by: 9, actor: "stock") }
        _ = try await service.reserve([Line(.counted("hot"))], for: "ann")
        _ = try await service.reserve([Line(.counted("hot")), Line(.counted("a"))], for: "ann")
        _ = try await service.reserve([Line(shirt)], for: "ann")
        #expect(seen.withLock { $0 } == ["pessimistic", "optimistic", "atomic"])
    }

    @Test("`run()` sweeps expired holds, and keeps running after a store failure")
    func running() async throws {
        let clock = Mutex(Date())
        let memory = InMemoryReservationStore(now: { clock.withLock { $0 } })
        let asked = Tally()
        let (swept, forgotten) = (Gate(), Gate())
        var faults = InMemoryReservationStore.Faults()
        faults.before = { method in
            method == .expire && asked.add() == 1 ? StoreError(.unavailable, "Away.") : nil
        }
        faults.after = { method in
            // Wait for the round after the one that failed.
            if method == .expire, asked.value > 2 { swept.open() }
            if method == .forget { forgotten.open() }
            return nil
        }
        let service = try await service(memory) { $0.sweepInterval = .milliseconds(100) }
        let held = try await service.reserve([Line(shirt)], for: "ann", key: "click")
        clock.withLock { $0 += 90_000 }
        memory.set(faults)
        let running = Task { try await service.run() }
        await swept.wait()
        running.cancel()
        try await running.value
        #expect(try await memory.states(of: [shirt]).first?.held == 0)
        #expect(try await memory.reservation(held.id, holder: nil)?.state == .expired)
    }
}

extension ServiceTests {
    @Test("Units that only an expired hold still has can be taken out of stock")
    func restockBelowOverdue() async throws {
        let harness = MemoryHarness()
        let service = try await service(harness.store, stock: 1)
        let held = try await service.reserve([Line(shirt)], for: "ann")
        let below = await code { () async throws(ReservationError) in
            _ = try await service.restock(shirt, by: -1, actor: "stock")
        }
        #expect(below == "capacity-below-commitments")
        try await harness.age(held.id, by: .seconds(700))
        #expect(try await service.restock(shirt, by: -1, actor: "stock").capacity == 0)
    }

    @Test("A sweep continues until no expired hold is left")
    func sweeping() async throws {
        let clock = Mutex(Date())
        let memory = InMemoryReservationStore(now: { clock.withLock { $0 } })
        let service = try await service(memory, stock: 1_000) { $0.limits.liveHoldsPerHolder = nil }
        for _ in 0..<450 { _ = try await service.reserve([Line(shirt)], for: "ann") }
        #expect(try await service.sweep() == 0)
        clock.withLock { $0 += 301 }
        #expect(try await service.sweep() == 450)
        #expect(try await service.audit().isClean)
    }

    @Test("The first round of `run()` deletes old idempotency keys, and keeps recent ones")
    func forgetting() async throws {
        let clock = Mutex(Date())
        let memory = InMemoryReservationStore(now: { clock.withLock { $0 } })
        let forgotten = Gate()
        var faults = InMemoryReservationStore.Faults()
        faults.after = { method in
            if method == .forget { forgotten.open() }
            return nil
        }
        let service = try await service(memory)
        let first = try await service.reserve([Line(shirt)], for: "ann", key: "old")
        clock.withLock { $0 += 7 * 86_400 + 1 }
        let second = try await service.reserve([Line(shirt)], for: "ann", key: "young")
        memory.set(faults)
        let running = Task { try await service.run() }
        await forgotten.wait()
        running.cancel()
        try await running.value
        #expect(try await service.reserve([Line(shirt)], for: "ann", key: "young").id == second.id)
        #expect(try await service.reserve([Line(shirt)], for: "ann", key: "old").id != first.id)
    }

    @Test("Reusing a key for another bucket or TTL is refused, even if both buckets are described by the same words")
    func keys() async throws {
        let service = try await service()
        for bucket in [Bucket.seat("hall", "A1"), .counted("hall seat A1")] {
            try await service.restock(bucket, by: 1, actor: "stock")
        }
        let first = try await service.reserve([Line(.seat("hall", "A1"))], for: "ann", key: "click")
        #expect(
            await code { () async throws(ReservationError) in
                _ = try await service.reserve([Line(.counted("hall seat A1"))], for: "ann", key: "click")
            } == "idempotency-key-reused")
        #expect(
            await code { () async throws(ReservationError) in
                _ = try await service.reserve([Line(.seat("hall", "A1"))], for: "ann", ttl: .seconds(60), key: "click")
            } == "idempotency-key-reused")
        #expect(try await service.reserve([Line(.seat("hall", "A1"))], for: "ann", key: "click") == first)
    }

    @Test("A graceful shutdown of the service group ends `run()`")
    func gracefulShutdown() async throws {
        let memory = InMemoryReservationStore()
        let swept = Gate()
        var faults = InMemoryReservationStore.Faults()
        faults.after = { method in
            if method == .expire { swept.open() }
            return nil
        }
        memory.set(faults)
        let service = try await service(memory, stock: 0)
        let group = ServiceGroup(services: [service], logger: Logger(label: "test"))
        let running = Task { try await group.run() }
        await swept.wait()
        await group.triggerGracefulShutdown()
        await #expect(throws: Never.self) { try await running.value }
    }

    @Test("An error reports the number of attempts")
    func attempts() async throws {
        let store = ScriptedStore { _, _, _ in .success(.versionConflict) }
        let service = try await service(store) { $0.strategy = .optimistic(attempts: 4) }
        let error = await #expect(throws: ReservationError.self) {
            try await service.reserve([Line(shirt)], for: "ann")
        }
        #expect(error?.code == .busy)
        #expect(error?.attempts == 5)
    }
}
