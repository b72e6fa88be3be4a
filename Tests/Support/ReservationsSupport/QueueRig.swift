import Logging
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import SuiteSupport
import Synchronization
import TestSupport
import Testing

/// One process of an application, with a waiting line and a service that uses it.
package struct QueueRig: Sendable {
    package let store: any QueueingReservationStore
    package let queue: any ReservationQueue
    package let locks: RedisLocks
    package let line: WaitingLine
    package let service: ReservationService

    package init(
        store: any QueueingReservationStore, queue: any ReservationQueue, locks: RedisLocks,
        _ configure: (inout WaitingLine.Configuration) -> Void = { _ in },
        now: @escaping @Sendable () -> ContinuousClock.Instant = { .now }
    ) throws {
        self.store = store
        self.queue = queue
        self.locks = locks
        var configuration = WaitingLine.Configuration()
        configuration.partitions = 2
        configuration.maximumWaitingPerCaller = 1_000
        configuration.ownerTTL = .seconds(60)
        // A stalled machine must make neither a buyer look absent, nor the line look too slow to admit more.
        configuration.silence = .seconds(600)
        configuration.maximumWait = .seconds(86_400)
        configure(&configuration)
        line = try WaitingLine(
            store: store, queue: queue, locks: locks, configuration: configuration,
            logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }), now: now)
        var service = ReservationService.Configuration.patient(.queued(line))
        service.limits.liveHoldsPerHolder = nil
        self.service = try ReservationService(store: Unread(queueing: store), configuration: service)
    }

    /// Reports no shortages in advance, so that every request gets a ticket, however fast the line is.
    private struct Unread: QueueingStoreWrapper {
        let queueing: any QueueingReservationStore
    }

    /// Runs the line for the duration of `body`.
    package func running<Result: Sendable>(_ body: @escaping @Sendable (QueueRig) async throws -> Result) async throws
        -> Result
    {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await line.run() }
            defer { group.cancelAll() }
            try await waitUntil("the lines run") { line.isRunning }
            return try await body(self)
        }
    }
}

extension QueueRig {
    /// Simulates another process that uses the same store, queue and lock server.
    package static func with<Result: Sendable>(
        _ store: any QueueingReservationStore, _ queue: any ReservationQueue, _ server: RedisTestServer,
        ttl: Duration = .seconds(60), _ configure: (inout WaitingLine.Configuration) -> Void = { _ in },
        _ body: @escaping @Sendable (QueueRig) async throws -> Result
    ) async throws -> Result {
        let locks = try RedisLocks(.node(server.url), configuration: .patient.lasting(ttl, maximumTTL: .seconds(60)))
        let rig = try QueueRig(store: store, queue: queue, locks: locks) {
            $0.ownerTTL = ttl
            configure(&$0)
        }
        do {
            let result = try await rig.running(body)
            await locks.shutdown()
            return result
        } catch {
            await locks.shutdown()
            throw error
        }
    }

    /// Submits a request for one unit, and expects it to get a ticket.
    package func submit(_ holder: String, key: String = "k", _ item: String = "shirt") async throws -> Ticket {
        switch try await service.submit([Line(.counted(item))], for: holder, key: key) {
        case .queued(let ticket): return ticket
        case .reserved: throw TestSupportError("\(holder) was not put into a line.")
        }
    }

    /// Reserves a shirt, and returns the outcome. Unlike `outcome(of:)`, it accepts a request that is already decided.
    package func reserved(_ holder: String, key: String = "k") async -> String {
        do throws(ReservationError) {
            return try await service.reserve([Line(.counted("shirt"))], for: holder, key: key).state.rawValue
        } catch {
            return error.code.name
        }
    }

    /// Submits a request, and waits for its outcome.
    package func outcome(of holder: String) async throws -> String {
        await (try await submit(holder)).outcome()
    }

    /// Submits requests for `count` buyers, one after the other.
    package func submit(_ count: Int) async throws -> [Ticket] {
        var tickets: [Ticket] = []
        for buyer in 0..<count { tickets.append(try await submit("buyer-\(buyer)")) }
        return tickets
    }

    /// The outcomes of the tickets, in the same order.
    package static func outcomes(_ tickets: [Ticket]) async -> [String] {
        await withTaskGroup(of: (Int, String).self) { group in
            for (index, ticket) in tickets.enumerated() { group.addTask { (index, await ticket.outcome()) } }
            return await group.reduce(into: Array(repeating: "", count: tickets.count)) { $0[$1.0] = $1.1 }
        }
    }
}

extension Ticket {
    /// The reservation's state, or the error's code.
    package func outcome() async -> String {
        do throws(ReservationError) {
            return try await reservation().state.rawValue
        } catch {
            return error.code.name
        }
    }
}

/// Runs `body` with a rig whose store and queue are in memory by default, and whose locks use a new Redis server.
package func withQueueRig<Result: Sendable>(
    store: any QueueingReservationStore = InMemoryReservationStore(),
    queue: any ReservationQueue = InMemoryReservationQueue(),
    now: @escaping @Sendable () -> ContinuousClock.Instant = { .now },
    _ configure: (inout WaitingLine.Configuration) -> Void = { _ in },
    _ body: @escaping @Sendable (QueueRig, RedisTestServer) async throws -> Result
) async throws -> Result {
    let server = try RedisTestServer()
    let locks = try RedisLocks(.node(server.url), configuration: .patient)
    let rig = try QueueRig(store: store, queue: queue, locks: locks, configure, now: now)
    do {
        let result = try await rig.running { try await body($0, server) }
        await locks.shutdown()
        return result
    } catch {
        await locks.shutdown()
        throw error
    }
}

extension RedisStreamQueue.Configuration {
    package static var patient: RedisStreamQueue.Configuration {
        var configuration = RedisStreamQueue.Configuration()
        configuration.timeout = .seconds(30)
        return configuration
    }
}

extension ReservationStore {
    package func stock(_ bucket: Bucket, _ count: Int) async throws {
        _ = try await restock(StockChange(bucket: bucket, delta: count, actor: "test"))
    }
}
