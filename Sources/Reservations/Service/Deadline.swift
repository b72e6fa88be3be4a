import Reactor
import Synchronization

/// Enforces the time limit of one call, whatever its strategy and its store are waiting for.
final class Deadline<Value: Sendable>: Sendable {
    private let isOver = Atomic(false)
    private let answer = Promise<Result<Value, ReservationError>>()

    static func run(
        within limit: Duration, grace: Duration, on timer: DeadlineTimer,
        _ body: @escaping @Sendable () async throws(ReservationError) -> Value
    ) async throws(ReservationError) -> Value {
        // A cancelled caller runs the body itself, because a new task might start before the cancellation reaches it.
        if Task.isCancelled { return try await body() }
        let deadline = Deadline()
        // Unstructured, so that the caller need not wait for a store that ignores cancellation.
        let work = Task(executorPreference: timer.clock.executor) {
            do throws(ReservationError) {
                deadline.answer.fulfill(.success(try await body()))
            } catch {
                let isLate = error.code == .cancelled && deadline.isOver.load(ordering: .acquiring)
                let code: ReservationError.Code = error.keepsPlace ? .outcomeUnknown : .busy
                deadline.answer.fulfill(
                    .failure(isLate ? .timedOut(code, after: limit, attempts: error.attempts) : error))
            }
        }
        let alarm = timer.schedule(after: limit) {
            deadline.isOver.store(true, ordering: .releasing)
            work.cancel()
            timer.schedule(after: grace) {
                deadline.answer.fulfill(.failure(.timedOut(.outcomeUnknown, after: limit, attempts: 1)))
            }
        }
        defer { timer.cancel(alarm) }
        return try await withTaskCancellationHandler {
            await deadline.answer.value
        } onCancel: {
            work.cancel()
        }.get()
    }
}

/// Runs actions after a delay, at most 0.4 % late. Actions that are due at nearly the same time share one sleeping task: a
/// task and a timer for each call would cost more than a refusal does.
final class DeadlineTimer: Sendable {
    struct Alarm {
        fileprivate let slot: ContinuousClock.Instant
        fileprivate let number: Int
    }

    private struct State {
        var actions: [ContinuousClock.Instant: [Int: @Sendable () -> Void]] = [:]
        /// The most recently scheduled slot for each delay.
        var latestSlots: [Duration: ContinuousClock.Instant] = [:]
        var count = 0
    }

    let clock: RuntimeClock
    private let state = OutlinedMutex(State())

    init(clock: RuntimeClock) {
        self.clock = clock
    }

    @discardableResult
    func schedule(after delay: Duration, _ action: @escaping @Sendable () -> Void) -> Alarm {
        state.withLock { state in
            let now: ContinuousClock.Instant = clock.now
            let due = now + delay
            var slot = state.latestSlots[delay] ?? now
            if slot < due {
                slot = due + delay / 256
                state.latestSlots[delay] = slot
                Task.detached(executorPreference: clock.executor) { [weak self, clock, slot] in
                    guard (try? await clock.sleep(until: slot)) != nil else { return }
                    self?.fire(slot)
                }
            }
            state.count += 1
            state.actions[slot, default: [:]][state.count] = action
            return Alarm(slot: slot, number: state.count)
        }
    }

    func cancel(_ alarm: Alarm) {
        state.withLock { $0.actions[alarm.slot]?[alarm.number] = nil }
    }

    private func fire(_ slot: ContinuousClock.Instant) {
        for action in (state.withLock { $0.actions.removeValue(forKey: slot) } ?? [:]).values { action() }
    }
}

extension ReservationError {
    fileprivate static func timedOut(_ code: Code, after limit: Duration, attempts: Int) -> ReservationError {
        let effect = code == .busy ? "nothing was changed" : "it may have taken effect or may still do so"
        return ReservationError(
            code, "The call exceeded its `timeout` of \(limit), and \(effect). Repeat it with the same arguments.",
            retryAfter: RetryAdvice.busy(attempts: attempts), attempts: attempts)
    }
}
