import Foundation
import InMemoryLogging
import Logging
import RedisLocks
import ReservationStoreConformance
import ReservationsSupport
import Synchronization
import TestSupport
import Testing

@testable import Reservations

@Suite("Owners and buyers whose time in a line runs out", .timeLimit(.minutes(5)))
struct LongWaitTests {
    private let lines = [Line(.counted("shirt"))]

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

    @Test("A buyer who stops waiting just when the wait is over gives up the place")
    func cancelledLateInRealTime() async throws {
        let (leaving, gate, turn) = (Gate(), Gate(), Gate())
        let memory = InMemoryReservationStore()
        var faults = InMemoryReservationStore.Faults()
        faults.before = { method in
            if method == .withdraw {
                leaving.open()
                await gate.wait()
            }
            return nil
        }
        let slow = faults
        try await withQueueRig(store: ProbedQueueStore(memory, closedBy: turn), { $0.maximumWait = .seconds(1) }) {
            [lines] rig, _ in
            defer {
                gate.open()
                turn.open()
            }
            try await memory.stock(.counted("shirt"), 5)
            memory.set(slow)
            let waiting = Task {
                await stateOrError { () async throws(ReservationError) in
                    try await rig.service.reserve(lines, for: "ann")
                }
            }
            await leaving.wait()
            waiting.cancel()
            gate.open()
            #expect(await waiting.value == "cancelled")
            #expect(try await waitingCount(in: memory) == 0)
        }
    }
}
