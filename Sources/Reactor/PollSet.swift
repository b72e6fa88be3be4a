#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// What a descriptor is ready for, or what is wrong with it.
///
/// Inlinable, for the same reason as ``Instant``.
@usableFromInline
package struct Readiness: OptionSet, Sendable {
    @usableFromInline package let rawValue: UInt8

    @inlinable
    package init(rawValue: UInt8) {
        self.rawValue = rawValue
    }

    @inlinable package static var readable: Readiness { Readiness(rawValue: 1) }
    @inlinable package static var writable: Readiness { Readiness(rawValue: 2) }
    /// The descriptor was closed by someone else while it was watched. It is no longer watched.
    @inlinable package static var invalid: Readiness { Readiness(rawValue: 4) }
}

/// Receives a descriptor's readiness, on the Reactor.
///
/// It may be told of data that is not there: a caller with a borrowed turn may have taken what the reactor's thread woke up for, or
/// may only be trying (``Glancing``).
package protocol ReadinessHandler: AnyObject {
    func ready(_ readiness: Readiness)
}

/// One watched descriptor. Belongs to the Reactor's thread, like everything that can reach it.
package final class Watch {
    fileprivate let descriptor: CInt
    /// Nil once removed, so that a handler that keeps its watch makes no cycle.
    fileprivate var handler: (any ReadinessHandler)?
    fileprivate var index: Int
    /// What the descriptor is watched for; empty means errors only.
    package var interest: Readiness { wanted }
    fileprivate var wanted: Readiness = []

    fileprivate init(descriptor: CInt, handler: any ReadinessHandler, index: Int) {
        self.descriptor = descriptor
        self.handler = handler
        self.index = index
    }

    fileprivate static let removed = -1

    /// Lets the handler try to read, which costs no more than to ask whether it can.
    func tryReading() {
        handler?.ready(.readable)
    }
}

/// The descriptors that one `poll(2)` waits for. `poll` is portable, and right for tens of descriptors.
final class PollSet {
    private var descriptors: [pollfd]
    private var watches: [Watch?]
    /// Whether the sleeping thread polls an outdated copy. It would miss events, or keep a closed socket open: a socket
    /// stays open while it is polled.
    private(set) var isStale = false
    /// Another one after each change.
    fileprivate private(set) var version = 0

    /// - Parameter wakeUp: the descriptor at index 0, drained by the caller.
    init(wakeUp: CInt) {
        descriptors = [pollfd(fd: wakeUp, events: Int16(POLLIN), revents: 0)]
        watches = [nil]
    }

    func add(_ descriptor: CInt, handler: any ReadinessHandler) -> Watch {
        let watch = Watch(descriptor: descriptor, handler: handler, index: descriptors.count)
        descriptors.append(pollfd(fd: descriptor, events: 0, revents: 0))
        watches.append(watch)
        // Watched for errors from the beginning.
        isStale = true
        version += 1
        return watch
    }

    func setInterest(_ interest: Readiness, of watch: Watch) {
        guard watch.index != Watch.removed, watch.wanted != interest else { return }
        watch.wanted = interest
        var events: Int16 = 0
        if interest.contains(.readable) { events |= Int16(POLLIN) }
        if interest.contains(.writable) { events |= Int16(POLLOUT) }
        if events & ~descriptors[watch.index].events != 0 { isStale = true }
        descriptors[watch.index].events = events
        version += 1
    }

    /// Returns the handler, so that it is released when this access has ended: its `deinit` may come back here.
    func remove(_ watch: Watch) -> (any ReadinessHandler)? {
        let index = watch.index
        guard index != Watch.removed else { return nil }
        watch.index = Watch.removed
        isStale = true
        version += 1
        let last = descriptors.count - 1
        if index != last {
            descriptors[index] = descriptors[last]
            watches[index] = watches[last]
            watches[index]?.index = index
        }
        descriptors.removeLast()
        watches.removeLast()
        return watch.handler.take()
    }

    /// What is to be waited for, copied: while a thread waits, the set may change under another one's hands.
    ///
    /// - Parameter room: an array whose memory the copy may use.
    fileprivate func copy(in room: consuming [pollfd]) -> (descriptors: [pollfd], watches: [Watch?]) {
        room.removeAll(keepingCapacity: true)
        room.append(contentsOf: descriptors)
        return (room, watches)
    }

    /// The only descriptor, if it waits for nothing but input.
    var loneReader: Watch? {
        guard watches.count == 2, let watch = watches[1], watch.wanted == .readable else { return nil }
        return watch
    }

    /// The reactor's thread goes to sleep with an up-to-date copy.
    fileprivate func becomeKnown() { isStale = false }

    /// The handler to call, and with what. Earlier handlers of this turn may have changed what is of interest, so `nil`
    /// means that nothing is left to report. A broken descriptor is removed, or `poll` would spin on it.
    func prepareDelivery(of event: ReadyEvent) -> (handler: any ReadinessHandler, readiness: Readiness)? {
        let watch = event.watch
        if event.revents & CInt(POLLNVAL) != 0 {
            return remove(watch).map { ($0, .invalid) }
        }
        var readiness: Readiness = []
        if event.revents & (CInt(POLLERR) | CInt(POLLHUP)) != 0 {
            // Reported as readiness for whatever was asked: the next read or write will tell the reason.
            if watch.wanted.isEmpty { return remove(watch).map { ($0, [.readable, .writable]) } }
            readiness = watch.wanted
        }
        if event.revents & CInt(POLLIN) != 0 { readiness.insert(.readable) }
        if event.revents & CInt(POLLOUT) != 0 { readiness.insert(.writable) }
        readiness.formIntersection(watch.wanted)
        guard !readiness.isEmpty, let handler = watch.handler else { return nil }
        return (handler, readiness)
    }
}

/// A thread's wait for a ``PollSet``'s descriptors, as they were when it lay down.
///
/// Guard: ``wait(timeout:)`` is called by the reactor's thread, which holds no turn then; everything else by the same thread
/// in its turn. Nobody else touches it. The one of callers who look for their answers is used in their turns only.
final class Sleeper {
    /// Moved out by whoever changes it. So the compiler can prove that no two accesses overlap, and need not check it each time.
    private var descriptors: [pollfd] = []
    private var watches: [Watch?] = []
    /// How many descriptors the last wait has found ready that were not taken yet, and where to look for them.
    private var found = 0
    private var next = 1
    /// Of the set that was copied; `nil` where not all of it was.
    private var version: Int?

    /// - Parameter isNapping: leave the sockets to callers who stay, and wait for nothing but to be woken.
    func lieDown(with set: PollSet, isNapping: Bool) {
        know(set)
        set.becomeKnown()
        guard isNapping else { return }
        var others = takeDescriptors()
        others.removeSubrange(1...)
        descriptors = others
        version = nil
    }

    /// Waits for all of `set` for a moment, on the thread of a caller who holds the turn. Returns whether somebody else wants
    /// the reactor.
    func look(at set: PollSet, atMost limit: Duration) -> Bool {
        know(set)
        return wait(timeout: limit.nanoseconds)
    }

    private func know(_ set: PollSet) {
        guard version != set.version else { return }
        (descriptors, watches) = set.copy(in: takeDescriptors())
        version = set.version
    }

    /// Waits. Returns whether the wake-up descriptor is readable.
    ///
    /// An interrupted or failed `poll` is an empty answer: the loop comes round again.
    ///
    /// - Parameter timeout: nanoseconds; -1 for ever.
    func wait(timeout: Int64) -> Bool {
        // A millisecond is long for tasks that compete for a lock.
        let isPrecise = timeout > 0 && Platform.waitsForMicroseconds
        let milliseconds = timeout < 0 ? -1 : CInt((timeout + 999_999) / 1_000_000)
        var polled = takeDescriptors()
        let count =
            isPrecise
            ? Platform.poll(&polled, atMost: timeout) : poll(&polled, nfds_t(polled.count), milliseconds)
        return note(count, in: polled)
    }

    private func takeDescriptors() -> [pollfd] {
        defer { descriptors = [] }
        return descriptors
    }

    private func note(_ count: CInt, in polled: consuming [pollfd]) -> Bool {
        descriptors = polled
        guard count > 0 else { return false }
        let wokenUp = descriptors[0].revents != 0
        (found, next) = (Int(count) - (wokenUp ? 1 : 0), 1)
        return wokenUp
    }

    /// What the last wait has found, one descriptor at a time; `nil` when all were taken.
    func takeEvent() -> ReadyEvent? {
        while found > 0, next < descriptors.count {
            let revents = descriptors[next].revents
            defer { next += 1 }
            guard revents != 0 else { continue }
            found -= 1
            if let watch = watches[next] { return ReadyEvent(watch: watch, revents: CInt(revents)) }
        }
        return nil
    }
}

/// What `poll` said about one descriptor.
struct ReadyEvent {
    fileprivate let watch: Watch
    fileprivate let revents: CInt
}
