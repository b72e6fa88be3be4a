import Reactor

/// Lets tasks wait until a condition becomes true, so that tests do not have to sleep.
package final class ChangeSignal: Sendable {
    private struct State {
        var generation: UInt64 = 0
        var nextWaiter: UInt64 = 0
        var waiters: [UInt64: CheckedContinuation<Void, Never>] = [:]
        /// Waiters whose task was cancelled before they were registered.
        var cancelled: Set<UInt64> = []
    }

    private let state = OutlinedMutex(State())

    package init() {}

    /// Makes all waiting tasks check their conditions again.
    package func notify() {
        let waiters = state.withLock { state in
            state.generation += 1
            defer { state.waiters.removeAll() }
            return state.waiters.values
        }
        for waiter in waiters { waiter.resume() }
    }

    /// Returns `true` when `condition` holds, or `false` if the task is cancelled first.
    ///
    /// Every change of what `condition` reads must be followed by a call of ``notify()``.
    @discardableResult
    package func wait(until condition: @Sendable () async -> Bool) async -> Bool {
        while true {
            let seen = state.withLock { $0.generation }
            if await condition() { return true }
            if Task.isCancelled { return false }
            await changeOrCancellation(after: seen)
        }
    }

    /// Returns when `condition` holds, whether or not the task is cancelled.
    package func waitInAnyCase(until condition: @Sendable () -> Bool) async {
        while true {
            let seen = state.withLock { $0.generation }
            if condition() { return }
            await change(after: seen, for: nextID())
        }
    }

    private func nextID() -> UInt64 {
        state.withLock { state in
            state.nextWaiter += 1
            return state.nextWaiter
        }
    }

    private func change(after seen: UInt64, for id: UInt64) async {
        await withCheckedContinuation { continuation in
            let mustWait = state.withLock { state in
                guard state.generation == seen, !state.cancelled.contains(id) else { return false }
                state.waiters[id] = continuation
                return true
            }
            if !mustWait { continuation.resume() }
        }
    }

    private func changeOrCancellation(after seen: UInt64) async {
        let id = nextID()
        await withTaskCancellationHandler {
            await change(after: seen, for: id)
        } onCancel: {
            let waiter = state.withLock { state in
                let waiter = state.waiters.removeValue(forKey: id)
                if waiter == nil { state.cancelled.insert(id) }
                return waiter
            }
            waiter?.resume()
        }
        state.withLock { _ = $0.cancelled.remove(id) }
    }
}
