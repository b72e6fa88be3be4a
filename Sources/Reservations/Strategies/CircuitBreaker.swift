import Reactor

/// Tells all claims of a strategy that Redis is unreachable. Otherwise each claim would find out only after its whole
/// wait, and many claims would exceed the client's limit on waiters.
final class CircuitBreaker: Sendable {
    private let probe: OutlinedMutex<Task<Void, Never>?> = OutlinedMutex(nil)

    var isOpen: Bool { probe.withLock { $0 != nil } }

    /// Stays open until `recovery` returns, which runs in the background so that no buyer waits for it.
    func open(on clock: RuntimeClock, until recovery: @escaping @Sendable () async -> Void) {
        probe.withLock { probe in
            guard probe == nil else { return }
            probe = clock.detach { [weak self] in
                await recovery()
                if !Task.isCancelled { self?.close() }
            }
        }
    }

    func close() { probe.withLock { $0.take() }?.cancel() }

    deinit { close() }
}
