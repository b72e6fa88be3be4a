import Reactor

/// A value that one task waits for. The first value counts, and the wait ignores cancellation.
final class Promise<Value: Sendable>: Sendable {
    private struct State {
        var value: Value?
        var waiter: CheckedContinuation<Value, Never>?
    }

    private let state = OutlinedMutex(State())

    func fulfill(_ value: Value) {
        let waiter = state.withLock { state in
            if state.value == nil { state.value = .some(value) }
            return state.waiter.take()
        }
        waiter?.resume(returning: value)
    }

    var value: Value {
        get async {
            await withCheckedContinuation { waiter in
                let value = state.withLock { state in
                    if state.value == nil { state.waiter = waiter }
                    return state.value
                }
                if let value { waiter.resume(returning: value) }
            }
        }
    }
}
