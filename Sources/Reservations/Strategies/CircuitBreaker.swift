import Synchronization

/// Tells all claims of a strategy that Redis is away. Otherwise each would find out only after its whole wait, and with
/// many claims there would be more waiters than the client accepts.
final class CircuitBreaker: Sendable {
    private struct State {
        var isOpen = false
        var isProbing = false
    }

    private let state = Mutex(State())

    /// Asks Redis; `nil` when it is away and another claim is probing it already.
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

    /// Somebody got a lock.
    func close() { state.withLock { $0.isOpen = false } }
}
