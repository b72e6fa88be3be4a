import Reactor
import Synchronization

/// One call in a batch.
final class BatchMember<Request: Sendable>: Sendable {
    private struct State {
        var isSent: Bool = false
        var isCancelled: Bool = false
        var countdown: Countdown?
    }

    let request: Request
    /// The caller's span. It is captured here because the batch may run in another task.
    let span: CallSpan? = .current
    private let state: OutlinedMutex<State> = OutlinedMutex(State())

    init(_ request: Request) {
        self.request = request
    }

    var isCancelled: Bool { state.withLock { $0.isCancelled } }

    /// Call this before a write. From then on a cancelled caller waits for the answer, because the write may take effect.
    ///
    /// - Returns: `false` if the caller was cancelled: leave its request out.
    func markSent() -> Bool {
        state.withLock { state in
            if !state.isCancelled { state.isSent = true }
            return !state.isCancelled
        }
    }

    /// - Returns: whether the caller may return at once, because its request has not been sent.
    func cancel() -> Bool {
        let state = state.withLock { state in
            state.isCancelled = true
            return state
        }
        state.countdown?.decrement()
        return !state.isSent
    }

    func whenCancelled(countDown countdown: Countdown) {
        let isCancelled = state.withLock { state in
            state.countdown = countdown
            return state.isCancelled
        }
        if isCancelled { countdown.decrement() }
    }
}

/// Calls a closure when it reaches zero.
final class Countdown: Sendable {
    private let count: Atomic<Int>
    private let action: @Sendable () -> Void

    init(_ count: Int, _ action: @escaping @Sendable () -> Void) {
        self.count = Atomic(count)
        self.action = action
    }

    func decrement() {
        if count.subtract(1, ordering: .relaxed).newValue == 0 { action() }
    }
}

extension Array {
    /// Writes the requests of the members that are not cancelled. Returns a result for each member.
    func send<Request, Answer>(
        mode: BatchMode, one: (Request) async throws(StoreError) -> Answer?,
        many: ([Request]) async throws(StoreError) -> [Answer?]
    ) async -> [Result<Answer, StoreError>] where Element == BatchMember<Request> {
        let sent = indices.filter { self[$0].markSent() }
        for index in sent { self[index].span?.record(batchSize: sent.count) }
        var results = [Result<Answer, StoreError>](repeating: .failure(.cancelledBeforeSending), count: count)
        do throws(StoreError) {
            let requests = sent.map { self[$0].request }
            guard let first = requests.first else { return results }
            let answers: [Answer?] = try await sent.count == 1 && mode == .wait ? [one(first)] : many(requests)
            for (index, answer) in zip(sent, answers) {
                results[index] = answer.map { .success($0) } ?? .failure(.leftOutOfBatch)
            }
        } catch {
            for index in sent { results[index] = .failure(error) }
        }
        return results
    }

    /// Performs one read for all members, whose callers may cancel at any time. If `body` returns too few values, the
    /// remaining members get `missing`.
    func read<Request, Value>(
        _ body: ([Request]) async throws(StoreError) -> [Value], missing: Value
    ) async -> [Result<Value, StoreError>] where Element == BatchMember<Request> {
        do throws(StoreError) {
            var answers = try await body(map(\.request))[...]
            return map { _ in .success(answers.popFirst() ?? missing) }
        } catch {
            return map { _ in .failure(error) }
        }
    }

    func read<Request, Value>(
        _ body: ([Request]) async throws(StoreError) -> [[Value]]
    ) async -> [Result<[Value], StoreError>] where Element == BatchMember<Request> {
        await read(body, missing: [])
    }
}

extension StoreError {
    static var cancelledBeforeSending: StoreError {
        StoreError(.cancelled, "The task was cancelled; nothing was changed.", attempts: 0)
    }

    /// Whether each member of a shared read would get this error if it read alone.
    var failsEveryRead: Bool { isLoginOutage || [.unavailable, .closed, .cancelled].contains(code) }

    /// No caller sees this error, because the request is sent again in the group that ``Grouping`` chooses.
    static var leftOutOfBatch: StoreError {
        StoreError(.failed, "The request cannot be decided in a batch.", attempts: 0).with(.leftOut)
    }

    /// Like ``leftOutOfBatch``, but for a cause that would persist even if batches took turns.
    static var unfitForBatch: StoreError { leftOutOfBatch.with(.unfit) }
}
