/// Whether the reactor's thread leaves the sockets to callers who fetch their own answers (``Glancing``, ``Staying``).
///
/// If it polled them too, it would wake up for answers that are gone when it gets to run, take a core from the servers, and be in the
/// next caller's way. So it *naps*: it waits only to be woken, for a bounded time. It naps once a caller has come, and for as long as
/// others follow. What comes in meanwhile is read by the next caller before that sends anything, or at the end of the nap. A caller that
/// leaves while an answer is awaited wakes the thread.
struct Napping {
    /// How long input may lie unread that is not awaited (``Reactor/isAwaited``).
    let length: Duration
    private(set) var isOn = false
    /// Whether a caller has borrowed a turn since the last nap began, and since the thread last had work.
    private var hadCaller = false

    init(length: Duration) {
        self.length = length
    }

    /// The thread is about to sleep. Returns until when it naps, `nil` if it watches the sockets.
    mutating func thread(liesDown mayNap: Bool, at now: @autoclosure () -> Instant) -> Instant? {
        isOn = mayNap && hadCaller
        guard isOn else { return nil }
        hadCaller = false
        return now() + length
    }

    /// The thread has the turn again. Returns whether it has napped.
    mutating func threadIsUp() -> Bool {
        defer { isOn = false }
        return isOn
    }

    /// It has run a job or a timer. If that has sent something, perhaps no caller comes to read the answer. If one comes too early, the answer
    /// may wait for the end of a nap all the same.
    mutating func threadHasWorked() { hadCaller = false }

    /// A caller gives the turn back. Returns whether the thread must be woken, to watch the sockets.
    mutating func callerLeaves(awaiting isAwaited: Bool) -> Bool {
        hadCaller = true
        return isOn && isAwaited
    }
}
