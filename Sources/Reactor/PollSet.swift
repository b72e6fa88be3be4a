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
    package fileprivate(set) var interest: Readiness = []

    fileprivate init(descriptor: CInt, handler: any ReadinessHandler, index: Int) {
        self.descriptor = descriptor
        self.handler = handler
        self.index = index
    }

    fileprivate static let removed = -1
}

/// The descriptors that one `poll(2)` waits for. `poll` is portable, and right for tens of descriptors.
final class PollSet {
    private struct Event {
        let watch: Watch
        let revents: CInt
    }

    private var descriptors: [pollfd]
    private var watches: [Watch?]
    /// What the last wait has found. Kept apart, because handlers add and remove watches while it is delivered.
    private var events: [Event] = []

    /// - Parameter wakeUp: the descriptor at index 0, drained by the caller.
    init(wakeUp: CInt) {
        descriptors = [pollfd(fd: wakeUp, events: Int16(POLLIN), revents: 0)]
        watches = [nil]
    }

    func add(_ descriptor: CInt, handler: any ReadinessHandler) -> Watch {
        let watch = Watch(descriptor: descriptor, handler: handler, index: descriptors.count)
        descriptors.append(pollfd(fd: descriptor, events: 0, revents: 0))
        watches.append(watch)
        return watch
    }

    func setInterest(_ interest: Readiness, of watch: Watch) {
        guard watch.index != Watch.removed, watch.interest != interest else { return }
        watch.interest = interest
        var mask: Int16 = 0
        if interest.contains(.readable) { mask |= Int16(POLLIN) }
        if interest.contains(.writable) { mask |= Int16(POLLOUT) }
        descriptors[watch.index].events = mask
    }

    /// Returns the handler, so that it is released when this access has ended: its `deinit` may come back here.
    func remove(_ watch: Watch) -> (any ReadinessHandler)? {
        let index = watch.index
        guard index != Watch.removed else { return nil }
        watch.index = Watch.removed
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

    /// Waits for the descriptors. Returns whether the wake-up descriptor is readable.
    ///
    /// An interrupted or failed `poll` is an empty answer: the loop comes round again.
    ///
    /// - Parameter timeout: nanoseconds; `nil` for ever.
    func wait(timeout: Int64?) -> Bool {
        guard Platform.wait(for: &descriptors, timeout: timeout) > 0 else { return false }
        for (descriptor, watch) in zip(descriptors, watches) where descriptor.revents != 0 {
            if let watch { events.append(Event(watch: watch, revents: CInt(descriptor.revents))) }
        }
        return descriptors[0].revents != 0
    }

    /// Tells the handlers what the last wait has found.
    func deliverEvents() {
        for event in events {
            guard let (handler, readiness) = prepareDelivery(of: event) else { continue }
            handler.ready(readiness)
        }
        events.removeAll(keepingCapacity: true)
    }

    /// The handler to call, and with what. Earlier handlers of this iteration may have changed what is of interest, so `nil`
    /// means that nothing is left to report. A broken descriptor is removed, or `poll` would spin on it.
    private func prepareDelivery(of event: Event) -> (handler: any ReadinessHandler, readiness: Readiness)? {
        let watch = event.watch
        if event.revents & CInt(POLLNVAL) != 0 {
            return remove(watch).map { ($0, .invalid) }
        }
        var readiness: Readiness = []
        if event.revents & (CInt(POLLERR) | CInt(POLLHUP)) != 0 {
            // Reported as readiness for whatever was asked: the next read or write will tell the reason.
            if watch.interest.isEmpty { return remove(watch).map { ($0, [.readable, .writable]) } }
            readiness = watch.interest
        }
        if event.revents & CInt(POLLIN) != 0 { readiness.insert(.readable) }
        if event.revents & CInt(POLLOUT) != 0 { readiness.insert(.writable) }
        readiness.formIntersection(watch.interest)
        guard !readiness.isEmpty, let handler = watch.handler else { return nil }
        return (handler, readiness)
    }
}
