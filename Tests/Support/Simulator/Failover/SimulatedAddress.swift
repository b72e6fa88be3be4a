import Reactor
import RedisLocks

/// Answers the automatic restart guard on the connection of a ``SimulatedMaster``, which it also keeps up.
final class SimulatedAddress: RestartableServer, WatchedPrimary {
    private(set) var process: ServerProcess?
    private(set) var replicationAtHandshake: ReplicationReading?
    var lastResponse: Instant? { master.lastResponse }
    var isUrgent: () -> Bool = { false }

    private let master: SimulatedMaster
    private let client: ClientHost
    private let group: ReplicaGroup
    private var deadline: Instant { client.now + SimulatedMaster.patience }

    init(_ master: SimulatedMaster, _ client: ClientHost, _ group: ReplicaGroup) {
        self.master = master
        self.client = client
        self.group = group
        master.onHandshake = { [weak self] greeting in
            self?.process = ServerProcess(greeting.process, uptime: greeting.uptime, at: client.now)
            self?.replicationAtHandshake = greeting.replication
        }
        master.backOff = { [weak self] in client.loop.random.between(0, .ms(self?.isUrgent() == true ? 100 : 2000)) }
    }

    func exchangeRecord(
        _ change: BootRecord.Change?, deadline: Instant,
        completion: @escaping (Result<BootRecord.Reading, NodeFailure>) -> Void
    ) {
        master.call(by: deadline, { $1($0.exchangeRecord(change)) }, completion: completion)
    }

    func checkDurability(deadline: Instant, completion: @escaping (Bool?) -> Void) {
        master.call(
            by: deadline, { $1(.success($0.server.isDurable)) }, completion: { completion(try? $0.get()) })
    }

    /// No scenario flushes a server.
    func checkFlush(deadline: Instant, completion: @escaping (Bool?) -> Void) {
        client.afterIteration { completion(false) }
    }

    func restore(_ job: RememberedJob, deadline: Instant, completion: @escaping (NodeFailure?) -> Void) {
        master.call(by: deadline) { session, reply in
            session.write { $0.tags[0].restore(job, at: session.server.wall) }
            reply(.success(true))
        } completion: { (result: Result<Bool, NodeFailure>) in
            if case .failure(let failure) = result { completion(failure) } else { completion(nil) }
        }
    }

    func readReplication(completion: @escaping (ReplicationReading?) -> Void) {
        master.call(by: deadline) { session, reply in
            reply(.success(session.server.greeting.replication))
        } completion: { (result: Result<ReplicationReading, NodeFailure>) in
            completion(try? result.get())
        }
    }

    func identifyAddress(completion: @escaping (String?) -> Void) {
        let query = ClientConnection(from: client, to: client.master(of: group))
        query.call(by: deadline) { session, reply in
            reply(.success(session.server.greeting))
        } completion: { (result: Result<ReplicatingServer.Greeting, NodeFailure>) in
            query.end()
            completion((try? result.get()).flatMap { $0.replication.isMaster ? $0.process.runID : nil })
        }
    }

    func leave(because reason: String) { master.disconnect() }
}
