/// Whether a single caller waits for its answer on its own thread, instead of leaving that to the reactor's thread.
///
/// An answer that the reactor's thread receives wakes that thread first, and then the caller's: where a server answers
/// within tens of microseconds, the two wake-ups take longer than the answer. So a caller that may *stay* keeps its
/// borrowed turn and polls the sockets itself, for a bounded time, while the reactor's thread naps (``Napping``). When
/// one has stayed in vain, no caller stays for a while, longer after each failure in a row.
struct Staying {
    let patience: Duration
    private var pausesUntil: Instant?
    /// How often in a row a caller has stayed in vain.
    private var failures = 0

    /// The end of a nap cuts a stay short, so naps are long.
    static let nap: Duration = .milliseconds(20)
    /// How long no caller stays after one has waited in vain, as the server is far away or busy: at first, and at most.
    static let pauses: (first: Duration, longest: Duration) = (.milliseconds(10), .seconds(1))

    init(patience: Duration) {
        self.patience = patience
    }

    func isWorthANap(at now: @autoclosure () -> Instant) -> Bool {
        pausesUntil.map { now() >= $0 } ?? true
    }

    mutating func wasAnswered() { failures = 0 }

    /// A caller has stayed for all of its patience. One that makes way for others, or waits for nothing, tells nothing of the server.
    mutating func stayedInVain(until now: Instant) {
        pausesUntil = now + min(Self.pauses.first * (1 << min(failures, 10)), Self.pauses.longest)
        failures += 1
    }
}
