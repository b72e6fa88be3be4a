import RedisLocks

/// The state of change notifications. A server tracks the reads of a client's first connection, and notifies it on a
/// second one.
///
/// The production code that manages the two connections is imitated. The real engine handles the notifications.
struct SimulatedWatch {
    /// Whether the engine wants notifications.
    var isWanted = false
    /// Whether the client believes that it receives notifications.
    var isOn = false
    /// Changes whenever the server's tracked reads become invalid.
    var registration: UInt32
    /// Changes when the second connection is replaced. Notifications in transit on the old one do not arrive.
    var subscription: UInt32
    /// The watch has ended, and the client has not noticed yet.
    var isEndUnnoticed = false
    /// Keeps the notifications in order.
    var lastTelling: Int64 = 0
    /// Notifications until this time are lost, and no one notices.
    var deafUntil: Int64 = 0
    /// The server refuses tracking until this time.
    var refusedUntil: Int64 = 0

    init(incarnation: UInt32) {
        registration = incarnation
        subscription = incarnation
    }
}

extension SimulatedLink {
    func isWatching(_ name: LockName) -> Bool { watch.isOn }

    /// The production code keeps the watch for a while after the last waiter has left. The simulation keeps it for
    /// ever.
    func setWatched(_ isWatched: Bool) {
        watch.isWanted = isWatched
        if isWatched { planBeginning(after: 0) }
    }

    private func planBeginning(after delay: Int64) {
        guard world.plan.tellsOfChanges, watch.isWanted, !watch.isOn, !isClosed else { return }
        watch.registration &+= 1
        let moment = max(world.now + delay, upAt) + world.network.between(2 * latency, 8 * latency)
        world.push(.watchBegins, at: moment, client.index, 0, server.index, watch.registration)
    }

    var maySubscribe: Bool {
        !server.isDown && !server.isPaused(world.now) && max(upAt, watch.refusedUntil) <= world.now
    }

    /// Returns `false` if a later event has made this one obsolete.
    func watchBegins(_ registration: UInt32) -> Bool {
        guard registration == watch.registration, watch.isWanted, !watch.isOn, !isClosed else { return false }
        guard maySubscribe else {
            planBeginning(after: world.network.between(50_000_000, 400_000_000))
            return true
        }
        _ = watchEnds()
        watch.isOn = true
        onChange?(.began)
        return true
    }

    /// The client notices that one of the two connections is gone.
    func watchEnds() -> Bool {
        guard watch.isEndUnnoticed, !isClosed else { return false }
        watch.isEndUnnoticed = false
        onChange?(.ended)
        return true
    }

    /// One of the two connections is gone, and the server's tracked reads are lost with it.
    func endWatch() {
        watch.registration &+= 1
        if watch.isOn {
            watch.isOn = false
            watch.isEndUnnoticed = true
            world.push(.watchEnds, at: world.now, client.index, 0, server.index)
        }
        planBeginning(after: 0)
    }

    func breakSubscription() {
        watch.subscription &+= 1
        watch.deafUntil = 0
        watch.lastTelling = world.now
        endWatch()
        wakeChannel?.interrupt()
    }

    /// Notifications are lost until the client drops the second connection.
    func loseTellings(forHowLong duration: Int64) {
        watch.deafUntil = world.now + duration
        world.push(
            .subscriptionBreaks, at: watch.deafUntil, client.index, 0, server.index, watch.subscription)
    }

    func refuseWatch(forHowLong duration: Int64) {
        watch.refusedUntil = world.now + duration
        breakSubscription()
    }

    /// Whether the server tracks the keys that this request reads.
    func isRegistering(_ message: SimulatedMessage) -> Bool {
        message.connection == connection && watch.isOn && !isClosed
    }

    /// The server sends a notification that a name has changed. The index -1 stands for all names.
    func tell(_ name: Int) {
        guard !isClosed, watch.deafUntil <= world.now else { return }
        var delay = latency + Int64(world.network.below(Int(latency)))
        if world.mayFail(.delay) { delay += world.longDelay() }
        watch.lastTelling = max(world.now + delay, watch.lastTelling + 1)
        world.push(.told, at: watch.lastTelling, client.index, Int32(name), server.index, watch.subscription)
    }

    func told(_ name: Int, _ subscription: UInt32) -> Bool {
        guard subscription == watch.subscription, !isClosed else { return false }
        world.sometimes.note(.told)
        world.trace?.add(world.now, "\(client.label) is told by \(label) of \(name < 0 ? "a flush" : "name \(name)")")
        onChange?(name < 0 ? .emptied : .changed([SimulationCatalogue.names[name].bytes]))
        return true
    }
}
