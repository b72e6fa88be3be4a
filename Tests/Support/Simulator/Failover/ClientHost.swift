import Reactor

/// A client process's host in the network, with its own clock, its own timers and its view of which server is master.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class ClientHost: TimerScheduler, JobScheduler, @unchecked Sendable {
    let network: VirtualNetwork
    let host: VirtualNetwork.Host
    let clock: SimulatedClock
    /// If set, the client treats this server as the master of its group, regardless of announcements.
    var pinned: ReplicatingServer?

    var loop: EventLoop { network.loop }

    init(_ network: VirtualNetwork, pinned: ReplicatingServer?) {
        self.network = network
        self.pinned = pinned
        host = network.addHost()
        // Within the default `driftFactor`.
        clock = SimulatedClock(fastness: network.loop.random.between(-9000, 9000))
    }

    func master(of group: ReplicaGroup) -> ReplicatingServer {
        group.servers.first { $0 === pinned } ?? group.announced
    }

    func trueTime(of instant: Instant) -> Int64 { clock.instant(of: SimulationTime.nanoseconds(instant)) }

    var now: Instant { SimulationTime.instant(clock.reading(at: loop.now)) }

    /// Even a timer that is already due takes one turn of the reactor.
    func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
        TimerID(rawValue: UInt64(loop.schedule(at: max(trueTime(of: deadline), loop.now + 5000), action)))
    }

    func cancel(_ timer: TimerID) { loop.cancel(Int32(timer.rawValue)) }
    func execute(_ work: @escaping @Sendable () -> Void) { loop.enqueue(work) }
    func afterIteration(_ action: @escaping () -> Void) { loop.enqueue(action) }
}
