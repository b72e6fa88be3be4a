import InMemoryLogging
import Logging
import RedisLocksTesting
import Reservations
import ReservationsPostgreSQL
import ServiceLifecycle
import TestSupport
import Testing

@Suite("Shutdown while the database is down", .timeLimit(.minutes(2)))
struct ShutdownTests {
    @Test("A waiting line that could not start yet stops when its service group shuts down")
    func line() async throws {
        let (bed, log) = (try LockTestBed(), InMemoryLogHandler())
        var configuration = PostgreSQLReservationStore.Configuration()
        configuration.acquireTimeout = .milliseconds(100)
        configuration.connectTimeout = .milliseconds(100)
        let store = try PostgreSQLReservationStore(url: "postgresql://127.0.0.1:1/none", configuration: configuration)
        let line = try WaitingLine(
            store: store, queue: InMemoryReservationQueue(), locks: bed.locks,
            logger: Logger(label: "test") { _ in log })
        let group = ServiceGroup(services: [line], logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        async let running: Void = group.run()
        try await waitUntil("the line has tried to start") { !log.entries.isEmpty }
        await group.triggerGracefulShutdown()
        try await running
        #expect(!line.isRunning)
        await store.close()
        await bed.shutdown()
    }
}
