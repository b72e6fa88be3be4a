import ReservationStoreConformance
import Reservations
import Synchronization

/// A store that lets a test observe, delay or fail the operations of a waiting line.
package final class ProbedQueueStore: QueueingStoreWrapper {
    package let queueing: any QueueingReservationStore
    /// Called before a batch is decided. If it returns an error, the call throws that and has no effect.
    private let onDecide: @Sendable (QueueBatch) async -> StoreError?
    /// Called before requests are enqueued. If it returns an error, the call throws that and has no effect.
    private let onEnqueue: @Sendable ([Claim]) async -> StoreError?
    /// Called with the outcome of each batch.
    private let onDecided: @Sendable (BatchOutcome) -> Void
    private let asked = Mutex(0)

    package init(
        _ queueing: any QueueingReservationStore,
        onDecide: @escaping @Sendable (QueueBatch) async -> StoreError? = { _ in nil },
        onDecided: @escaping @Sendable (BatchOutcome) -> Void = { _ in },
        onEnqueue: @escaping @Sendable ([Claim]) async -> StoreError? = { _ in nil }
    ) {
        self.queueing = queueing
        self.onEnqueue = onEnqueue
        self.onDecide = onDecide
        self.onDecided = onDecided
    }

    /// Nothing is decided before the gate opens.
    package convenience init(_ queueing: any QueueingReservationStore, closedBy gate: Gate) {
        self.init(
            queueing,
            onDecide: { _ in
                await gate.wait()
                return nil
            })
    }

    private let left = Mutex(0)
    /// The number of withdrawals.
    package var leavings: Int { left.withLock { $0 } }

    package func withdraw(_ request: RequestName, asker: Int64?) async throws(StoreError) -> QueuedRequest? {
        let found = try await queueing.withdraw(request, asker: asker)
        left.withLock { $0 += 1 }
        return found
    }

    /// How many requests were looked up.
    package var requestsAsked: Int { asked.withLock { $0 } }

    package func enqueue(
        _ claims: [Claim], in partition: Int, limits: IntakeLimits
    ) async throws(StoreError) -> [IntakeOutcome] {
        if let error = await onEnqueue(claims) { throw error }
        return try await queueing.enqueue(claims, in: partition, limits: limits)
    }

    /// Runs to completion even if its task is cancelled, like a statement that was already sent.
    package func decide(_ batch: QueueBatch) async throws(StoreError) -> BatchOutcome {
        let result = await Task.detached { [self] () -> Result<BatchOutcome, StoreError> in
            if let error = await onDecide(batch) { return .failure(error) }
            do throws(StoreError) {
                let outcome = try await queueing.decide(batch)
                onDecided(outcome)
                return .success(outcome)
            } catch {
                return .failure(error)
            }
        }.value
        return try result.get()
    }

    package func requests(_ names: [RequestName]) async throws(StoreError) -> [QueuedRequest?] {
        asked.withLock { $0 += names.count }
        return try await queueing.requests(names)
    }
}

/// A number of permits: `take()` succeeds while some are left.
package final class Countdown: Sendable {
    private let left: Mutex<Int>

    package init(_ count: Int) {
        left = Mutex(count)
    }

    package func take() -> Bool {
        left.withLock { left in
            guard left > 0 else { return false }
            left -= 1
            return true
        }
    }

    package func add(_ count: Int) { left.withLock { $0 += count } }

    package var isOver: Bool { left.withLock { $0 == 0 } }
}

/// Counts who takes the line over.
package final class CountedStore: QueueingStoreWrapper {
    package let queueing: any QueueingReservationStore = InMemoryReservationStore()
    private let count = Mutex(0)
    package var takeovers: Int { count.withLock { $0 } }

    package init() {}

    package func takePartition(_ partition: Int, token: Int64) async throws(StoreError) -> TakeoverOutcome {
        count.withLock { $0 += 1 }
        return try await queueing.takePartition(partition, token: token)
    }
}
