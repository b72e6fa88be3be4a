import Reactor

/// Tells all claims of a strategy that Redis is unreachable. Otherwise each claim would find out only after its whole
/// wait, and many claims would exceed the client's limit on waiters.
final class CircuitBreaker: Sendable {
    private struct State {
        var isOpen = false
        var isProbing = false
    }

    private let state = OutlinedMutex(State())

    /// Runs `body`, or returns `nil` if the breaker is open and another claim is already probing Redis.
    func run<Answer>(_ body: () async -> Answer) async -> Answer? {
        let (mayRun, isProbe) = state.withLock { state in
            guard state.isOpen else { return (true, false) }
            defer { state.isProbing = true }
            return (!state.isProbing, true)
        }
        guard mayRun else { return nil }
        defer { if isProbe { state.withLock { $0.isProbing = false } } }
        return await body()
    }

    var isOpen: Bool { state.withLock { $0.isOpen } }

    func open() { state.withLock { $0.isOpen = true } }

    /// Call this when a lock was acquired, which shows that Redis is reachable.
    func close() { state.withLock { $0.isOpen = false } }
}
