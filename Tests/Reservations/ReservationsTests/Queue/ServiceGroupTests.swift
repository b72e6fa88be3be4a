import Logging
import RedisLocks
import Reservations
import ReservationsSupport
import ServiceLifecycle
import SuiteSupport
import TestSupport
import Testing

@Suite("Queues in a service group", .timeLimit(.minutes(5)))
struct ServiceGroupTests {
    @Test("The group closes the queue and the store after the waiting line has stopped", arguments: [true, false])
    func closes(isGraceful: Bool) async throws {
        try await RedisTestServer.with { server in
            let store = InMemoryReservationStore()
            try await store.stockShirts(1)
            let queue = try RedisStreamQueue(server.url, configuration: .patient)
            let locks = try RedisLocks(
                .node(server.url), configuration: .patient.lasting(.seconds(60), maximumTTL: .seconds(60)))
            let rig = try QueueRig(store: store, queue: queue, locks: locks)
            let group = ServiceGroup(
                services: [store, queue, locks, rig.line, rig.service], logger: Logger(label: "test"))
            let running = Task { try await group.run() }
            try await waitUntil("the waiting line runs") { rig.line.isRunning }
            #expect(await rig.reserved("ann") == "held")

            if isGraceful { await group.triggerGracefulShutdown() } else { running.cancel() }
            try await running.value
            let queueError = await #expect(throws: QueueError.self) { try await queue.lastPosition(of: 0) }
            #expect(queueError?.code == .closed)
            let storeError = await #expect(throws: StoreError.self) { try await store.states(of: [.counted("shirt")]) }
            #expect(storeError?.code == .closed)
        }
    }
}
