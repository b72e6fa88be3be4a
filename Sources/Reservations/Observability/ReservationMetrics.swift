import Metrics
import Reactor

/// Creates and caches the service's metrics. Their names follow Prometheus conventions, and the documentation lists
/// them. Labels have low cardinality: they never contain an item, a holder or an id.
final class ReservationMetrics: Sendable {
    let expired = Counter(label: "reservations_expired_total")
    let staleFences = Counter(label: "reservations_stale_fences_total")

    private struct Key: Hashable {
        let label: String
        let dimensions: [String]
    }

    private let counters = OutlinedMutex<[Key: Counter]>([:])
    private let timers = OutlinedMutex<[Key: Timer]>([:])

    /// Counts the service's results. `code` is `held`, `done`, `replayed` or the code of an error.
    func outcome(_ operation: String, _ code: String, strategy: String = "") -> Counter {
        func dimensions(_ code: String) -> [(String, String)] {
            [("operation", operation), ("outcome", code), ("strategy", strategy)]
        }
        // Without a zero, an error after a restart could look like the count from before it.
        return counter("reservations_outcomes_total", dimensions(code)) {
            ["outcome-unknown", "failed"].map(dimensions)
        }
    }

    /// Counts how often claims were sent to the database, including the stores' own retries.
    func attempts(by strategy: String) -> Counter {
        counter("reservations_attempts_total", [("strategy", strategy)])
    }

    /// Claims that went on without the distributed lock.
    func fallbacks(of strategy: String) -> Counter {
        counter("reservations_lock_fallbacks_total", [("strategy", strategy)])
    }

    /// How long callers waited for an answer.
    func time(_ operation: String) -> Timer {
        timers.withLock { timers in
            let key = Key(label: operation, dimensions: [])
            if let timer = timers[key] { return timer }
            let timer = Timer(label: "reservations_seconds", dimensions: [("operation", operation)])
            timers[key] = timer
            return timer
        }
    }

    /// `zeros` has the dimensions of the counters that are created together with this one.
    private func counter(_ label: String, _ dimensions: [(String, String)], zeros: () -> [[(String, String)]] = { [] })
        -> Counter
    {
        counters.withLock { counters in
            let key = Key(label: label, dimensions: dimensions.map(\.1))
            if let counter = counters[key] { return counter }
            let counter = Counter(label: label, dimensions: dimensions)
            counters[key] = counter
            for zero in zeros() {
                let key = Key(label: label, dimensions: zero.map(\.1))
                counters[key] = counters[key] ?? Counter(label: label, dimensions: zero)
            }
            return counter
        }
    }
}
