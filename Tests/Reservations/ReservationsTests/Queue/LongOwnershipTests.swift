import Foundation
import InMemoryLogging
import Logging
import RedisLocks
import ReservationStoreConformance
import Reservations
import Synchronization
import TestSupport
import Testing

/// A line's owner has a lock, and locks may not be held for ever.
@Suite("Long ownerships", .timeLimit(.minutes(5)))
struct LongOwnershipTests {
    /// Counts who takes the line over.
    final class CountedStore: QueueingStoreWrapper {
        let queueing: any QueueingReservationStore = InMemoryReservationStore()
        private let count = Mutex(0)
        var takeovers: Int { count.withLock { $0 } }

        func takePartition(_ partition: Int, token: Int64) async throws(StoreError) -> TakeoverOutcome {
            count.withLock { $0 += 1 }
            return try await queueing.takePartition(partition, token: token)
        }
    }

    @Test("An owner gives the line's lock back before it has had it for too long, and nothing is lost")
    func inGoodOrderInRealTime() async throws {
        let server = try RedisTestServer()
        let handler = InMemoryLogHandler()
        var configuration = RedisLocks.Configuration()
        configuration.ttl = .seconds(1)
        configuration.maximumTTL = .seconds(2)
        configuration.maximumHold = .seconds(4)
        let locks = try RedisLocks(
            .node(server.url), configuration: configuration, logger: Logger(label: "test", factory: { _ in handler }))
        let store = CountedStore()
        let rig = try QueueRig(store: store, queue: InMemoryReservationQueue(), locks: locks) {
            $0.partitions = 1
            $0.ownerTTL = .seconds(1)
        }
        try await store.stock(.counted("shirt"), 9)
        try await rig.running { rig in
            // A machine that stands still may cost an owner its lease. Without good order, each takeover but the first follows a loss.
            try await waitUntil("two owners have given the lock back in good order") {
                store.takeovers - handler.entries.count { $0.message.description.contains("Lease lost") } >= 3
            }
            #expect(try await rig.outcome(of: "ann") == "held")
        }
        await locks.shutdown()
    }

    @Test("A line that had an owner with a greater token than Redis gives now is owned again all the same")
    func countersBehind() async throws {
        let store = InMemoryReservationStore()
        try await store.stock(.counted("shirt"), 9)
        _ = try await store.preparePartitions(1)
        _ = try await store.takePartition(0, token: Int64(Date().timeIntervalSince1970 + 3600) * 1_000_000)
        try await withQueueRig(store: store, { $0.partitions = 1 }) { rig, _ in
            let outcome = try await rig.outcome(of: "ann")
            #expect(outcome == "held")
        }
    }
}
