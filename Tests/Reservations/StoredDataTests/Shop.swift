import RedisLocks
import Reservations
@_exported import SuiteSupport
import TestSupport

/// One process of an application. It keeps the default prefixes and number of partitions, because stored data depend on
/// them.
struct Shop {
    /// The item that has a waiting line.
    static let concert = Bucket.counted("콘서트 🎫")

    let store: any QueueingReservationStore
    let queue: RedisStreamQueue
    let service: ReservationService

    /// - Parameter serves: Whether this process serves the waiting requests.
    static func with<Value>(
        _ database: any Database, _ redis: RedisTestServer, serves: Bool = false, _ body: (Shop) async throws -> Value
    ) async throws -> Value {
        let store = try await database.open()
        var streams = RedisStreamQueue.Configuration()
        streams.timeout = .seconds(30)
        let queue = try RedisStreamQueue(redis.url, configuration: streams)
        let locks = try RedisLocks(.node(redis.url), configuration: .patient)
        var lines = WaitingLine.Configuration()
        lines.ownerTTL = .seconds(60)
        lines.ownsPartitions = serves
        // Silence is measured by Redis's clock, which the tests do not control.
        lines.silence = nil
        let line = try WaitingLine(store: store, queue: queue, locks: locks, configuration: lines)
        var configuration = ReservationService.Configuration()
        configuration.strategies[concert.item] = .queued(line)
        configuration.lateConfirmation = .rehold
        configuration.allowsPastNights = true
        let service = try ReservationService(store: store, configuration: configuration)
        // This throws a clear error in cases where the line would just never open.
        _ = try await store.preparePartitions(lines.partitions)
        let running = Task { try await line.run() }
        let result: Result<Value, any Error>
        do {
            try await waitUntil("the line is open") { line.isRunning }
            result = .success(try await body(Shop(store: store, queue: queue, service: service)))
        } catch {
            result = .failure(error)
        }
        running.cancel()
        _ = await running.result
        await locks.shutdown()
        await queue.close()
        await store.close()
        return try result.get()
    }

    /// The stored state of a request that has been in a line.
    func request(_ key: String, of holder: String) async throws -> QueuedRequest {
        guard case let found?? = try await store.requests([RequestName(caller: holder, key: key)]).first else {
            throw TestSupportError("\(holder) has no request \(key).")
        }
        return found
    }
}
