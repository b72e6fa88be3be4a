import Reactor
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import Synchronization

/// One process's connection to the store, which has PostgreSQL's row locks as far as one blocked row needs them.
final class SimulatedStore: StoreWrapper, BatchingStore, ClockedStore {
    struct Conditions {
        var writeMilliseconds = 20
        var blockedRow: Bucket?
        /// The next write freezes the process for this many ms.
        var nextFreeze: Int?
        var frozenUntil: ContinuousClock.Instant?
    }

    let conditions = Mutex(Conditions())
    let writes = Tally()
    let maximumBatchSize = 256
    let concurrentBatches = 4
    private let store: InMemoryReservationStore

    init(_ store: InMemoryReservationStore) { self.store = store }

    var inner: any ReservationStore { store }
    var clock: RuntimeClock { store.clock }

    /// Lets virtual time pass. Cancellation does not end it, as it does not recall a statement.
    func elapse(_ milliseconds: Int) async {
        await clock.detach { [clock] in
            try? await clock.sleep(for: .milliseconds(milliseconds))  // sleep: virtual time
        }.value
    }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try await awaitBuckets(claim.cart.buckets)
        await travel()
        return try await store.claim(claim, by: rule)
    }

    func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?] {
        if mode == .wait { try await awaitBuckets(batch.flatMap(\.cart.buckets)) }
        await travel()
        var answers: [ClaimAnswer?] = []
        for claim in batch {
            answers.append(isBlocked(claim.cart.buckets) ? nil : try await store.attempt(claim, by: rule))
        }
        return answers
    }

    func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError) {
        guard isBlocked(buckets) else { return }
        await elapse(2_000)
        throw StoreError(.busy, "The row stays locked.")
    }

    func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?] {
        try await store.resolve(batch: batch, mode: mode)
    }

    func buckets(of ids: [ReservationID], for kind: Resolution.Kind) async throws(StoreError) -> [[Bucket]] {
        try await store.buckets(of: ids, for: kind)
    }

    private func isBlocked(_ buckets: [Bucket]) -> Bool {
        conditions.withLock { $0.blockedRow.map(buckets.contains) ?? false }
    }

    private func travel() async {
        writes.add()
        let time = conditions.withLock { conditions in
            if let freeze = conditions.nextFreeze.take() {
                conditions.frozenUntil = clock.now + .milliseconds(freeze)
            }
            return conditions.writeMilliseconds
        }
        await elapse(time)
        if let end = conditions.withLock({ $0.frozenUntil }) {
            await elapse(Int((end - clock.now) / .milliseconds(1)))
        }
    }
}

/// A connection to Redis with a round trip of 1 ms, which sends nothing while its process is frozen.
private final class SimulatedLink: LockNode {
    private let node: any LockNode
    private let time: ManualTime
    private let store: SimulatedStore
    var onEvent: ((NodeEvent) -> Void)?
    var onChange: ((NodeChange) -> Void)? {
        get { node.onChange }
        set { node.onChange = newValue }
    }
    var label: String { node.label }
    var isDurable: Bool { false }

    init(_ node: any LockNode, _ time: ManualTime, _ store: SimulatedStore) {
        self.node = node
        self.time = time
        self.store = store
    }

    func setWatched(_ isWatched: Bool) { node.setWatched(isWatched) }
    func isWatching(_ name: LockName) -> Bool { node.isWatching(name) }
    func close(deadline: Instant, completion: @escaping () -> Void) {
        node.close(deadline: deadline, completion: completion)
    }

    func send(_ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse, ClockReading?) -> Void) {
        let thaw = store.conditions.withLock { $0.frozenUntil }.map { Instant($0) } ?? time.now
        let delay = max(thaw - time.now, .milliseconds(1))
        _ = time.schedule(at: time.now + delay) { [node] in
            node.send(request, deadline: deadline + delay, completion: completion)
        }
    }
}

/// A service under `locked`, with its own connections.
struct SimulatedProcess {
    let store: SimulatedStore
    let service: ReservationService

    /// Runs `body` in virtual time, with three processes that sell twelve items.
    static func withFleet<Value: Sendable>(_ body: @escaping @Sendable ([SimulatedProcess]) async throws -> Value)
        async throws -> Value
    {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore(clockOf: bed.locks)
            let fleet = try (0..<3).map { _ in try SimulatedProcess(SimulatedStore(store), bed) }
            let levels = (0..<12).map { StockLevel(.counted("\($0)"), capacity: 99_999) }
            try await ReservationService(store: store).inventory.set(levels, actor: "stock")
            let end = ManualTime.End()
            defer { end.reach() }
            bed.time.run(until: end)
            let value = try await body(fleet)
            try check(try await store.audit(grace: .seconds(600)).isClean, "The audit has findings.")
            return value
        }
    }

    private init(_ store: SimulatedStore, _ bed: LockTestBed) throws {
        let locks = try bed.makeClient { runtime in
            runtime.makeNodes = { [make = runtime.makeNodes] in make().map { SimulatedLink($0, bed.time, store) } }
        }
        var configuration = ReservationService.Configuration.with(.locked(locks))
        configuration.timeout = .seconds(300)
        self.store = store
        service = try ReservationService(store: store, configuration: configuration)
    }

    func set(_ change: (inout SimulatedStore.Conditions) -> Void) { store.conditions.withLock { change(&$0) } }

    /// Returns how many ms the hold took, or `Int.max` if it failed.
    @discardableResult
    func buy(_ items: [Int], after delay: Int = 0) async -> Int {
        await store.elapse(delay)
        let start = store.clock.now
        let hold = try? await service.reserve(items.map { Line(.counted("\($0)")) }, for: "\(ReservationID.make())")
        return hold == nil ? .max : Int((store.clock.now - start) / .milliseconds(1))
    }
}

/// Gives the services of a store another clock.
private struct Reclocked: StoreWrapper, ClockedStore {
    let inner: any ReservationStore
    let clock: RuntimeClock
}

/// Makes a call to a new service on the store, whose retries and deadlines run in virtual time.
func inVirtualTime<Value: Sendable>(
    on store: any ReservationStore, configuration: ReservationService.Configuration = .init(),
    _ call: @escaping @Sendable (ReservationService) async throws -> Value
) async throws -> Value {
    try await LockTestBed.with { bed in
        let service = try ReservationService(
            store: Reclocked(inner: store, clock: bed.locks.clock), configuration: configuration)
        return try await bed.advanceUntilDone { try await call(service) }
    }
}
