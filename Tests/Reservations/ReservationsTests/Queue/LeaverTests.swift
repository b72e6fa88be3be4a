import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Synchronization
import TestSupport
import Testing

@Suite("Those who have left a waiting line", .timeLimit(.minutes(5)))
struct LeaverTests {
    /// A queue that remembers what its owner told it.
    private final class Recorder: QueueWrapper {
        let inner = InMemoryReservationQueue()
        private let state = Mutex<(trims: [[RequestName]], moved: Int)>(([], 0))
        /// The decided requests, for each call of `trim`.
        var trims: [[RequestName]] { state.withLock { $0.trims } }
        /// By how many places the line has moved, as it was announced.
        var moved: Int { state.withLock { $0.moved } }

        func trim(
            _ partition: Int, through position: QueuePosition, decided: [RequestName]
        ) async throws(QueueError) {
            try await inner.trim(partition, through: position, decided: decided)
            state.withLock { $0.trims.append(decided) }
        }

        func announce(_ progress: QueueProgress, of partition: Int) async throws(QueueError) {
            state.withLock { $0.moved += progress.decided }
            try await inner.announce(progress, of: partition)
        }
    }

    @Test("A buyer who comes again is not forgotten when the line passes the first place")
    func comesAgain() async throws {
        let (memory, queue) = (InMemoryReservationStore(), Recorder())
        try await memory.stock(.counted("shirt"), 9)
        try await withQueueRig(store: memory, queue: queue, { $0.ownsPartitions = false }) { first, server in
            _ = try await first.submit("ann")
            let bob = try await first.submit("bob")
            _ = try await first.service.withdraw("k", for: "ann")
            let tickets = [bob, try await first.submit("ann")]
            try await QueueRig.with(memory, queue, server, { $0.maximumBatch = 1 }) { _ in
                #expect(await QueueRig.outcomes(tickets) == ["held", "held"])
                try await waitUntil("all is forgotten") { queue.trims.joined().count == 2 }
            }
        }
        #expect(queue.trims.first == [])
        #expect(queue.trims.joined().map(\.caller) == ["bob", "ann"])
    }

    @Test("The line moves by those who have left, too: so their places cost nobody time")
    func pace() async throws {
        let (memory, queue) = (InMemoryReservationStore(), Recorder())
        try await memory.stock(.counted("shirt"), 9)
        try await withQueueRig(store: memory, queue: queue, { $0.ownsPartitions = false }) { first, server in
            let tickets = try await first.submit(10)
            for ticket in tickets.dropLast() { _ = try await ticket.withdraw() }
            try await QueueRig.with(memory, queue, server) { _ in
                #expect(await QueueRig.outcomes(tickets.suffix(1)) == ["held"])
                try await waitUntil("it was announced") { queue.moved > 0 }
            }
        }
        #expect(queue.moved == 10)
    }
}
