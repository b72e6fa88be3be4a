import RedisLocks
import Reservations
import Synchronization

/// A store under test, with the operations that tests need outside the store's API.
package protocol StoreHarness: Sendable {
    var store: any ReservationStore { get }
    /// Moves all times of a reservation back, as if it had been made `duration` earlier.
    func age(_ id: ReservationID, by duration: Duration) async throws
    /// Moves the times of all requests that are recorded under an idempotency key back by `duration`.
    func ageRequests(by duration: Duration) async throws
    /// Discards the store and its data.
    func finish() async
}

/// The failure of a check. It is thrown and not recorded, so that a test can expect a broken store to fail.
package struct ContractViolation: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) {
        self.description = description
    }
}

package func check(_ condition: Bool, _ otherwise: @autoclosure () -> String, line: Int = #line, file: String = #fileID)
    throws(ContractViolation)
{
    if !condition { throw ContractViolation("\(otherwise()) (\(file):\(line))") }
}

package func same<Value: Equatable>(
    _ found: Value, _ expected: Value, _ what: String, line: Int = #line, file: String = #fileID
) throws(ContractViolation) {
    try check(found == expected, "\(what): \(found), not \(expected)", line: line, file: file)
}

/// One requirement that every store must meet.
package struct ConformanceCheck: Sendable, CustomStringConvertible {
    package let name: String
    private let body: @Sendable (Rig) async throws -> Void
    private let leavesStoreOpen: Bool

    package init(
        _ name: String, leavesStoreOpen: Bool = true, _ body: @escaping @Sendable (Rig) async throws -> Void
    ) {
        self.name = name
        self.leavesStoreOpen = leavesStoreOpen
        self.body = body
    }

    package var description: String { name }

    /// Runs the check, and audits the store afterwards. Any error that the check does not expect is a violation.
    package func run(_ rig: Rig) async throws {
        do {
            try await body(rig)
            if leavesStoreOpen { try await rig.expectCleanAudit() }
        } catch let error as StoreError {
            throw ContractViolation("\(name): the store failed, \(error.code): \(error)")
        } catch let error as ReservationError {
            throw ContractViolation("\(name): a request was refused, \(error.code): \(error)")
        }
    }
}

extension ReservationService.Configuration {
    /// No call, batch or sweep is cut short if the machine stalls for several seconds.
    package static func patient(_ strategy: Strategy = .atomic) -> Self {
        var configuration = Self()
        configuration.strategy = strategy
        configuration.timeout = .seconds(240)
        configuration.stallTime = .seconds(60)
        configuration.fixedTimers.deadlineGrace = .seconds(60)
        configuration.fixedTimers.withdrawalTimeout = .seconds(60)
        configuration.fixedTimers.sweepTimeout = .seconds(60)
        configuration.fixedTimers.lastSaveTimeout = .seconds(60)
        return configuration
    }
}

/// A store, together with everything that a check needs in order to use it.
package struct Rig: Sendable {
    package let harness: any StoreHarness
    /// For checks of the service.
    package var strategy: Strategy = .atomic
    /// For checks of strategies with a distributed lock: the client that ``strategy`` uses.
    package var locks: RedisLocks?
    /// Ends the lease of the lock's current holder, and returns once the client has noticed.
    package var loseLease: (@Sendable (String) async throws -> Void)?
    /// How long a check waits for an expected event: long for stores that should pass, short for those that should
    /// fail.
    package var patience: Duration = .seconds(120)
    /// Selects the random history that ``StoreConformance/histories`` runs.
    package var seed: UInt64 = 1

    package init(
        _ harness: any StoreHarness, strategy: Strategy = .atomic, locks: RedisLocks? = nil,
        loseLease: (@Sendable (String) async throws -> Void)? = nil
    ) {
        self.harness = harness
        self.strategy = strategy
        self.locks = locks
        self.loseLease = loseLease
    }

    package var store: any ReservationStore { harness.store }

    /// Creates a service on the rig's store, or on the given wrapper of it.
    func service(
        over store: (any ReservationStore)? = nil, strategy: Strategy? = nil,
        _ change: (inout ReservationService.Configuration) -> Void = { _ in }
    ) throws -> ReservationService {
        var configuration = ReservationService.Configuration.patient(strategy ?? self.strategy)
        // The guarantees must also hold for batches that stall.
        configuration.stallTime = BatchTimes.stall
        configuration.limits.liveHoldsPerHolder = nil
        change(&configuration)
        return try ReservationService(store: store ?? self.store, configuration: configuration)
    }

    /// Creates a service whose writes keep their locks, however long a check or the machine delays them.
    func lockKeepingService(over store: any ReservationStore) throws -> ReservationService {
        try service(over: store) { $0.stallTime = .seconds(60) }
    }

    /// Whether batches that began to take turns at `start` must still do so.
    func takesTurns(since start: ContinuousClock.Instant) -> Bool { .now - start < BatchTimes.turnPeriod }

    @discardableResult
    func stock(_ bucket: Bucket, _ quantity: Int) async throws -> Bucket {
        let change = StockChange(
            bucket: bucket, delta: quantity, actor: "stock",
            request: RequestKey(
                caller: "stock", key: ReservationID.make().description, operation: "restock", fingerprint: ""))
        guard case .done = try await store.restock(change) else {
            throw ContractViolation("\(bucket) could not be stocked.")
        }
        return bucket
    }

    func claim(
        _ lines: [Line], by holder: String = "ann", id: ReservationID = .make(), ttl: Duration = .seconds(600),
        total: Duration = .seconds(3_600), limit: Int? = nil, key: RequestKey? = nil
    ) -> Claim {
        Claim(
            id: id, holder: holder, cart: Cart(trusted: lines), ttl: ttl, totalHold: total, maximumLiveHolds: limit,
            request: key)
    }

    /// Makes a hold directly in the store, with the atomic rule.
    @discardableResult
    func hold(_ lines: [Line], by holder: String = "ann", ttl: Duration = .seconds(600)) async throws -> Reservation {
        let outcome = try await store.claim(claim(lines, by: holder, ttl: ttl), by: .atomic)
        guard case .held(let reservation) = outcome else {
            throw ContractViolation("Expected a hold from a plain claim, but got \(outcome).")
        }
        return reservation
    }

    func resolve(
        _ kind: Resolution.Kind, _ id: ReservationID, by holder: String? = "ann", replacement: ReservationID? = nil,
        key: RequestKey? = nil
    ) async throws -> ResolutionOutcome {
        try await store.resolve(
            Resolution(
                id: id, holder: holder, kind: kind, replacement: replacement, actor: holder ?? "operator", request: key)
        )
    }

    func state(of bucket: Bucket) async throws -> BucketState {
        guard let state = try await store.states(of: [bucket]).first else {
            throw ContractViolation("\(bucket) does not exist.")
        }
        return state
    }

    /// Checks the bucket's held and sold units.
    func expect(_ bucket: Bucket, held: Int, sold: Int = 0, line: Int = #line) async throws {
        let state = try await state(of: bucket)
        try same([state.held, state.sold], [held, sold], "Held and sold of \(bucket)", line: line)
    }

    package func expectCleanAudit() async throws {
        let report = try await store.audit(grace: .seconds(86_400))
        let details = report.findings.map(\.detail) + report.orderFindings.map(\.detail)
        try check(report.isClean, "The audit found: " + details.joined(separator: " "))
    }
}

/// Runs `body` in `count` concurrent tasks, and collects their results.
func together<Result: Sendable>(
    _ count: Int, _ body: @escaping @Sendable (Int) async throws -> Result
) async throws -> [Result] {
    try await withThrowingTaskGroup(of: Result.self) { group in
        for index in 0..<count { group.addTask { try await body(index) } }
        return try await group.reduce(into: []) { $0.append($1) }
    }
}

/// Tasks wait here until the gate is opened, and it then stays open. A wait cannot be cancelled, which imitates a
/// stopped process.
package final class Gate: Sendable {
    private struct State {
        var isOpen = false
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private let state = Mutex(State())

    package init() {}

    package func wait() async {
        await withCheckedContinuation { continuation in
            let isOpen = state.withLock { state in
                if !state.isOpen { state.waiting.append(continuation) }
                return state.isOpen
            }
            if isOpen { continuation.resume() }
        }
    }

    package func open() {
        let waiting = state.withLock { state in
            state.isOpen = true
            defer { state.waiting = [] }
            return state.waiting
        }
        for continuation in waiting { continuation.resume() }
    }
}

/// A thread-safe counter.
package final class Tally: Sendable {
    private let count = Mutex(0)

    package init() {}

    package var value: Int { count.withLock { $0 } }

    @discardableResult
    package func add(_ number: Int = 1) -> Int {
        count.withLock { count in
            count += number
            return count
        }
    }
}
