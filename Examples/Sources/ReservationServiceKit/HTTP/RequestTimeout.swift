import Synchronization

/// Cancels requests whose time is up. One task watches them all: a timer for each would cost as much as a short request does.
final class RequestTimeout: Sendable {
    private struct State {
        var running: [Int: (end: ContinuousClock.Instant, cancel: @Sendable () -> Void)] = [:]
        var count = 0
        var isWatched = false
    }

    private let limit: Duration
    private let state = Mutex(State())

    init(limit: Duration) {
        self.limit = limit
    }

    /// Waits for the answer of `body` even after it has cancelled it: nothing is left half done.
    func run<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
        let end = ContinuousClock.now + limit
        // Before the crowd that is only parsed and sent away: this one may get a lock or a turn that others wait for.
        let work = Task(priority: .high, operation: body)
        let number = state.withLock { state in
            state.count += 1
            state.running[state.count] = (end, work.cancel)
            if !state.isWatched { Task.detached { await self.watch() } }
            state.isWatched = true
            return state.count
        }
        defer { state.withLock { $0.running[number] = nil } }
        do {
            return try await withTaskCancellationHandler {
                try await work.value
            } onCancel: {
                work.cancel()
            }
        } catch  where .now >= end {
            throw Problem(.timedOut, retryAfter: .seconds(1))
        }
    }

    /// Ends when no request is under way.
    private func watch() async {
        var isNeeded = true
        while isNeeded {
            try? await Task.sleep(for: min(limit / 10, .milliseconds(200)))
            let now = ContinuousClock.now
            let late = state.withLock { state in
                isNeeded = !state.running.isEmpty
                state.isWatched = isNeeded
                return state.running.values.filter { $0.end <= now }
            }
            for request in late { request.cancel() }
        }
    }
}
