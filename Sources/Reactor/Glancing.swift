/// Whether a caller that has sent a request looks, without waiting, if the answer is there already.
///
/// A server on the same machine is often run on the core of whoever wakes it, and before that one goes on: then the answer is there when
/// `write` returns. A caller that takes it need not go to sleep, nor be woken by the reactor's thread. A glance in vain costs a system
/// call, so few callers glance where servers are further away.
///
/// Linux lets the server go first only while it has not had more than its share of the core: every eighth time or so, it must wait. A
/// caller that then finds nothing *gives way* (`sched_yield`), and looks once more. It keeps the turn meanwhile, as when the system
/// takes the core from it.
///
/// While most callers get their answers so, the reactor's thread leaves the sockets to them (``Napping``).
///
/// Whatever else has come in is handled as well, on the caller's thread: one read for each socket, or a step of a connection's set-up.
struct Glancing {
    /// How many callers in a row have gone without an answer since one had it.
    private var misses = 0
    private var hits = 0
    private var hadHit = false
    /// One more for each caller that leaves nothing to be awaited, two less for each other.
    private var calm = 0
    /// Nobody gives way before then.
    private var keepsCoreUntil: Instant?

    /// After so many misses, only one of ``rarely`` callers glances.
    static let mostMisses = 8
    static let rarely = 32
    /// A task that gets its answers at once keeps its thread. After so many, one is left to the reactor's thread, so that other tasks run.
    static let mostHits = 16
    /// If giving way takes longer, the core has probably gone to other work than the server's.
    static let longestWay: Duration = .microseconds(500)
    /// Then nobody gives way for a hundred times as long, so that a busy machine loses 1 % by it. But for no longer than this: the
    /// process may have stood still.
    static let longestPause: Duration = .seconds(2)

    /// Short, as no caller has asked for it; but each end of one is in some caller's way.
    static let nap: Duration = .milliseconds(5)
    static let mostCalm = 8

    /// Whether few callers would have to wake the thread from a nap, which costs more than if their answer did.
    var isWorthANap: Bool { calm > 1 }

    mutating func turnIsReturned(awaiting isAwaited: Bool) {
        calm = isAwaited ? max(calm - 2, 0) : min(calm + 1, Self.mostCalm)
    }

    var isWorthIt: Bool {
        hits < Self.mostHits && (misses < Self.mostMisses || misses.isMultiple(of: Self.rarely))
    }

    /// For a caller that has found nothing: whether the server is likely to wait for this core.
    func givesWay(at now: Instant) -> Bool {
        hadHit && misses < Self.mostMisses && keepsCoreUntil.map { now >= $0 } ?? true
    }

    mutating func gaveWay(from start: Instant, until end: Instant) {
        let took = end - start
        if took > Self.longestWay { keepsCoreUntil = end + min(took * 100, Self.longestPause) }
    }

    /// For each caller that has sent a request, whether it has glanced or not.
    mutating func callerLeaves(isAnswered: Bool) {
        (hits, misses) = isAnswered ? (hits + 1, 0) : (0, misses + 1)
        if isAnswered { hadHit = true }
    }
}
