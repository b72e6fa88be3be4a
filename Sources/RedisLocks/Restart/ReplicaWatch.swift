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
    package let hasHadReplicas: Bool
    /// The replicas that are online, and do not lag.
    package let healthyReplicas: Int

    package init(isMaster: Bool, promotion: String, hasHadReplicas: Bool, healthyReplicas: Int) {
        self.isMaster = isMaster
        self.promotion = promotion
        self.hasHadReplicas = hasHadReplicas
        self.healthyReplicas = healthyReplicas
    }
}

/// Leaves an old primary that stays up after a failover. Its only sign of that is a replica that is gone.
final class ReplicaWatch {
    private let primary: any WatchedPrimary
    private let fixedTimers: FixedTimers
    private let timers: any TimerScheduler
    /// Changes with each connection, so that answers about an earlier one are ignored.
    private var generation: Int = 0
    private var timer: TimerID?
    private var mostReplicas: Int = 0
    private var isAskingAddress: Bool = false

    init(_ primary: any WatchedPrimary, fixedTimers: FixedTimers, timers: any TimerScheduler) {
        self.primary = primary
        self.fixedTimers = fixedTimers
        self.timers = timers
    }

    func start() {
        stop()
        guard let reading = primary.replicationAtHandshake else { return }
        mostReplicas = reading.healthyReplicas
        planNext(hasHadReplicas: reading.hasHadReplicas)
    }

    func stop() {
        generation += 1
        if let timer = timer.take() { timers.cancel(timer) }
    }

    private func planNext(hasHadReplicas: Bool) {
        let interval: Duration =
            hasHadReplicas ? fixedTimers.replicaCheckInterval : fixedTimers.replicaCheckIntervalWithoutReplicas
        timer = timers.schedule(at: timers.now + interval) { [weak self] in self?.look(hasHadReplicas: hasHadReplicas) }
    }

    private func look(hasHadReplicas: Bool) {
        timer = nil
        primary.readReplication { [self, generation] reading in
            guard generation == self.generation else { return }
            let hasHadReplicas: Bool = hasHadReplicas || reading?.hasHadReplicas == true
            planNext(hasHadReplicas: hasHadReplicas)
            if hasHadReplicas { judge(reading) }
        }
    }

    private func judge(_ reading: ReplicationReading?) {
        guard let process = primary.process?.id else { return }
        if let reading {
            guard reading.isMaster else { return primary.leave(because: "is a replica now") }
            let present = ServerProcess.ID(runID: process.runID, promotion: reading.promotion)
            guard !present.succeeds(process) else { return primary.leave(because: "has been promoted") }
            mostReplicas = max(mostReplicas, reading.healthyReplicas)
        }
        let isComplete: Bool = mostReplicas > 0 && reading?.healthyReplicas == mostReplicas
        if !isComplete { askAddress(expecting: process.runID) }
    }

    private func askAddress(expecting runID: String) {
        guard !isAskingAddress, !runID.isEmpty else { return }
        isAskingAddress = true
        primary.identifyAddress { [self, generation] found in
            isAskingAddress = false
            guard generation == self.generation, let found, found != runID else { return }
            primary.leave(because: "leads to another server process now")
        }
    }
}
