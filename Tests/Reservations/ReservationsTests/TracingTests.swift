import InMemoryTracing
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import TestSupport
import Testing
import Tracing

@Suite("Traces", .timeLimit(.minutes(5)))
struct TracingTests {
    private let tracer = InMemoryTracer()
    private let store = InMemoryReservationStore()
    private let shirt = Bucket.counted("shirt")

    @Test("Each call has one child span of the caller's span, with its outcome and without the holder or key")
    func outcomes() async throws {
        try await withTracer(tracer) {
            let service = try ReservationService(store: store)
            try await withSpan("request") { _ in
                try await service.restock(shirt, by: 1, actor: "secret-actor", key: "secret-key")
                let hold = try await service.reserve([Line(shirt)], for: "secret-holder", key: "secret-key")
                _ = try await service.reserve([Line(shirt)], for: "secret-holder", key: "secret-key")
                _ = try? await service.reserve([Line(shirt)], for: "secret-other", key: "secret-key")
                _ = try? await service.status(hold.id, for: "secret-other")
                _ = try await service.confirm(hold.id, for: "secret-holder", key: "secret-payment")
                _ = try? await service.inventory.close("cap", actor: "secret-actor")
                _ = try await service.feed.page(after: "0")
            }
        }
        let spans = tracer.finishedSpans
        let calls = spans.dropLast()
        #expect(
            calls.map(\.summary) == [
                "reservations restock: done",
                "reservations reserve: held, atomic, 1",
                "reservations reserve: replayed, atomic, 1",
                "reservations reserve: out-of-stock, atomic, 1",
                "reservations status: not-found",
                "reservations confirm: done, 1",
                "reservations close: unknown-bucket",
                "reservations events: done",
            ])
        #expect(calls.allSatisfy { $0.parentSpanID == spans.last?.spanID && $0.status == nil && $0.errors.isEmpty })
        #expect(!"\(spans)".contains("secret"))
        #expect(tracer.activeSpans.isEmpty)
    }

    @Test("A failure of the store marks the span as an error")
    func failure() async throws {
        store.inject(.outage)
        await withTracer(tracer) {
            _ = try? await ReservationService(store: store).reserve([Line(shirt)], for: "ann", key: "click")
        }
        let span = try #require(tracer.finishedSpans.first)
        #expect(span.attributes.get("reservations.outcome") == "unavailable")
        #expect(span.status?.code == .error)
    }

    @Test("The lock's span is a child of the call's span")
    func lock() async throws {
        try await store.stockShirts()
        try await withTracer(tracer) {
            _ = try await LockTestBed.with { bed in
                let service = try ReservationService(store: store, configuration: .with(.locked(bed.locks)))
                return try await service.reserve([Line(shirt)], for: "ann", key: "click")
            }
        }
        let spans = tracer.finishedSpans
        #expect(spans.map(\.summary) == ["redis-locks acquire: ", "reservations reserve: held, locked, 1"])
        #expect(spans.first?.parentSpanID == spans.last?.spanID)
    }

    @Test("A request that waits in a queue has the outcome `queued`")
    func queuedRequest() async throws {
        try await store.stockShirts()
        try await withTracer(tracer) {
            let bed = try LockTestBed()
            let rig = try QueueRig(store: store, queue: InMemoryReservationQueue(), locks: bed.locks) {
                $0.ownsPartitions = false
            }
            _ = try await rig.running { try await $0.submit("ann") }
            await bed.shutdown()
        }
        #expect(tracer.finishedSpans.map(\.summary) == ["reservations reserve: queued, queued"])
    }

    @Test("The background sweeper makes no spans")
    func sweeper() async throws {
        let harness = MemoryHarness()
        try await harness.memory.stockShirts()
        try await withTracer(tracer) {
            let service = try ReservationService(store: harness.store)
            let hold = try await service.reserve([Line(shirt)], for: "ann", key: "click")
            try await harness.age(hold.id, by: .seconds(3600))
            let running = Task { try await service.run() }
            try await waitUntil("the hold is swept") { try await harness.store.states(of: [shirt]).first?.held == 0 }
            running.cancel()
            try await running.value
        }
        #expect(tracer.finishedSpans.map(\.operationName) == ["reservations reserve"])
    }

    /// Runs in its own process, because a batch runs in a detached task, which sees only the process-wide tracer.
    @Test("The calls of a batch report its size, and share the lock's span through a link")
    func batch() async {
        await #expect(processExitsWith: .success) { try await TracingTests.expectBatchSpans() }
    }

    static func expectBatchSpans() async throws {
        let tracer = InMemoryTracer()
        InstrumentationSystem.bootstrap(tracer)
        let harness = MemoryHarness()
        try await harness.memory.stockShirts()
        try await withRig(harness, .locked) { rig in
            let crowd = try Crowd(rig)
            let first = try await crowd.block(.counted("shirt"))
            let others = ["ann", "bob", "cid"].map { crowd.buy([Line(.counted("shirt"))], as: $0) }
            try await crowd.release(whenWaiting: 3)
            #expect(await crowd.answers([first] + others) == ["held", "held", "held", "held"])
        }
        let members = tracer.finishedSpans.filter { $0.summary == "reservations reserve: held, locked, 3" }
        let locks = tracer.finishedSpans.filter { $0.operationName == "redis-locks acquire" }
        let parent = try #require(members.first { $0.spanID == locks.last?.parentSpanID })
        let links = members.flatMap(\.links).map(\.context.inMemorySpanContext?.spanID)
        #expect(members.count == 3 && locks.count == 2)
        #expect(links == [parent.spanID, parent.spanID] && parent.links.isEmpty)
    }
}

extension FinishedInMemorySpan {
    /// The span's name, followed by its outcome, strategy and batch size, if it has them.
    fileprivate var summary: String {
        let values: [String] = ["outcome", "strategy", "batch_size"].compactMap {
            switch attributes.get("reservations.\($0)") {
            case .string(let text): text
            case .int64(let number): "\(number)"
            default: nil
            }
        }
        return "\(operationName): \(values.joined(separator: ", "))"
    }
}
