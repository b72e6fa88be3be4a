import RedislockKit

/// Cancels requests that time out. One task watches all of them, because a timer for each would cost as much as a short
/// request.
final class RequestTimeout: Sendable {
    private struct State {
        var running: [Int: (end: ContinuousClock.Instant, cancel: @Sendable () -> Void)] = [:]
        var count = 0
        var isWatched = false
    }

    private let limit: Duration
    private let state = OutlinedMutex(State())

    init(limit: Duration) {
        self.limit = limit
    }

    /// Waits for `body` to return even after cancelling it, so that nothing is left half done.
    func run<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
        let end = ContinuousClock.now + limit
        // Run ahead of the many requests that are only parsed and refused, because others may wait for this one's lock
        // or turn.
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

    /// Ends when no request is in progress.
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
