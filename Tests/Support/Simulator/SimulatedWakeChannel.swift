import Reactor
import RedisLocks

/// The subscription through which one server wakes the tickets of one process. It imitates the production
/// `WakeChannel`.
///
/// The server and the client learn at different times that the subscription has begun or ended.
final class SimulatedWakeChannel {
    private unowned let link: SimulatedLink
    private let channel: String
    private var isHeard = false { didSet { if isHeard != oldValue { link.onChange?(.channelChanged) } } }
    /// Messages that were in transit on an earlier connection do not arrive.
    private var connection = 0

    private var world: Simulation { link.world }

    init(_ link: SimulatedLink, channel: String) {
        self.link = link
        self.channel = channel
        subscribe(after: 2 * link.latency)
    }

    /// The channel name that tickets carry.
    var name: String { isHeard ? channel : "" }

    func publish(_ owner: OwnerID) {
        guard link.watch.deafUntil <= world.now else { return world.sometimes.note(.wakeUpLost) }
        later(by: world.mayFail(.delay) ? world.longDelay() : 0) { [self] in
            world.sometimes.note(.woken)
            world.trace?.add(world.now, "\(link.client.label) is woken by \(link.label) for \(owner.summary)")
            link.onChange?(.admitted(owner.bytes))
        }
    }

    func interrupt() {
        link.server.listeners[channel] = nil
        connection += 1
        later { [self] in
            isHeard = false
            subscribe(after: 2 * link.latency)
        }
    }

    /// If the process's machine has died too, the server keeps publishing to a subscriber that no longer exists.
    func processDied() {
        link.server.listeners[channel] = nil
        if !world.isHealed, world.network.chance(300) { link.server.listeners[channel] = { _ in } }
    }

    private func subscribe(after delay: Int64) {
        later(by: delay) { [self] in
            guard link.maySubscribe else { return subscribe(after: world.network.between(50_000_000, 400_000_000)) }
            link.server.listeners[channel] = publish
            later { [self] in isHeard = true }
        }
    }

    /// Runs the action after one network delay. It uses a client timer, so a pause delays it and a crash cancels it.
    private func later(by delay: Int64 = 0, _ action: @escaping () -> Void) {
        let delay = delay + world.network.between(link.latency, 2 * link.latency)
        _ = link.client.schedule(at: link.client.now + .nanoseconds(delay)) { [self, connection] in
            if connection == self.connection { action() }
        }
    }
}
