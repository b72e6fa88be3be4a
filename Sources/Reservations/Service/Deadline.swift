import Synchronization

/// Ends one call in time, whatever its strategy and its store wait for.
final class Deadline<Value: Sendable>: Sendable {
    /// How long a call that was cancelled may take to learn whether it had an effect.
    static var grace: Duration { .seconds(4) }

    private typealias Answer = Result<Value, ReservationError>

    private struct State {
        var isOver = false
        var answer: Answer?
        var caller: CheckedContinuation<Answer, Never>?
    }

    private let state = Mutex(State())

    static func run(
        within limit: Duration, _ body: @escaping @Sendable () async throws(ReservationError) -> Value
    ) async throws(ReservationError) -> Value {
        // A new task might begin before it hears of that.
        if Task.isCancelled { return try await body() }
        let deadline = Deadline()
        // Unstructured, so that the caller need not wait for a store that ignores cancellation.
        let work = Task {
            do throws(ReservationError) {
                deadline.tell(.success(try await body()))
            } catch {
                let isLate = error.code == .cancelled && deadline.state.withLock { $0.isOver }
                let code: ReservationError.Code = error.keepsPlace ? .outcomeUnknown : .busy
                deadline.tell(.failure(isLate ? .timedOut(code, after: limit, attempts: error.attempts) : error))
            }
        }
        let alarm = Task {
            try await Task.sleep(for: limit)
            deadline.state.withLock { $0.isOver = true }
            work.cancel()
            try await Task.sleep(for: grace)
            deadline.tell(.failure(.timedOut(.outcomeUnknown, after: limit, attempts: 1)))
        }
        defer { alarm.cancel() }
        return try await withTaskCancellationHandler {
            await deadline.answer()
        } onCancel: {
            work.cancel()
        }.get()
    }

    /// The first answer counts.
    private func tell(_ answer: Answer) {
        let caller = state.withLock { state in
            state.answer = state.answer ?? answer
            return state.caller.take()
        }
        caller?.resume(returning: answer)
    }

    private func answer() async -> Answer {
        await withCheckedContinuation { caller in
            let answer = state.withLock { state in
                if state.answer == nil { state.caller = caller }
                return state.answer
            }
            if let answer { caller.resume(returning: answer) }
        }
    }
}

extension ReservationError {
    fileprivate static func timedOut(_ code: Code, after limit: Duration, attempts: Int) -> ReservationError {
        let effect = code == .busy ? "nothing was changed" : "it may have taken effect, or still may"
        return ReservationError(
            code, "The call was given up after its `timeout` of \(limit); \(effect).",
            retryAfter: RetryAdvice.busy(attempts: attempts), attempts: attempts)
    }
}
