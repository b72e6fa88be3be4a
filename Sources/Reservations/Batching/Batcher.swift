import Reactor

/// Runs concurrent calls in the batches that a ``BatchScheduler`` forms. A call never joins a batch that is under way.
final class Batcher<Key: Hashable & Sendable, Request: Sendable, Answer: Sendable>: Sendable {
    /// Returns an answer for each member, in their order.
    typealias Work = @Sendable (Key, [BatchMember<Request>], BatchRole) async -> [Answer]
    /// Uses a batch's answer to answer a waiting call that wants the same bucket. `nil` means that the call must still
    /// be sent.
    typealias Broadcast = @Sendable (Answer) -> ((Request) -> Answer?)?

    private typealias Call = (member: BatchMember<Request>, buckets: [Int], answer: Promise<Answer?>)
    private typealias Scheduler = BatchScheduler<Key, Call>

    private let clock: RuntimeClock
    private let limits: @Sendable (Key) -> BatchLimits
    private let broadcast: Broadcast
    private let isSkipped: @Sendable (Answer) -> Bool
    private let work: Work
    private let scheduler: OutlinedMutex<Scheduler> = OutlinedMutex(Scheduler())

    init(
        clock: RuntimeClock, limits: @escaping @Sendable (Key) -> BatchLimits,
        broadcast: @escaping Broadcast = { _ in nil },
        isSkipped: @escaping @Sendable (Answer) -> Bool = { _ in false }, work: @escaping Work
    ) {
        self.clock = clock
        self.limits = limits
        self.broadcast = broadcast
        self.isSkipped = isSkipped
        self.work = work
    }

    /// How many calls wait for their batch to begin.
    var waitingCount: Int { scheduler.withLock { $0.waitingCount } }

    var takesTurns: Bool { scheduler.withLock { $0.turns.takesTurns(at: clock.now) } }

    var turns: TurnPolicy { scheduler.withLock { $0.turns } }

    func joinTurns(of other: TurnPolicy) { scheduler.withLock { $0.turns.join(other, at: clock.now) } }

    func isActive(_ key: Key) -> Bool { scheduler.withLock { $0.isActive(key) } }

    /// Returns the answer, or `nil` if the task was cancelled before the request was sent. A call that need not wait
    /// runs in the caller's task.
    func submit(_ request: Request, key: Key, buckets: [Bucket] = [], lines: Int? = nil) async -> Answer? {
        let call: Call = (BatchMember(request), buckets.map(\.hashValue), Promise())
        let actions = scheduler.withLock {
            $0.add(call, buckets: call.buckets, lines: lines, to: key, limits: limits(key), at: clock.now)
        }
        if let batch = actions.start.first { return await run(batch, key: key).first }
        perform(actions, key: key)
        return await withTaskCancellationHandler {
            await call.answer.value
        } onCancel: {
            guard call.member.cancel() else { return }
            scheduler.withLock { $0.removeFirst(from: key) { $0.member === call.member } }
            call.answer.fulfill(nil)
        }
    }

    private func run(_ batch: Scheduler.Batch, key: Key) async -> [Answer] {
        let answers = await work(key, batch.calls.map(\.member), batch.role)
        let skipped = answers.count(where: isSkipped)
        var told: [(Call, Answer)] = []
        let actions = scheduler.withLock { scheduler in
            if let answer = answers.last.flatMap(broadcast) {
                scheduler.removeAll(from: key, wanting: Set(batch.calls.flatMap(\.buckets))) { call in
                    answer(call.member.request).map { told.append((call, $0)) } != nil
                }
            }
            return scheduler.finish(batch, in: key, skipped: skipped, at: clock.now)
        }
        perform(actions, key: key)
        for (call, answer) in told { call.answer.fulfill(answer) }
        return answers
    }

    private func perform(_ actions: Scheduler.Actions, key: Key) {
        for batch in actions.start {
            let task = clock.detach {
                for (call, answer) in zip(batch.calls, await self.run(batch, key: key)) { call.answer.fulfill(answer) }
            }
            // A batch goes on as long as one of its callers is not cancelled.
            let remaining = Countdown(batch.calls.count) { task.cancel() }
            for call in batch.calls { call.member.whenCancelled(countDown: remaining) }
        }
        guard let instant = actions.tickAt else { return }
        clock.detach { [weak self, clock] in
            try? await clock.sleep(until: instant)
            if let self { perform(scheduler.withLock { $0.tick(key, at: clock.now) }, key: key) }
        }
    }
}
