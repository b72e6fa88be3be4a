import RedisLocks

/// How a server tells a client of changes: on a second connection of the client's, of what it has noted for the first.
///
/// What the shipped shell does about the two connections is imitated; what the engine does with what it is told is the engine's.
struct SimulatedWatch {
    /// Whether the engine wants to be told.
    var isWanted = false
    /// Whether the client believes that it is.
    var isOn = false
    /// Changes whenever what the server has noted becomes void.
    var registration: UInt32
    /// Changes with the second connection: what was on its way on the one before does not arrive.
    var subscription: UInt32
    /// The watch has ended, and the client has not noticed yet.
    var isEndUnnoticed = false
    /// What is told arrives in order.
    var lastTelling: Int64 = 0
    /// What is told until then is lost, and nobody notices.
    var deafUntil: Int64 = 0
    /// Until then the server does not allow it.
    var refusedUntil: Int64 = 0

    init(incarnation: UInt32) {
        registration = incarnation
        subscription = incarnation
    }
}

extension SimulatedLink {
    func isWatching(_ name: LockName) -> Bool { watch.isOn }

    /// As in the shipped shell, what was set up is kept for a while when nobody waits any more: here, for good.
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

    /// Returns `false` when that was planned before something else happened.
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

    /// The client notices that either connection is gone.
    func watchEnds() -> Bool {
        guard watch.isEndUnnoticed, !isClosed else { return false }
        watch.isEndUnnoticed = false
        onChange?(.ended)
        return true
    }

    /// Either connection is gone, and with it what the server has noted.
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

    /// What is told is lost, until the client gives the second connection up.
    func loseTellings(forHowLong duration: Int64) {
        watch.deafUntil = world.now + duration
        world.push(
            .subscriptionBreaks, at: watch.deafUntil, client.index, 0, server.index, watch.subscription)
    }

    func refuseWatch(forHowLong duration: Int64) {
        watch.refusedUntil = world.now + duration
        breakSubscription()
    }

    /// Whether the server notes what this request reads.
    func isRegistering(_ message: SimulatedMessage) -> Bool {
        message.connection == connection && watch.isOn && !isClosed
    }

    /// The server tells that a name has changed; -1 stands for all of them.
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
