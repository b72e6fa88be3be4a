import DequeModule
import Synchronization

/// How large a batch may be. Its first member always fits.
struct BatchLimits: Sendable {
    var members = 256
    /// Distinct buckets.
    var buckets = Int.max
    /// The buckets of all members, added up: a batch of large carts must end within the store's timeout.
    let lines = 2_048
}

/// Gathers concurrent calls with the same key into batches, without a timer.
///
/// A call that finds nothing in its way runs at once, in its own task. Any other call waits for a free place, and for the batches
/// that had one of its buckets when it came. Then it goes with all others that are ready. A call never joins a batch under way.
final class Batcher<Key: Hashable & Sendable, Request: Sendable, Answer: Sendable>: Sendable {
    /// Returns an answer for each member, in their order.
    typealias Process = @Sendable ([BatchMember<Request>]) async -> [Answer]

    private struct Waiter: Sendable {
        let member: BatchMember<Request>
        let buckets: [Bucket]
        /// The number of the latest batch when it came.
        let arrival: Int
        let answer = Promise<Answer?>()
    }

    private struct Batch: Sendable {
        let number: Int
        let start = ContinuousClock.now
        var waiters: [Waiter] = []
        var buckets: Set<Bucket> = []
        /// `nil` for a call that runs in its own task.
        var task: Task<Void, Never>?
    }

    /// The calls with one key.
    private struct Lane: Sendable {
        let limits: BatchLimits
        let process: Process
        var running: [Batch] = []
        var waiting: Deque<Waiter> = []

        func isBlocked(_ buckets: [Bucket], arrival: Int) -> Bool {
            running.contains { $0.number <= arrival && buckets.contains(where: $0.buckets.contains) }
        }

        mutating func takeBatch(number: Int, size: Int) -> Batch {
            var batch = Batch(number: number)
            var blocked: [Waiter] = []
            var lines = 0
            while batch.waiters.count < size, let waiter = waiting.first {
                let isReady = !waiter.member.isCancelled && !isBlocked(waiter.buckets, arrival: waiter.arrival)
                if isReady {
                    let new = waiter.buckets.filter { !batch.buckets.contains($0) }
                    lines += waiter.buckets.count
                    let fits = lines <= limits.lines && batch.buckets.count + new.count <= limits.buckets
                    guard fits || batch.waiters.isEmpty else { break }
                    batch.waiters.append(waiter)
                    batch.buckets.formUnion(new)
                } else if !waiter.member.isCancelled {
                    blocked.append(waiter)
                }
                waiting.removeFirst()
            }
            waiting.prepend(contentsOf: blocked)
            return batch
        }
    }

    private struct State {
        var lanes: [Key: Lane] = [:]
        var latestBatch = 0
        var membersUnderWay = 0
    }

    /// Beyond so many members in all batches, new batches are small: each member takes a place in PostgreSQL's table of locks.
    private static var crowd: Int { 1_024 }
    private static var smallBatch: Int { 16 }

    private let width: Int
    private let stallTime: Duration?
    private let isForAll: @Sendable (Answer) -> Bool
    private let state = Mutex(State())

    /// - Parameters:
    ///   - width: how many batches with one key may be under way.
    ///   - stallTime: a batch that has taken longer probably waits for a lock, and no longer counts for the width.
    ///   - isForAll: whether an answer is also that of all calls that wait, which would otherwise find it out batch by batch.
    init(width: Int, stallTime: Duration? = nil, isForAll: @escaping @Sendable (Answer) -> Bool = { _ in false }) {
        self.width = width
        self.stallTime = stallTime
        self.isForAll = isForAll
    }

    /// For tests: how many calls wait for their batch to begin.
    var waitingCount: Int {
        state.withLock { $0.lanes.values.reduce(0) { $0 + $1.waiting.count { !$0.member.isCancelled } } }
    }

    /// All calls with one key must have the same `limits` and `process`.
    ///
    /// - Returns: `nil` if the task was cancelled before the request was sent.
    func submit(
        _ request: Request, key: Key, buckets: [Bucket] = [], limits: BatchLimits = BatchLimits(),
        process: @escaping Process
    ) async -> Answer? {
        let member = BatchMember(request)
        let (number, waiter): (Int, Waiter?) = state.withLock { state in
            var lane = state.lanes.removeValue(forKey: key) ?? Lane(limits: limits, process: process)
            defer { state.lanes[key] = lane }
            if hasRoom(in: lane), !lane.isBlocked(buckets, arrival: state.latestBatch) {
                state.latestBatch += 1
                lane.running.append(Batch(number: state.latestBatch, buckets: Set(buckets)))
                return (state.latestBatch, nil)
            }
            lane.waiting.append(Waiter(member: member, buckets: buckets, arrival: state.latestBatch))
            return (state.latestBatch, lane.waiting.last)
        }
        guard let waiter else {
            let answer = await process([member]).first
            finish(number, key: key, with: answer)
            return answer
        }
        return await withTaskCancellationHandler {
            await waiter.answer.value
        } onCancel: {
            if member.cancel() { waiter.answer.fulfill(nil) }
            cancelAbandonedBatches(key: key)
        }
    }

    private func hasRoom(in lane: Lane) -> Bool {
        guard lane.running.count >= width else { return true }
        guard let stallTime else { return false }
        let earliest = ContinuousClock.now - stallTime
        return lane.running.count { $0.start > earliest } < width
    }

    /// Ends a batch, and begins those that can follow it.
    private func finish(_ number: Int, key: Key, with answer: Answer?) {
        if let answer, isForAll(answer) {
            let waiters = state.withLock { state in
                defer { state.lanes[key]?.waiting = [] }
                return state.lanes[key]?.waiting ?? []
            }
            for waiter in waiters { waiter.answer.fulfill(answer) }
        }
        state.withLock { state in
            guard var lane = state.lanes.removeValue(forKey: key) else { return }
            if let index = lane.running.firstIndex(where: { $0.number == number }) {
                state.membersUnderWay -= lane.running.remove(at: index).waiters.count
            }
            while hasRoom(in: lane) {
                let size = min(lane.limits.members, max(Self.crowd - state.membersUnderWay, Self.smallBatch))
                var batch = lane.takeBatch(number: state.latestBatch + 1, size: size)
                if batch.waiters.isEmpty { break }
                state.latestBatch += 1
                state.membersUnderWay += batch.waiters.count
                batch.task = start(batch, key: key, lane.process)
                lane.running.append(batch)
            }
            if !lane.running.isEmpty { state.lanes[key] = lane }
        }
    }

    /// Detached, since a batch belongs to none of its callers. Its priority is high, since they all wait for it.
    private func start(_ batch: Batch, key: Key, _ process: @escaping Process) -> Task<Void, Never> {
        Task.detached(priority: .high) {
            let answers = await process(batch.waiters.map(\.member))
            self.finish(batch.number, key: key, with: answers.first)
            for (waiter, answer) in zip(batch.waiters, answers) { waiter.answer.fulfill(answer) }
        }
    }

    /// A batch goes on as long as one of its callers is not cancelled.
    private func cancelAbandonedBatches(key: Key) {
        for batch in state.withLock({ $0.lanes[key]?.running ?? [] })
        where batch.waiters.allSatisfy(\.member.isCancelled) {
            batch.task?.cancel()
        }
    }
}
