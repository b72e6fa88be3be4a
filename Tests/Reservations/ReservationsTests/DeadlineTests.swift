import Metrics
import MetricsTestKit
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import TestSupport
import Testing

@Suite("The deadline of a call", .timeLimit(.minutes(5)))
struct DeadlineTests {
    private let shirt = Bucket.counted("shirt")
    private let store = InMemoryReservationStore()

    private func service(_ strategy: Strategy = .atomic, over store: any ReservationStore) throws -> ReservationService
    {
        var configuration = ReservationService.Configuration()
        (configuration.strategy, configuration.timeout) = (strategy, .milliseconds(50))
        // A stall after the deadline must not look like a store that ignores cancellation.
        configuration.fixedTimers.deadlineGrace = .seconds(60)
        return try ReservationService(store: store, configuration: configuration)
    }

    /// Returns when the task is cancelled.
    private static func hang() async {
        let (stream, continuation) = AsyncStream.makeStream(of: Void.self)
        for await _ in stream {}
        continuation.finish()
    }

    @Test("Every call ends at its deadline, and fails as busy if it changed nothing", arguments: 0..<9)
    func everyCall(number: Int) async throws {
        try await store.stock(shirt, 2)
        let id = try await ReservationService(store: store).reserve([Line(shirt)], for: "ann").id
        var faults = InMemoryReservationStore.Faults()
        faults.before = { _ in
            await Self.hang()
            return nil
        }
        store.set(faults)
        let service = try service(over: store)
        let error = await #expect(throws: ReservationError.self) {
            switch number {
            case 0: _ = try await service.reserve([Line(shirt)], for: "bob")
            case 1: _ = try await service.confirm(id, for: "ann")
            case 2: _ = try await service.extend(id, for: "ann")
            case 3: _ = try await service.status(id, for: "ann")
            case 4: _ = try await service.restock(shirt, by: 1, actor: "test")
            case 5: _ = try await service.availability(of: "shirt")
            case 6: _ = try await service.ledger(limit: 1_000)
            case 7: _ = try await service.ticket("k", for: "ann")
            default: _ = try await service.withdraw("k", for: "ann")
            }
        }
        #expect(error?.code == .busy && error?.message.contains("`timeout`") == true)
        store.set(nil)
        #expect(try await store.ledger(ofItem: nil, after: 0, limit: 10).count == 2)
    }

    @Test("Calls whose batch waits for a lock time out without effect")
    func batch() async throws {
        let bed = try LockTestBed()
        try await store.stock(shirt, 9)
        bed.hold("rsv:shirt")
        let service = try service(.locked(bed.locks), over: store)
        let buyers = (1...8).map { number in
            Task { try await refusalCode { try await service.reserve([Line(shirt)], for: "buyer \(number)") } }
        }
        for buyer in buyers { #expect(try await buyer.value == .busy) }
        #expect(try await store.states(of: [shirt]).map(\.held) == [0])
        await bed.shutdown()
    }

    @Test(
        "A call that makes several store requests has one deadline, and is counted under its own operation name",
        arguments: ["change", "partial-return"])
    func severalSteps(operation: String) async throws {
        var faults = InMemoryReservationStore.Faults()
        faults.before = { _ in
            await Self.hang()
            return nil
        }
        store.set(faults)
        let metrics = TestMetrics()
        let orders = try withMetricsFactory(metrics) { try service(over: store) }.orders
        let code = try await withMetricsFactory(metrics) {
            try await refusalCode {
                operation == "change"
                    ? try await orders.change(.make(), to: [Line(shirt)], for: "ann", key: "k")
                    : try await orders.giveBack([Line(shirt)], of: .make(), for: "ann", key: "k")
            }
        }
        #expect(code == .busy)
        let labels = [("operation", operation), ("outcome", "busy"), ("strategy", "")]
        #expect(try metrics.expectCounter("reservations_outcomes_total", labels).totalValue == 1)
    }

    @Test("A call that times out after a lost response has an unknown outcome")
    func doubt() async throws {
        let code = try await refusalInVirtualTime {
            await Self.hang()
            return StoreError(.unavailable, "Injected.", effect: .unknown)
        }
        #expect(code == .outcomeUnknown)
    }

    @Test("A call ends at its deadline even if the store ignores cancellation")
    func deaf() async throws {
        let gate = Gate()
        let code = try await refusalInVirtualTime(opening: gate) {
            await gate.wait()
            return nil
        }
        #expect(code == .outcomeUnknown)
    }

    /// Reserves on a store that runs `fault` before each call. In virtual time, the call is sure to reach the store
    /// before its deadline.
    private func refusalInVirtualTime(
        opening gate: Gate? = nil, _ fault: @escaping @Sendable () async -> StoreError?
    ) async throws -> ReservationError.Code? {
        try await LockTestBed.with { [shirt] bed in
            let store = InMemoryReservationStore(clockOf: bed.locks)
            try await store.stock(shirt, 1)
            var faults = InMemoryReservationStore.Faults()
            faults.before = { _ in await fault() }
            store.set(faults)
            let service = try ReservationService(store: store)
            let code = try await bed.advanceUntilDone {
                try await refusalCode { try await service.reserve([Line(shirt)], for: "ann") }
            }
            // The abandoned call must end before the test bed does.
            gate?.open()
            await bed.settle()
            return code
        }
    }

    @Test("A call that times out while its request stays in the line for another task has an unknown outcome")
    func keptPlace() async throws {
        let gate = Gate()
        defer { gate.open() }
        try await store.stock(shirt, 1)
        try await withQueueRig(store: ProbedQueueStore(store, closedBy: gate)) { rig, _ in
            defer { gate.open() }
            let other = Task { await rig.reserved("ann") }
            try await waitUntil("Ann waits") { rig.line.board.observers(of: RequestName(caller: "ann", key: "k")) == 1 }
            let impatient = try service(.queued(rig.line), over: rig.store)
            // On a slow machine the call may time out before it joins the line. It then fails as busy, so try again.
            var code = ReservationError.Code.busy
            while code == .busy, !Task.isCancelled {
                do throws(ReservationError) {
                    _ = try await impatient.reserve([Line(shirt)], for: "ann", key: "k")
                } catch { code = error.code }
            }
            #expect(code == .outcomeUnknown)
            gate.open()
            #expect(await other.value == "held")
        }
    }

    @Test("The deadline ends the wait for a lock, even if the lock client's clock does not advance")
    func lock() async throws {
        let bed = try LockTestBed()
        try await store.stock(shirt, 1)
        bed.hold("rsv:shirt")
        let error = await #expect(throws: ReservationError.self) {
            try await service(.locked(bed.locks), over: store).reserve([Line(shirt)], for: "ann")
        }
        #expect(error?.code == .busy)
        await bed.shutdown()
    }
}
