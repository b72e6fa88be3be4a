import Hiredis
import Reactor
import RedisLocks

/// Replaces the Redis connection beneath the guard and the router. It sends no change notifications, so waiters poll.
final class SimulatedMaster: MasterNode, ReplicatedMaster {
    let label: String
    let isDurable = false
    var onEvent: ((NodeEvent) -> Void)?
    private(set) var connectionNumber: UInt64 = 0
    var isCluster: Bool? { slots != nil }
    var isWanted: () -> Bool = { true }
    var onHandshake: (ReplicatingServer.Greeting) -> Void = { _ in }
    /// If this is set, a lost connection that is wanted is replaced after that many ns, and not only on demand.
    var backOff: (() -> Int64)?
    private(set) var lastResponse: Instant?

    private let client: ClientHost
    private let group: ReplicaGroup
    private let slots: SlotTable?
    /// The fixed server of a Cluster shard. If `nil`, the master is discovered, as it is with Sentinels.
    private let fixed: ReplicatingServer?
    private var connection: ClientConnection?
    private var isClosed = false

    static let patience: Duration = .milliseconds(500)

    init(_ client: ClientHost, _ group: ReplicaGroup, shard: (server: ReplicatingServer, slots: SlotTable)? = nil) {
        self.client = client
        self.group = group
        (fixed, slots) = (shard?.server, shard?.slots)
        label = "sim://\(fixed?.label ?? "group")"
    }

    // MARK: Connections

    private func connect() -> ClientConnection {
        let new = ClientConnection(from: client, to: fixed ?? client.master(of: group))
        connection = new
        new.onEnd = { [self] in
            connection = nil
            connectionNumber += 1
            onEvent?(.disconnected("the connection broke"))
            planReconnection()
        }
        new.call(by: client.now + Self.patience) { session, reply in
            reply(.success(session.server.greeting))
        } completion: { [self] (result: Result<ReplicatingServer.Greeting, NodeFailure>) in
            guard let greeting = try? result.get(), greeting.replication.isMaster else {
                // As in production, the guard gets no response from a server whose handshake it has missed.
                if backOff != nil { new.end() }
                return
            }
            onHandshake(greeting)
            onEvent?(.connected)
        }
        return new
    }

    private func planReconnection() {
        guard let delay = backOff?() else { return }
        client.loop.schedule(at: client.loop.now + delay) { [self, connectionNumber] in
            if !isClosed, connection == nil, connectionNumber == self.connectionNumber, isWanted() { _ = connect() }
        }
    }

    func disconnect() { connection?.end() }

    func suspect() {
        if fixed == nil, let connection, connection.server !== client.master(of: group) { connection.end() }
    }

    /// A replica refuses every command. After a timeout, the client may drop the connection.
    func call<Reply>(
        by deadline: Instant,
        _ command: @escaping (ServerSession, @escaping (Result<Reply, NodeFailure>) -> Void) -> Void,
        completion: @escaping (Result<Reply, NodeFailure>) -> Void
    ) {
        guard !isClosed, deadline > client.now else {
            _ = client.schedule(at: client.now) { completion(.failure(NodeFailure(.notApplied, .timedOut))) }
            return
        }
        let used = connection ?? connect()
        used.call(by: deadline) { session, reply in
            session.server.master == nil ? command(session, reply) : reply(.failure(ServerSession.readOnly))
        } completion: { [self] (result: Result<Reply, NodeFailure>) in
            if case .success = result { lastResponse = client.now }
            if case .failure(let failure) = result, used === connection {
                if failure.outcome != .timedOut || client.loop.random.chance(300) { used.end() } else { suspect() }
            }
            completion(result)
        }
    }

    func close(deadline: Instant, completion: @escaping () -> Void) {
        isClosed = true
        connection?.end()
        completion()
    }

    func dismantle() {
        connection.take()?.dismantle()
        (onEvent, backOff) = (nil, nil)
    }

    // MARK: MasterNode

    func send(_ request: NodeRequest, isAsking: Bool, deadline: Instant, completion: @escaping Completion) {
        let sent = client.now
        call(by: deadline) { [self] session, reply in
            let response = execute(request, isAsking: isAsking, in: session)
            client.loop.log("\(session.server.label): \(request.summary): \(response.summary)")
            reply(.success((response, session.server.wall.microseconds)))
        } completion: { [client] (result: Result<(NodeResponse, Int64), NodeFailure>) in
            switch result {
            case .success(let (response, time)):
                completion(response, ClockReading(server: time, sent: sent, received: client.now))
            case .failure(let failure): completion(.failure(failure), nil)
            }
        }
    }

    private func execute(_ request: NodeRequest, isAsking: Bool, in session: ServerSession) -> NodeResponse {
        guard let slots, let tag = request.firstName.map(Dataset.tag) else { return session.execute(request, tag: 0) }
        let refusal = slots.redirection(of: request, tag: tag, isAsking: isAsking, at: session.server)
        return refusal.map(NodeResponse.failure) ?? session.execute(request, tag: tag)
    }

    // MARK: ReplicatedMaster

    func waitForReplicas(_ count: Int, timeout: Duration, completion: @escaping (Result<Int, NodeFailure>) -> Void) {
        call(
            by: client.now + timeout + Self.patience, { $0.wait(for: count, timeout: timeout, reply: $1) },
            completion: completion)
    }

    func writeProbe(deadline: Instant, completion: @escaping (NodeResponse) -> Void) {
        call(by: deadline) { session, reply in
            session.write { _ in }
            reply(.success(.pong))
        } completion: { (result: Result<NodeReply, NodeFailure>) in
            switch result {
            case .success(let reply): completion(.reply(reply))
            case .failure(let failure): completion(.failure(failure))
            }
        }
    }

    func readMaster(deadline: Instant, completion: @escaping (Result<MasterReading, NodeFailure>) -> Void) {
        call(by: deadline, { $1(.success($0.server.masterReading)) }, completion: completion)
    }

    func record(_ term: Term, deadline: Instant, completion: @escaping (Result<Term?, NodeFailure>) -> Void) {
        call(by: deadline, { $1(.success($0.record(term))) }, completion: completion)
    }

    func readReplica(at address: RedisURL.Endpoint, completion: @escaping (ReplicaReading?) -> Void) {
        guard let replica = group.servers.first(where: { $0.address == address }) else {
            preconditionFailure("No master has told of \(address).")
        }
        let query = ClientConnection(from: client, to: replica)
        query.call(by: client.now + Self.patience / 2) { session, reply in
            reply(.success(session.server.replicaReading))
        } completion: { (result: Result<ReplicaReading?, NodeFailure>) in
            query.end()
            completion(try? result.get())
        }
    }
}

extension NodeRequest {
    fileprivate var firstName: LockName? {
        switch self {
        case .acquire(let request): request.names.first
        case .extend(let names, _, _, _), .release(let names, _, _), .align(let names, _, _): names.first
        case .look(let name): name
        default: nil
        }
    }
}
