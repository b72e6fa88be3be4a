/// Whether a caller that has sent a request looks once, without waiting, if the answer is there already.
///
/// A server on the same machine is often run on the core of whoever wakes it, and before that one goes on: then the answer is there when
/// `write` returns. A caller that takes it need not go to sleep, nor be woken by the reactor's thread. A glance in vain costs a system
/// call, so few callers glance where servers are further away.
///
/// That thread polls the socket all the while, and would wake up for an answer that is gone when it gets to run. So a lone TCP socket is muted
/// from before the write until after the glance: two system calls are cheaper than two switches of threads.
///
/// Whatever else has come in is handled as well, on that thread: one read for each socket, or a step of a connection's set-up.
struct Glancing {
    /// How many callers in a row have gone without an answer since one had it.
    private var misses = 0
    private var hits = 0

    /// After so many misses, only one of ``rarely`` callers glances.
    static let mostMisses = 8
    static let rarely = 32
    /// A task that gets its answers at once keeps its thread. After so many, one is left to the reactor's thread, so that other tasks run.
    static let mostHits = 16

    var isWorthIt: Bool {
        hits < Self.mostHits && (misses < Self.mostMisses || misses.isMultiple(of: Self.rarely))
    }

    /// For each caller that has sent a request, whether it has glanced or not.
    mutating func callerLeaves(isAnswered: Bool) {
        (hits, misses) = isAnswered ? (hits + 1, 0) : (0, misses + 1)
    }
}
