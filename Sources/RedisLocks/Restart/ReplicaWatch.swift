import Reactor

/// What ``ReplicaWatch`` asks of a server and its address. Completions are called once, in bounded time.
package protocol WatchedPrimary: AnyObject {
    /// What the last handshake has shown.
    var process: ServerProcess? { get }
    var replicationAtHandshake: ReplicationReading? { get }

    /// Asks on the present connection; `nil` if the server does not say.
    func readReplication(completion: @escaping (ReplicationReading?) -> Void)

    /// Asks the master to which the address leads now for its `run_id`, on a connection of its own.
    func identifyAddress(completion: @escaping (String?) -> Void)

    /// Gives up all connections to the present server.
    func leave(because reason: String)
}

/// What `INFO replication` says.
package struct ReplicationReading: Sendable, Equatable {
    package let isMaster: Bool
    /// See ``ServerProcess/ID/promotion``.
    package let promotion: String
    /// Redis keeps a backlog from its first replica or `--rdb` backup until an hour after the last, by default.
    package let hasBacklog: Bool
    /// The replicas that are online, and do not lag.
    package let healthyReplicas: Int

    package init(isMaster: Bool, promotion: String, hasBacklog: Bool, healthyReplicas: Int) {
        self.isMaster = isMaster
        self.promotion = promotion
        self.hasBacklog = hasBacklog
        self.healthyReplicas = healthyReplicas
    }
}

/// Leaves an old primary that stays up after a failover, as a ``ReplicaWatchStateMachine`` decides.
final class ReplicaWatch {
    private let primary: any WatchedPrimary
    private let timers: any TimerScheduler
    private let pending: PendingCheck
    private var machine: ReplicaWatchStateMachine
    private var timer: TimerID?

    init(_ primary: any WatchedPrimary, fixedTimers: FixedTimers, timers: any TimerScheduler) {
        self.primary = primary
        self.timers = timers
        pending = PendingCheck(timers: timers)
        machine = ReplicaWatchStateMachine(fixedTimers)
    }

    func start() {
        guard let process = primary.process, let reading = primary.replicationAtHandshake else { return stop() }
        handle(.connected(process.id, reading))
    }

    func stop() { handle(.disconnected) }

    /// Starts the check if it is overdue.
    func allowsGrant() -> Bool {
        handle(.grantWanted)
        return machine.allowsGrants
    }

    /// Waits until an overdue check has ended, or until `deadline`.
    func wait(until deadline: Instant, completion: @escaping () -> Void) {
        guard !allowsGrant() else { return completion() }
        pending.add(until: deadline) { _ in completion() }
    }

    private func handle(_ event: ReplicaWatchStateMachine.Event) {
        for action in machine.handle(event, at: timers.now) {
            switch action {
            case .setTimer(let time): setTimer(at: time)
            case .read(let epoch): primary.readReplication { self.handle(.read($0, epoch: epoch)) }
            case .askAddress(let epoch): primary.identifyAddress { self.handle(.identified(runID: $0, epoch: epoch)) }
            case .leave(let reason): primary.leave(because: reason)
            case .resume: pending.finish(nil)
            }
        }
    }

    private func setTimer(at time: Instant?) {
        if let timer = timer.take() { timers.cancel(timer) }
        guard let time else { return }
        timer = timers.schedule(at: time) { [weak self] in
            self?.timer = nil
            self?.handle(.timerFired)
        }
    }
}
