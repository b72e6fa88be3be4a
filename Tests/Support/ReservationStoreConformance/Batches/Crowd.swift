import Reservations
import Synchronization

/// Wraps a batching store. A test can observe each write, delay it or make it fail.
package final class BatchProbe: OrderStoreWrapper, EditBatchingStore {
    package typealias Hook = @Sendable (_ holders: [String], _ buckets: [Bucket]) async -> StoreError?

    private let batching: any EditBatchingStore
    private let before: Hook
    private let after: Hook
    private let sizes = Mutex<[Int]>([])
    private let locked: Mutex<(buckets: Set<Bucket>, gate: Gate)> = Mutex(([], Gate()))
    private let silence: Mutex<Gate?> = Mutex(nil)
    private let afterOrders = Mutex<@Sendable ([ReservationID]) async -> StoreError?>({ _ in nil })
    private let waits: Tally = Tally()
    /// Counts the batches of claims and edits that were sent in the mode `.takeTurn`.
    let turns: Tally = Tally()
    private let reads: Tally = Tally()

    /// - Parameter after: runs after the write, so its error is thrown although the write has taken effect.
    package init(_ store: any EditBatchingStore, before: @escaping Hook, after: @escaping Hook = { _, _ in nil }) {
        batching = store
        self.before = before
        self.after = after
    }

    package var inner: any ReservationStore { batching }
    package var orders: any OrderStore { batching }
    package var maximumBatchSize: Int { batching.maximumBatchSize }
    package var concurrentBatches: Int { batching.concurrentBatches }
    package var settlingTime: Duration { .zero }
    /// The number of calls in each write.
    package var writes: [Int] { sizes.withLock { $0 } }

    /// How many writes have waited for a locked bucket, and how many look-ups have begun.
    var rowWaits: Int { waits.value }
    var lookups: Int { reads.value }

    /// Makes claims behave as if another transaction had locked these buckets, until the returned gate is opened.
    func lock(_ buckets: [Bucket]) -> Gate {
        locked.withLock { locked in
            locked.buckets = Set(buckets)
            return locked.gate
        }
    }

    func silenceNextLookup(until gate: Gate) { silence.withLock { $0 = gate } }

    private func isLocked(_ claim: Claim) -> Bool {
        locked.withLock { !$0.buckets.isDisjoint(with: claim.cart.buckets) }
    }

    private func waitForRows(of claims: [Claim]) async {
        guard claims.contains(where: isLocked) else { return }
        waits.add()
        await locked.withLock { $0.gate }.wait()
    }

    package func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        await waitForRows(of: [claim])
        return try await write([claim.holder], claim.cart.buckets) { () async throws(StoreError) in
            try await inner.claim(claim, by: rule)
        }
    }

    package func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?]
    {
        if case .takeTurn = mode { turns.add() }
        if mode == .wait { await waitForRows(of: batch) }
        let sent = batch.filter { mode == .wait || !isLocked($0) }
        var answers = try await write(batch.map(\.holder), batch.flatMap(\.cart.buckets)) {
            () async throws(StoreError) in
            sent.isEmpty ? [] : try await batching.attempt(batch: sent, by: rule, mode: mode)
        }[...]
        return batch.map { mode == .wait || !isLocked($0) ? answers.removeFirst() : nil }
    }

    package func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        try await write([resolution.actor], batching.buckets(of: [resolution.id], for: resolution.kind)[0]) {
            () async throws(StoreError) in
            try await inner.resolve(resolution)
        }
    }

    package func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?] {
        try await write(batch.map(\.actor), batching.buckets(of: batch.map(\.id), for: batch[0].kind).flatMap(\.self)) {
            () async throws(StoreError) in
            try await batching.resolve(batch: batch, mode: mode)
        }
    }

    package func replace(batch: [EditRequest], mode: BatchMode) async throws(StoreError) -> [Result<
        ResolutionOutcome, StoreError
    >?] {
        if case .takeTurn = mode { turns.add() }
        return try await write(batch.map(\.replacement.holder), []) { () async throws(StoreError) in
            try await batching.replace(batch: batch, mode: mode)
        }
    }

    package func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await write([replacement.holder], []) { () async throws(StoreError) in
            try await batching.replace(replacement)
        }
    }

    /// The hook can delay the answer of each read of orders, or replace it with an error.
    func afterReadingOrders(_ hook: @escaping @Sendable ([ReservationID]) async -> StoreError?) {
        afterOrders.withLock { $0 = hook }
    }

    package func orders(of ids: [ReservationID]) async throws(StoreError) -> [ReservationID: Order] {
        let found = try await batching.orders(of: ids)
        if let error = await afterOrders.withLock({ $0 })(ids) { throw error }
        return found
    }

    package func buckets(of ids: [ReservationID], for kind: Resolution.Kind) async throws(StoreError) -> [[Bucket]] {
        let gate = silence.withLock { $0.take() }
        reads.add()
        await gate?.wait()
        return try await batching.buckets(of: ids, for: kind)
    }

    private func write<Answer>(
        _ holders: [String], _ buckets: [Bucket], _ body: () async throws(StoreError) -> Answer
    ) async throws(StoreError) -> Answer {
        sizes.withLock { $0.append(holders.count) }
        if let error = await before(holders, buckets) { throw error }
        let answer = try await body()
        if let error = await after(holders, buckets) { throw error }
        return answer
    }
}

/// Buyers who are certain to form one batch, because they arrive while the write of the holder `first` is blocked.
///
/// The writes of the holder `blocker` are blocked too, and then fail without reaching the store. Concurrent writes wait
/// only briefly for a lock, so on a slow machine one of them could otherwise be retried.
package struct Crowd: Sendable {
    package typealias Buyer = Task<Result<Reservation, ReservationError>, Never>

    package let probe: BatchProbe
    package let service: ReservationService
    private let gate = Gate()
    private let rig: Rig

    package init(
        _ rig: Rig, firstFailsWith error: StoreError? = nil, before: @escaping BatchProbe.Hook = { _, _ in nil },
        after: @escaping BatchProbe.Hook = { _, _ in nil },
        configure change: (inout ReservationService.Configuration) -> Void = { _ in }
    ) throws {
        self.rig = rig
        probe = BatchProbe(
            try rig.batchingStore,
            before: { [gate] holders, buckets in
                guard holders == ["first"] || holders == ["blocker"] else { return await before(holders, buckets) }
                await gate.wait()
                return holders == ["first"] ? error : StoreError(.failed, "Injected.")
            }, after: after)
        service = try rig.service(over: probe) {
            $0.timeout = .seconds(200)
            $0.stallTime = .seconds(200)
            change(&$0)
        }
    }

    /// Returns once the first buyer's write is blocked.
    package func block(_ buckets: Bucket..., as holder: String = "first") async throws -> Buyer {
        let writes = probe.writes.count
        let first = buy(buckets.map { Line($0) }, as: holder, key: "\(writes)")
        try await wait("the first buyer's write is sent") { probe.writes.count > writes }
        return first
    }

    /// Fills every slot for concurrent batches with a blocked write, so that further buyers wait. Returns the number of
    /// slots.
    @discardableResult
    package func blockAllPlaces() async throws -> Int {
        for place in 0..<probe.concurrentBatches {
            _ = try await block(rig.stock(.counted("place \(place)"), 1), as: "blocker")
        }
        return probe.concurrentBatches
    }

    package func buy(_ lines: [Line], as holder: String, key: String = "click") -> Buyer {
        start { () async throws(ReservationError) in try await service.reserve(lines, for: holder, key: key) }
    }

    package func start(_ call: @escaping @Sendable () async throws(ReservationError) -> Reservation) -> Buyer {
        Task {
            do throws(ReservationError) {
                return .success(try await call())
            } catch {
                return .failure(error)
            }
        }
    }

    /// Unblocks the blocked writes once `count` calls are waiting.
    package func release(whenWaiting count: Int) async throws {
        defer { gate.open() }
        try await wait("\(count) calls are waiting") { service.waitingWriters == count }
    }

    package func wait(_ what: String, until condition: () -> Bool) async throws {
        let end = ContinuousClock.now + rig.patience
        while !condition() {
            try check(.now < end, "Timed out waiting until \(what).")
            try await Task.sleep(for: .milliseconds(2))  // sleep: polling interval
        }
    }

    /// The state of each buyer's reservation, or the code of the error.
    package func answers(_ buyers: [Buyer]) async -> [String] {
        var answers: [String] = []
        for buyer in buyers {
            switch await buyer.value {
            case .success(let reservation): answers.append(reservation.state.rawValue)
            case .failure(let error): answers.append(error.code.name)
            }
        }
        return answers
    }
}
