import Foundation
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Synchronization
import TestSupport
import Testing

/// The numbers in the store are the order, whatever the queue has lost.
@Suite("Latecomers stay behind", .timeLimit(.minutes(5)))
struct LatecomerTests {
    @Test("one whose request did not reach the queue")
    func failedAppend() async throws {
        let go = Gate()
        let queue = InMemoryReservationQueue()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: go)
        try await withQueueRig(store: store, queue: queue, { $0.maximumBatch = 5 }) { rig, _ in
            try await rig.store.stock(.counted("shirt"), 21)
            _ = try await rig.submit(20)
            let left = Countdown(1)
            queue.set { $0 == .append && left.take() ? QueueError(.unavailable, "Injected.") : nil }
            let ann = try await rig.submit("ann")
            #expect(left.isOver)
            var others: [Ticket] = []
            for buyer in 20..<50 { others.append(try await rig.submit("buyer-\(buyer)")) }
            go.open()
            #expect(await ann.outcome() == "held")
            #expect(await !QueueRig.outcomes(others).contains("held"))
        }
    }

    @Test("and nobody who is in the queue is overtaken by one who came later, and is missing from it")
    func order() async throws {
        let (first, go) = (Gate(), Gate())
        let sizes = Mutex<[Int]>([])
        let queue = InMemoryReservationQueue()
        let store = ProbedQueueStore(
            InMemoryReservationStore(),
            onDecide: { batch in
                sizes.withLock { $0.append(batch.turns.count) }
                first.open()
                await go.wait()
                return nil
            })
        try await withQueueRig(store: store, queue: queue, { ($0.partitions, $0.maximumBatch) = (1, 3) }) { rig, _ in
            try await rig.store.stock(.counted("shirt"), 4)
            // While the first one is decided, the others gather.
            var tickets = [try await rig.submit("first")]
            await first.wait()
            let missing = [2, 5]
            for buyer in 0..<8 {
                let left = Countdown(missing.contains(buyer) ? 1 : 0)
                queue.set { $0 == .append && left.take() ? QueueError(.unavailable, "Injected.") : nil }
                tickets.append(try await rig.submit("buyer-\(buyer)"))
            }
            go.open()
            let outcomes = await QueueRig.outcomes(tickets)
            #expect(outcomes.prefix(4).allSatisfy { $0 == "held" } && !outcomes.dropFirst(4).contains("held"))
            #expect(sizes.withLock { $0.allSatisfy { $0 <= 3 } })
        }
    }

    @Test("those whose requests were put back into the queue behind them", arguments: [2, 3, 6], [3, 4, 20])
    func requeued(lost: Int, batch: Int) async throws {
        let (first, go) = (Gate(), Gate())
        let order = Mutex<[String]>([])
        let queue = InMemoryReservationQueue()
        let store = ProbedQueueStore(
            InMemoryReservationStore(),
            onDecide: { _ in
                first.open()
                await go.wait()
                return nil
            },
            onDecided: { outcome in
                guard case .decided(_, let verdicts) = outcome else { return }
                order.withLock { $0 += verdicts.map(\.request.caller) }
            })
        try await withQueueRig(store: store, queue: queue, { ($0.partitions, $0.maximumBatch) = (1, batch) }) {
            rig, _ in
            try await rig.store.stock(.counted("shirt"), 100)
            var tickets = [try await rig.submit("first")]
            await first.wait()
            queue.set { $0 == .append ? QueueError(.unavailable, "Injected.") : nil }
            for buyer in 0..<lost { tickets.append(try await rig.submit("buyer-\(buyer)")) }
            queue.set(nil)
            tickets.append(try await rig.submit("late"))
            let waiting = try await store.waiting(in: 0, after: 0, through: .max, longerThan: .zero, limit: 100)
            try await queue.append(waiting.filter { $0.name.caller.hasPrefix("buyer") }, to: 0)
            go.open()
            #expect(await QueueRig.outcomes(tickets).allSatisfy { $0 == "held" })
            #expect(order.withLock { $0 } == tickets.map(\.holder))
            try await waitUntil("the queue is empty") { queue.entries(in: 0).isEmpty }
        }
    }

    @Test("one who has left and come back, and of whom the queue has only the former entry")
    func resubmitted() async throws {
        let (first, go) = (Gate(), Gate())
        let queue = InMemoryReservationQueue()
        let store = ProbedQueueStore(
            InMemoryReservationStore(),
            onDecide: { _ in
                first.open()
                await go.wait()
                return nil
            })
        try await withQueueRig(store: store, queue: queue, { $0.partitions = 1 }) { rig, _ in
            try await rig.store.stock(.counted("shirt"), 2)
            _ = try await rig.submit("first")
            await first.wait()
            let former = try await rig.submit("ann")
            _ = try await rig.service.withdraw(former.key, for: "ann")
            queue.set { $0 == .append ? QueueError(.unavailable, "Injected.") : nil }
            let ann = try await rig.submit("ann")
            try #require(ann.key == former.key)
            queue.set(nil)
            let late = try await rig.submit("late")
            go.open()
            #expect(await QueueRig.outcomes([ann, late]) == ["held", "out-of-stock"])
        }
    }

    /// A queue that has heard of one buyer, and then no more.
    private struct Hearing: QueueWrapper {
        let inner: InMemoryReservationQueue

        func silent(
            among entries: [QueueEntry], of partition: Int, for silence: Duration
        ) async throws(QueueError) -> Set<RequestName> {
            Set(entries.map(\.request).filter { $0.caller == "silent" })
        }
    }

    @Test("and whoever does not wait any more is skipped, in the queue or missing from it", arguments: [false, true])
    func silence(isMissing: Bool) async throws {
        #expect(try await outcomes(isMissing: isMissing, waiting: 61) == ["turn-missed", "held"])
    }

    @Test("one who has just come back, and of whom the queue has only an old presence record")
    func oldRecord() async throws {
        #expect(try await outcomes(isMissing: true, waiting: 59) == ["held", "held"])
    }

    /// The outcomes of a buyer whom the queue reports as silent, and of the next buyer. The owner has been listening
    /// for longer than `silence`, and both buyers have been waiting for `seconds`.
    private func outcomes(isMissing: Bool, waiting seconds: Int) async throws -> [String] {
        let (first, go) = (Gate(), Gate())
        let (start, date) = (ContinuousClock.now, Date())
        let elapsed = Mutex(0)
        let queue = Hearing(inner: InMemoryReservationQueue())
        let store = ProbedQueueStore(
            InMemoryReservationStore(now: { date + Double(elapsed.withLock { $0 }) }),
            onDecide: { _ in
                first.open()
                await go.wait()
                return nil
            })
        return try await withQueueRig(
            store: store, queue: queue, now: { start + .seconds(elapsed.withLock { $0 }) },
            { ($0.partitions, $0.silence, $0.ownerTTL) = (1, .seconds(60), .seconds(60)) }
        ) { rig, _ in
            // The buyers can show their presence all the time.
            func pass(_ seconds: Int) {
                for _ in 0..<seconds {
                    elapsed.withLock { $0 += 1 }
                    rig.line.presentSince()
                }
            }
            try await rig.store.stock(.counted("shirt"), 9)
            _ = try await rig.submit("first")
            await first.wait()
            pass(10)
            let left = Countdown(isMissing ? 1 : 0)
            queue.inner.set { $0 == .append && left.take() ? QueueError(.unavailable, "Injected.") : nil }
            let silent = try await rig.submit("silent")
            let late = try await rig.submit("late")
            pass(seconds)
            go.open()
            return await QueueRig.outcomes([silent, late])
        }
    }
}
